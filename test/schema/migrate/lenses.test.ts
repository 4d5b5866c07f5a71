// Evolved types with drafts, `reconcile`, `why` and undo.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  decode,
  draft,
  encode,
  list,
  lwwMap,
  lwwRegister,
  openStruct,
  orMap,
  pnCounter,
  presence,
  reconcile,
  record,
  replica,
  struct,
  text,
  undo,
  undoHistory,
  view,
  why,
} from 'meldkit'
import { added, evolve, mapped, removed, renamed, retyped } from 'meldkit/schema'
import { expect, test } from 'vitest'

const Old = orMap(struct({ name: lwwRegister(''), euros: lwwRegister(0), tags: list<string>(), old: pnCounter() }))
const New = evolve(Old, {
  title: renamed('name'),
  cents: mapped('euros', { to: euros => Math.round(euros * 100), back: cents => cents / 100 }),
  labels: retyped('tags', addWinsSet<string>()),
  old: removed(),
})
const as = <A extends AnyCrdt, B extends AnyCrdt>(from: A, version: Delta<A>, to: B) =>
  replica(to, `reader${version.seen.ids.length}`, decode(to, encode(from, version)))
const row = { name: 'tea', euros: 1.234, tags: ['b', 'a'], old: 7 }
const start = as(Old, reconcile(Old, replica(Old, 'old'), { a: row })[0], New)

test('a draft moves a row with its exact and its removed values', () => {
  const [moved] = draft(New, start, rows => {
    const item = rows.get('a')
    if (item === undefined) return
    item.title = 'mate'
    item.labels.add('c')
    rows.set('b', item).delete('a')
  })
  expect(Object.fromEntries(view(Old, as(New, moved, Old)))).toEqual({
    b: { ...row, name: 'mate', tags: ['b', 'a', 'c'] },
  })
})

test('reconcile, why and undo use the new names', () => {
  expect(reconcile(New, start, { a: { cents: 123, labels: ['a', 'b'] } })[0]).toBe(start)
  expect(() => reconcile(New, start, { a: { euros: 1 } })).toThrow('only the fields cents, labels, title')
  expect(() => why(New, start, ['a', 'euros'])).toThrow('the fields cents, labels, title')
  const [next] = reconcile(New, start, [{ title: 'a', cents: 5, labels: [] }], { key: 'title' })
  expect(why(New, next, ['a', 'title']).winners).toMatchObject([{ value: 'a' }])
  expect(view(Old, as(New, undo(New, next, record(New, undoHistory(New), start, next)).replica, Old)).get('a')).toEqual(
    row,
  )
})

test('a default follows its sources until it is written, also through a later step', () => {
  const Derived = evolve(struct({ name: text() }), {
    size: added(lwwRegister(0), { from: ['name'], initial: ({ name }) => name.length }),
    count: added(pnCounter(), { from: ['name'], initial: ({ name }) => name.length }),
  })
  const Row = evolve(Derived, { box: mapped('size', { to: size => ({ size }), back: ({ size }) => size }) })
  const [named] = reconcile(Row, replica(Row, 'a'), { name: 'tea', box: { size: 0 }, count: 0 })
  expect(view(Row, named)).toEqual({ name: 'tea', box: { size: 3 }, count: 3 })
  expect(view(Row, reconcile(Row, named, { count: 9 })[0]).box).toBe(view(Row, named).box)
  const wanted = { name: 'mate', box: { size: 0 }, count: 9 }
  const [written] = reconcile(Row, named, wanted)
  expect(view(Row, written)).toEqual(wanted)
  expect(view(Row, undo(Row, written, record(Row, undoHistory(Row), named, written)).replica)).toEqual(view(Row, named))
})

test('a value that cannot be converted is neither shown nor overwritten', () => {
  const Before = struct({ n: lwwRegister(0), json: lwwRegister('1') })
  const After = evolve(Before, {
    n: retyped('n', pnCounter()),
    json: mapped('json', { to: json => JSON.parse(json) as number, back: String }),
  })
  const odd = as(Before, reconcile(Before, replica(Before, 'a'), { n: 1.5, json: '{' })[0], After)
  expect(view(After, odd)).toEqual({ n: 0, json: 1 })
  expect(() => change(After, odd, ({ n }) => n.increment())).toThrow('stored value 1.5')
  expect(() => change(After, odd, ({ json }) => json.set(2))).toThrow('stored value "{"')
})

test('nested mutators of a new type write through, and presence is mapped per writer', () => {
  const Before = struct({ rows: lwwMap(), here: presence<number>() })
  const After = evolve(Before, {
    rows: retyped('rows', orMap(list(struct({ note: text(), n: pnCounter() })))),
    here: mapped('here', { to: x => ({ x }), back: ({ x }) => x }),
  })
  const [edited] = change(After, replica(After, 'a'), ({ rows }) => {
    const { note, n } = rows.at('k').push()
    rows.at('k').insert(0)
    note.insert(0, 'hi')
    n.increment(2)
  })
  const { rows, here } = view(
    Before,
    as(After, reconcile(After, edited, { here: { [edited.id]: { x: 4 } } })[0], Before),
  )
  expect([rows.get('k'), ...here.values()]).toEqual([
    [
      { note: '', n: 0 },
      { note: 'hi', n: 2 },
    ],
    4,
  ])
})

