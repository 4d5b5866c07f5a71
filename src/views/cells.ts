/** The rows of `mapValues` and `join`. A cell is computed on its first read, and versions share unchanged cells. */
import type { Scalar } from '../core/collections/key'
import type { AnyShow } from './incremental'
import { hasSameValue } from './rows'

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
