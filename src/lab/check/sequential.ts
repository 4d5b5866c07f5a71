/**
 * Checks sequential consistency. Times are not compared across processes, so their clocks need not agree.
 *
 * An *unknown* operation may or may not have taken effect, as after a timeout.
 */

import { byKey, byProcess, type History, isOk, type Operation, operationText } from './history'
import { foundOrder, type Progress, shrinkBudget, stepsMaxDefault } from './linear-search'
import type { Model } from './model'
import { type StateTable, stateTable, type Visited, visited } from './search-tables'
import { evidenceOf, removableGroups, withoutGroups } from './shrink-history'
import { anomaly, satisfied, undecided, type Verdict, type Violation, violation } from './verdict'

// A backtracking search for one order of all operations that preserves the order of each process.
//
// A configuration is the progress of each process and the state of each key. As in `linear-search.ts`, matching reads
// are placed at once, unknown operations are tried last, and visited configurations are cached. Candidates are tried in
// call order, which real systems mostly follow.
//
// All keys are searched together, because each may have a valid order while no common one exists.

/** Operations are numbered in call order. Processes and keys are numbered too. */
interface SequentialSearch {
  readonly operations: readonly Operation[]
  /** The operations of each process, in its order. */
  readonly queues: readonly Int32Array[]
  /** By operation: its process, its key, its number among the operations of its key, and whether it is a read. */
  readonly queueOf: Int32Array
  readonly keyOf: Int32Array
  readonly inKey: Int32Array
  readonly isRead: Uint8Array
  /** By operation: its priority, lowest first. Unknown operations come last. */
  readonly rank: Int32Array
  /** The model's states and cached transitions, for each key. */
  readonly tables: readonly StateTable[]
  /** `seen.record` is the current configuration: the progress of each process, then the state of each key. */
  readonly seen: Visited
  readonly order: Int32Array
  readonly stateBefore: Int32Array
  placed: number
  /** The number of successful operations that are not placed yet. */
  missing: number
  /** The rank after which to continue, or `fresh` on entering a configuration. */
  cursor: number
  steps: number
  /** The configuration with the most placed operations, to explain a violation. */
  furthest: { placed: number; record: Int32Array }
}

/** `operations` must be sorted by call time, without failed operations and unanswered reads. */
function sequentialSearch<State>(model: Model<State>, operations: readonly Operation[]): SequentialSearch {
  const count = operations.length
  const numbers = new Map(operations.map((operation, i) => [operation, i]))
  const numbersOf = (group: readonly Operation[]) => Int32Array.from(group, one => numbers.get(one) as number)
  const queues = byProcess(operations).map(numbersOf)
  const groups = byKey(operations)
  const keyOf = new Int32Array(count)
  const inKey = new Int32Array(count)
  const queueOf = new Int32Array(count)
  queues.forEach((queue, q) => {
    for (const i of queue) queueOf[i] = q
  })
  groups.map(numbersOf).forEach((group, key) => {
    group.forEach((i, index) => {
      keyOf[i] = key
      inKey[i] = index
    })
  })
  return {
    operations,
    queues,
    queueOf,
    keyOf,
    inKey,
    isRead: Uint8Array.from(operations, operation => (model.isRead(operation) ? 1 : 0)),
    rank: Int32Array.from(operations, ({ outcome }, i) => (outcome === 'ok' ? i : count + i)),
    tables: groups.map(group => stateTable(model, group)),
    seen: visited(queues.length + groups.length),
    order: new Int32Array(count),
    stateBefore: new Int32Array(count),
    placed: 0,
    missing: operations.filter(isOk).length,
    cursor: fresh,
    steps: 0,
    furthest: { placed: -1, record: new Int32Array(0) },
  }
}

/** Continues for about `budget` steps. */
function searchSequentially(search: SequentialSearch, budget: number): Progress {
  const limit = search.steps + budget
  while (search.steps < limit) {
    if (search.cursor === fresh) {
      appendReads(search)
      if (search.missing === 0) return 'found'
      search.cursor = isNew(search) ? first : undo(search)
    } else {
      search.cursor = choose(search) ? fresh : undo(search)
    }
    if (search.cursor === exhausted) return 'none'
    if (isFull(search)) return 'full'
  }
  return 'more'
}

const first = -1
const fresh = -2
const exhausted = -3

/** Returns the next operation of a process, or -1 at its end. */
function nextOf({ queues, seen }: SequentialSearch, q: number): number {
  return queues[q]?.[seen.record[q] as number] ?? -1
}

/** Returns -1 if the operation is invalid in the current state. */
function stateAfter({ tables, keyOf, inKey, seen, queues }: SequentialSearch, i: number): number {
  const key = keyOf[i] as number
  return (tables[key] as StateTable).step(seen.record[queues.length + key] as number, inKey[i] as number)
}

/** One pass is enough, because reads change no state. */
function appendReads(search: SequentialSearch): void {
  const { queues, isRead } = search
  for (let q = 0; q < queues.length; q++) {
    for (let i = nextOf(search, q); i >= 0 && isRead[i] === 1; i = nextOf(search, q)) {
      search.steps++
      const state = stateAfter(search, i)
      if (state < 0) break
      append(search, i, state)
    }
  }
}

/** Appends the valid operation with the lowest rank after the cursor. */
function choose(search: SequentialSearch): boolean {
  const { queues, isRead, rank } = search
  for (;;) {
    let best = -1
    for (let q = 0; q < queues.length; q++) {
      const i = nextOf(search, q)
      if (i < 0 || isRead[i] === 1 || (rank[i] as number) <= search.cursor) continue
      if (best < 0 || (rank[i] as number) < (rank[best] as number)) best = i
    }
    if (best < 0) return false
    search.steps++
    const state = stateAfter(search, best)
    if (state >= 0) {
      append(search, best, state)
      return true
    }
    search.cursor = rank[best] as number
  }
}

