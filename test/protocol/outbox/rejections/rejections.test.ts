// A rejected change has no effect anywhere, and it takes no allowed change with it.

import { addWinsSet, eventual, pnCounter, session, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import * as entry from '../../../../src/protocol/state/entry'
import * as settle from '../../../../src/replica/settle'
import { slow } from '../../../support/depth'
import { replacing } from '../../../system/outbox-model/mutants'
import { story, transports, variants } from '../stories'

describe.each(variants)('%s', slow, (_, of, schema, hasRoles) => {
  const rules = rulesOf(schema, {
    tags: ({ after }) => ![...after].some(tag => tag.startsWith('bad')) || 'No bad tags',
    note: ({ after }) => !after.includes('#') || 'No hashes',
    steps: ({ after }) => !after.includes('bad') || 'No bad steps',
  })

  test.each([0, 1, 3])(
    'allowed offline work survives a forbidden transaction and %i reloads (case 03)',
    story(hasRoles, async (w, reloads: number) => {
      const server = await w.serve(schema, { rules })
      const [disk, line] = [w.disk(), w.at.line()]
      line.cut()
      let ann = await w.open(schema, { disk, peers: reloads === 1 ? [] : [line] })
      for (let i = 0; i < 50; i++) ann.note.change(note => note.insert(0, 'line\n'))
      ann.transaction(of, ({ note, total }) => {
        note.insert(0, '#')
        total.increment()
      })
      for (let i = 0; i < reloads; i++) {
        await w.close(ann)
        ann = await w.open(schema, { disk, peers: [line] })
      }
      line.heal()
      await w.pass(5000)
      for (const store of [server, ann]) expect([store.note.value, store.total.value]).toEqual(['line\n'.repeat(50), 0])
      expect(w.rejections).toMatchObject([{ by: 'server', reason: 'No hashes' }])
    }),
  )

  test(
    'allowed list items that were inserted next to a rejected one keep their order after a reload (case 03)',
    story(hasRoles, async w => {
      const server = await w.serve(schema, { rules })
      const disk = w.disk()
      const offline = await w.open(schema, { disk })
      for (const [at, step] of ['a', 'bad', 'b', 'c'].entries()) offline.steps.change(steps => steps.insert(at, step))
      await w.close(offline)
      const ann = await w.open(schema, { disk, peers: [w.at.line()] })
      await w.pass(5000)
      for (const store of [server, ann]) expect([...store.steps.value]).toEqual(['a', 'b', 'c'])
    }),
  )

  test.each([
    ['total', 500],
    ['score', 500],
    ['total', 0],
  ] as const)(
    'the undo of a rejected transaction has no effect on %s, %i ms later (case 04)',
    story(hasRoles, async (w, counter: 'total' | 'score', ms: number) => {
      const server = await w.serve(schema, { rules })
      const line = w.at.line()
      const ann = await w.open(schema, { disk: w.disk(), peers: [line] })
      const history = undoOf(ann, ['tags', counter])
      const buy = (tag: string, price: number) =>
        ann.transaction(of, edit => {
          edit.tags.add(tag)
          edit[counter].increment(price)
        })
      expect(await w.reached(buy('milk', 2))).toBe('ok')
      history.endStep()
      line.latencyMs = 400
      const receipt = buy('bad', 5)
      await w.pass(ms)
      history.undo()
      const outcome = await w.reached(receipt)
      // The server may check a change and its undo as one, if they arrive together.
      if (ms > 0) expect(outcome).toBe('failed')
      await w.pass(5000)
      for (const store of [server, ann]) expect([[...store.tags.value], store[counter].value]).toEqual([['milk'], 2])
    }),
  )

  test(
    'an allowed change may write the same values as a rejected one before it (case 11)',
    story(hasRoles, async w => {
      const server = await w.serve(schema, { rules })
      const line = w.at.line()
      const ann = await w.open(schema, { peers: [line] })
      await w.wait(ann.synced())
      line.cut()
      ann.tags.change(tags => tags.add('bad 1'))
      const plan = (...added: string[]) =>
        ann.transaction(of, ({ title, tags, cells }) => {
          title.set('Plan')
          cells.set('a', 1)
          for (const tag of added) tags.add(tag)
        })
      plan('bad 2', 'urgent')
      const receipt = plan('urgent')
      await w.pass(100)
      line.heal()
      expect(await w.reached(receipt)).toBe('ok')
      await w.pass(1000)
      for (const { title, tags, cells } of [server, ann])
        expect([title.value, [...tags.value], cells.value.get('a')]).toEqual(['Plan', ['urgent'], 1])
    }),
  )

  test.each([
    ['another field', 0],
    ['the same transaction', 4],
  ] as const)(
    'a bounded counter keeps its quota after a rejection in %s (case 13)',
    story(hasRoles, async (w, _: string, spent: number) => {
      const server = await w.serve(schema, { rules })
      const till = await w.open(schema, { disk: w.disk(), peers: [w.at.line()] })
      await w.reached(till.seats.change(seats => seats.increment(10)))
      const rejected = till.transaction(of, ({ tags, seats }) => {
        tags.add('bad')
        if (spent > 0) seats.decrement(spent)
      })
      expect(await w.reached(rejected)).toBe('failed')
      expect(await w.reached(till.seats.change(seats => seats.decrement(9)))).toBe('ok')
      expect([server.seats.value.value, till.seats.value.value]).toEqual([1, 1])
    }),
  )

  test.each(['tags', 'cells'] as const)(
    'a rejected removal from %s does not restore what another client removed (case 15)',
    story(hasRoles, async (w, field: 'tags' | 'cells') => {
      let isReader = false
      const server = await w.rooms(schema, {
        ...{ at: w.at, disk: w.disk(), idle: 300 },
        authorize: ({ name }) => ({ write: !(name === 'ann' && isReader) }),
      })
      const [line, disk] = [w.at.line(), w.disk()]
      const start = () => w.open(schema, { replica: 'ann', disk, peers: [line] })
      const remove = (store: typeof bob) => store.transaction(of, edit => void edit[field].delete('milk'))
      let ann = await start()
      const bob = await w.open(schema, { peers: [w.at.line()] })
      const added = bob.transaction(of, ({ tags, cells }) => {
        tags.add('milk')
        cells.set('milk', 1)
      })
      await w.reached(added, 'all')
      expect(await w.until(() => ann[field].value.has('milk'))).toBe(true)
      line.cut()
      await w.reached(remove(bob), 'all')
      await w.close(bob)
      const receipt = remove(ann)
      isReader = true
      expect(await w.until(() => server.openRooms().length === 0)).toBe(true)
      line.heal()
      expect(await w.reached(receipt)).toBe('failed')
      await w.pass(2000)
      const room = await w.wait(server.open('doc'))
      expect([room[field].value.size, ann[field].value.size]).toEqual([0, 0])
      await w.close(ann)
      ann = await start()
      await w.pass(2000)
      expect(ann[field].value.size).toBe(0)
    }),
  )

  test.each([0, 1, 2])(
    'only the transaction that exceeds a limit is rejected, after %i reloads (case 19)',
    story(hasRoles, async (w, reloads: number) => {
      const rules = rulesOf(schema, { tags: ({ after }) => after.size <= 10 || 'The list is full' })
      const disk = w.disk()
      const start = () => w.open(schema, { disk, rules, peers: [w.at.line()] })
      let phone = await start()
      for (const name of 'abcde')
        phone.transaction(of, ({ tags, total }) => {
          tags.add(`mine-${name}`)
          total.increment()
        })
      for (let i = 0; i < reloads; i++) {
        await w.close(phone)
        phone = await start()
      }
      await w.rooms(schema, {
        ...{ at: w.at, rules, authorize: () => ({ write: true }) },
        onOpen: ({ store }) => store.tags.change(tags => [...'123456'].map(n => tags.add(`other-${n}`))),
      })
      await w.pass(5000)
      const mine = [...phone.tags.value].filter(tag => tag.startsWith('mine'))
      expect([mine.sort(), phone.total.value]).toEqual([['mine-a', 'mine-b', 'mine-c', 'mine-d'], 4])
    }),
  )
})

describe.each(transports)('session fields, %s', slow, (_, hasRoles) => {
  test.each(['server', 'other client'])(
    'the token of a rejected write does not block a read on the %s (case 14)',
    story(hasRoles, async (w, reader: string) => {
      const schema = { posts: session(addWinsSet<string>()) }
      const rules = rulesOf(schema, { posts: ({ after }) => !after.has('bad') || 'No' })
      const server = await w.serve(schema, { rules })
      const web = await w.open(schema, { peers: [w.at.line()] })
      const store = reader === 'server' ? server : await w.open(schema, { peers: [w.at.line()] })
      await w.wait(web.synced())
      const receipt = web.posts.change(posts => posts.add('bad'))
      expect(await w.reached(receipt)).toBe('failed')
      const read = await w.wait(store.posts.read({ token: receipt.token, deadline: '4s' }))
      expect(read.kind).toBe('ok')
    }),
  )
})

test(
  'a custom blank that keeps its content reveals nothing on the server',
  story(true, async w => {
    const leaky = { note: eventual({ ...text(), blank: (delta: never) => delta }), likes: eventual(pnCounter()) }
    const server = await w.serve(leaky, { authorize: () => ({ write: ['likes'] }) })
    const eve = await w.open(leaky, { peers: [w.at.line()] })
    expect(await w.reached(eve.note.change(note => note.insert(0, 'forbidden')))).toBe('failed')
    expect(await w.reached(eve.likes.change(likes => likes.increment()))).toBe('ok')
    await w.pass(1000)
    expect([server.note.value, eve.note.value]).toEqual(['', ''])
  }),
)

test.each([
  ['is rejected', false],
  ['is not revealed by a placeholder, if the server holds it already', true],
])(
  'text that was sent ahead of its neighbor, so that no rule can see it, %s',
  story(true, async (w, _: string, isHeld: boolean) => {
    // A repair or an earlier release can leave such text.
    if (isHeld) onTestFinished(replacing(settle, 'staysWaiting', () => () => false)())
    const schema = { note: eventual(text()), likes: eventual(pnCounter()) }
    const rules = rulesOf(schema, { likes: () => 'No', note: ({ after }) => !after.includes('bad') || 'No' })
    const server = await w.serve(schema, { rules })
    const eve = await w.open(schema, { peers: [w.at.line()] })
    await w.wait(eve.synced())
    onTestFinished(replacing(entry, 'encodeEntries', real => (type, all) => real(type, all.toReversed(), false))())
    eve.transaction('eventual', ({ note, likes }) => {
      note.insert(0, 'x')
      likes.increment()
    })
    eve.note.change(note => note.insert(1, 'bad'))
    await w.pass(1000)
    expect([server.note.value, w.rejections.length]).toEqual(['', isHeld ? 1 : 2])
  }),
)
