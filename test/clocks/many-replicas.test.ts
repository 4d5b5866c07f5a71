/** Large replica maps behave like a `Map`, preserve references like small ones, and handle small changes cheaply. */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type CausalContext, contextLeq, contextsDisjoint, subtractContexts } from '../../src/clocks/causal-context'
import { type ReplicaId, replicaId } from '../../src/clocks/replica-id'
import {
  changeReplicas,
  countReplicas,
  eachReplica,
  emptyReplicaMap,
  everyDifferentReplica,
  firstReplica,
  foldReplicasOnce,
  getOf,
  joinReplicaMaps,
  mapDifferentReplicas,
  mapReplicas,
  mapReplicasOnce,
  type ReplicaMap,
  replicaMapOf,
  setOf,
  sortedReplicaMap,
} from '../../src/clocks/replica-map'
import type { Node } from '../../src/clocks/replica-tree'
import { heapPart } from '../../src/core/base/heap-size'
import { slow } from '../support/depth'

const names = Array.from({ length: 3000 }, (_, i) => replicaId(`page-${(i * 7919) % 3000}`))
const larger = (a: number, b: number) => (b > a ? b : a)
/** A part of the names, from none to all, with a value each. */
const part = fc
  .record({ from: fc.nat(2999), count: fc.oneof(fc.nat(3000), fc.nat(10)), value: fc.integer({ min: 1, max: 3 }) })
  .map(({ from, count, value }) => names.slice(from, from + count).map((id): [ReplicaId, number] => [id, value]))

function expectSame(map: ReplicaMap<number>, oracle: ReadonlyMap<ReplicaId, number>): void {
  expect(countReplicas(map)).toBe(oracle.size)
  const ids = [...oracle.keys()].sort()
  // Comparing texts is much quicker than `toEqual`.
  expect(String(map.ids)).toBe(String(ids))
  expect(String(map.values)).toBe(String(ids.map(id => oracle.get(id))))
  const visited: ReplicaId[] = []
  eachReplica(map, (_, id) => visited.push(id))
  expect(String(visited)).toBe(String(ids))
  for (const id of names.slice(0, 50)) expect(getOf(map, id)).toBe(oracle.get(id))
}

const joined = (a: ReadonlyMap<ReplicaId, number>, b: ReadonlyMap<ReplicaId, number>) =>
  new Map([...a, ...[...b].map(([id, value]): [ReplicaId, number] => [id, larger(a.get(id) ?? 0, value)])])

/** The entries in parts that the first map does not share with the second. */
function unshared(map: ReplicaMap<unknown>, other: ReplicaMap<unknown>): number {
  const nodesOf = (of: ReplicaMap<unknown>) => {
    const nodes: Node<unknown>[] = [(of as unknown as { [heapPart]: Node<unknown> })[heapPart]]
    for (const node of nodes) if (node.nodes !== undefined) nodes.push(...node.nodes)
    return nodes
  }
  const known = new Set(nodesOf(other))
  return nodesOf(map).reduce((sum, node) => sum + (known.has(node) ? 0 : (node.nodes ?? node.ids).length), 0)
}

