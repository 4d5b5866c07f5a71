// Strong fields keep nothing of what was deleted, so their size follows their content.

import {
  type AnyCrdt,
  change,
  encode,
  lwwMap,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  removeWinsSet,
  replica,
  strong,
  struct,
  text,
  tree,
  withInitial,
} from 'meldkit'
import { expect, test } from 'vitest'
import { strongWriter } from '../../../../src/guarantees/row-log/patch'
import {
  encodedField,
  valueIn,
  withChange,
  withFieldEntry,
} from '../../../../src/guarantees/strong/register/field-data'
import { bytesOfAll, type RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { view } from '../../../../src/views/view'
import { slow } from '../../../support/depth'
import { inHall } from '../../quorum/maps'

type Step = (edit: never, n: number) => unknown
const caseOf = <T extends AnyCrdt>(name: string, type: T, step: (edit: ReturnType<T['edit']>, n: number) => unknown) =>
  [name, type, step] as [string, AnyCrdt, Step]

const Row = struct({ title: text(), votes: pnCounter() })
const fill = (row: ReturnType<typeof Row.edit>) => [row.title.insert(0, 'A title'), row.votes.increment()]
const keyOf = (n: number) => `key ${(n * 2654435761) % 2 ** 32}`

/** Each step adds an entry, and deletes the one from three steps ago. */
const cases = [
  caseOf('an lwwMap', lwwMap(), (map, n) => [map.set(keyOf(n), n), map.delete(keyOf(n - 3))]),
  caseOf('a removeWinsSet', removeWinsSet(), (set, n) => [set.add(keyOf(n)), set.delete(keyOf(n - 3))]),
  caseOf('rows with a text and a counter', orMap(Row), (map, n) => [fill(map.at(keyOf(n))), map.delete(keyOf(n - 3))]),
  ...(['keep', 'delete'] as const).map(onConflict =>
    caseOf(`rows with the rule ${onConflict}`, orMap(Row, { onConflict }), (map, n) => [
      fill(map.at(keyOf(n))),
      map.delete(keyOf(n - 3)),
    ]),
  ),
  caseOf('a map in a row', orMap(lwwMap()), (map, n) => [
    map.at('a').set(keyOf(n), n),
    map.at('a').delete(keyOf(n - 3)),
  ]),
  caseOf('a map in a struct', struct({ map: orMap(Row) }), ({ map }, n) => [
    fill(map.at(keyOf(n))),
    map.delete(keyOf(n - 3)),
  ]),
  caseOf('a tree', tree(lwwRegister('')), (nodes, n) => [
    nodes.at(nodes.create(null)).set(keyOf(n)),
    n > 3 && nodes.delete(nodes.children(null)[0]!),
  ]),
]

function play(type: AnyCrdt, step: Step, from: number, to: number, start: RegisterValue = {}): RegisterValue {
  let data = start
  for (let n = from; n <= to; n++) data = withChange({ name: 'field', type }, data, edit => step(edit, n))
  return data
}

/** Returns the replica of a release that keeps all tombstones. */
function uncompacted(type: AnyCrdt, step: Step, count: number) {
  let all = replica(type, strongWriter)
  for (let n = 1; n <= count; n++) [all] = change(type, all, edit => step(edit as never, n))
  return all
}

function expectFlat(type: AnyCrdt, step: Step, count: number): void {
  const field = { name: 'field', type }
  const sizeOf = (data: RegisterValue) => encodedField(field, data, undefined).length
  const young = play(type, step, 1, 6)
  const old = play(type, step, 7, count, young)
  expect(valueIn(field, old)).toEqual(view(type, uncompacted(type, step, count)))
  expect(sizeOf(old)).toBeLessThan(1.4 * sizeOf(young))
}

test('deleted rows leave nothing behind', () => expectFlat(cases[2]![1], cases[2]![2], 20))

test.each(cases)('entries come and go without growth: %s', slow, (_, type, step) => expectFlat(type, step, 60))

test.each(cases.slice(0, 3))('the next snapshot drops the tombstones of release 0.3: %s', slow, (_, type, step) => {
  const field = { name: 'field', type }
  const before = withFieldEntry(field, {}, encode(type, uncompacted(type, step, 600)))
  let data = before
  let n = 600
  while (++n < 1200 && bytesOfAll(data) >= bytesOfAll(before)) data = play(type, step, n, n, data)
  expect(bytesOfAll(data)).toBeLessThan(bytesOfAll(before) / 3)
  expect(valueIn(field, data)).toEqual(view(type, uncompacted(type, step, n - 1)))
})

test('a map that is mostly tombstones of release 0.3 shrinks at its first write', slow, () => {
  const [, type, step] = cases[0]!
  const field = { name: 'field', type }
  const before = withFieldEntry(field, {}, encode(type, uncompacted(type, step, 8000)))
  const after = play(type, step, 8001, 8001, before)
  expect(bytesOfAll(after)).toBeLessThan(bytesOfAll(before) / 100)
  expect([...(valueIn(field, after) as Map<string, number>).values()].sort()).toEqual([7999, 8000, 8001])
})

test('the deleted counters of a movable list leave only their positions', slow, () => {
  const type = movableList(pnCounter())
  const step = (rows: ReturnType<typeof type.edit>, n: number) => [rows.push().increment(), n > 3 && rows.delete(0)]
  const all = uncompacted(type, step, 100)
  const data = play(type, step, 1, 100)
  expect(valueIn({ name: 'field', type }, data)).toEqual(view(type, all))
  expect((data.field as Uint8Array).length).toBeLessThan(encode(type, all).length / 2)
})

test('deleted initial content does not return', () => {
  const type = withInitial(struct({ map: lwwMap<number>() }), { map: { first: 1 } })
  const field = { name: 'field', type }
  const emptied = withChange(field, {}, ({ map }: ReturnType<typeof type.edit>) => map.delete('first'))
  expect(valueIn(field, emptied)).toEqual({ map: new Map() })
  const next = withChange(field, emptied, ({ map }: ReturnType<typeof type.edit>) => map.set('second', 2))
  expect(valueIn(field, next)).toEqual({ map: new Map([['second', 2]]) })
})

test(
  'a new client downloads no deleted keys, and a deleted row starts again from nothing',
  slow,
  inHall(async ({ openWith, ok, trafficOf }) => {
    const schema = { rows: strong(orMap(Row)) }
    const options = { members: ['a'] }
    await openWith(schema, 'a', options)
    const ann = await openWith(schema, 'ann', options)
    for (let n = 1; n <= 150; n++) await ok(ann.rows.change(map => void cases[2]![2](map as never, n)))
    const bob = await openWith(schema, 'bob', options)
    const traffic = await trafficOf(() => ok(bob.rows.read()))
    expect(traffic('bob').text).not.toContain(keyOf(50))
    expect(traffic('bob').received).toBeLessThan(6000)
    await ok(bob.rows.change(map => map.at(keyOf(50)).votes.increment()))
    expect((await ok(ann.rows.read())).get(keyOf(50))).toEqual({ title: '', votes: 1 })
  }),
)
