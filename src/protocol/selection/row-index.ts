/** An index: a lazy `sortBy` view of one property of a map. It follows its map in slices. */

import { memoByIdentity } from '../../core/base/memo'
import { bTreeBisect, bTreeItems } from '../../core/collections/b-tree-search'
import { champUpdate, emptyChamp } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import { emptyTree, type ItemTree } from '../../views/item-tree'
import { compareRanks } from '../../views/rank'
import { sortBy } from '../../views/sort-by'
import type { SortedTable } from '../../views/sorted-table'
import { newSeries, type Step, stepOf, withRows } from '../../views/table'
import type { Condition } from './conditions'
import { type Path, rankAt, scalarAt } from './properties'
import { type Cells, type ChangedCell, changedCells, type MapInfo } from './version'

export interface RowIndex {
  readonly field: string
  /** True if a client's filter has caused it, and no rule. */
  readonly isOfClient: boolean
  readonly sort: (cells: Cells) => ItemTree
  /** The cells that `tree` has. */
  cells: Cells
  tree: ItemTree
  /** True once it has had all rows of some version. Searches wait for that, but not for later changes. */
  isBuilt: boolean
  /** The changes that are still needed to reach a later version. */
  backlog: { readonly target: Cells; readonly changes: ChangedCell[] } | undefined
}

/** The rank of a cell that no condition selects. */
const never = Number.NaN
/** The rank of a row with several values for the property. Every search proposes it. */
const always = undefined

function indexRank(row: unknown, path: Path): Scalar | undefined {
  if (row === undefined) return never
  if (Array.isArray(row) && row.length !== 1) return always
  const value = Array.isArray(row) ? row[0] : row
  const rank = rankAt(value, path)
  const scalar = scalarAt(value, path)
  if (scalar === undefined) return rank ?? never
  // A validator may show a stored string as a date.
  return scalar === rank ? rank : always
}

export function emptyIndex({ name, rowIn }: MapInfo, path: Path, isOfClient: boolean): RowIndex {
  const sorted = stepOf(sortBy((cell: unknown, key: string) => indexRank(rowIn(cell, key), path))) as Step
  const series = newSeries(false)
  const sort = (cells: Cells): ItemTree => (sorted(withRows(series, cells)) as SortedTable).tree
  return { field: name, isOfClient, sort, cells: emptyChamp(), tree: emptyTree(), isBuilt: false, backlog: undefined }
}

/** Moves an index toward a version by at most `rowsMax` rows, and returns their number. */
export function advanceIndex(index: RowIndex, target: Cells, rowsMax: number): number {
  let count = 0
  while ((index.backlog || index.cells !== target) && count < rowsMax) {
    const backlog = index.backlog ?? { target, changes: changedCells(index.cells, target) }
    const slice = backlog.changes.splice(count - rowsMax)
    const owner = {}
    index.backlog = backlog.changes.length > 0 ? backlog : undefined
    index.cells = index.backlog
      ? slice.reduce((cells, { key, now }) => champUpdate(cells, key, () => now, owner), index.cells)
      : backlog.target
    index.tree = index.sort(index.cells)
    index.isBuilt ||= index.backlog === undefined
    count += slice.length
  }
  return count
}

/** Updates an index if that takes at most `rowsMax` rows. Returns false if it leaves the work for later. */
export function tryToUpdate(index: RowIndex, target: Cells, rowsMax: number): boolean {
  if (index.backlog !== undefined) return false
  if (index.cells === target) return true
  index.backlog = { target, changes: changedCells(index.cells, target) }
  if (index.backlog.changes.length <= rowsMax) advanceIndex(index, target, Infinity)
  return index.backlog === undefined
}

/** Some cells of a map, each at most once. They include all that a search wants. */
export interface Candidates {
  /** The estimated cost of visiting them, in rows. */
  readonly size: number
  /** Lists them lazily, so that a job keeps no list between its slices. */
  readonly entries: () => Iterable<readonly [key: string, cell: unknown]>
}

/** Returns the cells that may meet a condition on the property of an index. */
export type LookUp = (condition: Condition) => Candidates

const changedBetween = /* @__PURE__ */ memoByIdentity((from: Cells) =>
  memoByIdentity((to: Cells) => changedCells(from, to)),
)

/** Searches any version of a map. Each row that the index has in another version is a candidate. */
export function lookUpIn({ tree, cells: indexed }: RowIndex, cells: Cells): LookUp {
  if (indexed === cells) return condition => lookUp(tree, condition)
  const changed = changedBetween(indexed)(cells)
  return condition => {
    const found = lookUp(tree, condition)
    function* entries(): ReturnType<Candidates['entries']> {
      const keys = new Set(changed.map(({ key }) => key))
      for (const { key, now } of changed) yield [key, now]
      for (const entry of found.entries()) if (!keys.has(entry[0])) yield entry
    }
    return { size: found.size + changed.length, entries }
  }
}

function lookUp(tree: ItemTree, { values = new Set(), bounds }: Condition): Candidates {
  const spanOf = (first: unknown, last: unknown, includesLast = true): readonly [number, number] => [
    bTreeBisect(tree, ({ rank }) => compareRanks(rank, first) >= 0),
    bTreeBisect(tree, ({ rank }) => compareRanks(rank, last) >= Number(includesLast)),
  ]
  const spans = [...values, always].map(value => spanOf(value, value))
  if (bounds !== undefined) {
    const low = bounds.$gt ?? bounds.$gte
    const high = bounds.$lt ?? bounds.$lte
    const [start, end] = typeof (low ?? high) === 'string' ? ['', always] : [-Infinity, Infinity]
    spans.push(spanOf(low ?? start, high ?? end, high !== undefined))
  }
  return {
    size: spans.reduce((sum, [from, to]) => sum + Math.max(0, to - from), 0),
    *entries() {
      for (const [from, to] of spans)
        if (from < to) for (const { row, key } of bTreeItems(tree, from, to)) yield [key as string, row]
    },
  }
}
