/**
 * The caches that all clients of a room share: indexes, and recent counts of large windows. They change no result.
 *
 * Long work is done in slices. A protocol asks `isReady` before it selects the rows of a new filter, calls `follow`
 * after each change, and calls `work` from a timer while `hasWork` is true.
 */

import { memoByIdentity } from '../../core/base/memo'
import { type Count, type Counted, countAfter, countMore, fills, noRows } from './count'
import { type Filter, listIdOf } from './filter'
import type { Rights } from './rights'
import { advanceIndex, type Candidates, tryToUpdate } from './row-index'
import { hiddenOrRevealed, type Indexes, matching, readable, type Search, searchIn } from './search'
import { type Change, changeBetween, type Version } from './version'

export interface Selector extends Indexes {
  /** The rows that a count keeps past its limit. */
  readonly spareRows: number
  /** A new window starts from one of these if that is cheaper than counting. The newest comes first. */
  recent: readonly Counted[]
  /** The window that is being counted in slices. */
  counting: Counting | undefined
  /** The counts that wait for the client that has asked, by that client's filter object. */
  readonly finished: WeakMap<Filter, Counted>
}

interface Counting extends Counted {
  readonly keys: string[]
  readonly cells: unknown[]
}

const recentMax = 32

export const newSelector = (): Selector => ({
  byPath: new Map(),
  fewRows: 1000,
  sliceRows: 1000,
  clientPathsMax: 4,
  spareRows: 64,
  recent: [],
  counting: undefined,
  finished: new WeakMap(),
})

/** The memory of one row in an index, and in a count. */
const indexRowBytes = 200
export const countRowBytes = 56

export function bytesOfSelector({ byPath, recent }: Selector): number {
  const indexed = [...byPath.values()].reduce((sum, { cells, backlog }) => sum + (backlog?.target ?? cells).size, 0)
  return indexed * indexRowBytes + recent.reduce((sum, { count }) => sum + count.first.length, 0) * countRowBytes
}

export const candidatesOf = (search: Search, rights: Rights, filter: Filter): Candidates =>
  matching(search, filter.field, filter, 'client', filter.keys ? undefined : readable(search, rights))

/** An earlier count, and the change that leads from its version to the current one. */
export interface Start {
  readonly counted: Counted
  readonly change: Change
}

/** Updating a count tests each row twice. */
const updateCost = 2

/** Returns the count that follows from the cheapest start, unless that needs more than `rowsMax` rows. */
function updated(
  { spareRows }: Selector,
  search: Search,
  { rights, filter }: Pick<Counted, 'rights' | 'filter'>,
  starts: readonly Start[],
  rowsMax: number,
): Count | undefined {
  let best: (Start & { readonly differing: Candidates; readonly size: number }) | undefined
  for (const { counted, change } of starts) {
    const differing = hiddenOrRevealed(search, change, counted.rights, rights)
    const size = differing.size + change.changedIn(filter.field).length
    if (size <= (best?.size ?? rowsMax)) best = { counted, change, differing, size }
    if (differing.size === 0 && best) break
  }
  const count = best && countAfter({ ...best.counted, filter }, best.change, rights, best.differing, spareRows)
  return count && fills(count, filter) ? count : undefined
}

const changesTo = (version: Version): ((from: Version) => Change) =>
  memoByIdentity((from: Version) => changeBetween(from, version))

function sharedStarts({ recent, finished }: Selector, version: Version, filter: Filter): Start[] {
  const list = listIdOf(filter)
  const changeFrom = changesTo(version)
  return [finished.get(filter) ?? [], recent]
    .flat()
    .filter(each => listIdOf(each.filter) === list && fills(each.count, filter))
    .map(counted => ({ counted, change: changeFrom(counted.version) }))
}

function remember(selector: Selector, counted: Counted): void {
  selector.recent = [counted, ...selector.recent.slice(0, recentMax - 1)]
}

