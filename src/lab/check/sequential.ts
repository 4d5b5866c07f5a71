/** Checks sequential consistency. Times are not compared across processes, so their clocks need not agree. */

import { evidenceOf } from './evidence'
import { byKey, type History, type Operation, operationText } from './history'
import { foundOrder, shrinkBudget, stepsMaxDefault } from './linear-search'
import type { Model } from './model'
import { type SequentialSearch, searchSequentially, sequentialSearch } from './sequential-search'
import { removableGroups, withoutGroups } from './shrink-history'
import type { StateTable } from './state-table'
import { anomaly, satisfied, undecided, type Verdict, type Violation, violation } from './verdict'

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
  const reason = `The search stopped undecided after ${steps} steps. Allow more steps, or record histories with fewer processes, keys and operations.`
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
  return `No order that preserves the order of each process explains these results. At most ${placed} of ${operations.length} operations can be ordered; the next would be ${stuck.join(', or ')}.`
}
