/** Chooses the cheapest method to count a window: from an earlier count, as a sum of shared ones, or row by row. */

import { memoByIdentity } from '../../core/base/memo'
import { type Count, type Counted, countAfter, countAll, fills, sumOf, type Window } from './count'
import { listIdOf } from './filter'
import { areSameRights } from './rights'
import type { Candidates } from './row-index'
import { candidatesOf, hiddenOrRevealed, largeGroups, planned, type Search, searchIn } from './search'
import { type Selector, type SharedCount, share, unshare } from './selector'
import { type Job, resultOf, type Slices } from './slices'
import { type Change, changeBetween, type Version } from './version'

/** A client's last count of a window, and the change since. */
export interface OwnCount {
  readonly counted: Counted
  readonly change: Change
}

/** The work on one window. */
interface Counting {
  readonly selector: Selector
  readonly window: Window
  /** True if no search may build an index, or test more than a few rows. */
  readonly isIdle: boolean
}

/** Updating a count tests each row twice. */
const updateCost = 2
/** A new window is compared with this many counts for other rights. */
const comparedMax = 4

/**
 * Returns the count of a window.
 *
 * @param isIdle True if nobody shows the window. It then gets no count if that would test many rows.
 */
export function* countOf(
  selector: Selector,
  window: Window,
  own?: OwnCount,
  isIdle = false,
): Slices<Count | undefined> {
  const counting = { selector, window, isIdle }
  const { fewRows } = selector
  const next = own && (yield* fromEarlier(counting, own.counted, own.change, fewRows))
  if (next && fills(next, window.filter)) return next
  const near = yield* fromShared(counting, fewRows)
  if (near !== undefined) return near
  const rows = yield* plan(counting, search => candidatesOf(search, window.rights, window.filter))
  if (rows.size <= fewRows) return yield* countAll(window, rows, selector)
  const rowsMax = isIdle ? fewRows : rows.size / updateCost
  const late = own && !next ? yield* fromEarlier(counting, own.counted, own.change, rowsMax) : undefined
  if (late && fills(late, window.filter)) return late
  // An idle window can only add up shared counts.
  if (isIdle && !selector.byList.has(listIdOf(window.filter))) return undefined
  const groups = largeGroups(searchIn(selector, window.version), window.rights)
  // A sum of groups is cheaper than an update for a whole group.
  const sum = groups.length > 0 ? yield* fromGroups(counting, groups, rows, rowsMax) : undefined
  if (sum !== undefined || isIdle) return sum
  return (yield* fromShared(counting, rowsMax)) ?? (yield* countAndShare(counting, rows))
}

const plan = <Plan>({ selector, window, isIdle }: Counting, find: (search: Search) => Plan): Slices<Plan> =>
  planned(selector, window.version, find, !isIdle)

/** Updates a count, unless that needs more than `rowsMax` rows. The result may have too few rows left. */
function* fromEarlier(counting: Counting, old: Counted, change: Change, rowsMax: number): Slices<Count | undefined> {
  const { rights, filter } = counting.window
  const differing = yield* plan(counting, search => hiddenOrRevealed(search, change, old.rights, rights))
  const size = differing.size + change.changedIn(filter.field).length
  if (size > rowsMax) return undefined
  if (size === 0) return old.count
  return yield* countAfter({ ...old, filter }, change, rights, differing, counting.selector)
}

/** Starts from the shared count that differs in the fewest rows, if those are at most `rowsMax`. */
function* fromShared(counting: Counting, rowsMax: number): Slices<Count | undefined> {
  const { selector, window } = counting
  const { version, filter } = window
  const list = listIdOf(filter)
  if (!selector.byList.has(list)) return undefined
  const changeFrom = memoByIdentity((from: Version) => changeBetween(from, version))
  // A count that fails may have a successor, which another client has started meanwhile.
  for (const failed = new Set<Job<Count>>(); failed.size < comparedMax; ) {
    const start = yield* plan(counting, search => {
      const usable = (selector.byList.get(list) ?? []).filter(each => !failed.has(each.job) && mayFill(counting, each))
      return cheapest(search, window, usable, changeFrom, rowsMax)
    })
    if (start === undefined) break
    const old = { ...start, count: yield* resultOf(start.job) }
    const current = { ...start, version }
    const count = (yield* fromEarlier(
      { ...counting, window: current },
      old,
      changeFrom(old.version),
      Infinity,
    )) as Count
    const job = { ...start.job, done: { result: count } }
    if (fills(count, start.filter)) share(selector, current, job)
    else unshare(selector, start)
    const own = yield* fromEarlier(counting, { ...current, count }, changeFrom(version), Infinity)
    if (own && fills(own, filter)) return own
    failed.add(start.job).add(job)
  }
  return undefined
}

function mayFill({ selector, window: { filter }, isIdle }: Counting, { filter: other, job }: SharedCount): boolean {
  if (job.done) return fills(job.done.result, filter)
  return !isIdle && Number(other.limit) + selector.spareRows >= Number(filter.limit)
}

function cheapest(
  search: Search,
  { rights, filter }: Window,
  starts: readonly SharedCount[],
  changeFrom: (from: Version) => Change,
  rowsMax: number,
): SharedCount | undefined {
  let best: { readonly start: SharedCount; readonly size: number } | undefined
  for (const start of starts.filter((each, at) => at < comparedMax || areSameRights(each.rights, rights))) {
    const change = changeFrom(start.version)
    const differing = hiddenOrRevealed(search, change, start.rights, rights)
    const size = differing.size + change.changedIn(filter.field).length
    if (size <= (best?.size ?? rowsMax)) best = { start, size }
    if (differing.size === 0 && best) break
  }
  return best?.start
}

/** Counts a user's large groups one by one, if at most `restMax` other rows remain. */
function* fromGroups(
  counting: Counting,
  groups: NonNullable<Window['rights']['filters']>,
  rows: Candidates,
  restMax: number,
): Slices<Count | undefined> {
  const { selector, window, isIdle } = counting
  const { version, rights, filter } = window
  const unchanged = changeBetween(version, version)
  const ofGroups = { ...rights, filters: groups }
  const rest = yield* plan(counting, search => hiddenOrRevealed(search, unchanged, ofGroups, rights))
  if (rest.size > restMax) return undefined
  const counts: Count[] = []
  let rowsLeft = isIdle ? 0 : rows.size
  for (const group of groups) {
    const own = { ...counting, window: { ...window, rights: { ...rights, filters: [group] } } }
    const groupRows = yield* plan(own, search => candidatesOf(search, own.window.rights, filter))
    const shared = yield* fromShared(own, selector.fewRows)
    rowsLeft -= shared ? 0 : groupRows.size
    if (rowsLeft < 0) return undefined
    counts.push(shared ?? (yield* countAndShare(own, groupRows)))
  }
  const sum = { ...window, rights: ofGroups, count: sumOf(filter, counts, selector.spareRows) }
  const count = yield* countAfter(sum, unchanged, rights, rest, selector)
  return fills(count, filter) ? count : undefined
}

function countAndShare({ selector, window }: Counting, rows: Candidates): Slices<Count> {
  const job = { slices: countAll(window, rows, selector) }
  share(selector, window, job)
  return resultOf(job)
}
