import fc from 'fast-check'
import { describe, expect, test, vi } from 'vitest'
import {
  type AnyChamp,
  type Champ,
  champEntries,
  champOf,
  champSet,
  champUpdate,
  emptyChamp,
} from '../../../src/core/collections/champ'
import { eachDifference } from '../../../src/core/collections/champ-diff'
import { champSlice, champsEqual, type JoinCases, joinChamps } from '../../../src/core/collections/champ-join'
import { compareKeys, type Scalar } from '../../../src/core/collections/key'
import { expectCanonical, hardKeys, shape } from './champ-support'

type Numbers = Champ<Scalar, number>
type Entries = readonly (readonly [Scalar, number])[]
type Cases = JoinCases<Scalar, number>

const entries: fc.Arbitrary<Entries> = fc.uniqueArray(fc.tuple(fc.constantFrom(...hardKeys), fc.nat(5)), {
  maxLength: 25,
  selector: ([key]) => key,
  comparator: 'SameValueZero',
})

/** Two maps of which the second shares structure with the first. */
const related = fc.tuple(entries, entries, fc.subarray([...hardKeys])).map(([content, put, drop]) => {
  const a: Numbers = champOf(content)
  let b = a
  for (const [key, value] of put) b = champSet(b, key, value)
  for (const key of drop) b = champUpdate(b, key, () => undefined)
  return [a, b] as const
})
const unrelated = fc.tuple(entries, entries).map(([a, b]) => [champOf(a), champOf(b)] as const)
const pairs: fc.Arbitrary<readonly [Numbers, Numbers]> = fc.oneof(related, unrelated)

/**
 * All combinations of rules. For a shared key, the larger value wins or equal ones cancel. Other keys are kept, kept if
 * even, or dropped.
 */
const even = (value: number) => (value % 2 === 0 ? value : undefined)
const oneSide = fc.constantFrom<Cases['onlyA']>(
  null,
  value => value,
  even,
  () => undefined,
)
const cases: fc.Arbitrary<Cases> = fc.record({
  both: fc.constantFrom<Cases['both']>(
    (a, b) => (b > a ? b : a),
    (a, b) => (b > a ? b : a === 0 ? undefined : a),
    (a, b) => (a === b ? a : undefined),
  ),
  onlyA: oneSide,
  onlyB: oneSide,
})

function naiveJoin(a: Numbers, b: Numbers, { both, onlyA, onlyB }: Cases): Map<Scalar, number> {
  const ours = new Map(champEntries(a))
  const theirs = new Map(champEntries(b))
  const joined = new Map<Scalar, number>()
  for (const key of new Set([...ours.keys(), ...theirs.keys()])) {
    const x = ours.get(key)
    const y = theirs.get(key)
    const value =
      x === undefined
        ? onlyB === null
          ? y
          : onlyB(y as number, key)
        : y === undefined
          ? onlyA === null
            ? x
            : onlyA(x, key)
          : x === y
            ? x
            : both(x, y, key)
    if (value !== undefined) joined.set(key, value)
  }
  return joined
}

const sorted = (content: Iterable<readonly [Scalar, number]>) => [...content].sort((a, b) => compareKeys(a[0], b[0]))
const same = (a: Iterable<readonly [Scalar, number]>, b: Iterable<readonly [Scalar, number]>) =>
  JSON.stringify(sorted(a)) === JSON.stringify(sorted(b))

