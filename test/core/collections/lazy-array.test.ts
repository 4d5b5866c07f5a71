// A lazy array answers like a plain one, and reads no more than it needs.

import { expect, test } from 'vitest'
import { lazyArray } from '../../../src/core/collections/lazy-array'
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
