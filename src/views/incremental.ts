/**
 * The core of all lazy views: a result is derived from the cached result for a similar input, row by row.
 *
 * A view tracks each series of tables separately, so it can serve many groups.
 */

import { getOrAdd } from '../core/base/objects'
import {
  type AnyChamp,
  type Champ,
  champNode,
  champUpdate,
  dataLength,
  emptyChamp,
  nodeIndex,
} from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import { type AnyShow, publish, type Table } from './table'

/** The input maps of one call, and the state that was computed from them. */
export interface Computed<State> {
  readonly map: AnyChamp
  /** The second input. It is empty in a view of one input. */
  readonly other: AnyChamp
  readonly state: State
}

// A class, like other short-lived records here. All records of a first call survive, so V8 would allocate later object
// literals in its old generation. Each would then keep a whole version alive until a full garbage collection.
class Call<State> implements Computed<State> {
  constructor(
    readonly map: AnyChamp,
    readonly other: AnyChamp,
    readonly state: State,
  ) {}
}

/** The two newest calls for one series. Applications often alternate between confirmed and optimistic versions. */
interface Track<State> {
  newest: Computed<State>
  second: Computed<State>
}

/** The newest input is always used if it differs in fewer nodes than this, or if the maps are smaller. */
export const nearEnough = 256

/**
 * Creates a memoized function of one or two tables. `start` runs once for each series, and returns the state for empty
 * inputs. `advance` continues from the closer of the two newest inputs. Older states live as long as their inputs.
 */
export function incremental<State>(
  start: (input: Table, other: Table) => State,
  advance: (before: Computed<State>, input: Table, other: Table) => State,
  bySeries: WeakMap<object, unknown> = new WeakMap(),
): (input: Table, other?: Table) => State {
  return (input, other) => {
    const last = other ?? input
    const tracks = other ? innerMap(bySeries, input.series) : bySeries
    const track = trackOf(tracks, start, input, last)
    input.cache ??= new WeakMap()
    const cache = other ? innerMap(input.cache, bySeries) : input.cache
    let computed = cache.get(other ?? bySeries) as Computed<State> | undefined
    if (computed === undefined) {
      const { map } = input
      const otherMap = other?.map ?? emptyChamp()
      computed = new Call(map, otherMap, advance(nearer(track, map, otherMap), input, last))
      cache.set(other ?? bySeries, computed)
    }
    if (computed !== track.newest) {
      // Small inputs always continue from the newest call, so they need not keep a second one.
      track.second =
        isSmall(computed.map, computed.other) && isSmall(track.newest.map, track.newest.other) ? computed : track.newest
      track.newest = computed
    }
    return computed.state
  }
}

/** Returns the track for the series of `last`, which is the view's last input. */
export function trackOf<State>(
  tracks: WeakMap<object, unknown>,
  start: (input: Table, other: Table) => State,
  input: Table,
  last: Table,
): Track<State> {
  let track = tracks.get(last.series) as Track<State> | undefined
  if (track === undefined) {
    const empty = new Call(emptyChamp(), emptyChamp(), start(input, last))
    track = { newest: empty, second: empty }
    tracks.set(last.series, track)
  }
  return track
}

function innerMap(outer: WeakMap<object, unknown>, key: object): WeakMap<object, unknown> {
  return getOrAdd(outer, key, () => new WeakMap()) as WeakMap<object, unknown>
}

const isSmall = (map: AnyChamp, other: AnyChamp): boolean => map.size < nearEnough && other.size < nearEnough

/** Returns the call that differs less from the maps. The search costs at most four times the smaller difference. */
function nearer<State>({ newest, second }: Track<State>, map: AnyChamp, other: AnyChamp): Computed<State> {
  if (newest === second || isSmall(map, other)) return newest
  for (let limit = nearEnough; ; limit *= 2) {
    if (limitLeft(newest.other, other, limitLeft(newest.map, map, limit)) > 0) return newest
    if (limitLeft(second.other, other, limitLeft(second.map, map, limit)) > 0) return second
  }
}

