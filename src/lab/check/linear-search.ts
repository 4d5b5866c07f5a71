/**
 * A resumable backtracking search for a linearization of the operations on one object.
 *
 * A configuration is the set of operations placed in the order so far, and the state after them. Any operation can be
 * next if it was called before the first return among the rest. Optimizations:
 *
 * - Visited configurations are cached. The key is the next return, the state, and one bit per operation in progress.
 * - A matching read is placed at once. It changes nothing, so postponing it cannot help.
 * - Of two interchangeable operations, the one that starts and ends no later goes first.
 * - Unknown operations are tried last, because a later read may need them.
 *
 * An *unknown* operation may or may not have taken effect, as after a timeout.
 *
 * Sources: Wing and Gong, "Testing and verifying concurrent objects" (JPDC 1993); Lowe, "Testing for linearizability"
 * (CCPE 2017), section 4.
 */
import { endOf, type History, type Operation } from './history'
import type { Model } from './model'
import { type StateTable, stateTable, type Visited, visited } from './search-tables'

export interface LinearSearch {
  readonly operations: readonly Operation[]
  readonly states: StateTable
  readonly times: Intervals
  readonly isRead: Uint8Array
  readonly seen: Visited
  /** The unplaced operations in call order, as two circular linked lists: completed operations and unknown ones. */
  readonly next: Int32Array
  readonly previous: Int32Array
  readonly isPlaced: Uint8Array
  /** The placed operations. The next two arrays hold the values to restore when backtracking. */
  readonly order: Int32Array
  readonly stateBefore: Int32Array
  readonly returnedBefore: Int32Array
  placed: number
  state: number
  /** The length of the prefix of `times.returns` that is placed. */
  returned: number
  /** The operation to try next, or -1 on entering a configuration. */
  cursor: number
  /** One step tries one operation in one state. */
  steps: number
  /** The largest `returned` so far and some of the states there, to explain a violation. */
  readonly furthest: { returned: number; states: number[] }
}

/** `none`: no order exists. `more`: the steps ran out. `full`: the state table is full. */
export type Progress = 'found' | 'none' | 'more' | 'full'

export const stepsMaxDefault = 20_000_000

/**
 * Returns a test for shrinking, which shares `stepsMax` among its searches. A part usually takes far fewer steps than
 * the whole history did. One that takes several times more counts as valid, so its operations stay.
 */
export function shrinkBudget<Search extends { readonly steps: number }>(
  refuted: Search,
  stepsMax: number,
  prepare: (operations: History) => Search,
  run: (search: Search, budget: number) => Progress,
): readonly [isIllegal: (operations: History) => boolean, spent: () => number] {
  let spent = 0
  const isIllegal = (operations: History) => {
    const search = prepare(operations)
    const progress = run(search, Math.min(1000 + 4 * refuted.steps, stepsMax - spent))
    spent += search.steps
    return progress === 'none'
  }
  return [isIllegal, () => spent]
}

const furthestStatesMax = 8

/**
 * Prepares a search.
 *
 * @param operations Sorted by call time, without failed operations and unanswered reads.
 */
export function linearSearch<State>(model: Model<State>, operations: readonly Operation[]): LinearSearch {
  const states = stateTable(model, operations)
  const times = intervals(operations, states.columns)
  const { count } = times
  const rings = ringsOf(times)
  return {
    operations,
    states,
    times,
    isRead: Uint8Array.from(operations, operation => (model.isRead(operation) ? 1 : 0)),
    seen: visited(times.words + 2),
    ...rings,
    isPlaced: new Uint8Array(count),
    order: new Int32Array(count),
    stateBefore: new Int32Array(count),
    returnedBefore: new Int32Array(count),
    placed: 0,
    state: 0,
    returned: 0,
    cursor: -1,
    steps: 0,
    furthest: { returned: 0, states: [] },
  }
}

