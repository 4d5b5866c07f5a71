import fc from 'fast-check'
import { expect, test } from 'vitest'
import { contentKey } from '../../../src/core/base/content-key'

class Point {
  constructor(readonly x: number) {}
}

function cycle(name: string): object {
  const node: Record<string, unknown> = { name }
  node.self = [node]
  return node
}

test('values with different content have different keys, and their clones the same', () => {
  const values: unknown[] = [
    ...[undefined, null, Number.NaN, Infinity, 1, 1n, '1', true, 'true', '', 'a,b', '\ud800'],
    ...[[], [[]], [1], [1, 2], [2, 1], ['a', 'b'], ['a,b'], [undefined], [null]],
    ...[{}, { a: 1 }, { a: '1' }, { a: null }, { b: 1 }, { 0: 1 }, { a: { b: 1 } }, { toJSON: 1 }],
    ...[Uint8Array.of(), Uint8Array.of(1), Uint8Array.of(1, 2), Uint8Array.of(12), Uint8Array.of(3).buffer],
    ...[new Date(1), new Date(2), new Set([1]), new Set([2]), new Map([[1, 2]]), new Map([[1, 3]])],
    ...[/a/, /b/, new Error('a'), new Error('b'), cycle('a'), cycle('b')],
  ]
  const keys = values.map(value => contentKey(value))
  expect(new Set(keys).size).toBe(values.length)
  expect(structuredClone(values).map(value => contentKey(value))).toEqual(keys)
})

test.each<readonly [string, unknown, unknown]>([
  ['the order of properties', { a: 1, b: 2 }, { b: 2, a: 1 }],
  ['the order of a set', new Set([1, 2]), new Set([2, 1])],
  ['an undefined property', { a: 1, b: undefined }, { a: 1 }],
  ['a class', new Point(1), { x: 1 }],
  ['a missing prototype', Object.assign(Object.create(null), { x: 1 }), { x: 1 }],
  ['a date that became text', new Date(0), new Date(0).toJSON()],
  ['the buffer around bytes', Buffer.from([0, 1, 2]).subarray(1), Uint8Array.of(1, 2)],
])('the key ignores %s', (_, a, b) => {
  expect(contentKey(a)).toBe(contentKey(b))
})

test('a JSON value keeps its key through JSON', () => {
  fc.assert(fc.property(fc.jsonValue(), value => contentKey(JSON.parse(JSON.stringify(value))) === contentKey(value)))
})
