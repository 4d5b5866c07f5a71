/**
 * The core of all lazy views: a result is derived from the cached result for a similar input, row by row.
 *
 * Inputs form *series*: the versions of one map, of one group, or of one view's result. All maps of a series share one
 * `Show` object, which identifies it. A view keeps a separate cache for each series, so it can serve many groups.
 */

import { invariant } from '../core/base/error'
import { checkSameBuild } from '../core/base/package-copy'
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
import { type Behind, behindView, mapView, type Show, setView } from '../types/champ-view'

/** The input of a lazy view: the value of a replicated map or set. In a set, each element is its own key. */
export type Entries<Key extends Scalar, Value> = ReadonlyMap<Key, Value> | ReadonlySet<Value>

/** The key type of a map, or the element type of a set. */
export type KeyOfEntries<Input> =
  Input extends ReadonlyMap<infer Key, unknown> ? Key : Input extends ReadonlySet<infer Element> ? Element : never

export type AnyShow = Show<unknown, unknown>

/** The input maps of one call, and the state that was computed from them. */
interface Computed<State> {
  readonly maps: readonly AnyChamp[]
  readonly state: State
}

/** The newest input is always used if it differs in fewer nodes than this, or if the maps are smaller. */
const nearEnough = 256

/** Creates a view of one input. `start` runs once for each series, and returns the function for its maps. */
export function perSeries<Result>(
  start: (show: AnyShow, isSet: boolean) => (map: AnyChamp) => Result,
): (input: object) => Result {
  const bySeries = new WeakMap<AnyShow, (map: AnyChamp) => Result>()
  return input => {
    const { map, show } = inputOf(input)
    let compute = bySeries.get(show)
    if (compute === undefined) {
      compute = start(show, !('get' in input))
      bySeries.set(show, compute)
    }
    return compute(map)
  }
}

/** Returns the trie behind the value of a map or set. */
export function inputOf(input: object): Behind<Scalar, unknown, unknown> {
  const behind = input ? behindView(input) : undefined
  // The views of old versions have `toContent`.
  if (behind === undefined) checkSameBuild('The input of a lazy view', input, 'toContent' in Object(input))
  invariant(behind !== undefined, 'argument', () => {
    const kind = Object.prototype.toString.call(input).slice(8, -1)
    const needs = 'the value of a replicated map or set, or a map that another view returned'
    return `A lazy view needs ${needs}, got ${kind}. A plain Map can change in place: compute from it directly.`
  })
  return behind
}

/**
 * Creates a memoized function of one or two maps. `empty` is its state for empty maps.
 *
 * `advance` continues from the closer of the two newest inputs. There are two because applications often alternate
 * between confirmed and optimistic versions. Older states stay cached while their inputs are alive.
 */
export function incremental<Maps extends [AnyChamp] | [AnyChamp, AnyChamp], State>(
  empty: State,
  advance: (state: State, from: Maps, to: Maps) => State,
): (...maps: Maps) => State {
  const known = new WeakMap<AnyChamp, unknown>()
  let newest: Computed<State> = { maps: [emptyChamp(), emptyChamp()], state: empty }
  let second = newest
  return (...maps) => {
    const [first, last = first] = maps
    if (maps.length > 1 && !known.has(first)) known.set(first, new WeakMap())
    const cache = (maps.length > 1 ? known.get(first) : known) as WeakMap<AnyChamp, Computed<State>>
    let computed = cache.get(last)
    if (computed === undefined) {
      const near = nearer(newest, second, maps)
      computed = { maps, state: advance(near.state, near.maps as Maps, maps) }
      cache.set(last, computed)
    }
    if (computed !== newest) {
      second = newest
      newest = computed
    }
    return computed.state
  }
}

/** Returns the candidate that differs less from `maps`. The search costs at most four times the smaller difference. */
function nearer<State>(a: Computed<State>, b: Computed<State>, maps: readonly AnyChamp[]): Computed<State> {
  if (a === b || maps.every(map => map.size < nearEnough)) return a
  for (let limit = nearEnough; ; limit *= 2) {
    if (isWithin(a.maps, maps, limit)) return a
    if (isWithin(b.maps, maps, limit)) return b
  }
}