/** Continues for about `budget` steps. */
export function searchOn(search: LinearSearch, budget: number): Progress {
  const limit = search.steps + budget
  while (search.steps < limit) {
    if (search.cursor < 0) {
      appendReads(search)
      if (search.returned === search.times.returns.length) return 'found'
      search.cursor = isNew(search) ? (search.next[search.times.count] as number) : undo(search)
    } else {
      search.cursor = choose(search) ? -1 : undo(search)
    }
    if (search.cursor === exhausted) return 'none'
    if (search.states.isFull()) return 'full'
  }
  return 'more'
}

/** Unknown operations may be missing from the order. */
export function foundOrder({
  operations,
  order,
  placed,
}: Pick<LinearSearch, 'operations' | 'order' | 'placed'>): readonly Operation[] {
  return Array.from(order.subarray(0, placed), i => operations[i] as Operation)
}

/** The return time of an unknown operation. */
const never = 0x7fffffff
/** Returned by `undo` when no choice is left. */
const exhausted = never

/** Builds both lists. Index `count` is the sentinel of completed operations, and `count + 1` that of unknown ones. */
function ringsOf({ count, returnAt }: Intervals): Pick<LinearSearch, 'next' | 'previous'> {
  const next = new Int32Array(count + 2)
  const previous = new Int32Array(count + 2)
  const last = [count, count + 1]
  for (let i = 0; i < count; i++) {
    const ring = returnAt[i] === never ? 1 : 0
    previous[i] = last[ring] as number
    next[last[ring] as number] = i
    last[ring] = i
  }
  for (const ring of [0, 1]) {
    next[last[ring] as number] = count + ring
    previous[count + ring] = last[ring] as number
  }
  return { next, previous }
}

/** Appends every read that matches the state. One pass is enough, because reads do not change it. */
function appendReads(search: LinearSearch): void {
  const { times, isRead, next, states } = search
  let i = next[times.count] as number
  while (i !== times.count && (times.callAt[i] as number) < deadline(search)) {
    const after = next[i] as number
    if (isRead[i] === 1) {
      search.steps++
      if (states.step(search.state, i) === search.state) append(search, i, search.state)
    }
    i = after
  }
}

/** Appends the first valid operation from the cursor on. Returns false if there is none. */
function choose(search: LinearSearch): boolean {
  const { times, isRead, isPlaced, next, states } = search
  const { count, callAt, twin } = times
  const before = deadline(search)
  let i = search.cursor
  for (;;) {
    if (i < count && (callAt[i] as number) < before) {
      if (isRead[i] === 0 && (twin[i] === -1 || isPlaced[twin[i] as number] === 1)) {
        search.steps++
        const state = states.step(search.state, i)
        if (state >= 0) {
          append(search, i, state)
          return true
        }
      }
      i = next[i] as number
    } else {
      // This list has no more candidates. Continue with the unknown operations, or stop after them.
      if (i === count + 1 || (i < count && times.returnAt[i] === never)) return false
      i = next[count + 1] as number
    }
  }
}

/** Returns the first return among the unplaced operations. The next operation must have been called before it. */
function deadline({ times, returned }: LinearSearch): number {
  return returned < times.returns.length ? (times.returnAt[times.returns[returned] as number] as number) : never
}

function append(search: LinearSearch, i: number, state: number): void {
  const { times, next, previous, isPlaced, placed } = search
  search.order[placed] = i
  search.stateBefore[placed] = search.state
  search.returnedBefore[placed] = search.returned
  search.placed = placed + 1
  search.state = state
  next[previous[i] as number] = next[i] as number
  previous[next[i] as number] = previous[i] as number
  isPlaced[i] = 1
  flip(search, i)
  while (search.returned < times.returns.length && isPlaced[times.returns[search.returned] as number] === 1) {
    flip(search, times.returns[search.returned] as number)
    search.returned++
  }
}