describe('a map of many replicas', () => {
  test('answers as a Map does, after joins and changes in any order', slow, () => {
    fc.assert(
      fc.property(
        fc.array(part, { minLength: 2, maxLength: 5 }),
        fc.array(fc.nat(2999), { maxLength: 20 }),
        (parts, set) => {
          let map = replicaMapOf<number>([])
          let oracle: ReadonlyMap<ReplicaId, number> = new Map()
          for (const entries of parts) {
            const other = replicaMapOf(entries)
            const both = joinReplicaMaps(map, other, larger)
            const next = joined(oracle, new Map(entries))
            expectSame(both, next)
            expectSame(joinReplicaMaps(other, map, larger), next)
            if (entries.every(([id, value]) => (oracle.get(id) ?? 0) >= value)) expect(both).toBe(map)
            map = both
            oracle = next
          }
          for (const i of set) {
            const id = names[i] as ReplicaId
            const once = setOf(map, id, 9)
            expect(setOf(once, id, 9)).toBe(once)
            map = once
            oracle = new Map([...oracle, [id, 9]])
          }
          expectSame(map, oracle)
          const left = new Map([...oracle].filter(([, value]) => value !== 2))
          expectSame(
            mapReplicas(map, value => (value === 2 ? undefined : value)),
            left,
          )
          expect(mapReplicas(map, value => value)).toBe(map)
        },
      ),
      { numRuns: 8 },
    )
  })

  test.each([1, 7919, 2999])('grows to any height, one by one and all at once, in steps of %i', slow, step => {
    const entries = Array.from({ length: 3000 }, (_, i): [ReplicaId, number] => {
      return [replicaId(`p${10_000 + ((i * step) % 3000)}`), i + 1]
    })
    const grown = entries.reduce((map, [id, value]) => setOf(map, id, value), replicaMapOf<number>([]))
    expectSame(grown, new Map(entries))
    for (const [id, value] of entries) if (getOf(grown, id) !== value) expect(getOf(grown, id)).toBe(value)
    expect(joinReplicaMaps(grown, replicaMapOf(entries), larger)).toBe(grown)
    expectSame(joinReplicaMaps(replicaMapOf(entries.slice(0, 20)), grown, larger), new Map(entries))
  })

  test('compares versions as sets of dots do, whether they share structure or not', () => {
    fc.assert(
      fc.property(part, part, fc.boolean(), (first, second, shares) => {
        const runs = mapReplicasOnce((value: number): readonly number[] => [1, value])
        const a = runs(replicaMapOf(first))
        const other = runs(replicaMapOf(second))
        const b: CausalContext = shares
          ? joinReplicaMaps(a, other, (x, y) => ((y[1] ?? 0) > (x[1] ?? 0) ? y : x))
          : other
        const [inA, inB] = [new Map(first), new Map([...b.ids].map((id, i) => [id, b.values[i]?.[1] ?? 0]))]
        expect(contextLeq(a, b)).toBe([...inA].every(([id, count]) => (inB.get(id) ?? 0) >= count))
        expect(contextsDisjoint(a, b)).toBe([...inA].every(([id]) => !inB.has(id)))
        const left = subtractContexts(b, a)
        const expected = [...inB]
          .filter(([id, count]) => count > (inA.get(id) ?? 0))
          .sort(([x], [y]) => (x < y ? -1 : 1))
        expect(String(left.ids)).toBe(String(expected.map(([id]) => id)))
        expect(String(left.values)).toBe(String(expected.map(([id, count]) => [(inA.get(id) ?? 0) + 1, count])))
        if (contextsDisjoint(a, b)) expect(left).toBe(b)
      }),
      { numRuns: 20 },
    )
  })

  test('is copied, frozen and written as JSON like a small one', () => {
    const map = replicaMapOf(names.map(id => [id, 1]))
    const plain = { ids: [...names].sort(), values: names.map(() => 1) }
    expect(structuredClone(map)).toEqual(plain)
    expect(JSON.parse(JSON.stringify(map))).toEqual(plain)
    expect(getOf(structuredClone(map), names[7] as ReplicaId)).toBe(1)
    expect(Object.freeze(map).ids).toBe(map.ids)
  })

  test('shares all but one path after a change, and comparisons and sums visit only that path', () => {
    const before = replicaMapOf(names.map(id => [id, 1]))
    const after = setOf(before, names[1234] as ReplicaId, 5)
    expect(unshared(after, before)).toBeLessThan(300)
    let visits = 0
    everyDifferentReplica(after, before, () => ++visits > 0)
    expect(visits).toBe(1)
    expect(mapDifferentReplicas(after, before, value => value).values).toEqual([5])
    let added = 0
    const add = (values: readonly number[]): number => {
      added += values.length
      return values.reduce((sum, value) => sum + value, 0)
    }
    const sum = foldReplicasOnce(add, add)
    expect(sum(before)).toBe(3000)
    added = 0
    expect(sum(after)).toBe(3004)
    expect(added).toBeLessThan(300)
  })
})

describe('a map of 300 replicas', () => {
  const ids = names.slice(0, 300).sort()
  const map = sortedReplicaMap(ids, ids)

  test('finds the first id at or after any id, also across leaves', () => {
    expect(ids.map(id => firstReplica(map, id))).toEqual(ids)
    expect(ids.map(id => firstReplica(map, replicaId(`${id}!`)))).toEqual([...ids.slice(1), undefined])
  })

  test('ignores changes to absent ids, and becomes empty if all are removed', () => {
    expect(changeReplicas(map, sortedReplicaMap([replicaId('absent')], [1]), () => ids[0])).toBe(map)
    expect(changeReplicas(map, map, () => undefined)).toBe(emptyReplicaMap())
  })
})

test('old versions of a large map do not keep the arrays that were read from them', slow, async () => {
  const first = replicaMapOf(names.map(id => [id, 0]))
  const versions = names.slice(0, 200).map(id => setOf(first, id, 1))
  const arrays = versions.map(({ values }) => new WeakRef(values))
  await new Promise(done => setImmediate(done))
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  expect(arrays.filter(each => each.deref()).length).toBeLessThan(20)
  expect(versions.every(({ ids, values }, at) => ids[values.indexOf(1)] === names[at])).toBe(true)
})

test('a loop that indexes several large maps reads the same arrays each time', () => {
  const first = replicaMapOf(names.slice(0, 300).map(id => [id, 0]))
  const versions = names.slice(0, 8).map(id => setOf(first, id, 1))
  const arrays = new Set(names.slice(0, 20).flatMap(() => versions.map(({ ids }) => ids)))
  expect(arrays.size).toBe(versions.length)
})