function isWithin(from: readonly AnyChamp[], to: readonly AnyChamp[], limit: number): boolean {
  let left = limit
  for (let i = 0; i < to.length; i++) left = limitLeft(from[i]!, to[i]!, left)
  return left > 0
}

/** Subtracts from `limit` the nodes in which two maps differ, and the entries of nodes that only one of them has. */
function limitLeft(a: AnyChamp, b: AnyChamp, limit: number): number {
  if (a === b) return limit
  let left = limit - 1
  if (a.dataMap === b.dataMap && a.nodeMap === b.nodeMap) {
    for (let i = dataLength(a); i < a.slots.length && left > 0; i++)
      if (a.slots[i] !== b.slots[i]) left = limitLeft(a.slots[i] as AnyChamp, b.slots[i] as AnyChamp, left)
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

// A *row* is what the input's trie stores under a key. `Show` turns it into the value that callbacks receive.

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
function hasSameValue(show: AnyShow, a: unknown, b: unknown, key: Scalar): boolean {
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

/** Creates an incremental function from the maps of a series to the results of `compute`. `undefined` omits a row. */
export function resultsOf<Result>(
  show: AnyShow,
  compute: (value: unknown, key: Scalar) => Result | undefined,
): (map: AnyChamp) => Champ<Scalar, Result> {
  const next: NextResult<Result> = (row, key) => (row === undefined ? undefined : compute(show.value(row, key), key))
  return incremental<[AnyChamp], Champ<Scalar, Result>>(emptyChamp(), (results, from, to) =>
    updateResults(results, show, from[0], to[0], next),
  )
}

/** Maps the entries of a trie without hashing their keys. Omits `undefined`, and keeps the canonical shape. */
function copyTrie(node: AnyChamp, resultOf: (row: unknown, key: Scalar) => unknown): AnyChamp {
  const pairs: unknown[] = []
  const children: AnyChamp[] = []
  let [dataMap, nodeMap, size] = [0, 0, 0]
  let [pairAt, childAt] = [0, dataLength(node)]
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

/** Represents the value `undefined`, which a trie cannot hold. */
const storedUndefined: unique symbol = /* @__PURE__ */ Symbol('undefined')

/** Returns the row that represents a value in a map from {@link newSeries}. */
export const rowOf = (value: unknown): unknown => (value === undefined ? storedUndefined : value)

const valueOfRow = (row: unknown): unknown => (row === storedUndefined ? undefined : row)
const shows = (): boolean => true
const sizeOf = (map: AnyChamp): number => map.size

/** Starts a series of results. Returns a function that wraps their tries as read-only maps or sets. */
export function newSeries(isSet: boolean, value: AnyShow['value'] = valueOfRow): (map: AnyChamp) => object {
  return isSet ? setView({ shows }, sizeOf) : mapView({ shows, value }, sizeOf)
}

/**
 * A lazily computed row of `mapValues` or `join`. It holds its inputs until its first read. Versions share unchanged
 * cells.
 */
export interface Cell {
  row: unknown
  /** The matching row of a join's second input. */
  match: unknown
  result: unknown
}

/** Creates the `Show` that reads cells. If `compute` throws, the next read tries again. */
export function cellReader(compute: (row: unknown, key: Scalar, match: unknown) => unknown): AnyShow {
  return {
    shows: () => true,
    value(stored, key) {
      const cell = stored as Cell
      if (cell.row !== undefined) {
        cell.result = compute(cell.row, key, cell.match)
        cell.row = cell.match = undefined
      }
      return cell.result
    },
  }
}

/**
 * Creates the function that replaces the cells of changed rows during one update.
 *
 * A view must return the same map if no result changed. So changed rows are computed and compared until one differs.
 * The remaining ones wait for their first read.
 */
export function cellReplacer(
  reader: AnyShow,
): (row: unknown, key: Scalar, old: Cell | undefined, match?: unknown) => Cell | undefined {
  let hasChanged = false
  return (row, key, old, match) => {
    const cell = row === undefined ? undefined : { row, match, result: undefined }
    hasChanged ||= cell === undefined || old === undefined || !hasSameValue(reader, old, cell, key)
    return hasChanged ? cell : old
  }
}