describe('a join of two champs', () => {
  test('is the join key by key, in canonical form, and changes neither', () => {
    fc.assert(
      fc.property(pairs, cases, ([a, b], cases) => {
        const before = [shape(a), shape(b)]
        const joined = joinChamps(a, b, cases)
        expect(sorted(champEntries(joined))).toEqual(sorted(naiveJoin(a, b, cases)))
        expectCanonical(joined)
        expect([shape(a), shape(b)]).toEqual(before)
      }),
    )
  })

  test('is `a` itself when nothing changes, whatever `b` is made of', () => {
    fc.assert(
      fc.property(pairs, cases, ([a, b], cases) => {
        const joined = joinChamps(a, b, cases)
        const expected = naiveJoin(a, b, cases)
        if (same(expected, champEntries(a))) expect(joined).toBe(a)
        // Equal parts are taken from `a`, so `b` itself only comes out where `a` has nothing to give.
        else if (same(expected, champEntries(b))) expect(shape(joined)).toEqual(shape(b))
      }),
    )
  })

  test('of versions that share structure equals that of copies which share none', () => {
    fc.assert(
      fc.property(related, cases, ([a, b], cases) => {
        const copy: Numbers = champOf(champEntries(b))
        expect(shape(joinChamps(a, copy, cases))).toEqual(shape(joinChamps(a, b, cases)))
      }),
    )
  })
})

describe('the difference of two champs', () => {
  test('names each key whose values differ, once, with both values', () => {
    fc.assert(
      fc.property(pairs, ([a, b]) => {
        const found: [Scalar, number | undefined, number | undefined][] = []
        eachDifference(a, b, (key, ours, theirs) => found.push([key, ours, theirs]))
        const ours = new Map(champEntries(a))
        const theirs = new Map(champEntries(b))
        const keys = [...new Set([...ours.keys(), ...theirs.keys()])].filter(key => ours.get(key) !== theirs.get(key))
        const expected = keys.map(key => [key, ours.get(key), theirs.get(key)])
        const byKey = (x: readonly unknown[], y: readonly unknown[]) => compareKeys(x[0] as Scalar, y[0] as Scalar)
        expect(found.sort(byKey)).toEqual(expected.sort(byKey))
      }),
    )
  })
})

describe('equality of two champs', () => {
  test('is equality of content', () => {
    fc.assert(
      fc.property(pairs, ([a, b]) => {
        const equal = (x: number, y: number) => x === y
        expect(champsEqual(a, b, equal)).toBe(same(champEntries(a), champEntries(b)))
        expect(champsEqual(a, champOf(champEntries(a)), equal)).toBe(true)
      }),
    )
  })

  test('asks how to compare values only where they are not the same object', () => {
    const value = { n: 1 }
    const a = champOf<Scalar, { n: number }>(hardKeys.map(key => [key, value]))
    const b = champOf<Scalar, { n: number }>(hardKeys.map((key, i) => [key, i === 3 ? { n: 1 } : value]))
    let asked = 0
    const equal = (x: { n: number }, y: { n: number }) => {
      asked++
      return x.n === y.n
    }
    expect(champsEqual(a, b, equal)).toBe(true)
    expect(asked).toBe(1)
  })
})

describe('a subtree that both sides share', () => {
  /** A sub-node that allows reading only its size. */
  const closed = new Proxy({} as AnyChamp, {
    get(_, field) {
      if (field === 'size') return 2
      throw new Error(`Looked at ${String(field)} of a shared subtree.`)
    },
  })
  const root = (...slots: AnyChamp[]): Numbers =>
    ({ dataMap: 0, nodeMap: (1 << slots.length) - 1, slots, size: 2 * slots.length, owner: null }) as unknown as Numbers
  const open = (value: number) =>
    champOf<Scalar, number>([
      [0, value],
      [1, 5],
    ]) as AnyChamp

  test('is not looked into by joins, differences and equality', () => {
    const a = root(closed, open(1), closed)
    const b = root(closed, open(2), closed)
    const differences: unknown[] = []
    eachDifference(a, b, (...difference) => differences.push(difference))
    expect(differences).toEqual([[0, 1, 2]])
    expect(champsEqual(a, b, (x, y) => x === y)).toBe(false)
    expect(champsEqual(a, root(closed, open(1), closed), (x, y) => x === y)).toBe(true)
    const joined = joinChamps(a, b, { both: (x, y) => (y > x ? y : x), onlyA: value => value, onlyB: value => value })
    expect(joined).toBe(b)
  })

  test('is not looked into even if it is the whole map', () => {
    const never = () => {
      throw new Error('Looked into a map that both sides share.')
    }
    const map = champOf(hardKeys.map(key => [key, 1] as const))
    expect(joinChamps(map, map, { both: never, onlyA: never, onlyB: never, visit: never })).toBe(map)
    eachDifference(map, map, never)
    expect(champsEqual(map, map, never)).toBe(true)
    expect(joinChamps(map, emptyChamp(), { both: never, onlyA: null, onlyB: never, visit: never })).toBe(map)
    expect(joinChamps(emptyChamp(), map, { both: never, onlyA: never, onlyB: null, visit: never })).toBe(map)
  })
})