function append(search: SequentialSearch, i: number, state: number): void {
  const { seen, queues, queueOf, keyOf, placed } = search
  const { record } = seen
  const stateAt = queues.length + (keyOf[i] as number)
  search.order[placed] = i
  search.stateBefore[placed] = record[stateAt] as number
  record[stateAt] = state
  record[queueOf[i] as number]!++
  search.placed = placed + 1
  if ((search.rank[i] as number) === i) search.missing--
}

/** Backtracks to the last choice, and returns the rank after which to continue. */
function undo(search: SequentialSearch): number {
  const { seen, queues, queueOf, keyOf, isRead, rank } = search
  while (search.placed > 0) {
    search.placed--
    const i = search.order[search.placed] as number
    seen.record[queues.length + (keyOf[i] as number)] = search.stateBefore[search.placed] as number
    seen.record[queueOf[i] as number]!--
    if ((rank[i] as number) === i) search.missing++
    // Matching reads are placed without a choice, so backtracking continues past them.
    if (isRead[i] === 0) return rank[i] as number
  }
  return exhausted
}

/** Only the last operation can have made a new state. */
function isFull({ tables, keyOf, order, placed }: SequentialSearch): boolean {
  return placed > 0 && (tables[keyOf[order[placed - 1] as number] as number] as StateTable).isFull()
}

function isNew(search: SequentialSearch): boolean {
  if (!search.seen.add()) return false
  if (search.placed > search.furthest.placed)
    search.furthest = { placed: search.placed, record: search.seen.record.slice() }
  return true
}

/** Options of {@link checkSequential}. */
export interface SequentialOptions {
  /**
   * The step limit, after which the verdict is `unknown`. A step tries one operation in one state. Default: 20,000,000.
   */
  readonly stepsMax?: number
}

// Lamport, "How to make a multiprocessor computer that correctly executes multiprocess programs" (IEEE Transactions on
// Computers 1979); Gibbons and Korach, "Testing shared memories" (SIAM Journal on Computing 1997), on why it is hard.
// Failed operations are dropped. An unknown one may take effect after all other operations of its process, or never.
/**
 * Checks sequential consistency: one order of all operations, across all keys, explains every result and preserves the
 * order of each process.
 *
 * Real time between processes is ignored. An `ok` verdict includes a valid `order`. The search is about linear if
 * effects roughly follow call order and, at worst, exponential in the number of processes. It uses at most 256 MiB.
 *
 * @throws InvariantError `argument` if the history is malformed or has an operation that the model does not support.
 *
 * @example
 * ```ts
 * import { checkSequential, type History, registerModel } from 'meldkit/check'
 *
 * const stale: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 1 },
 *   { process: 'bob', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 2, return: 3 },
 * ]
 * checkSequential(registerModel(0), stale).kind // => 'ok'
 * checkSequential(registerModel(0), [...stale, { ...stale[1]!, process: 'alice' }]).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkSequential<State>(
  model: Model<State>,
  history: History,
  { stepsMax = stepsMaxDefault }: SequentialOptions = {},
): Verdict {
  const operations = evidenceOf(model, history)
  const search = sequentialSearch(model, operations)
  const progress = searchSequentially(search, stepsMax)
  const { steps } = search
  if (progress === 'found') return satisfied(history, guarantee, steps, foundOrder(search))
  if (progress === 'none') return shrunkViolation(model, search, stepsMax)
  const reason =
    `The search stopped undecided after ${steps} steps. ` +
    'Allow more steps, or record histories with fewer processes, keys and operations.'
  return undecided(guarantee, steps, reason)
}

const guarantee = 'sequential consistency'

/**
 * Shrinks an invalid history by removing keys, values and reads, none of which can invalidate a valid order. The tail
 * of a process must stay, because another process may have read its writes.
 */
function shrunkViolation<State>(model: Model<State>, refuted: SequentialSearch, stepsMax: number): Violation {
  const [isIllegal, spent] = shrinkBudget(refuted, stepsMax, part => sequentialSearch(model, part), searchSequentially)
  const { operations } = refuted
  const keys = byKey(operations)
  const ofFewKeys = keys.length > 1 ? withoutGroups(operations, keys, isIllegal) : operations
  const left = withoutGroups(ofFewKeys, removableGroups(model, ofFewKeys), isIllegal)
  const search = sequentialSearch(model, left)
  searchSequentially(search, stepsMax)
  return violation(guarantee, refuted.steps + spent() + search.steps, anomaly('no common order', left, why(search)))
}

/** Describes where the longest order got stuck: the next operation of each process, and the state of its key. */
function why({ operations, queues, keyOf, tables, furthest }: SequentialSearch): string {
  const { record, placed } = furthest
  const stuck = queues.flatMap((queue, q) => {
    const next = queue[record[q] as number]
    if (next === undefined) return []
    const operation = operations[next] as Operation
    if (operation.outcome === 'unknown') return []
    const key = keyOf[next] as number
    const held = (tables[key] as StateTable).text(record[queues.length + key] as number)
    return [`"${operationText(operation)}" while the state is ${held}`]
  })
  return (
    'No order that preserves the order of each process explains these results. ' +
    `At most ${placed} of ${operations.length} operations can be ordered; the next would be ${stuck.join(', or ')}.`
  )
}