test('an evolved openStruct reads the data of the previous version', () => {
  const First = openStruct({ likes: pnCounter() })
  const Second = evolve(First, { views: added(pnCounter()) })
  const [liked] = change(First, replica(First, 'ann'), ({ likes }) => likes.increment())
  expect(view(Second, as(First, liked, Second))).toEqual({ likes: 1, views: 0 })
})

test('a row that overwrites another one takes its removed values along', () => {
  const both = as(Old, reconcile(Old, replica(Old, 'old'), { a: row, b: { name: 'mate', old: 1 } })[0], New)
  const [copied] = reconcile(New, both, { b: view(New, both).get('a') })
  expect(view(Old, as(New, copied, Old)).get('b')).toMatchObject({ name: 'tea', old: 7 })
})

test('why explains a row by its visible fields and converted values', () => {
  const values = why(New, start, ['a']).winners.map(({ value }) => value)
  expect(values).toEqual(expect.arrayContaining([123, 'tea']))
  expect(values).not.toContain(7)
})

test('two mapped steps convert in order, in both directions', () => {
  const Doubled = evolve(struct({ n: lwwRegister(0) }), { n: mapped('n', { to: n => 2 * n, back: n => n / 2 }) })
  const Twice: AnyCrdt = evolve(Doubled, { n: mapped('n', { to: n => n + 1, back: n => n - 1 }) })
  const values = Twice.lens?.shape.children[0]?.[1].lens?.values
  expect([values?.to(3), values?.back(7), values?.to(undefined)]).toEqual([7, 3, undefined])
})

test('reconcile writes a register with a derived default only if its value differs', () => {
  const Row = evolve(struct({ name: lwwRegister('tea') }), {
    size: added(lwwRegister(0), { from: ['name'], initial: ({ name }) => name.length }),
  })
  const shown = [4, 0].map(size => {
    const [first] = reconcile(Row, replica(Row, 'a'), { name: 'mate', size })
    return view(Row, reconcile(Row, first, { name: 'coffee' })[0]).size
  })
  expect(shown).toEqual([6, 0])
  // A node replays changes by their stored value, in which "never written" is undefined.
  const Stored = (Row as AnyCrdt).lens!.stored
  const [written] = reconcile(Stored, replica(Stored, 'a'), { size: 0 })
  expect(view(Row, as(Stored, written, Row)).size).toBe(0)
  expect(view(Row, as(Stored, reconcile(Stored, written, { size: undefined })[0], Row)).size).toBe(3)
})

test.each([
  [2.6, 3],
  [Number.NaN, 0],
])('a counter with the derived default %d shows %d', (initial, n) => {
  const Row = evolve(struct({}), { n: added(pnCounter(), { from: [], initial: () => initial }) })
  expect(view(Row, replica(Row, 'a'))).toEqual({ n })
})

test('the mutators of a retyped field start from the converted value', () => {
  const Before = struct({ n: lwwRegister('5') })
  const After = evolve(Before, { n: retyped('n', pnCounter(), { to: Number, back: String }) })
  const [edited] = change(After, replica(After, 'a'), ({ n }) => [n.increment(2), n.increment(3)])
  expect(view(Before, as(After, edited, Before))).toEqual({ n: '10' })
})

test('a counter with a derived default stores only its difference to that default', () => {
  const Row = evolve(struct({ name: lwwRegister('tea') }), {
    size: added(pnCounter(), { from: ['name'], initial: ({ name }) => name.length }),
  })
  const [counted] = reconcile(Row, replica(Row, 'a'), { size: 5 })
  expect([counted, reconcile(Row, counted, { name: 'coffee' })[0]].map(each => view(Row, each).size)).toEqual([5, 8])
})

test('a set that is stored as nested lists keeps their order', () => {
  const Before = struct({ tags: orMap(list<string>()) })
  const After = evolve(Before, { tags: retyped('tags', orMap(addWinsSet<string>())) })
  const old = as(Before, reconcile(Before, replica(Before, 'a'), { tags: { k: ['c', 'a', 'd', 'b'] } })[0], After)
  const [edited] = change(After, old, ({ tags }) => {
    tags.at('k').remove('d')
    tags.at('k').add('0')
  })
  expect([...view(Before, as(After, edited, Before)).tags.get('k')!]).toEqual(['c', 'a', 'b', '0'])
})

test('the fields of an evolved record are in alphabetical order, like those of a struct', () => {
  expect(Object.keys(view(New, start).get('a')!)).toEqual(['cents', 'labels', 'title'])
})
