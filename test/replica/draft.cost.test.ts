// A step of a draft costs what it touches, whatever the size of the collection.
// @module-tag slow

import { expect, test } from 'vitest'
import {
  type AnyCrdt,
  addWinsSet,
  draft,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  reconcile,
  replica,
  struct,
} from '../../src/index'
import { stepsOf } from '../support/steps'

const Row = struct({ title: lwwRegister(''), votes: pnCounter() })
type Row = { title: string; votes: number }
const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
const keyed = (values: readonly unknown[]) => new Map(values.map((value, i) => [`k${i}`, value]))
// Equal rows are the hardest to match. One differs, so that moving it is a change.
const rows = (size: number): Row[] => range(size).map(i => ({ title: i === 30 ? 'moved' : 't', votes: 0 }))

type Recipe = (draft: never) => unknown

const ofLists = (fresh: unknown): Recipe[] => [
  (items: unknown[]) => items.splice(50, 1, fresh),
  (items: unknown[]) => items.push(fresh),
  (items: unknown[]) => items.pop(),
  (items: unknown[]) => items.splice(40, 2),
  (items: unknown[]) => items.unshift(fresh),
  (items: unknown[]) => items.push(fresh) && items.shift(),
  (items: unknown[]) => items.splice(-30, 0, ...items.splice(30, 1)),
]
const ofValues = [...ofLists(-1), (values: number[]) => Object.assign(values, { 30: -2, [values.length - 30]: -3 })]
const ofRows = [...ofLists({ title: 'new', votes: 1 }), (all: Row[]) => (all[50] as Row).votes++]

const cases: [string, AnyCrdt, (size: number) => unknown, Recipe[]][] = [
  [
    'a map of values',
    lwwMap(),
    size => keyed(range(size)),
    [(map: Map<string, number>) => map.set('k5', -1).set('new', 1), (map: Map<string, number>) => map.delete('k6')],
  ],
  ['a set', addWinsSet(), range, [(set: Set<number>) => set.add(-1).delete(5)]],
  [
    'a map of records in a list in a struct',
    struct({ all: list(orMap(Row)) }),
    size => ({ all: [keyed(rows(size))] }),
    [({ all }: { all: [Map<string, Row>] }) => (all[0].get('k5') as Row).votes++],
  ],
  [
    'a movable list in a map',
    orMap(movableList(Row)),
    size => keyed([rows(size)]),
    ofRows.map(recipe => (map: Map<string, never>) => recipe(map.get('k0') as never)),
  ],
  ['a list of values', list(), range, ofValues],
  ['a list of records', list(Row), rows, ofRows],
  ['a movable list of values', movableList(), range, ofValues],
]

test.each(cases)('a draft step costs about the same at five times the size: %s', (_, type, content, recipes) => {
  const [small, large] = [100, 500].map(size => {
    const [start] = reconcile(type, replica(type, 'alice'), content(size))
    const run = (recipe: Recipe) => draft(type, start, all => void recipe(all as never))
    // The first run builds the view and the indexes of the version.
    recipes.forEach(run)
    return recipes.map(recipe => stepsOf(() => run(recipe)))
  }) as [number[], number[]]
  large.forEach((steps, i) => expect(steps / (small[i] as number), `recipe ${i}`).toBeLessThan(1.8))
})
