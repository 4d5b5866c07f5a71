import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { replicaId } from '../../src/clocks/replica-id'
import {
  changeReplicas,
  copyReplicaMap,
  countReplicas,
  emptyReplicaMap,
  entriesWithPrefix,
  everyDifferentReplica,
  everyReplica,
  getOf,
  isLargeMap,
  joinReplicaMaps,
  mapDifferentReplicas,
  mapReplicas,
  type ReplicaMap,
  replicaMapOf,
  setOf,
} from '../../src/clocks/replica-map'
import { slow } from '../support/depth'

const ids = ['__proto__', 'a', 'a#2', 'b', 'constructor', 'z'].map(name => replicaId(name))
const entries = fc.array(fc.tuple(fc.constantFrom(...ids), fc.integer({ min: 1, max: 5 })), { maxLength: 10 })
const larger = (a: number, b: number) => (b > a ? b : a)

function expectOrdered(map: ReplicaMap<number>): void {
  expect(map.ids).toEqual([...new Set(map.ids)].sort())
  expect(map.values.length).toBe(map.ids.length)
}

describe('a replica map', () => {
  test('holds what a Map holds, ascending by id', () => {
    fc.assert(
      fc.property(entries, list => {
        const map = replicaMapOf(list)
        const oracle = new Map(list)
        for (const id of ids) expect(getOf(map, id)).toBe(oracle.get(id))
        expect(map.ids.length).toBe(oracle.size)
        expectOrdered(map)
      }),
    )
  })

  test('keeps the old version on a set, and its reference if the value is the same', () => {
    fc.assert(
      fc.property(entries, fc.constantFrom(...ids), (list, id) => {
        const map = replicaMapOf(list)
        const before = structuredClone(map)
        expect(getOf(setOf(map, id, 9), id)).toBe(9)
        expect(map).toEqual(before)
        const value = getOf(map, id)
        if (value !== undefined) expect(setOf(map, id, value)).toBe(map)
      }),
    )
  })

  test('is joined entry by entry, and keeps the reference of the side that the other adds nothing to', slow, () => {
    fc.assert(
      fc.property(entries, entries, (listA, listB) => {
        const [a, b] = [replicaMapOf(listA), replicaMapOf(listB)]
        const joined = joinReplicaMaps(a, b, larger)
        for (const id of ids) {
          const expected = Math.max(getOf(a, id) ?? 0, getOf(b, id) ?? 0)
          expect(getOf(joined, id) ?? 0).toBe(expected)
        }
        expectOrdered(joined)
        const adds = (from: ReplicaMap<number>, to: ReplicaMap<number>) =>
          from.ids.some((id, i) => (from.values[i] as number) > (getOf(to, id) ?? 0))
        if (!adds(b, a)) expect(joined).toBe(a)
        else if (!adds(a, b)) expect(joined).toBe(b)
      }),
      { numRuns: 500 },
    )
  })

  test('is mapped value by value; what becomes undefined is left out; the same values give the same reference', () => {
    fc.assert(
      fc.property(entries, list => {
        const map = replicaMapOf(list)
        const halved = mapReplicas(map, value => (value % 2 === 0 ? value / 2 : undefined))
        for (const id of ids) {
          const value = getOf(map, id)
          expect(getOf(halved, id)).toBe(value !== undefined && value % 2 === 0 ? value / 2 : undefined)
        }
        expectOrdered(halved)
        expect(mapReplicas(map, value => value)).toBe(map)
        expect(mapReplicas(map, () => undefined).ids).toEqual([])
      }),
    )
  })

  test('without entries is one object', () => {
    expect(emptyReplicaMap()).toBe(emptyReplicaMap())
    expect(replicaMapOf([])).toBe(emptyReplicaMap())
  })
})

