// Ranks sort as they were asked to, stay short, and differ for concurrent insertions that pass their keys.

import fc from 'fast-check'
import { rankBetween } from 'meldkit/rows'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'

/** Ranks in which carries and common prefixes are frequent. */
const rank = fc.stringMatching(/^[001iyzz]{0,7}[12iyz]$/)
const key = fc.option(fc.string(), { nil: undefined })

test('the result is a rank between any two ranks, and beyond each', slow, () => {
  const property = fc.property(fc.uniqueArray(rank, { minLength: 2, maxLength: 2 }), key, (pair, key) => {
    const [low, high] = pair.sort() as [string, string]
    const ranks = [
      rankBetween(undefined, low, key),
      low,
      rankBetween(low, high, key),
      high,
      rankBetween(high, undefined, key),
    ]
    expect([...new Set(ranks)].sort()).toEqual(ranks)
    for (const each of ranks) expect(each).toMatch(/^[0-9a-z]*[1-9a-z]$/)
  })
  fc.assert(property, { numRuns: 2000 })
})

test('any series of insertions keeps its order, also for localeCompare', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(), key), { maxLength: 60, size: 'max' }), insertions => {
      const ranks: string[] = []
      for (const [n, key] of insertions) {
        const at = n % (ranks.length + 1)
        ranks.splice(at, 0, rankBetween(ranks[at - 1], ranks[at], key))
      }
      expect([...new Set(ranks)].sort()).toEqual(ranks)
      expect(ranks.toSorted(new Intl.Collator('en').compare)).toEqual(ranks)
    }),
  )
})

test.each<[string, (last: string, key?: string) => string, 1 | -1, number]>([
  ['appending', (last, key) => rankBetween(last, undefined, key), 1, 5],
  ['prepending', (last, key) => rankBetween(undefined, last, key), -1, 6],
  ['inserting before one row', (last, key) => rankBetween(last, 'j', key), 1, 6],
  ['inserting after one row', (last, key) => rankBetween('h', last, key), -1, 7],
])('%s 10,000 times stays short', slow, (_, next, direction, lengthMax) => {
  for (const hasKeys of [false, true]) {
    let [last, longest, isOrdered] = ['i', 0, true]
    for (let i = 0; i < 10_000; i++) {
      const made = next(last, hasKeys ? `row ${i}` : undefined)
      isOrdered &&= direction > 0 ? last < made : made < last
      longest = Math.max(longest, made.length)
      last = made
    }
    expect(isOrdered).toBe(true)
    expect(longest).toBeLessThanOrEqual(lengthMax + (hasKeys ? 5 : 0))
  }
})

test('concurrent insertions at one position tie without keys, and leave room with them', () => {
  const tied = rankBetween('i', 'j')
  expect(() => rankBetween(tied, rankBetween('i', 'j'))).toThrow(/both neighbours have the rank "ii". Give one/)
  const ranks = Array.from({ length: 500 }, (_, i) => rankBetween('i', 'j', `card ${i}`))
  expect(new Set(ranks).size).toBe(500)
})

test.each<[unknown, unknown, unknown, string]>([
  ['j', 'i', undefined, '"j" does not sort before "i"'],
  ['', undefined, undefined, '"" is not a rank'],
  [undefined, 'a0', undefined, '"a0" is not a rank'],
  ['A', undefined, undefined, '"A" is not a rank'],
  [1, undefined, undefined, '1 is not a rank'],
  [null, undefined, undefined, 'null is not a rank'],
  ['i', 'j', 7, 'expected a string as the key, got 7'],
])('refuses %j, %j and the key %j', (before, after, key, text) => {
  expect(() => rankBetween(before as never, after as never, key as never)).toThrow(
    expect.objectContaining({ code: 'argument', message: expect.stringContaining(text) }),
  )
})

test.each([undefined, 'row'])('ranks with carries and common prefixes have room around them, with the key %s', key => {
  const ranks = ['001', '01', '01z', '0zz', '1', '11', 'i', 'i01', 'i1', 'iz', 'izz', 'j', 'y', 'z', 'z0z', 'zyz', 'zz']
  const bounds = [undefined, ...ranks, undefined]
  const misplaced = bounds.flatMap((low, i) =>
    bounds.slice(i + 1).flatMap(high => {
      const made = rankBetween(low, high, key)
      return (low ?? '') < made && made < (high ?? '~') && /^[0-9a-z]*[1-9a-z]$/.test(made) ? [] : [[low, made, high]]
    }),
  )
  expect(misplaced).toEqual([])
})

test('a wide gap needs no further digit, and 300 insertions at either end need three', () => {
  let [first, last] = ['i', 'i']
  for (let i = 0; i < 300; i++) [first, last] = [rankBetween(undefined, first), rankBetween(last, undefined)]
  expect([rankBetween('a', 'e'), first.length <= 3, last.length <= 3]).toEqual(['c', true, true])
  const keyed = Array.from({ length: 100 }, (_, i) => rankBetween('a', 'e', `row ${i}`))
  expect(keyed.filter(rank => !/^c[0-9a-z]{4}[1-9a-z]$/.test(rank))).toEqual([])
})
