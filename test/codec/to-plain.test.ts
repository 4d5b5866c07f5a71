// Copies of values with native maps, sets and arrays.

import { deepStrictEqual } from 'node:assert'
import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  eventual,
  list,
  lwwMap,
  movableList,
  mvMap,
  orMap,
  presence,
  reconcile,
  replica,
  richText,
  sortBy,
  struct,
  toPlain,
  tree,
  view,
  weak,
} from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../support/depth'

const viewOf = <T extends AnyCrdt>(type: T, content: unknown) =>
  view(type, reconcile(type, replica(type, 'ann'), content)[0])

test('the value of a store becomes native at every depth, and can be cloned', async () => {
  const store = await open({
    rows: eventual(orMap(struct({ tags: addWinsSet<string>(), steps: list<number>() }))),
    names: eventual(mvMap<string>()),
    order: eventual(movableList<number>()),
    note: eventual(richText({})),
    stock: eventual(boundedCounter()),
    outline: eventual(tree(addWinsSet())),
    here: weak(presence<number>()),
  })
  store.transaction('eventual', ({ rows, names, order, note, outline }) => {
    rows.at('a').tags.add('red')
    rows.at('a').steps.push(1)
    names.set('a', 'Ann')
    order.push(2)
    note.insert(0, 'tea')
    outline.create(null)
  })
  const plain = toPlain(store.value)
  deepStrictEqual(structuredClone(plain), plain)
  deepStrictEqual(plain, {
    rows: new Map([['a', { tags: new Set(['red']), steps: [1] }]]),
    names: new Map([['a', ['Ann']]]),
    order: [2],
    note: { text: 'tea', spans: [{ text: 'tea', marks: {} }] },
    stock: { value: 0, rights: {} },
    outline: { roots: [{ id: store.outline.value.roots[0]?.id, parent: null, value: new Set(), children: [] }] },
  })
  // Server Components refuse hidden properties, and call `toJSON`.
  expect([plain.outline, plain.note, toPlain(store.here.value)].map(Reflect.ownKeys)).toEqual([
    ['roots'],
    ['text', 'spans'],
    [],
  ])
  await store.close()
})

test('a sorted map becomes an array of entries', () => {
  deepStrictEqual(toPlain(sortBy((n: number) => n)(viewOf(lwwMap<number>(), { a: 2 }))), [['a', 2]])
})

test('dates and bytes become mutable copies', () => {
  const row = { at: new Date(5), icon: Uint8Array.of(1) }
  const rows = viewOf(lwwMap<typeof row>(), { a: row })
  const copy = toPlain(rows).get('a')!
  deepStrictEqual(copy, row)
  copy.at.setTime(6)
  copy.icon[0] = 2
  deepStrictEqual(rows.get('a'), row)
})

test('keys with special names stay data', () => {
  const row = JSON.parse('{"__proto__":{"a":1},"constructor":2,"size":3,"toJSON":4,"length":5}')
  deepStrictEqual(toPlain(viewOf(list(), [row])), [row])
})

test('a shared part is copied each time, and a cycle stays a cycle', () => {
  const shared: unknown[] = []
  shared.push(shared)
  const [a, b] = toPlain([shared, shared] as const)
  expect([a === b, a === shared, a[0] === a, b[0] === b]).toEqual([false, false, true, true])
})

test('a value may be deeper than the call stack', slow, () => {
  let deep: unknown[] = []
  for (let i = 0; i < 20_000; i++) deep = [deep]
  let depth = 0
  for (let at = toPlain(deep); at.length > 0; at = at[0] as unknown[]) depth++
  expect(depth).toBe(20_000)
})