/** Subtracts from `limit` the nodes in which two maps differ, and the entries of nodes that only one of them has. */
function limitLeft(a: AnyChamp, b: AnyChamp, limit: number): number {
  if (a === b) return limit
  let left = limit - 1
  if (a.dataMap === b.dataMap && a.nodeMap === b.nodeMap) {
    for (let i = dataLength(a); i < a.slots.length && left > 0; i++)
      if (!Object.is(a.slots[i], b.slots[i])) left = limitLeft(a.slots[i] as AnyChamp, b.slots[i] as AnyChamp, left)
    return left
  }
  for (let bits = a.nodeMap | b.nodeMap; bits !== 0 && left > 0; bits &= bits - 1) {
    const bit = bits & -bits
    const inA = a.nodeMap & bit ? (a.slots[nodeIndex(a, bit)] as AnyChamp) : undefined
    const inB = b.nodeMap & bit ? (b.slots[nodeIndex(b, bit)] as AnyChamp) : undefined
    left = inA && inB ? limitLeft(inA, inB, left) : left - (inA ?? inB ?? b).size
  }
  return left
}

/** Returns the new result for a key, or `undefined` for none. `row` is `undefined` if it was removed. */
export type NextResult<Result> = (row: unknown, key: Scalar, old: Result | undefined) => Result | undefined

/** Calls `visit` for each row that was added or removed, or whose value changed. */
export function eachChange(
  show: AnyShow,
  from: AnyChamp,
  to: AnyChamp,
  visit: (row: unknown, key: Scalar) => void,
): void {
  eachDifference(from, to, (key, before, after) => {
    const wasShown = before !== undefined && show.shows(before)
    if (after === undefined || !show.shows(after)) {
      if (wasShown) visit(undefined, key)
    } else if (!wasShown || !hasSameValue(show, before, after, key)) visit(after, key)
  })
}

/** Compares the values of two rows. A lazy row that throws counts as changed, and throws again when it is read. */
export function hasSameValue(show: AnyShow, a: unknown, b: unknown, key: Scalar): boolean {
  // Each group has a facade of its own, so there is no need to create it.
  if (show.value === publish) return a === b
  try {
    return Object.is(show.value(a, key), show.value(b, key))
  } catch {
    return false
  }
}

/** Turns the `results` for `from` into those for `to`. Returns the same map if no result changed. */
export function updateResults<Result>(
  results: Champ<Scalar, Result>,
  show: AnyShow,
  from: AnyChamp,
  to: AnyChamp,
  next: NextResult<Result>,
): Champ<Scalar, Result> {
  if (from.size === 0)
    return copyTrie(to, (row, key) => (show.shows(row) ? next(row, key, undefined) : undefined)) as typeof results
  const owner = {}
  let updated = results
  eachChange(show, from, to, (row, key) => {
    updated = champUpdate(updated, key, old => next(row, key, old), owner)
  })
  return updated
}

/** Maps the entries of a trie without hashing their keys. Omits `undefined`, and keeps the canonical shape. */
function copyTrie(node: AnyChamp, resultOf: (row: unknown, key: Scalar) => unknown): AnyChamp {
  const pairs: unknown[] = []
  const children: AnyChamp[] = []
  let dataMap = 0
  let nodeMap = 0
  let size = 0
  let pairAt = 0
  let childAt = dataLength(node)
  for (let bits = node.dataMap | node.nodeMap; bits !== 0; bits &= bits - 1) {
    const bit = bits & -bits
    const pairCount = pairs.length
    if (node.dataMap & bit) {
      const key = node.slots[pairAt++] as Scalar
      const result = resultOf(node.slots[pairAt++], key)
      if (result !== undefined) pairs.push(key, result)
    } else {
      const child = copyTrie(node.slots[childAt++] as AnyChamp, resultOf)
      // A child with a single entry is stored in its parent.
      if (child.size === 1) pairs.push(child.slots[0], child.slots[1])
      else if (child.size > 1) {
        children.push(child)
        nodeMap |= bit
        size += child.size
      }
    }
    if (pairs.length > pairCount) dataMap |= bit
  }
  size += pairs.length / 2
  return size === 0 ? emptyChamp() : champNode(dataMap, nodeMap, pairs.concat(children), size, null)
}