/** Counts a window at once. `own` is the same client's last count. */
export function countOf(selector: Selector, version: Version, rights: Rights, filter: Filter, own?: Start): Count {
  const search = searchIn(selector, version)
  const wanted = { version, rights, filter, count: noRows }
  const next = own && updated(selector, search, wanted, [own], selector.fewRows)
  if (next !== undefined) return next
  const starts = [...sharedStarts(selector, version, filter), ...(own ? [own] : [])]
  selector.finished.delete(filter)
  const rows = candidatesOf(search, rights, filter)
  const shared = updated(selector, search, wanted, starts, rows.size / updateCost)
  if (shared !== undefined) return shared
  const count = countMore(wanted, rows, selector.spareRows)
  if (rows.size > selector.fewRows) remember(selector, { ...wanted, count })
  return count
}

/** Testing a row costs less than adding it to an index, so a slice has this many times as many. */
const testedRowsFactor = 4

/**
 * Returns true if the rows of a filter can be selected without long work. Otherwise it leaves that work to `work`. The
 * caller must ask again with the same filter object.
 */
export function prepare(selector: Selector, version: Version, rights: Rights, filter: Filter): boolean {
  if (selector.finished.has(filter)) return true
  if (selector.counting?.filter === filter) return false
  const search = searchIn(selector, version, true)
  const rows = candidatesOf(search, rights, filter)
  if (search.awaitsIndex) return false
  if (filter.limit === undefined || rows.size <= selector.sliceRows) return true
  const wanted = { version, rights, filter, count: noRows }
  const rowsMax = Math.min(rows.size / updateCost, testedRowsFactor * selector.sliceRows)
  const count = updated(selector, search, wanted, sharedStarts(selector, version, filter), rowsMax)
  if (count !== undefined) selector.finished.set(filter, { ...wanted, count })
  else if (selector.counting === undefined) {
    const counting: Counting = { ...wanted, keys: [], cells: [] }
    rows.each((cell, key) => {
      counting.keys.push(key)
      counting.cells.push(cell)
    })
    selector.counting = counting
  }
  return count !== undefined
}

export const hasWork = ({ byPath, counting }: Selector): boolean =>
  counting !== undefined || [...byPath.values()].some(({ backlog }) => backlog !== undefined)

/** Does one slice of work. Returns true if that has finished something that a client may wait for. */
export function work(selector: Selector, version: Version): boolean {
  const { byPath, counting, sliceRows, spareRows } = selector
  if (counting === undefined) {
    const index = [...byPath.values()].find(({ backlog }) => backlog !== undefined)
    if (index !== undefined) advanceIndex(index, version.cellsOf(index.field), sliceRows)
    return index?.backlog === undefined
  }
  const { keys, cells, ...counted } = counting
  const size = Math.min(keys.length, testedRowsFactor * sliceRows)
  const each: Candidates['each'] = visit => {
    for (let left = size; left > 0; left--) visit(cells.pop(), keys.pop() as string)
  }
  const count = countMore(counted, { size, each }, spareRows)
  selector.counting = keys.length > 0 ? { ...counting, count } : undefined
  if (keys.length > 0) return false
  selector.finished.set(counted.filter, { ...counted, count })
  remember(selector, { ...counted, count })
  return true
}

/** Moves the caches to a new version, so that they keep no old one alive. A large change is left to `work`. */
export function follow(selector: Selector, version: Version): void {
  for (const index of selector.byPath.values()) tryToUpdate(index, version.cellsOf(index.field), selector.sliceRows)
  if (selector.recent.length === 0) return
  const search = searchIn(selector, version, true)
  const changeFrom = changesTo(version)
  selector.recent = selector.recent.flatMap(counted => {
    const start = { counted, change: changeFrom(counted.version) }
    const count = updated(selector, search, counted, [start], selector.sliceRows)
    return count ? { ...counted, version, count } : []
  })
}
