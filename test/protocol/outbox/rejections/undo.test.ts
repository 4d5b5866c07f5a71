// An undo never restores a rejected change, even if the change that it reverts was allowed.

import {
  addWinsSet,
  enableWinsFlag,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  mvRegister,
  orMap,
  pnCounter,
  register,
  removeWinsSet,
  resettableCounter,
  richText,
  struct,
  text,
  tree,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { kinds } from '../../../system/outbox-model/kinds'
import { type AnyEdit, type Story, story } from '../stories'

const row = () => struct({ title: lwwRegister(''), votes: pnCounter(), note: text() })
function fill(edit: AnyEdit, word: string) {
  edit.title.set(word)
  edit.votes.increment(word.length)
  edit.note.insert(0, word)
}
const json = (value: unknown) =>
  JSON.stringify(value, (_, part) => (typeof part === 'object' && part?.[Symbol.iterator] ? [...part] : part))

let nodes: string[] = []

type Edit = (edit: AnyEdit) => unknown
/** A type, its accepted edit, the rejected one, and the allowed one that is undone. */
type Case = readonly [name: string, type: unknown, old: Edit, rejected: Edit, later: Edit]

// biome-ignore format: a table
const hiding: readonly Case[] = [
  ['lwwRegister', lwwRegister(''), e => e.set('old'), e => e.set('rejected'), e => e.set('later')],
  ['register', register(''), e => e.set('old'), e => e.set('rejected'), e => e.set('later')],
  ['mvRegister', mvRegister(), e => e.set('old'), e => e.set('rejected'), e => e.set('later')],
  ['addWinsSet', addWinsSet(), e => e.add('old'), e => e.add('rejected'), e => e.clear()],
  ['a rejected removal', addWinsSet(), e => e.add('old'), e => e.remove('old'), e => e.add('old')],
  ['removeWinsSet', removeWinsSet(), e => e.add('old'), e => e.add('rejected'), e => e.remove('rejected')],
  ['lwwMap', lwwMap(), e => e.set('k', 'old'), e => e.set('k', 'rejected'), e => e.set('k', 'later')],
  ['resettableCounter', resettableCounter(), e => e.increment(1), e => e.increment(10), e => e.reset()],
  ['marks', richText(), e => e.insert(0, 'old'), e => e.mark(0, 3, 'link', 'no'), e => e.mark(0, 3, 'link', 'later')],
  ['list of rows', list(row()), e => fill(e.push(), 'old'), e => fill(e.at(0), 'rejected'), e => e.delete(0, 1)],
  ['movableList', movableList(), e => e.push('old'), e => e.push('rejected'), e => e.delete(0, 2)],
  ['orMap', orMap(row()), e => fill(e.at('k'), 'old'), e => fill(e.at('k'), 'rejected'), e => e.remove('k')],
  ['tree', tree(), e => (nodes = [0, 1, 2].map(() => e.create(null))),
    e => e.move(nodes[0], nodes[1]), e => e.move(nodes[0], nodes[2])],
]

// biome-ignore format: a table
const independent: readonly Case[] = [
  ['pnCounter', pnCounter(), e => e.increment(1), e => e.increment(10), e => e.increment(100)],
  ['addWinsSet', addWinsSet(), e => e.add('old'), e => e.add('rejected'), e => e.remove('old')],
  ['text', text(), e => e.insert(0, 'old'), e => e.insert(0, 'rejected'), e => e.delete(0, 11)],
  ['list', list(), e => e.push('old'), e => e.push('rejected'), e => e.delete(0, 2)],
  ['orMap', orMap(row()), e => fill(e.at('k'), 'old'), e => fill(e.at('j'), 'rejected'), e => e.remove('k')],
]

/** Makes the rejected and the later edit offline. */
async function offline(w: Story, [, type, old, rejected, later]: Case, isNewField = false) {
  const known = { forbidden: eventual(pnCounter()) }
  const schema = { ...known, field: eventual(type as never) }
  const server = await w.serve(isNewField ? known : schema, { rules: rulesOf(known, { forbidden: () => 'No' }) })
  const [line, disk] = [w.at.line(), w.disk()]
  const open = async () => {
    const ann = await w.open(schema, { peers: [line], disk })
    return { ann, history: undoOf(ann, ['field'], { groupMs: 0 }) }
  }
  const { ann, history } = await open()
  const bob = await w.open(schema, { peers: [w.at.line()] })
  bob.field.change(old)
  await w.pass(1000)
  const first = json(bob.field.value)
  line.cut()
  ann.transaction('eventual', ({ forbidden, field }) => {
    forbidden.increment()
    rejected(field)
  })
  ann.field.change(later)
  const last = json(ann.field.value)
  async function connect() {
    line.heal()
    await w.pass(2000)
    expect(server.forbidden.value).toBe(0)
    return json(bob.field.value)
  }
  return { ann, history, open, connect, first, last }
}

describe.each(hiding.map(edits => [edits[0], edits] as const))(
  'an edit that hid a rejected one: %s',
  slow,
  (_, edits) => {
    test.each([false, true])(
      'its pending undo is rejected, also if the server does not know the field: %s',
      story(true, async (w, isNewField: boolean) => {
        const { ann, history, connect, last } = await offline(w, edits, isNewField)
        const [receipt] = history.undo().receipts
        const value = await connect()
        expect(await w.reached(receipt!)).toBe('failed')
        expect(w.rejections.map(({ reason }) => reason)).toEqual([
          'No',
          'It restores what a rejected change had written.',
        ])
        expect([value, json(ann.field.value)]).toEqual([last, value])
      }),
    )

    test.each([false, true])(
      'it leaves the history, also after a reload: %s',
      story(true, async (w, reloads: boolean) => {
        const { ann, history, open, connect, last } = await offline(w, edits)
        await connect()
        if (reloads) await w.wait(ann.close())
        expect((reloads ? (await open()).history : history).undo().kind).toBe('nothing')
        expect(await connect()).toBe(last)
      }),
    )
  },
)

describe.each(independent.map(edits => [edits[0], edits] as const))(
  'an edit beside a rejected one: %s',
  slow,
  (_, edits) => {
    test.each([false, true])(
      'its undo counts, also before the rejection: %s',
      story(true, async (w, isEarly: boolean) => {
        const { history, connect, first } = await offline(w, edits)
        if (!isEarly) await connect()
        history.undo()
        expect([await connect(), w.rejections.length]).toEqual([first, 1])
      }),
    )
  },
)

describe.each(hiding.map(edits => [edits[0], edits] as const))('an undo between tabs: %s', (_, edits) => {
  const [name, type, old, rejected, later] = edits
  const schema = { forbidden: eventual(pnCounter()), field: eventual(type as never) }

  /** Only the first tab has a server connection, and `undo` heals it. */
  async function offlineTabs(w: Story) {
    const server = await w.serve(schema, { rules: rulesOf(schema, { forbidden: () => 'No' }) })
    const [line, tabs] = [w.at.line(), w.channel()]
    const one = await w.open(schema, { name: 'one', peers: [tabs, line] })
    const two = await w.open(schema, { peers: [tabs] })
    const three = await w.open(schema, { name: 'three', peers: [tabs] })
    one.field.change(old)
    await w.pass(1000)
    line.cut()
    const history = undoOf(three, ['field'])
    const forbid = () => one.transaction('eventual', ({ forbidden, field }) => [forbidden.increment(), rejected(field)])
    async function undo() {
      const [receipt] = history.undo().receipts
      await w.pass(500)
      line.heal()
      await w.pass(10_000)
      expect(json(three.field.value)).toBe(json(server.field.value))
      return receipt && w.reached(receipt)
    }
    return { server, one, two, three, forbid, undo }
  }

  test.each(['one', 'two'] as const)(
    'does not restore a rejected edit that tab %s has hidden too',
    slow,
    story(true, async (w, other: 'one' | 'two') => {
      const tabs = await offlineTabs(w)
      tabs.forbid()
      await w.pass(500)
      tabs[other].field.change(later)
      tabs.three.field.change(later)
      // Only this type keeps the writes of both tabs.
      const hidden = json(name === 'mvRegister' ? ['later', 'later'] : tabs.three.field.value)
      expect(await tabs.undo()).toBe('failed')
      expect(json(tabs.server.field.value)).toBe(hidden)
    }),
  )

  // These edits need the rejected one.
  if (['a rejected removal', 'removeWinsSet', 'movableList'].includes(name)) return

  test.each([false, true])(
    'counts if its tab never saw the rejected edit, also after a rejection of its own: %s',
    slow,
    story(true, async (w, hasOwnVoid: boolean) => {
      const { server, three, forbid, undo } = await offlineTabs(w)
      const first = json(server.field.value)
      forbid()
      if (hasOwnVoid) three.forbidden.change(count => count.increment())
      three.field.change(later)
      expect([await undo(), json(server.field.value)]).toEqual(['ok', first])
    }),
  )
})

test.each(['mvRegister', 'custom'] as const)(
  'an undo of one of two conflicting values removes only that one, after a rejected undo had copied both: %s',
  story(true, async (w, kind: 'mvRegister' | 'custom') => {
    const schema = { forbidden: eventual(pnCounter()), field: eventual(kinds[kind]!.type(1) as never) }
    const write = (word: string) => (edit: AnyEdit) => (edit.set ?? edit.say)(word)
    const server = await w.serve(schema, { rules: rulesOf(schema, { forbidden: () => 'No' }) })
    const line = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    const history = undoOf(ann, ['forbidden', 'field'], { groupMs: 0 })
    ann.field.change(write('ann'))
    server.field.change(write('server'))
    await w.pass(1000)
    line.cut()
    ann.transaction('eventual', ({ forbidden, field }) => [forbidden.increment(), write('rejected')(field)])
    history.undo()
    const [receipt] = history.undo().receipts
    const wanted = json(ann.field.value)
    // Otherwise the changes would cancel each other, and be accepted.
    ann.forbidden.change(count => count.increment())
    line.heal()
    expect([await w.reached(receipt!), json(server.field.value), wanted]).toEqual(['ok', wanted, '["server"]'])
  }),
)

describe('an edit of a list item that a rejected undo had restored', () => {
  const item = struct({ title: lwwRegister(''), votes: resettableCounter(), note: text(), steps: list<string>() })
  const schema = { tags: eventual(addWinsSet<string>()), items: eventual(list(item)) }
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })

  /** The deletion of the item is rejected, and so is its undo. */
  async function restored(w: Story) {
    const server = await w.serve(schema, { rules })
    server.items.change(items => {
      const first = items.push()
      fill(first, 'milk')
      first.note.insert(0, 'oat ')
      first.steps.push('buy', 'pour')
    })
    const line = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    await w.pass(1000)
    line.cut()
    const history = undoOf(ann, ['tags', 'items'])
    ann.transaction('eventual', ({ tags, items }) => {
      tags.add('bad')
      items.delete(0, 1)
    })
    history.undo()
    // Otherwise the two would cancel each other, and be accepted.
    ann.tags.change(tags => tags.add('bad'))
    return { server, line, ann }
  }

  // biome-ignore format: a table
  const edits: readonly (readonly [string, ...Edit[]])[] = [
    ['a register and a counter', e => fill(e, 'x')],
    ['typing', e => e.note.insert(3, 's'), e => e.note.insert(4, '!'), e => e.note.insert(10, '?')],
    ['replacing text', e => { e.note.delete(0, 3); e.note.insert(0, 'soy') }, e => e.note.delete(2, 4)],
    ['a list', e => e.steps.insert(1, 'open'), e => e.steps.delete(0, 1)],
  ]

  test.each(edits.map(([name, ...each]) => [name, each] as const))(
    'goes to the original item: %s',
    slow,
    story(true, async (w, _: string, each: readonly Edit[]) => {
      const { server, line, ann } = await restored(w)
      const receipts = each.map(edit => ann.items.change(items => void edit(items.at(0))))
      const wanted = json(ann.items.value)
      line.heal()
      for (const receipt of receipts) expect(await w.reached(receipt)).toBe('ok')
      expect(w.rejections).toHaveLength(3)
      expect([json(server.items.value), json(ann.items.value)]).toEqual([wanted, wanted])
    }),
  )

  test(
    'is rejected if another user has changed the original meanwhile',
    story(true, async w => {
      const { server, line, ann } = await restored(w)
      server.items.change(items => items.at(0).note.insert(0, 'no '))
      const wanted = json(server.items.value)
      const receipt = ann.items.change(items => items.at(0).note.delete(0, 4))
      line.heal()
      expect(await w.reached(receipt)).toBe('failed')
      expect([json(server.items.value), json(ann.items.value)]).toEqual([wanted, wanted])
    }),
  )
})

