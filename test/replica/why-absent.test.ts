// `why` for rows that a replica does not show.

import type { Delta, Edit } from 'meldkit'
import {
  type AnyCrdt,
  addWinsSet,
  change,
  compact,
  decode,
  encode,
  list,
  lwwMap,
  lwwRegister,
  merge,
  movableList,
  mvMap,
  orMap,
  removeWinsSet,
  replica,
  struct,
  tree,
  versionOf,
  why,
} from 'meldkit'
import { evolve, renamed } from 'meldkit/schema'
import { dotMapFacets, facetsOf } from 'meldkit/types'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'

type Recipe = (edit: Edit<AnyCrdt>) => unknown

const unknown = { absent: 'unknown', winners: [], losers: [] }
const deletedBy = (...names: string[]) => ({ absent: 'deleted', winners: names.map(name => ({ dot: `1@${name}` })) })
const edited = (type: AnyCrdt, name: string, recipe: Recipe, from?: Delta<AnyCrdt>) =>
  change(type, from ? replica(type, name, from) : replica(type, name), recipe)[0]

const title = lwwRegister('')
const Row = struct({ title, tags: lwwMap(), steps: list(title), cards: movableList(title), outline: tree(title) })
const write: Recipe = rows => rows.at('x').title.set('tea')
const remove: Recipe = rows => rows.delete('x')

describe.each<[string, AnyCrdt, Recipe, boolean]>([
  ['lwwMap', lwwMap(), map => map.set('x', null), true],
  ['mvMap', mvMap(), map => map.set('x', 1), false],
  ['orMap', orMap(Row), write, false],
  ['orMap that deletes', orMap(Row, { onConflict: 'delete' }), write, true],
  ['orMap that keeps', orMap(Row, { onConflict: 'keep' }), write, true],
  ['addWinsSet', addWinsSet(), set => set.add('x'), false],
  ['removeWinsSet', removeWinsSet(), set => set.add('x'), true],
])('why in a %s', (_, type, add, isStored) => {
  const added = edited(type, 'ann', add)
  const deleted = edited(type, 'bob', remove, added)
  const expected = isStored ? deletedBy('bob') : unknown

  test('names a deletion only while it is stored', () => {
    expect(why(type, deleted, ['y'])).toEqual(unknown)
    expect(why(type, deleted, ['x'])).toMatchObject(expected)
    expect(why(type, decode(type, encode(type, deleted)), ['x'])).toMatchObject(expected)
    expect(why(type, compact(type, deleted, versionOf(deleted.seen))[0], ['x'])).toEqual(unknown)
  })

  test('does not call a present or restored row absent', () => {
    for (const version of [added, edited(type, 'eve', add, deleted)])
      expect(why(type, version, ['x'])).not.toHaveProperty('absent')
  })

  test('agrees with the value after a concurrent write', () => {
    const both = merge(type, deleted, edited(type, 'amy', add, added))
    expect(why(type, both, ['x']).absent).toBe(type.view(both.state).has('x') ? undefined : 'deleted')
  })

  test('explains the outermost absent row of nested maps', () => {
    const outer = orMap(type as never, { onConflict: 'delete' })
    const start = edited(outer, 'ann', rows => add(rows.at('x')))
    const inner = edited(outer, 'bob', rows => remove(rows.at('x')), start)
    expect(why(outer, inner, ['x', 'x'])).toMatchObject(expected)
    expect(why(outer, edited(outer, 'eve', remove, inner), ['x', 'x'])).toMatchObject(deletedBy('eve'))
  })
})

describe('a path below an absent row', () => {
  const type = orMap(Row, { onConflict: 'delete' })
  const added = edited(type, 'ann', write)
  const deleted = merge(type, edited(type, 'bob', remove, added), edited(type, 'eve', remove, added))

  test.each([['title'], ['tags', 'a'], ['steps', 3], ['cards', 3], ['outline', '1@ann']])(
    'explains the row: %s',
    (...path) => {
      expect(why(type, deleted, ['x', ...path])).toMatchObject(deletedBy('bob', 'eve'))
      expect(why(type, deleted, ['y', ...path])).toEqual(unknown)
    },
  )

  test.each([
    ['titel'],
    ['title', 'a'],
    ['tags', 1],
    ['tags', 'a', 'b'],
    ['steps', 'a'],
    ['cards', -1],
    ['outline', 1],
  ])('throws if the type cannot have it: %s', (...path) => {
    for (const key of ['x', 'y']) expect(() => why(type, deleted, [key, ...path])).toThrow(`at step ${path.length + 1}`)
  })
})

test('why does not take the deletion of an inner key for that of its row', () => {
  const type = orMap(lwwMap())
  const added = edited(type, 'ann', rows => rows.at('x').set('x', 1))
  const both = merge(
    type,
    edited(type, 'bob', remove, added),
    edited(type, 'eve', rows => remove(rows.at('x')), added),
  )
  expect(why(type, both, ['x'])).toMatchObject({ absent: 'unknown', winners: [] })
})

test.each([lwwMap, mvMap])('why lists a value that a validator hides as a loser: %#', map => {
  const strict: AnyCrdt = map({ schema: z.string() })
  const bytes = encode<AnyCrdt>(
    map(),
    edited(map(), 'ann', rows => rows.set('x', 1)),
  )
  expect(why(strict, decode(strict, bytes), ['x'])).toMatchObject({ ...unknown, losers: [{ value: 1 }] })
})

test('why uses the current names below a deleted row of a migrated map', () => {
  const type: AnyCrdt = orMap(evolve(Row, { name: renamed('title') }), { onConflict: 'keep' })
  const deleted = edited(
    type,
    'bob',
    remove,
    edited(type, 'ann', rows => rows.create('x')),
  )
  expect(why(type, deleted, ['x', 'name'])).toMatchObject(deletedBy('bob'))
  expect(() => why(type, deleted, ['x', 'title'])).toThrow('It has the fields')
})

test('why explains a missing key of a custom map', () => {
  const type: AnyCrdt = { ...lwwMap(), facets: { ...dotMapFacets(title, facetsOf(title)), reconcile() {} } }
  expect(why(type, replica(type, 'ann'), ['x'])).toEqual(unknown)
})

test.each<AnyCrdt>([tree(), tree(title), tree(title, { onConflict: 'keep' })])(
  'why names the deletion of a tree node or its ancestor: %#',
  type => {
    const parent = '1@ann'
    let child = ''
    const added = edited(type, 'ann', nodes => {
      child = nodes.create(nodes.create(null))
    })
    const deleted = edited(type, 'bob', nodes => nodes.delete(parent), added)
    for (const node of [parent, child]) {
      expect(why(type, added, [node])).not.toHaveProperty('absent')
      expect(why(type, deleted, [node])).toMatchObject({ absent: 'deleted', winners: [{ dot: '1@bob', key: parent }] })
      expect(() => why(type, deleted, [node, 'a'])).toThrow('It has no parts')
      expect(why(type, compact(type, deleted, versionOf(deleted.seen))[0], [node])).toEqual(unknown)
    }
    expect(why(type, deleted, ['9@ann'])).toEqual(unknown)
  },
)