describe('on maps of 40 numbers', () => {
  const keys = Array.from({ length: 40 }, (_, key) => key)
  const mapOf = (valueAt: (key: number) => number): Numbers => champOf(keys.map(key => [key, valueAt(key)] as const))
  const ones = mapOf(() => 1)
  const printed = (map: Numbers) => JSON.stringify([map.size, shape(map)])
  const larger: Cases = { both: (a, b) => Math.max(a, b), onlyA: null, onlyB: null }

  test('slices divide the entries, and have the shape of any equal map', () => {
    const cuts = [0, 1, 7, 20, 33, 39, 40]
    const slices = cuts.slice(1).map((to, i) => champSlice(ones, cuts[i]!, to))
    expect(slices.map(slice => slice.size)).toEqual([1, 6, 13, 13, 6, 1])
    expect(slices.map(printed)).toEqual(slices.map(slice => printed(champOf(champEntries(slice)))))
    expect(printed(slices.reduce((all, slice) => joinChamps(all, slice, larger)))).toBe(printed(ones))
    expect(champSlice(ones, 0, 40)).toBe(ones)
  })

  test('a join returns the second map if that has all the results', () => {
    const twos = mapOf(() => 2)
    for (const first of [ones, champUpdate(ones, 7, () => undefined)])
      expect(joinChamps(first, twos, { ...larger, onlyA: value => value })).toBe(twos)
  })

  test.each([2, 40])('a join that keeps every %ith key has the shape of any equal map', step => {
    const both: Cases['both'] = (a, _, key) => (Number(key) % step === 0 ? a : undefined)
    const expected = champOf<Scalar, number>(keys.flatMap(key => (key % step === 0 ? [[key, 1] as const] : [])))
    expect(
      printed(
        joinChamps(
          ones,
          mapOf(() => 2),
          { ...larger, both },
        ),
      ),
    ).toBe(printed(expected))
  })

  test.each([false, true])('a join combines equal values only with looksIntoShared: %s', looksIntoShared => {
    const others: Numbers[] = [ones, mapOf(() => 1), champSet(ones, 'new', 1), champOf([[7, 1]])]
    const calls = others.map(other => {
      const both = vi.fn(larger.both)
      joinChamps(ones, other, { ...larger, both, looksIntoShared })
      return both.mock.calls.length
    })
    expect(calls).toEqual(looksIntoShared ? [40, 40, 40, 1] : [0, 0, 0, 0])
  })

  test('a join with one entry applies the rules to it and to the rest', () => {
    const sizes = [{ onlyA: () => undefined }, { onlyB: () => undefined }, {}].map(
      rules => joinChamps(ones, champOf([['new', 1]]), { ...larger, ...rules }).size,
    )
    expect(sizes).toEqual([1, 40, 41])
  })

  test('maps that differ in one key are unequal, even if all values count as equal', () => {
    const single = (key: number): Numbers => champOf([[key, 1]])
    expect(
      keys.filter(key => keys.some(other => other !== key && champsEqual(single(key), single(other), () => true))),
    ).toEqual([])
  })

  test('NaN and both zeros are no differences', () => {
    const found: unknown[] = []
    eachDifference(
      mapOf(key => (key % 2 ? Number.NaN : 0)),
      mapOf(key => (key % 2 ? Number.NaN : -0)),
      key => found.push(key),
    )
    expect(found).toEqual([])
  })
})
