// A lazy array answers like a plain one, and reads no more than it needs.

import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { lazyArray, tagKey } from '../../../src/core/collections/lazy-array'
import { slow } from '../../support/depth'

const plain = Array.from({ length: 200 }, (_, i) => [i % 7, undefined, Number.NaN, i][i % 4])

function watched() {
  const seen = { isFilled: false }
  const array = lazyArray({
    length: plain.length,
    at: index => plain[index],
    chunks(visit) {
      seen.isFilled = true
      visit(plain)
    },
  })
  return { array, seen }
}

const call = (array: readonly unknown[], name: string, args: readonly unknown[]): unknown =>
  (array[name as 'at'] as (...args: readonly unknown[]) => unknown)(...args)

test('methods that take indices convert them as arrays do', () => {
  const indices = [undefined, null, 0, -0, 3, 2.7, -2.7, '4', -1, 199, 200, -200, -201, Number.NaN, Infinity, -Infinity]
  const calls: [string, ...unknown[]][] = indices.flatMap(index => [
    ['at', index],
    ['slice', index],
    ...indices.map((end): [string, ...unknown[]] => ['slice', index, end]),
  ])
  for (const name of ['includes', 'indexOf', 'lastIndexOf'])
    for (const value of [0, -0, 3, 199, undefined, Number.NaN, 'absent'])
      calls.push([name, value], ...indices.map((from): [string, ...unknown[]] => [name, value, from]))
  for (const [name, ...args] of calls)
    expect(call(watched().array, name, args), `${name}(${args})`).toEqual(call(plain, name, args))
})

test.each(['find', 'findIndex', 'findLast', 'findLastIndex', 'some', 'every'])(
  '%s calls back as arrays do',
  slow,
  name => {
    for (const stop of [0, 3, 100, 197, -1]) {
      const run = (array: readonly unknown[]) => {
        const calls: unknown[] = []
        function test(this: unknown, item: unknown, i: number, all: readonly unknown[]) {
          calls.push([this, item, i, all.length])
          return (i === stop) !== (name === 'every')
        }
        return [call(array, name, [test, 'self']), calls]
      }
      expect(run(watched().array)).toEqual(run(plain))
    }
    expect(() => call(watched().array, name, [])).toThrow(TypeError)
  },
)

test.each(['keys', 'values', 'entries'] as const)('%s goes on after a loop has stopped', name => {
  const iterator = watched().array[name]()
  for (const _ of iterator) break
  expect([...iterator]).toEqual([...plain[name]()].slice(1))
})

test('only a method that needs many entries fills the array', () => {
  const { array, seen } = watched()
  const [first] = array
  const { slice } = array
  expect([first, slice(-2), array.at(-1), array.includes(3)]).toEqual([0, [Number.NaN, 199], 199, true])
  expect(seen.isFilled).toBe(false)
  expect([...array]).toEqual(plain)
  expect(seen.isFilled).toBe(true)
})

test('an unfilled array knows its keys, and refuses every mutation', () => {
  const array = lazyArray({ length: 1, at: () => 7, chunks: visit => visit([7]) })
  expect(['0', '1', 'map', 'other'].map(key => key in array)).toEqual([true, false, true, false])
  expect(Reflect.set(array, 0, 1)).toBe(false)
  expect(Reflect.deleteProperty(array, 0)).toBe(false)
  expect(Reflect.setPrototypeOf(array, null)).toBe(false)
  expect([array[0], array[1]]).toEqual([7, undefined])
})

test.each(['find', 'findIndex', 'findLast', 'findLastIndex', 'some', 'every'])(
  '%s finds what an array finds at both ends, without filling',
  name => {
    for (const stop of [0, 3, 196, 199, -1]) {
      function isAt(this: unknown, _: unknown, i: number, all: readonly unknown[]) {
        return (i === this && all.length === plain.length) !== (name === 'every')
      }
      const { array, seen } = watched()
      expect(call(array, name, [isAt, stop])).toEqual(call(plain, name, [isAt, stop]))
      expect(seen.isFilled).toBe(stop < 0 || stop < 100 === name.includes('Last'))
    }
  },
)

test('its length, entries, tag and unknown properties are read without filling', () => {
  const source = { length: 2, at: (index: number) => index, chunks: () => expect.unreachable() }
  const array = lazyArray(source, 'tag')
  const read = ['length', 1, 2, tagKey, 'constructor', 'then'].map(key => Reflect.get(array, key))
  expect(read).toEqual([2, 1, undefined, 'tag', Array, undefined])
})

test('once filled, it is a frozen array that no longer reads its source', () => {
  const items = [1, 2]
  const array = lazyArray({ length: 2, at: index => items[index], chunks: visit => visit(items) }, 'tag')
  expect(inspect(array)).toBe(inspect(items))
  items[0] = 9
  expect([array[0], array.join(), Object.keys(array), 1 in array, 2 in array]).toEqual([
    1,
    '1,2',
    ['0', '1'],
    true,
    false,
  ])
  expect([Object.isFrozen(array), Object.getPrototypeOf(array), Reflect.get(array, tagKey)]).toEqual([
    true,
    Array.prototype,
    'tag',
  ])
})

test.each([
  [2, false],
  [3, true],
])('a slice of %i of 32 entries fills the array: %s', (count, expected) => {
  let fills = 0
  lazyArray({ length: 32, at: () => 0, chunks: () => fills++ }).slice(0, count)
  expect(fills).toBe(Number(expected))
})
