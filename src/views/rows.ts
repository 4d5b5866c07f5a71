/**
 * Finds the changed rows of an input, and maintains a map with one result for each row.
 *
 * A *row* is what the input's trie stores under a key. `Show` turns it into the value that callbacks receive.
 */

import { type AnyChamp, type Champ, champNode, champUpdate, dataLength, emptyChamp } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import { mapView, setView } from '../types/champ-view'
import { type AnyShow, incremental } from './incremental'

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