test(
  'an undo does not restore a rejected value of a `register` that a concurrent write had erased',
  story(true, async w => {
    const schema = { tags: eventual(addWinsSet<string>()), title: eventual(register('')) }
    const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })
    const server = await w.serve(schema, { rules })
    const line = w.at.line()
    line.cut()
    const ann = await w.open(schema, { peers: [line] })
    const history = undoOf(ann, ['title'], { groupMs: 0 })
    ann.transaction('eventual', ({ tags, title }) => {
      tags.add('bad')
      title.set('rejected')
    })
    await w.pass(10)
    server.title.change(title => title.set('server'))
    await w.pass(10)
    ann.title.change(title => title.set('later'))
    const [receipt] = history.undo().receipts
    line.heal()
    expect([await w.reached(receipt!), server.title.value, ann.title.value]).toEqual(['failed', 'later', 'later'])
  }),
)

describe('the first edit in a row of a plain map whose creation is rejected', () => {
  const type = orMap(struct({ title: lwwRegister(''), votes: pnCounter(), note: text(), labels: addWinsSet() }))
  const edit: Edit = rows => {
    rows.at('k').note.insert(0, 'later')
    rows.at('k').votes.increment()
    rows.at('k').labels.add('later')
  }
  const edits: Case = ['orMap', type, () => undefined, rows => rows.at('k').title.set('rejected'), edit]

  test.each(['before', 'after'])(
    'can be undone %s the verdict',
    story(true, async (w, when: string) => {
      const { ann, history, connect } = await offline(w, edits)
      if (when === 'after') await connect()
      history.undo()
      const value = await connect()
      expect(JSON.parse(value)).toEqual({ k: { title: '', votes: 0, note: '', labels: [] } })
      expect(json(ann.field.value)).toBe(value)
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['No'])
    }),
  )
})

