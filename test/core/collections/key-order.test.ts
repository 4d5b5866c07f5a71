// @module-tag slow

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { champOf } from '../../../src/core/collections/champ'
import { champFrom, eachSorted } from '../../../src/core/collections/champ-build'
import { champsEqual } from '../../../src/core/collections/champ-join'
import { compareKeys, type Scalar } from '../../../src/core/collections/key'

// Few units and long common beginnings, so that many keys agree for a while.
const unit = fc.constantFrom('\0', 'a', 'b', '~', '\x7f', 'é', '\uffff', '😀')
const text = fc.tuple(fc.constantFrom('', 'users/', 'é', 'x'.repeat(103)), fc.string({ unit, maxLength: 4 }))
const key: fc.Arbitrary<Scalar> = fc.oneof(
  { arbitrary: text.map(parts => parts.join('')), weight: 8 },
  { arbitrary: fc.constantFrom(null, true, false, -1, 0, 2, 10, 0.5), weight: 1 },
)
const keyLists = fc
  .tuple(fc.array(key, { maxLength: 300, size: 'max' }), fc.constantFrom(undefined, 'ключ/', 'a'))
  .map(([keys, prefix]) => (prefix === undefined ? keys : keys.map(key => `${prefix}${key}`)))

test('entries are sorted as by comparing their keys', () => {
  fc.assert(
    fc.property(keyLists, keys => {
      const sorted: unknown[] = []
      eachSorted(champOf(keys.map(key => [key, [key]])), (value, key) => sorted.push([key, value]))
      expect(JSON.stringify(sorted)).toBe(JSON.stringify([...new Set(keys)].sort(compareKeys).map(key => [key, [key]])))
    }),
    { numRuns: 40 },
  )
})

test('a map that is built at once keeps the last of equal keys', () => {
  fc.assert(
    fc.property(keyLists, keys => {
      const built = champFrom(keys, [...keys.keys()])
      expect(champsEqual(built, champOf(keys.map((key, i) => [key, i])), Object.is)).toBe(true)
    }),
    { numRuns: 40 },
  )
})