/** Backtracks to the last choice. Returns the next operation to try, or `exhausted`. */
function undo(search: LinearSearch): number {
  const { times, next, previous, isPlaced, isRead, order } = search
  while (search.placed > 0) {
    const placed = search.placed - 1
    const i = order[placed] as number
    search.placed = placed
    search.state = search.stateBefore[placed] as number
    for (const first = search.returnedBefore[placed] as number; search.returned > first; ) {
      search.returned--
      flip(search, times.returns[search.returned] as number)
    }
    flip(search, i)
    isPlaced[i] = 0
    next[previous[i] as number] = i
    previous[next[i] as number] = i
    // Matching reads are placed without a choice, so backtracking continues past them.
    if (isRead[i] === 0) return next[i] as number
  }
  return exhausted
}

/** An operation's bit is set while it is in progress and placed. Words 0 and 1 hold `returned` and `state`. */
function flip({ times, seen }: LinearSearch, i: number): void {
  const slot = times.slot[i] as number
  const word = 2 + (slot >>> 5)
  seen.record[word]! ^= 1 << (slot & 31)
}

function isNew(search: LinearSearch): boolean {
  const { seen, furthest, returned, state } = search
  seen.record[0] = returned
  seen.record[1] = state
  if (!seen.add()) return false
  if (returned > furthest.returned) {
    furthest.returned = returned
    furthest.states = [state]
  } else if (returned === furthest.returned && furthest.states.length < furthestStatesMax) {
    if (!furthest.states.includes(state)) furthest.states.push(state)
  }
  return true
}

/**
 * Operations are numbered in call order. Calls and returns are numbered together by time, with calls first on a tie.
 *
 * An operation holds a slot from its call to its return, and an unknown one keeps it. Slots are reused, so their number
 * depends on the concurrency, not on the length of the history.
 */
export interface Intervals {
  readonly count: number
  /** By operation: the number of its call among the events. */
  readonly callAt: Int32Array
  /** By operation: the number of its return, or `never`. */
  readonly returnAt: Int32Array
  /** The operations that return, in order of return. */
  readonly returns: Int32Array
  /** By operation: the index of its bit in the cache key. */
  readonly slot: Int32Array
  /** The number of 32-bit words for all slots. */
  readonly words: number
  /**
   * By operation: an interchangeable one that starts and ends no later, or -1. The search tries that one first, because
   * the two can be swapped in any order that has them reversed.
   */
  readonly twin: Int32Array
}

/**
 * @param operations Sorted by call time.
 * @param columns Equal for interchangeable operations.
 */
function intervals(operations: readonly Operation[], columns: Int32Array): Intervals {
  const count = operations.length
  const ends = operations.map(endOf)
  const returns = Int32Array.from(operations.map((_, i) => i).filter(i => ends[i] !== Infinity)).sort(
    (a, b) => (ends[a] as number) - (ends[b] as number) || a - b,
  )
  const callAt = new Int32Array(count)
  const returnAt = new Int32Array(count).fill(never)
  const slot = new Int32Array(count)
  const free: number[] = []
  let slots = 0
  let returned = 0
  let event = 0
  for (let i = 0; i < count; i++) {
    const { call } = operations[i] as Operation
    for (; returned < returns.length && (ends[returns[returned] as number] as number) < call; returned++) {
      const done = returns[returned] as number
      returnAt[done] = event++
      free.push(slot[done] as number)
    }
    callAt[i] = event++
    slot[i] = free.pop() ?? slots++
  }
  for (; returned < returns.length; returned++) returnAt[returns[returned] as number] = event++
  return { count, callAt, returnAt, returns, slot, words: Math.ceil(slots / 32), twin: twins(returnAt, columns) }
}

function twins(returnAt: Int32Array, columns: Int32Array): Int32Array {
  const last = new Map<number, number>()
  return columns.map((column, i) => {
    const before = last.get(column) ?? -1
    last.set(column, i)
    return before >= 0 && (returnAt[before] as number) <= (returnAt[i] as number) ? before : -1
  })
}
