// Regression tests for bugs that `model.test.ts` found. They do not depend on its seeds.

import {
  addWinsSet,
  eventual,
  lwwRegister,
  mvRegister,
  orMap,
  pnCounter,
  resettableCounter,
  struct,
  text,
  withInitial,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { type AnyEdit, type Story, story, variants } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'

const [, of, schema] = variants[0]!

test(
  'a tab without a server connection follows a new read list after it has taken over the storage',
  slow,
  story(true, async w => {
    let permissions: object = { read: ['tags', 'total'], write: ['tags'] }
    const server = await w.serve(schema, { authorize: () => permissions })
    const [disk, tabs] = [w.disk(), w.channel()]
    const start = () => w.open(schema, { disk, peers: [tabs, w.at.line()] })
    const first = await start()
    await w.reached(first.tags.change(tags => tags.add('first')))
    await w.pass(1000)
    const inner = await w.open(schema, { disk, peers: [tabs] })
    w.crash(first)
    await w.pass(1000)
    permissions = { read: ['tags'], write: ['tags'] }
    await start()
    await w.pass(1000)
    server.tags.change(tags => tags.add('server'))
    expect(await w.reached(inner.tags.change(tags => tags.add('inner')))).toBe('ok')
    await w.pass(1000)
    expect([...inner.tags.value].sort()).toEqual(['first', 'inner', 'server'])
  }),
)

test(
  'a forbidden change of a tab with an unrelated name is removed, and the tabs stop sending',
  slow,
  story(true, async w => {
    await w.serve(schema, { authorize: () => ({ write: [] }) })
    const tabs = w.channel()
    const inner = await w.open(schema, { peers: [tabs] })
    const receipt = inner.total.change(total => total.increment())
    const outer = await w.open(schema, { peers: [tabs, w.at.line()] })
    const reason = expect.stringContaining('There is no permission to change total.')
    expect(await w.wait(receipt.reached('accepted'))).toMatchObject({ kind: 'unknown', reason })
    expect(w.rejections).toHaveLength(1)
    await w.pass(1000)
    const events = w.events()
    await w.pass(1000)
    expect(w.events() - events).toBeLessThan(100)
    expect([inner.total.value, outer.total.value]).toEqual([0, 0])
  }),
)

test(
  'a receipt is not `failed` for a change that another tab can still get accepted',
  slow,
  story(true, async w => {
    let write: true | string[] = []
    const server = await w.serve(schema, { authorize: () => ({ write }) })
    const [tabs, first, second] = [w.channel(), w.at.line(), w.at.line()]
    first.cut()
    second.cut()
    const author = await w.open(schema, { peers: [tabs] })
    await w.open(schema, { peers: [tabs, first] })
    await w.open(schema, { name: 'away', peers: [tabs, second] })
    const receipt = author.total.change(total => total.increment())
    await w.pass(1000)
    tabs.cut('away')
    first.heal()
    const { kind } = await w.wait(receipt.reached('accepted'))
    write = true
    second.heal()
    await w.pass(30_000)
    expect([kind, server.total.value, author.total.value]).toEqual(['unknown', 1, 1])
  }),
)

test(
  'clients keep syncing after a server has lowered a fast stamp before a crash, and again after it',
  slow,
  story(true, async w => {
    const [disk, toAnn, toBob] = [w.disk(), w.at.line(), w.at.line()]
    const crashing = await w.serve(schema, { disk })
    const ann = await w.open(schema, { aheadMs: 3_600_000, peers: [toAnn] })
    const bob = await w.open(schema, { peers: [toBob] })
    const count = async () => {
      expect(await w.reached(ann.total.change(total => total.increment()))).toBe('ok')
      await w.pass(10_000)
    }
    await w.pass(500)
    disk.delayMs = 5000
    toAnn.latencyMs = 400
    ann.total.change(total => total.increment())
    expect(await w.until(() => bob.total.value === 1)).toBe(true)
    for (const line of [toAnn, toBob]) line.cut()
    w.crash(crashing)
    ;[disk.delayMs, toAnn.latencyMs] = [2, 5]
    await w.serve(schema, { disk })
    for (const line of [toAnn, toBob]) {
      line.heal()
      await w.pass(5000)
    }
    await count()
    await count()
    expect([ann.total.value, bob.total.value]).toEqual([3, 3])
  }),
)

test(
  'a pending change to a hidden field of a newer schema version fails, and later changes count',
  slow,
  story(true, async w => {
    const likes = eventual(pnCounter())
    const v1 = { likes, rows: eventual(orMap(struct({ title: lwwRegister('') }))) }
    const v2 = { likes, rows: eventual(orMap(struct({ title: lwwRegister(''), due: lwwRegister(0) }))) }
    await w.serve(v1, { authorize: () => ({ read: ['likes'], write: ['likes'] }) })
    const eve = await w.open(v2, { peers: [w.at.line()] })
    const hidden = eve.rows.change(rows => rows.at('a').title.set('Plan'))
    expect(await w.reached(eve.likes.change(likes => likes.increment()))).toBe('ok')
    expect(await w.reached(hidden)).toBe('failed')
  }),
)

test(
  'the receipt of a transaction is not ok if a field of it stays missing, which its author may no longer read',
  story(true, async w => {
    let permissions: object = { write: true }
    const disk = w.disk()
    const serve = () => w.serve(schema, { disk, authorize: () => permissions })
    const killed = await serve()
    const bob = await w.open(schema, { disk: w.disk(), peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 5000
    const receipt = bob.transaction(of, ({ total, score }) => {
      total.increment()
      score.increment()
    })
    expect(await w.reached(receipt)).toBe('ok')
    w.crash(killed)
    disk.delayMs = 2
    permissions = { read: ['total'], write: ['total'] }
    const server = await serve()
    await w.pass(5000)
    expect(server.score.value).toBe(0)
    expect(await w.reached(bob.receipt(receipt.operation!))).not.toBe('ok')
  }),
)

test(
  'onRejected does not name a lost change that another client restores',
  story(true, async w => {
    let isReader = false
    const [disk, line] = [w.disk(), w.at.line()]
    const serve = () =>
      w.serve(schema, { disk, authorize: (_, { name }) => ({ write: name === 'bob' && isReader ? ['tags'] : true }) })
    const killed = await serve()
    const ann = await w.open(schema, { peers: [line] })
    const bob = await w.open(schema, { replica: 'bob', peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 5000
    bob.total.change(total => total.increment())
    expect(await w.until(() => ann.total.value === 1 && bob.status().server.pending === 0)).toBe(true)
    line.cut()
    w.crash(killed)
    disk.delayMs = 2
    isReader = true
    const server = await serve()
    await w.pass(5000)
    line.heal()
    await w.pass(5000)
    expect([server.total.value, bob.total.value, w.rejections]).toEqual([1, 1, []])
  }),
)

test(
  'a client repairs an empty server although a hidden field has initial content',
  story(true, async w => {
    const seeded = { likes: eventual(pnCounter()), secret: eventual(withInitial(pnCounter(), 5)) }
    const authorize = () => ({ read: ['likes'], write: ['likes'] })
    const first = await w.serve(seeded, { authorize })
    const eve = await w.open(seeded, { peers: [w.at.line()] })
    first.secret.change(secret => secret.increment())
    first.likes.change(likes => likes.increment())
    await w.pass(1000)
    w.crash(first)
    const second = await w.serve(seeded, { authorize })
    expect(await w.reached(eve.likes.change(likes => likes.increment()))).toBe('ok')
    expect([second.likes.value, second.secret.value]).toEqual([2, 5])
  }),
)

test(
  'a tab does not wait for the author of a decided change in a hidden field',
  slow,
  story(true, async w => {
    await w.serve(schema, { authorize: () => ({ read: [], write: [] }) })
    const [tabs, lines] = [w.channel(), [w.at.line(), w.at.line()]]
    for (const line of lines) line.cut()
    const [first, second] = await Promise.all(lines.map(line => w.open(schema, { peers: [tabs, line] })))
    const receipts = []
    for (const tab of [first!, second!, first!]) {
      receipts.push(tab.note.change(note => note.insert(0, 'a')))
      await w.pass(100)
    }
    for (const line of lines) line.heal()
    await w.pass(5000)
    expect([first!.status().server.pending, second!.status().server.pending]).toEqual([0, 0])
    for (const receipt of receipts) expect(await w.reached(receipt)).toBe('failed')
  }),
)

describe('a rejected change of another tab, which the author had not seen,', () => {
  const shared = {
    forbidden: eventual(pnCounter()),
    title: eventual(mvRegister<string>()),
    score: eventual(resettableCounter()),
    cards: eventual(orMap(addWinsSet<string>())),
  }
  const rules = rulesOf(shared, { forbidden: () => 'No' })
  type Recipe = (fields: AnyEdit) => unknown
  const rejected =
    (recipe: Recipe): Recipe =>
    fields => {
      fields.forbidden.increment()
      recipe(fields)
    }

  /** Both tabs make their transactions before they meet. The first one then submits all of them. */
  async function settled(w: Story, ofFirst: readonly Recipe[], ofSecond: readonly Recipe[]) {
    const server = await w.serve(shared, { rules })
    const [tabs, line] = [w.channel(), w.at.line()]
    line.cut()
    const first = await w.open(shared, { peers: [tabs, line] })
    for (const recipe of ofFirst) first.transaction('eventual', fields => void recipe(fields))
    const second = await w.open(shared, { peers: [tabs] })
    for (const recipe of ofSecond) second.transaction('eventual', fields => void recipe(fields))
    await w.pass(1000)
    line.heal()
    await w.pass(5000)
    expect([first.value, second.value]).toEqual([server.value, server.value])
    return server.value
  }

  test(
    'does not widen a reset',
    slow,
    story(true, async w => {
      const reset: Recipe = ({ score }) => score.reset()
      const add =
        (by: number): Recipe =>
        fields =>
          fields.score.increment(by)
      expect((await settled(w, [add(5), rejected(reset)], [add(1), reset])).score).toBe(5)
    }),
  )

  test(
    'does not widen a reset that follows an own rejected one',
    slow,
    story(true, async w => {
      const reset: Recipe = ({ score }) => score.reset()
      const add =
        (by: number): Recipe =>
        fields =>
          fields.score.increment(by)
      const ofSecond = [add(10), rejected(reset), add(1), reset, add(100)]
      expect((await settled(w, [add(5), rejected(reset)], ofSecond)).score).toBe(105)
    }),
  )

  test(
    'does not widen the deletion of a row',
    slow,
    story(true, async w => {
      const remove: Recipe = ({ cards }) => cards.delete('card')
      const add =
        (tag: string): Recipe =>
        fields =>
          fields.cards.at('card').add(tag)
      const { cards } = await settled(w, [add('kept'), rejected(remove)], [add('gone'), remove])
      expect([...(cards.get('card') ?? [])]).toEqual(['kept'])
    }),
  )

  test(
    'does not keep a write from replacing what an own rejected write had replaced',
    story(true, async w => {
      const write =
        (title: string): Recipe =>
        fields =>
          fields.title.set(title)
      const { title } = await settled(w, [rejected(write('x'))], [write('old'), rejected(write('y')), write('new')])
      expect(title).toEqual(['new'])
    }),
  )
})

test.each([false, true])(
  'a client restores the other fields after the server has lost and then rejected a change (restart: %s)',
  slow,
  story(true, async (w, restarts: boolean) => {
    let isReader = false
    const authorize = (_: unknown, { name }: { name: string }) => ({
      write: name === 'bob' && isReader ? ['score'] : true,
    })
    const [disk, line] = [w.disk(), w.at.line()]
    const killed = await w.serve(schema, { disk, authorize })
    const bobsLine = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    const bob = await w.open(schema, { replica: 'bob', peers: [bobsLine] })
    await w.reached(ann.tags.change(tags => tags.add('kept')))
    await w.pass(1000)
    const receipt = bob.total.change(total => total.increment())
    // Bob must not learn that it was accepted.
    killed.total.subscribe(total => total === 1 && bobsLine.cut())
    expect(await w.until(() => ann.total.value === 1)).toBe(true)
    line.cut()
    w.crash(killed)
    isReader = true
    const options = { disk: w.disk(), authorize }
    let server = await w.serve(schema, options)
    bobsLine.heal()
    expect(await w.reached(receipt)).toBe('failed')
    if (restarts) {
      w.crash(server)
      server = await w.serve(schema, options)
    }
    line.heal()
    await w.pass(10_000)
    expect([[...server.tags.value], server.total.value]).toEqual([['kept'], 0])
    expect([ann.value, bob.value]).toEqual([server.value, server.value])
  }),
)

test.each([
  ['removes', (tags: AnyEdit) => tags.delete('kept')],
  ['adds again', (tags: AnyEdit) => tags.add('kept')],
])(
  'a lost element returns although a change that %s was first accepted and then rejected',
  slow,
  story(true, async (w, _: string, edit: (tags: AnyEdit) => unknown) => {
    let isReader = false
    const authorize = (_: unknown, { name }: { name: string }) => ({ write: name === 'bob' && isReader ? [] : true })
    const [disk, line, bobsLine] = [w.disk(), w.at.line(), w.at.line()]
    const killed = await w.serve(schema, { disk, authorize })
    const annsOptions = { disk: w.disk(), peers: [line] }
    let ann = await w.open(schema, annsOptions)
    const bob = await w.open(schema, { replica: 'bob', peers: [bobsLine] })
    await w.pass(1000)
    disk.delayMs = 5000
    ann.transaction(of, ({ tags, total }) => [tags.add('kept'), total.increment()])
    await w.pass(100)
    const rejected = bob.transaction(of, ({ tags, title }) => [edit(tags), title.set('bob')])
    // Bob must not learn that it was accepted.
    killed.title.subscribe(title => title === 'bob' && bobsLine.cut())
    expect(await w.until(() => ann.title.value === 'bob')).toBe(true)
    line.cut()
    w.crash(killed)
    isReader = true
    const server = await w.serve(schema, { authorize })
    bobsLine.heal()
    expect(await w.reached(rejected)).toBe('failed')
    // Without its log, a client sends its state instead of the changes.
    await w.wait(ann.close())
    ann = await w.open(schema, annsOptions)
    line.heal()
    await w.pass(5000)
    for (const store of [server, ann, bob]) expect([[...store.tags.value], store.total.value]).toEqual([['kept'], 1])
  }),
)

test.each([false, true])(
  'lost changes that were accepted only together are restored together, also before one that is forbidden by now: %s',
  slow,
  story(true, async (w, hasThird: boolean) => {
    let words = /bad/
    const options = {
      rules: rulesOf(schema, { note: ({ after }) => !words.test(after) || 'No bad words' }),
      authorize: (_: unknown, { name }: { name: string }) =>
        name === 'guest' ? { read: ['total'], write: ['total'] } : { write: true },
    }
    const crashing = await w.serve(schema, options)
    const line = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    const guest = await w.open(schema, { replica: 'guest', peers: [w.at.line()] })
    await w.pass(1000)
    line.cut()
    ann.note.change(note => note.insert(0, 'bad'))
    const receipt = ann.transaction(of, ({ note, total }) => [
      note.delete(0, 3),
      note.insert(0, 'good'),
      total.increment(),
    ])
    if (hasThird) ann.note.change(note => note.insert(4, ' worse'))
    // Ann must not learn that they were accepted.
    crashing.total.subscribe(total => total === 1 && line.cut())
    line.heal()
    expect(await w.until(() => guest.total.value === 1)).toBe(true)
    w.crash(crashing)
    words = /bad|worse/
    const server = await w.serve(schema, options)
    await w.pass(5000)
    expect([server.total.value, server.note.value]).toEqual([1, ''])
    line.heal()
    expect([await w.reached(receipt), server.total.value, server.note.value]).toEqual(['ok', 1, 'good'])
  }),
)

test(
  'a first sync ends although the server loses a change that it had announced',
  slow,
  story(true, async w => {
    const disk = w.disk()
    const killed = await w.serve(schema, { disk })
    await w.reached(
      killed.tags.change(tags => tags.add('saved')),
      'all',
    )
    disk.delayMs = 5000
    // So much data takes several messages.
    killed.cells.change(cells => {
      for (let i = 0; i < 3000; i++) cells.set(`${i} ${Math.sqrt(i)}`.repeat(20), i)
    })
    const line = Object.assign(w.at.line(), { latencyMs: 20 })
    const ann = await w.open(schema, { peers: [line] })
    const stop = ann.subscribeStatus(({ firstSync }) => firstSync.missing > 0 && line.cut())
    expect(await w.until(() => ann.status().firstSync.missing > 0)).toBe(true)
    stop()
    w.crash(killed)
    disk.delayMs = 2
    await w.serve(schema, { disk })
    line.heal()
    expect((await w.wait(ann.synced({ deadline: '10s' }))).kind).toBe('ok')
    expect([[...ann.tags.value], ann.cells.value.size]).toEqual([['saved'], 0])
  }),
)

describe('after a crash, a client that may not read the counter restores the dots of a count', () => {
  /** The server has sent ann's count, and crashes before it has saved it. */
  async function lostCount(w: Story) {
    const disk = w.disk()
    const authorize = (_: unknown, { credentials }: { credentials?: unknown }) =>
      credentials ? { read: ['tags'], write: ['tags'] } : { write: true }
    const crashing = await w.serve(schema, { disk, authorize })
    const [line, tabs] = [w.at.line(), w.channel()]
    const ann = await w.open(schema, { name: 'ann', peers: [tabs, line] })
    await w.open(schema, { credentials: 'guest', peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 5000
    const receipt = ann.score.change(score => score.increment())
    expect(await w.reached(receipt)).toBe('ok')
    await w.pass(100)
    line.cut()
    w.crash(crashing)
    disk.delayMs = 2
    const server = await w.serve(schema, { disk, authorize })
    await w.pass(5000)
    return { server, ann, line, tabs, operation: receipt.operation! }
  }

  test(
    'its receipt is `unknown` until a client has restored the count',
    story(true, async w => {
      const { server, ann, line, operation } = await lostCount(w)
      const ben = await w.open(schema, { peers: [w.at.line()] })
      await w.pass(1000)
      const outcomes = async () => [await w.reached(server.receipt(operation)), await w.reached(ben.receipt(operation))]
      expect([await outcomes(), server.score.value]).toEqual([['unknown', 'unknown'], 0])
      line.heal()
      await w.pass(5000)
      expect([await outcomes(), server.score.value, ann.score.value]).toEqual([['ok', 'ok'], 1, 1])
    }),
  )
})

test(
  'a tab that lacks lost content does not submit an edit of it before its author can restore it',
  slow,
  story(true, async w => {
    const disk = w.disk()
    const authorize = (_: unknown, { credentials }: { credentials?: unknown }) => ({
      write: credentials ? ['total'] : true,
    })
    const crashing = await w.serve(schema, { disk, authorize })
    const [line, tabs] = [w.at.line(), w.channel()]
    const ann = await w.open(schema, { name: 'ann', peers: [tabs, line] })
    await w.open(schema, { credentials: 'guest', peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 5000
    crashing.tags.change(tags => tags.add('lost'))
    await w.pass(100)
    line.cut()
    w.crash(crashing)
    disk.delayMs = 2
    const server = await w.serve(schema, { disk, authorize })
    await w.pass(5000)
    const receipt = ann.tags.change(tags => {
      tags.delete('lost')
      tags.add('new')
    })
    tabs.cut('ann')
    await w.open(schema, { name: 'tab', peers: [tabs, w.at.line()] })
    await w.pass(1000)
    tabs.heal('ann')
    await w.pass(30_000)
    expect(w.warnings).toEqual([expect.stringContaining('tags may lack changes')])
    line.heal()
    expect(await w.reached(receipt)).toBe('ok')
    expect([...server.tags.value]).toEqual(['new'])
  }),
)

test.each([
  ['restores it through another tab', true],
  ['follows that tab if the user may not restore it', false],
])(
  'a tab without a server connection has the only copy of lost content, and %s',
  slow,
  story(true, async (w, _: string, mayRestore: boolean) => {
    let isAllowed = true
    const authorize = (_: unknown, { credentials }: { credentials?: unknown }) => ({
      write: credentials || !isAllowed ? ['total'] : true,
    })
    const crashing = await w.serve(schema, { authorize })
    const tabs = w.channel()
    const first = await w.open(schema, { peers: [tabs, w.at.line()] })
    const inner = await w.open(schema, { name: 'inner', peers: [tabs] })
    await w.open(schema, { credentials: 'guest', peers: [w.at.line()] })
    crashing.tags.change(tags => [tags.add('lost'), tags.add('removed')])
    await w.pass(1000)
    w.crash(first)
    w.crash(crashing)
    isAllowed = mayRestore
    const server = await w.serve(schema, { authorize })
    await w.pass(5000)
    expect(w.warnings).toEqual([expect.stringContaining('tags may lack changes')])
    const receipt = inner.tags.change(tags => tags.delete('removed'))
    tabs.cut('inner')
    const outer = await w.open(schema, { peers: [tabs, w.at.line()] })
    await w.pass(1000)
    tabs.heal('inner')
    expect(await w.reached(receipt)).toBe(mayRestore ? 'ok' : 'failed')
    await w.pass(1000)
    for (const store of [server, outer, inner]) expect([...store.tags.value]).toEqual(mayRestore ? ['lost'] : [])
    const events = w.events()
    await w.pass(1000)
    expect(w.events() - events).toBeLessThan(100)
  }),
)

test(
  'a tab does not rebase a reset in a field that it may no longer read',
  slow,
  story(true, async w => {
    let permissions: object = { write: true }
    const server = await w.serve(schema, { authorize: () => permissions })
    const [tabs, first, second] = [w.channel(), w.at.line(), w.at.line()]
    const ann = await w.open(schema, { name: 'ann', peers: [tabs] })
    await w.open(schema, { name: 'first', peers: [tabs, first] })
    const other = await w.open(schema, { name: 'second', peers: [tabs, second] })
    await w.reached(ann.score.change(score => score.increment(5)))
    for (const line of [first, second]) line.cut()
    const counted = ann.score.change(score => score.increment())
    await w.pass(100)
    // The first tab leaves this change to its author, and so submits the count without the reset.
    other.tags.change(tags => tags.add('between'))
    await w.pass(100)
    const reset = ann.score.change(score => score.reset())
    await w.pass(100)
    permissions = { read: ['tags'], write: ['tags'] }
    for (const line of [first, second]) line.heal()
    expect([await w.reached(counted), await w.reached(reset), server.score.value]).toEqual(['failed', 'failed', 5])
  }),
)

test(
  'a receipt is not `ok` for a lost change in a field that its author may no longer read',
  story(true, async w => {
    let permissions: object = { write: true }
    const options = { disk: w.disk(), authorize: () => permissions }
    const crashing = await w.serve(schema, options)
    const ann = await w.open(schema, { peers: [w.at.line()] })
    options.disk.delayMs = 5000
    const receipt = ann.total.change(total => total.increment())
    const saved = receipt.reached('all')
    expect(await w.reached(receipt)).toBe('ok')
    w.crash(crashing)
    permissions = { read: ['tags'], write: ['tags'] }
    options.disk.delayMs = 2
    const server = await w.serve(schema, options)
    expect([(await w.wait(saved)).kind, server.total.value]).toEqual(['unknown', 0])
  }),
)

test(
  'text behind a rejected insertion next to lost content is rejected too, and does not vanish',
  story(true, async w => {
    const disk = w.disk()
    const authorize = (_: unknown, { credentials }: { credentials?: unknown }) => ({
      write: credentials ? ['total'] : true,
    })
    const crashing = await w.serve(schema, { disk, authorize })
    const line = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    await w.open(schema, { credentials: 'guest', peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 5000
    crashing.note.change(note => note.insert(0, 'lost'))
    await w.pass(100)
    line.cut()
    w.crash(crashing)
    disk.delayMs = 2
    const rules = rulesOf(schema, { note: ({ after }) => !after.includes('lost') || 'No' })
    const server = await w.serve(schema, { disk, authorize, rules })
    await w.pass(5000)
    const receipts = [4, 5].map(at => ann.note.change(note => note.insert(at, '!')))
    line.heal()
    const outcomes = [await w.reached(receipts[0]!), await w.reached(receipts[1]!)]
    expect([outcomes, server.note.value, ann.note.value]).toEqual([['failed', 'failed'], '', ''])
  }),
)

test.each(variants)(
  'text next to content that a relay server has lost for good is rejected: %s',
  slow,
  (_, of, schema, hasRoles) =>
    story(hasRoles, async w => {
      let write: true | string[] = true
      const options = { disk: w.disk(), relay: w.relay().line(), authorize: () => ({ write }) }
      const crashing = await w.serve(schema, options)
      const line = w.at.line()
      const ann = await w.open(schema, { peers: [line] })
      await w.pass(1000)
      options.disk.delayMs = 5000
      options.relay.cut()
      crashing.transaction(of, all => {
        all.note.insert(0, 'lost')
        all.total.increment()
      })
      await w.pass(100)
      w.crash(crashing)
      const receipts = [4, 5].map(at => ann.note.change(note => note.insert(at, '!')))
      const other = ann.tags.change(tags => tags.add('kept'))
      // A relay takes a repair only as a whole, and records no missing dots.
      write = ['note', 'tags']
      options.disk.delayMs = 2
      options.relay.heal()
      const server = await w.serve(schema, options)
      await w.pass(60_000)
      const outcomes = []
      for (const receipt of [...receipts, other]) outcomes.push(await w.reached(receipt))
      expect([outcomes, server.note.value, ann.note.value]).toEqual([['failed', 'failed', 'ok'], '', ''])
      expect(await w.reached(ann.note.change(note => note.insert(0, 'new')))).toBe('ok')
      expect(server.note.value).toBe('new')
    })(),
)

test.each([300, 700, 1100, 1500, 2500])(
  'a client that crashes %i ms after it may read a field again still gets that field',
  slow,
  story(true, async (w, ms: number) => {
    let permissions: object = { read: ['tags'], write: ['tags'] }
    const server = await w.serve(schema, { authorize: () => permissions })
    server.total.change(total => total.increment(5))
    const options = { replica: 'ann', disk: w.disk(), peers: [w.at.line()] }
    const crashing = await w.open(schema, options)
    await w.pass(1000)
    // The new state arrives while this change is being written.
    options.disk.delayMs = 500
    crashing.tags.change(tags => tags.add('first'))
    await w.pass(50)
    permissions = { write: true }
    server.permit('ann', permissions)
    await w.pass(ms)
    w.crash(crashing)
    options.disk.delayMs = 2
    await w.pass(10)
    const ann = await w.open(schema, options)
    await w.pass(5000)
    expect([ann, server].map(({ total, tags }) => [total.value, ...tags.value])).toEqual(Array(2).fill([5, 'first']))
  }),
)

describe('a change that the server accepts and loses, and then rejects when a copy of the storage sends it', () => {
  /** The copy has the first `copied` changes. Returns the server's values, and the outcome of the last change. */
  async function disputed(w: Story, copied: number, edits: readonly ((all: AnyEdit) => unknown)[]) {
    const [serverDisk, disk, line] = [w.disk(), w.disk(), w.at.line()]
    const crashing = await w.serve(schema, { disk: serverDisk })
    const ann = await w.open(schema, { disk, peers: [line] })
    await w.reached(
      ann.tags.change(tags => tags.add('old')),
      'all',
    )
    line.cut()
    const make = (edit: (all: AnyEdit) => unknown) => ann.transaction(of, all => void edit(all))
    edits.slice(0, copied).forEach(make)
    await w.pass(1000)
    const copy = disk.copy()
    serverDisk.delayMs = 60_000
    line.heal()
    expect(await w.until(() => ann.status().server.pending === 0)).toBe(true)
    line.cut()
    const last = edits.slice(copied).map(make).at(-1)!
    w.crash(crashing)
    serverDisk.delayMs = 2
    const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No' })
    const server = await w.serve(schema, { disk: serverDisk, rules })
    const other = await w.open(schema, { disk: copy, peers: [w.at.line()] })
    await w.pass(2000)
    await w.close(other)
    line.heal()
    const outcome = await w.reached(last)
    await w.pass(2000)
    expect(ann.value).toEqual(server.value)
    return [outcome, server.total.value, server.note.value, [...server.tags.value]]
  }
  const bad = ({ tags, total, note }: AnyEdit) => [
    tags.add('bad'),
    tags.add('old'),
    total.increment(1),
    note.insert(0, 'bad'),
  ]
  const type = ({ note }: AnyEdit) => note.insert(3, 'x')

  test(
    'leaves nothing in the changes after it',
    slow,
    story(true, async w => {
      const later = (all: AnyEdit) => [all.total.increment(10), type(all), all.tags.delete('old')]
      expect(await disputed(w, 1, [bad, later])).toEqual(['ok', 10, 'x', []])
    }),
  )

  test(
    'takes a later count with it if the copy has had one accepted in between',
    story(true, async w => {
      const count = ({ total }: AnyEdit) => total.increment(10)
      expect(await disputed(w, 2, [bad, count, count])).toEqual(['failed', 10, '', ['old']])
    }),
  )

  test(
    'keeps later typing in that case too',
    slow,
    story(true, async w => {
      expect(await disputed(w, 2, [bad, type, type])).toEqual(['ok', 0, 'xx', ['old']])
    }),
  )
})

describe('initial content whose first edit the server has lost', () => {
  const seeded = {
    stock: eventual(withInitial(pnCounter(), 5)),
    note: eventual(withInitial(text(), 'ab')),
  }

  test.each([
    ['one server', false],
    ['a relay, which records no missing dots', true],
  ])(
    'stays when the edits that followed are accepted, on %s',
    slow,
    story(true, async (w, _: string, isRelayed: boolean) => {
      const [first, line] = [await w.serve(seeded), w.at.line()]
      const ann = await w.open(seeded, { peers: [line] })
      first.stock.change(stock => stock.increment(100))
      first.note.change(note => note.insert(2, 'c'))
      await w.pass(1000)
      line.cut()
      ann.stock.change(stock => stock.increment(10))
      ann.note.change(note => note.insert(1, 'x'))
      w.crash(first)
      // The new rules refuse the repair, but allow the pending edits.
      const rules = rulesOf(seeded, {
        stock: ({ after }) => after < 100 || 'too many',
        note: ({ after }) => !after.includes('c') || 'no c',
      })
      const server = await w.serve(seeded, { rules, ...(isRelayed && { relay: w.relay().line() }) })
      line.heal()
      await w.pass(isRelayed ? 60_000 : 5000)
      expect(w.rejections).toEqual([])
      for (const store of [server, ann]) expect([store.stock.value, store.note.value]).toEqual([15, 'axb'])
    }),
  )

  test(
    'stays when an insertion that followed is rejected',
    story(true, async w => {
      const [first, line] = [await w.serve(seeded), w.at.line()]
      const ann = await w.open(seeded, { peers: [line] })
      first.note.change(note => note.insert(2, 'c'))
      await w.pass(1000)
      line.cut()
      const receipt = ann.note.change(note => note.insert(1, 'x'))
      w.crash(first)
      const server = await w.serve(seeded, { authorize: () => ({ write: [] }) })
      line.heal()
      expect(await w.reached(receipt)).toBe('failed')
      await w.pass(1000)
      expect([server.note.value, ann.note.value]).toEqual(['ab', 'ab'])
    }),
  )
})

describe.each(variants)(
  'a lost change is rejected after its removal was accepted: %s',
  slow,
  (_, of, schema, hasRoles) => {
    /** Bob's change reaches Ann, but neither the disk nor the relay. Ann removes its tag while the server is down. */
    async function lose(w: Story, members: string[] = []) {
      let write: true | string[] = true
      const relay = w.relay()
      const options = { members, disk: w.disk(), relay: relay.line(), authorize: () => ({ write }) }
      const crashing = await w.serve(schema, options)
      const [elsewhere, line] = [w.address(), w.at.line()]
      const toOther = elsewhere.line()
      toOther.cut()
      const ann = await w.open(schema, { peers: [w.at.line()] })
      const bob = await w.open(schema, { peers: [line, toOther] })
      await w.pass(1000)
      options.disk.delayMs = 5000
      options.relay.cut()
      bob.transaction(of, all => {
        all.tags.add('lost')
        all.total.increment()
      })
      await w.pass(100)
      w.crash(crashing)
      line.cut()
      const removal = ann.tags.change(tags => tags.delete('lost'))
      // A relay takes a repair only as a whole, and records no missing dots.
      write = ['tags']
      options.disk.delayMs = 2
      options.relay.heal()
      return { ann, bob, line, removal, options, relay, elsewhere, toOther }
    }

    async function expectReadable(w: Story, stores: readonly AnyEdit[]) {
      expect(w.rejections.filter(({ change }) => change)).toHaveLength(1)
      stores[0].tags.change((tags: AnyEdit) => tags.add('new'))
      const late = await w.open(schema, { peers: [w.at.line()] })
      await w.pass(1000)
      for (const store of [...stores, late]) {
        expect([...store.tags.value]).toEqual(['new'])
        const copy = await w.open(schema)
        await w.wait(Promise.resolve(copy.import(store.export())))
        expect([...copy.tags.value]).toEqual(['new'])
      }
    }

    test.each([
      ['is idle', false, []],
      ['is the only member', false, ['server']],
      ['writes while it saves the void', true, []],
    ])(
      'the server stays readable if it %s',
      story(hasRoles, async (w, _: string, isBusy: boolean, members: string[]) => {
        const { ann, bob, line, removal, options } = await lose(w, members)
        const server = await w.serve(schema, options)
        await w.pass(60_000)
        expect(await w.reached(removal)).toBe('ok')
        options.disk.delayMs = 300
        line.heal()
        for (let ms = 0; ms < 60_000; ms += 200) {
          if (isBusy) server.title.change(title => title.set(`${ms}`))
          await w.pass(200)
        }
        await w.pass(5000)
        await expectReadable(w, [server, ann, bob])
      }),
    )

    test(
      'the server stays readable if another server rejects the change',
      story(hasRoles, async w => {
        const { ann, bob, removal, options, relay, elsewhere, toOther } = await lose(w)
        const server = await w.serve(schema, options)
        options.relay.cut()
        const { authorize } = options
        const other = await w.serve(schema, {
          replica: 'other',
          members: [],
          peers: [elsewhere],
          relay: relay.line(),
          authorize,
        })
        await w.pass(60_000)
        toOther.heal()
        await w.pass(60_000)
        options.relay.heal()
        await w.pass(60_000)
        expect(await w.reached(removal)).toBe('ok')
        await expectReadable(w, [server, other, ann, bob])
      }),
    )
  },
)

test.each(variants)(
  'a removal stays when the same one before it and its undo are rejected in turn: %s',
  slow,
  (_, of, schema, hasRoles) =>
    story(hasRoles, async w => {
      let write: true | string[] = true
      const rules = rulesOf(schema, { note: ({ after }) => after === '' || 'No' })
      const [disk, line] = [w.disk(), w.at.line()]
      const server = await w.serve(schema, { disk, rules, authorize: () => ({ write }) })
      server.tags.change(tags => tags.add('old'))
      server.score.change(score => score.increment())
      const ann = await w.open(schema, { replica: 'ann', peers: [line] })
      await w.pass(1000)
      const history = undoOf(ann, ['tags', 'score', 'note', 'total'])
      const remove = (all: AnyEdit) => {
        all.tags.delete('old')
        all.score.reset()
      }
      // The verdict on the first change waits for the disk, while the permission for the second one ends.
      disk.delayMs = 2000
      ann.note.change(note => note.insert(0, 'x'))
      ann.transaction(of, all => {
        remove(all)
        all.total.increment()
      })
      history.undo()
      const receipt = ann.transaction(of, remove)
      await w.pass(100)
      write = ['tags', 'score']
      line.cut()
      await w.pass(5000)
      line.heal()
      expect(await w.reached(receipt)).toBe('ok')
      await w.pass(5000)
      expect(w.rejections).toHaveLength(3)
      for (const store of [server, ann]) expect([store.tags.value.size, store.score.value]).toEqual([0, 0])
    })(),
)