describe.each([
  ['small', 20],
  ['large', 270],
])('a %s replica map', (_, size) => {
  const names = Array.from({ length: size }, (_, i) => replicaId(`r${1000 + i}`))
  const mapOf = (from: number, to: number, value: number) =>
    replicaMapOf(names.slice(from, to).map(id => [id, value] as const))
  const ones = mapOf(0, size, 1)
  /** Comparing texts is much quicker than `toEqual`. */
  const printed = (map: ReplicaMap<number>) => `${countReplicas(map)} ${map.ids} ${map.values}`

  test.each([1, 2, size / 2, size])('is joined with %i of its ids in either order', count => {
    const [lower, higher] = [mapOf(size - count, size, 0), mapOf(size - count, size, 2)]
    expect(
      [joinReplicaMaps(ones, lower, larger), joinReplicaMaps(lower, ones, larger)].map(map => map === ones),
    ).toEqual([true, true])
    const expected = printed(replicaMapOf(names.map((id, i) => [id, i < size - count ? 1 : 2])))
    expect(printed(joinReplicaMaps(ones, higher, larger))).toBe(expected)
    expect(printed(joinReplicaMaps(higher, ones, larger))).toBe(expected)
  })

  test('is itself the join with an empty map, and wins over an equal one only as the first argument', () => {
    const [empty, copy] = [emptyReplicaMap<number>(), mapOf(0, size, 1)]
    const joins = [
      [ones, empty],
      [empty, ones],
      [ones, copy],
      [copy, ones],
    ] as const
    expect(joins.map(([a, b]) => joinReplicaMaps(a, b, larger) === ones)).toEqual([true, true, true, false])
  })

  test('gets new ids at both ends and in the middle, and new values for old ids', () => {
    const written = ['a', 'r1010', 'r1010!', 'z'].map(name => replicaId(name))
    const next = written.reduce((map, id) => setOf(map, id, 5), ones)
    const entries = [...names.map(id => [id, 1] as const), ...written.map(id => [id, 5] as const)]
    expect(printed(next)).toBe(printed(replicaMapOf(entries)))
    expect(written.map(id => [getOf(next, id), setOf(next, id, 5) === next])).toEqual(new Array(4).fill([5, true]))
    expect(mapDifferentReplicas(next, ones, value => value).ids).toEqual(written)
    expect(mapDifferentReplicas(ones, next, (_, other) => other).values).toEqual([5])
  })

  test('loses entries from any position, and keeps its identity if none changes', () => {
    const middle = (value: number, id: string) => (id > 'r1002' && id < 'r1010' ? value : undefined)
    expect(printed(mapReplicas(ones, middle))).toBe(printed(mapOf(3, 10, 1)))
    expect(printed(changeReplicas(ones, mapOf(0, 5, 0), () => undefined))).toBe(printed(mapOf(5, size, 1)))
    expect(mapReplicas(ones, value => value)).toBe(ones)
    expect(mapReplicas(ones, () => undefined)).toBe(emptyReplicaMap())
  })

  test('stops a test of all entries at the first failure', () => {
    const stop = (seen: string[]) => (_: number, id: string) => seen.push(id) < 3
    const [all, different]: [string[], string[]] = [[], []]
    expect(everyReplica(ones, stop(all))).toBe(false)
    expect(everyDifferentReplica(ones, mapOf(0, size, 2), (value, _, id) => stop(different)(value, id))).toBe(false)
    expect([all, different]).toEqual([names.slice(0, 3), names.slice(0, 3)])
  })

  test('has a copy with the same entries and form', () => {
    const copy = copyReplicaMap(ones)
    expect([copy === ones, printed(copy), isLargeMap(copy)]).toEqual([false, printed(ones), size > 256])
  })
})

test('a map of one id is returned itself if it has the joined value', () => {
  const [a, b] = [replicaId('a'), replicaId('b')]
  const [low, high] = [replicaMapOf([[a, 1]]), replicaMapOf([[a, 2]])]
  expect(joinReplicaMaps(low, high, larger)).toBe(high)
  expect(joinReplicaMaps(high, replicaMapOf([[a, 2]]), larger)).toBe(high)
  expect(joinReplicaMaps(emptyReplicaMap<number>(), low, larger)).toBe(low)
  expect(joinReplicaMaps(low, high, (x, y) => x + y).values).toEqual([3])
  expect(joinReplicaMaps(replicaMapOf([[b, 1]]), high, larger).values).toEqual([2, 1])
})

test('a map uses a tree only above 256 entries', () => {
  const last = replicaId('z')
  const full = replicaMapOf<number>(Array.from({ length: 256 }, (_, i) => [replicaId(`r${i}`), 1] as const))
  const large = setOf(full, last, 2)
  const shrunk = mapReplicas(large, value => (value === 2 ? undefined : value))
  const copies = [full, large].map(({ ids, values }) => mapReplicas({ ids, values }, value => value + 1))
  expect([full, large, shrunk, ...copies].map(isLargeMap)).toEqual([false, true, false, false, true])
})

test.each([0, 40, 3000])('a map of %i entries finds those with a prefix, also after removals', count => {
  const all = replicaMapOf(Array.from({ length: count }, (_, at) => [replicaId(`w${at}`), at]))
  for (const map of [all, mapReplicas(all, at => (at % 100 < 60 ? undefined : at))])
    for (const prefix of ['', 'a', 'w', 'w1', 'w2', 'w25', 'w29', 'w999', 'w9999', 'x']) {
      const { ids, values } = entriesWithPrefix(map, prefix)
      expect(ids).toEqual(map.ids.filter(id => id.startsWith(prefix)))
      expect(values).toEqual(ids.map(id => getOf(map, id)))
    }
})
