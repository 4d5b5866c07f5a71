// Importing JSON with reconcile keeps all content, or throws with the path and changes nothing.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  change,
  decode,
  draft,
  encode,
  eventual,
  InvariantError,
  type Json,
  latticeRegister,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  mvMap,
  mvRegister,
  orMap,
  pnCounter,
  presence,
  reconcile,
  register,
  replica,
  richText,
  struct,
  tree,
  view,
  withInitial,
} from 'meldkit'
import { editing } from 'meldkit/edit'
import { histories, interpret, plainOf } from 'meldkit/laws'
import { open } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../support/arbitraries'
import { byDepth, slow } from '../support/depth'

const throughJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value) ?? 'null')
const imported = (type: AnyCrdt, json: unknown): unknown => view(type, reconcile(type, replica(type, 'me'), json)[0])

test.each(fixtures.map(fixture => [fixture.name, fixture] as const))(
  'an exported %s is imported completely, or rejected',
  slow,
  (name, { type, edits, plain = (value: unknown) => value, ...fixture }) => {
    // The rights of a bounded counter belong to replicas, not to its content.
    const content = (value: unknown) =>
      type.tag === 'boundedCounter' ? (value as { value: number }).value : plainOf(plain(value as never))
    fc.assert(
      fc.property(histories(edits), history => {
        for (const { value } of interpret({ ...fixture, type, edits }, history).newest) {
          const exported = view(type, value)
          let copy: unknown
          try {
            copy = imported(type, throughJson(exported))
          } catch (error) {
            expect(error).toMatchObject({ code: 'value' })
            // JSON cannot express concurrent values, other replicas' slots, or a register without a value.
            expect((error as Error).message, name).toMatch(/with one value|its own slot|finite number, got null/)
            continue
          }
          expect(content(copy)).toEqual(content(exported))
        }
      }),
      { numRuns: byDepth(6, 60, 500) },
    )
  },
)

const Anything = latticeRegister<Json>({ name: 'first', bottom: null, join: (a, b) => a ?? b, accepts: () => true })
const holders: readonly (readonly [string, AnyCrdt, (value: unknown) => unknown])[] = [
  ['lwwRegister', lwwRegister<Json>(null), value => value],
  ['register', register<Json>(null), value => value],
  ['mvRegister', mvRegister<Json>(), value => [value]],
  ['latticeRegister', Anything, value => value],
  ['lwwMap', lwwMap(), value => ({ $bytes: value })],
  ['mvMap', mvMap(), value => ({ key: [value] })],
  ['orMap', orMap(struct({ file: lwwRegister<Json>(null) })), value => ({ key: { file: value } })],
  ['presence', presence(), value => ({ me: value })],
  ['list', list(), value => [1, value, value]],
  ['movableList', movableList(), value => [1, value, value]],
  ['tree', tree(lwwRegister<Json>(null)), value => ({ roots: [{ id: '1@you', parent: null, value, children: [] }] })],
  ['richText', richText({ file: {} }), value => ({ text: 'a', spans: [{ text: 'a', marks: { file: value } }] })],
]

describe.each(holders)('in a %s', (_, type, around) => {
  const bytes = Uint8Array.of(1, 2)
  const nested = (part: unknown) => Object.fromEntries([['__proto__', [0, { part }]]])

  test.each([
    ['bytes', bytes, bytes],
    ['empty bytes', new Uint8Array(), new Uint8Array()],
    ['nested bytes', nested(bytes), nested(bytes)],
    ['a Buffer', Buffer.from(bytes), bytes],
  ])('%s survive an export and import, and a second import writes nothing', (_, given, expected) => {
    const json = throughJson(imported(type, around(given)))
    const [copy] = reconcile(type, replica(type, 'me'), json)
    expect(plainOf(view(type, copy))).toEqual(around(expected))
    expect(reconcile(type, copy, json)[0]).toBe(copy)
  })

  test('the JSON of a Buffer becomes bytes', () => {
    expect(plainOf(imported(type, throughJson(around([Buffer.from(bytes)]))))).toEqual(around([bytes]))
  })

  test.each([
    { 0: 1, 1: 2 },
    { $bytes: 'not base64!' },
    { $bytes: 'AQI', name: 'a' },
    { $bytes: 7 },
    { type: 'Buffer', data: [256] },
  ])('%j stays an object', value => {
    expect(plainOf(imported(type, around(value)))).toEqual(around(value))
  })
})

test('a set rejects exported bytes', () => {
  expect(() => imported(addWinsSet(), [{ $bytes: 'AQI' }])).toThrow(InvariantError)
})

