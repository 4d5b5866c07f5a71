// Rules decide from what a change stores: at any depth, in deleted rows, and never from stand-in defaults.

import {
  eventual,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  mvMap,
  mvRegister,
  orMap,
  pnCounter,
  strong,
  struct,
  text,
  tree,
} from 'meldkit'
import { evolve, inside, renamed } from 'meldkit/schema'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { type AnyEdit, type Story, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import type { OpenOptions } from '../../support/world/world'

const serve = (w: Story, schema: AnyEdit, rules: AnyEdit, options: OpenOptions = {}): Promise<AnyEdit> =>
  w.serve(schema, {
    authorize: (_, { credentials: id }) => ({ user: { id }, write: true, strong: true }),
    rules: rulesOf(schema, rules),
    ...options,
  })

async function join(w: Story, schema: AnyEdit, id: string, line = w.at.line()): Promise<AnyEdit> {
  const store = await w.open(schema, { credentials: id, members: ['server'], peers: [line] })
  await w.pass(500)
  return store
}

type Recipe = (edit: AnyEdit) => unknown

/** Resolves to `ok`, or to the reason of the failure. */
async function write(w: Story, handle: AnyEdit, recipe: Recipe): Promise<string> {
  const result = handle.change((edit: AnyEdit) => void recipe(edit))
  const outcome: AnyEdit = await w.wait(result.reached?.('accepted', { deadline: '10s' }) ?? result)
  await w.pass(200)
  return outcome.reason ?? outcome.kind
}

const small = { schema: z.number().max(10) }
const anything = { schema: z.number() }

describe.each([
  ['eventual', eventual],
  ['strong', strong as never as typeof eventual],
])('a nested validator of %s data', (_, guarantee) => {
  let keys = 0
  let node: unknown
  const newNode: Recipe = edit => {
    const id = edit.create(null)
    node ??= id
    return edit.at(id)
  }
  const containers: [string, (child: AnyEdit) => AnyEdit, add: Recipe, first: Recipe][] = [
    ['an orMap', orMap, edit => edit.at(`k${keys++}`), edit => edit.at('k0')],
    ['a list', list, edit => edit.push(), edit => edit.at(0)],
    ['a movableList', movableList, edit => edit.push(), edit => edit.at(0)],
    ['a tree', tree, newNode, edit => edit.at(node)],
  ]
  test.each(containers)('guards the records of %s one by one', slow, (_, container, add, first) =>
    story(true, async w => {
      keys = 0
      node = undefined
      const release = (options: typeof small) => ({
        field: guarantee(container(struct({ amount: mvRegister(options), likes: pnCounter() }))),
      })
      const disk = w.disk()
      const lax = await serve(w, release(anything), {}, { disk })
      const row = (find: Recipe, edit: AnyEdit): AnyEdit => find(edit)
      await write(w, lax.field, edit => {
        for (const amount of [99, ...Array(100).fill(1)]) row(add, edit).amount.set(amount)
      })
      await w.close(lax)
      await serve(w, release(small), { field: () => true }, { disk })
      const { field } = await join(w, release(anything), 'bob')
      expect(await write(w, field, edit => row(add, edit).amount.set(11))).toContain('validator rejects')
      expect(await write(w, field, edit => row(first, edit).amount.set(1))).toContain('validator hides')
      expect(await write(w, field, edit => row(first, edit).likes.increment())).toContain('validator hides')
      expect(await write(w, field, edit => row(add, edit).amount.set(2))).toBe('ok')
    })(),
  )

  test(
    'is found under the names of a migration, and only in fields with a rule',
    story(true, async w => {
      const release = (options: typeof small) => ({
        items: guarantee(orMap(struct({ n: lwwRegister(0, options) }))),
        free: guarantee(lwwMap(options)),
      })
      await serve(w, evolve(release(small), { goods: inside('items', { count: renamed('n') }) }), { goods: () => true })
      const { items, free } = await join(w, release(anything), 'bob')
      expect(await write(w, items, rows => rows.at('a').n.set(11))).toContain('validator rejects')
      expect(await write(w, items, rows => rows.at('a').n.set(1))).toBe('ok')
      expect(await write(w, free, rows => rows.set('a', 11))).toBe('ok')
    }),
  )
})

const note = struct({ owner: lwwRegister(''), isPrivate: lwwRegister(false), body: text() })
const schema = { notes: eventual(orMap(note)) }
const read = ({ user, row }: AnyEdit) => user.id === 'staff' || !row.isPrivate || row.owner === user.id
const create: Recipe = notes => {
  notes.at('n').owner.set('ann')
  notes.at('n').isPrivate.set(true)
}
const type: Recipe = notes => notes.at('n').body.insert(0, 'secret')
const remove: Recipe = notes => notes.delete('n')
const replace: Recipe = notes => [remove(notes), notes.at('n').body.insert(0, 'hello')]
const bodiesOf = (store: AnyEdit) => [...store.notes.value.values()].map(({ body }) => String(body))

/** Two devices change the same note at once. Resolves to the outcome of the change that arrives second. */
async function race(w: Story, first: Recipe, second: Recipe, { of = schema, user = 'ann' } = {}): Promise<string> {
  const line = w.at.line()
  const [early, late] = [await join(w, of, 'ann'), await join(w, of, user, line)]
  await write(w, early.notes, create)
  line.cut()
  await write(w, early.notes, first)
  const outcome = write(w, late.notes, second)
  line.heal()
  return outcome
}

describe('a private row that is deleted during an edit', () => {
  test.each<[string, Recipe, Recipe, string[]]>([
    ['the edit arrives last', remove, type, []],
    ['the deletion arrives last', type, remove, ['secret']],
    ['the edit also creates the key', notes => [notes.create('n'), type(notes)], remove, ['secret']],
    ['the deletion is followed by a new row', type, replace, ['secret']],
  ])('stays private if %s', slow, (_, first, second, left) =>
    story(true, async w => {
      const server = await serve(w, schema, { notes: { read } })
      const bob = await join(w, schema, 'bob')
      expect(await race(w, first, second)).toContain('deleted and edited at the same time')
      expect([bodiesOf(server), bodiesOf(bob)]).toEqual([left, []])
      expect(await write(w, (await join(w, schema, 'ann')).notes, replace)).toBe('ok')
      expect(bodiesOf(bob)).toEqual(['hello'])
    })(),
  )

  test(
    'is not readable through its defaults if a server has stored it already',
    slow,
    story(true, async w => {
      const disk = w.disk()
      const lax = await serve(w, schema, {}, { disk })
      expect(await race(w, remove, type)).toBe('ok')
      await w.close(lax)
      await serve(w, schema, { notes: { read } }, { disk })
      const [bob, staff] = [await join(w, schema, 'bob'), await join(w, schema, 'staff')]
      expect(await write(w, bob.notes, notes => notes.create('n'))).toContain('no permission')
      expect([bodiesOf(bob), bodiesOf(staff)]).toEqual([[], ['secret']])
      expect(await write(w, staff.notes, remove)).toBe('ok')
    }),
  )

  test.each([
    ['ann', /^ok$/],
    ['bob', /Not yours/],
  ])('with onConflict still has its write rule for %s', slow, (user, expected) =>
    story(true, async w => {
      const of = { notes: eventual(orMap(note, { onConflict: 'delete' })) }
      const own = ({ user, before, after }: AnyEdit) => (before ?? after).owner === user.id || 'Not yours'
      await serve(w, of, { notes: { write: own } })
      expect(await race(w, remove, type, { of, user })).toMatch(expected)
    })(),
  )
})

test.each([0, 4, 12])('the edits of a private row share the rejection of its creation, %i ms apart', slow, ms =>
  story(true, async w => {
    const isPolite = ({ after }: AnyEdit) => !String(after?.body).includes('rude')
    const server = await serve(w, schema, { notes: { read, write: isPolite } })
    const { notes } = await join(w, schema, 'ann')
    notes.change((edit: AnyEdit) => void [create(edit), edit.at('n').body.insert(0, 'rude')])
    for (let edits = 0; edits < 20 && notes.value.has('n'); edits++) {
      notes.change((edit: AnyEdit) => void type(edit))
      await w.pass(ms)
    }
    await w.pass(5000)
    expect([bodiesOf(server), bodiesOf({ notes })]).toEqual([[], []])
    expect(w.rejections.at(-1)?.reason).toBe('It depends on a change that was rejected.')
  })(),
)

test(
  'an imported edit does not create the private row whose creation was rejected',
  story(true, async w => {
    const isPolite = ({ after }: AnyEdit) => !String(after?.body).includes('rude')
    const server = await serve(w, schema, { notes: { read, write: isPolite } })
    const line = Object.assign(w.at.line(), { latencyMs: 50 })
    const phone = await join(w, schema, 'ann', line)
    phone.notes.change((edit: AnyEdit) => void [create(edit), edit.at('n').body.insert(0, 'rude')])
    // The server has rejected the creation, and its answer is lost.
    await w.pass(180)
    line.cut()
    phone.notes.change((edit: AnyEdit) => void type(edit))
    const [laptop, bob] = [await join(w, schema, 'ann'), await join(w, schema, 'bob')]
    laptop.import(phone.export())
    await w.pass(5000)
    expect([bodiesOf(bob), bodiesOf(server)]).toEqual([[], []])
  }),
)

test(
  'a row keeps its content if its deletion is rejected, and another user has created its key too',
  story(true, async w => {
    const of = { notes: eventual(orMap(note, { onConflict: 'delete' })), locked: eventual(pnCounter()) }
    const server = await serve(w, of, { locked: () => false })
    const line = w.at.line()
    const bob = await join(w, of, 'bob', line)
    line.cut()
    await write(w, server.notes, create)
    bob.notes.change((notes: AnyEdit) => void type(notes))
    bob.transaction('eventual', (edit: AnyEdit) => void [remove(edit.notes), edit.locked.increment()])
    bob.notes.change((notes: AnyEdit) => notes.at('n').owner.set('bob'))
    line.heal()
    await w.pass(10_000)
    expect([bodiesOf(server), bodiesOf(bob)]).toEqual([['secret'], ['secret']])
  }),
)

test.each([eventual, strong as never as typeof eventual])('a hidden property makes no row public (%#)', guarantee =>
  story(true, async w => {
    const release = (options: typeof small) => ({
      files: guarantee(orMap(struct({ secrecy: lwwRegister(0, options), size: lwwRegister(0, options) }))),
    })
    const disk = w.disk()
    const lax = await serve(w, release(anything), {}, { disk })
    await write(w, lax.files, files => [files.at('secret').secrecy.set(99), files.at('large').size.set(99)])
    await w.close(lax)
    await serve(w, release(small), { files: { read: ({ row }: AnyEdit) => row.secrecy === 0 } }, { disk })
    const { files } = await join(w, release(anything), 'bob')
    const { value }: AnyEdit = files.read ? await w.wait(files.read()) : files
    expect([...value.keys()]).toEqual(['large'])
  })(),
)

test(
  'a reader of an mvMap gets only the values that the read rule has seen',
  story(true, async w => {
    const lax = { notes: eventual(mvMap(anything)) }
    const server = await serve(w, { notes: eventual(mvMap(small)) }, { notes: { read: () => true } })
    for (const value of [1, 99]) {
      const other = await w.open(lax)
      other.notes.change(notes => notes.set('n', value))
      server.import(other.export())
    }
    expect((await join(w, lax, 'bob')).notes.value.get('n')).toEqual([1])
  }),
)

test(
  'a server refuses a client that sends it huge permissions',
  story(true, async w => {
    const refusals: string[] = []
    await serve(w, schema, {}, { onRefused: (_, reason) => void refusals.push(reason) })
    const actions = Array.from({ length: 5000 }, (_, n) => `action ${n}`)
    await w.open(schema, { peers: [w.at.line()], authorize: () => ({ actions }) })
    await w.pass(500)
    expect(refusals[0]).toContain('permissions of at most 16384 bytes')
  }),
)