const enable = (flag: AnyEdit) => flag.enable()

test.each<[name: string, type: unknown, kept: unknown, ...edits: ((edit: AnyEdit) => unknown)[]]>([
  ['a flag', enableWinsFlag(), true, enable, enable, enable],
  ['a register', lwwRegister(''), 'b', edit => edit.set('a'), edit => edit.set('b'), edit => edit.set('c')],
  [
    'a text',
    text(),
    'b',
    edit => edit.insert(0, 'a'),
    edit => edit.insert(1, 'b'),
    edit => [edit.delete(1, 1), edit.insert(1, 'c')],
  ],
  [
    'a counter',
    resettableCounter(),
    // The undo has seen its own amount reset, and so subtracts nothing.
    11,
    edit => edit.increment(1),
    edit => edit.increment(10),
    edit => [edit.reset(), edit.increment(100)],
  ],
])(
  'the undo of a new key leaves the edit of another tab, which a rejected change had replaced: %s',
  slow,
  (_, type, kept, create, allowed, rejected) =>
    story(true, async w => {
      const schema = { forbidden: eventual(pnCounter()), field: eventual(orMap(type as never)) }
      const server = await w.serve(schema, { rules: rulesOf(schema, { forbidden: () => 'No' }) })
      const [line, tabs] = [w.at.line(), w.channel()]
      const [one, two] = [await w.open(schema, { peers: [tabs, line] }), await w.open(schema, { peers: [tabs] })]
      const history = undoOf(one, ['field'])
      one.field.change(map => void create(map.at('key')))
      await w.pass(1000)
      line.cut()
      two.field.change(map => void allowed(map.at('key')))
      two.transaction('eventual', ({ forbidden, field }) => {
        forbidden.increment()
        rejected(field.at('key'))
      })
      await w.pass(1000)
      history.undo()
      line.heal()
      await w.pass(20_000)
      for (const { field } of [server, one, two]) expect([...field.value]).toEqual([['key', kept]])
    })(),
)
