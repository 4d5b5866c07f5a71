/** Rows that are computed on their first read. */
import type { Scalar } from '../core/collections/key'
import { hasSameValue } from './incremental'
import { type AnyShow, newSeries, type Table } from './table'

/**
 * A lazily computed row of `mapValues` or `join`. It holds its inputs until its first read. Versions share unchanged
 * cells.
 */
class Cell {
  constructor(
    public row: unknown,
    /** The matching row of a join's second input. */
    public match: unknown,
    public result: unknown,
  ) {}
}

/** Starts a series of tables whose rows are cells. If `compute` throws, the next read tries again. */
export function cellSeries(compute: (row: unknown, key: Scalar, match: unknown) => unknown): Table {
  return newSeries(false, (stored, key) => {
    const cell = stored as Cell
    if (cell.row !== undefined) {
      cell.result = compute(cell.row, key, cell.match)
      cell.row = cell.match = undefined
    }
    return cell.result
  })
}

/**
 * Creates the function that replaces the cells of changed rows during one update.
 *
 * A view must return the same map if no result changed. So changed rows are computed and compared until one differs.
 * The remaining ones wait for their first read.
 */
export function cellReplacer(reader: AnyShow): (row: unknown, key: Scalar, old: unknown, match?: unknown) => unknown {
  let hasChanged = false
  return (row, key, old, match) => {
    const cell = row === undefined ? undefined : new Cell(row, match, undefined)
    hasChanged ||= cell === undefined || old === undefined || !hasSameValue(reader, old, cell, key)
    return hasChanged ? cell : old
  }
}