test('a cyclic value is rejected', () => {
  const cycle: Record<string, unknown> = {}
  Object.assign(cycle, { left: cycle, right: cycle })
  expect(() => imported(lwwRegister<Json>(null), cycle)).toThrow('Cannot save a cycle')
})

test.each([{ $bytes: 'AQI' }, { type: 'Buffer', data: [1] }])('a stored %j stays an object', lookalike => {
  const Note = lwwRegister<{ count: number; part?: Json }>({ count: 0 })
  const value = { count: 1, part: lookalike }
  const [written] = change(Note, replica(Note, 'me'), note => note.set(value))
  const loaded = replica(Note, 'you', decode(Note, encode(Note, written)))
  expect(reconcile(Note, loaded, value)[0]).toBe(loaded)
  expect(imported(Note, view(Note, loaded))).toEqual(value)
  expect(view(Note, draft(Note, loaded, note => void note.count++)[0])).toEqual({ ...value, count: 2 })
})

const Folders = tree(struct({ name: lwwRegister('') }))
const Commented = richText({ comment: { overlaps: true } })
const comment = (value: string) => ({ text: 'a', marks: { comment: { one: value } } })

test.each<[string, AnyCrdt, unknown, RegExp]>([
  ['a field beside children', Folders, [{ name: 'Photos' }], /^At field\[0\]: .*"value".*got "name"/],
  ['a misspelled property', Folders, [{}, { children: [{ childs: [] }] }], /^At field\[1\]\.children\[0\]: .*"childs"/],
  ['a property beside roots', Folders, { roots: [], title: 'a' }, /^At field: .*got "title"/],
  ['a flat list of nodes', Folders, [{ id: '1@a' }, { id: '2@a', parent: '1@a' }], /^At field\[1\]: .*nest the node/],
  ['a value in a tree without values', tree(), [{ value: 'a' }], /^At field\[0\]: .*no child type/],
  ['attributes in a span', richText(), [{ text: 'a', attributes: { bold: true } }], /^At field\[0\]: .*"attributes"/],
  ['marks beside a text', richText(), { text: 'a', marks: { bold: true } }, /^At field: .*got "marks"/],
  ['a text that its spans lack', richText(), { text: 'ab', spans: [{ text: 'a' }] }, /^At field: .*"spans"/],
  ['two values for one mark', Commented, [comment('x'), comment('y')], /^At field: .*one value for the comment/],
  ['a property of a bounded counter', boundedCounter(), { value: 1, max: 5 }, /^At field: .*got "max"/],
  ['null for a bounded counter', boundedCounter(), null, /^At field: Expected a safe integer/],
  ['an object for a counter', pnCounter(), { value: 1 }, /^At field: Expected a safe integer/],
  ['a field of a list row', list(struct({ a: pnCounter() })), [{ b: 1 }], /^At field\[0\]: .*got "b"/],
  ['a field of a movable row', movableList(struct({ a: pnCounter() })), [{ b: 1 }], /^At field\[0\]: .*got "b"/],
  ['the presence of others', presence(), { you: 1 }, /^At field: .*slot of you/],
])('%s is rejected with its path', (_, field, json, message) => {
  expect(() => imported(struct({ field }), { field: json })).toThrow(message)
})

test('new nodes never get the id of an imported node', () => {
  let [folders] = reconcile(Folders, replica(Folders, 'me'), [{ id: '5@me', value: { name: 'Photos' } }, {}])
  for (let i = 0; i < 6; i++) [folders] = change(Folders, folders, edit => void edit.create(null))
  expect(view(Folders, folders).roots).toHaveLength(8)
})

test('a store rejects unknown properties without a change, and restores bytes', async () => {
  const store = await open({
    folders: eventual(Folders),
    files: eventual(withInitial(lwwMap(), { logo: { $bytes: 'Aw' } })),
  })
  const [folders, files] = [editing(store.folders), editing(store.files)]
  folders.reconcile([{ value: { name: 'Photos' } }])
  const before = folders.value
  expect(() => folders.reconcile([{ name: 'Trips' }])).toThrow(/^folders: At \[0\]: /)
  expect(() => folders.draft(all => void Object.assign(all.roots[0]!, { name: 'Trips' }))).toThrow('got "name"')
  expect(folders.value).toBe(before)
  expect(files.value.get('logo')).toEqual(Uint8Array.of(3))
  files.draft(all => void all.set('icon', { $bytes: 'AQI' }))
  expect(files.value.get('icon')).toEqual(Uint8Array.of(1, 2))
  await store.close()
  const initial = async () => open({ folders: eventual(withInitial(Folders, [{ name: 'Photos' }] as never)) })
  await expect(initial()).rejects.toThrow('got "name"')
})
