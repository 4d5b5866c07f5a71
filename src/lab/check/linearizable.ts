/**
 * Checks linearizability one object at a time, which is valid for this guarantee but not for weaker ones. The search is
 * in `linear-search.ts`.
 */

import { satisfied } from './completeness'
import { evidenceOf } from './evidence'
import { type History, type Operation, operationText } from './history'
import { foundOrder, type LinearSearch, linearSearch, searchOn } from './linear-search'
import type { Model } from './model'
import { groupsBy, removableGroups, withoutGroups } from './shrink-history'
import type { Undecided, Verdict } from './verdict'

/** Options of {@link checkLinearizable}. */
export interface LinearizableOptions {
  /**
   * The step limit, after which the verdict is `unknown`. A step tries one operation in one state. Default: 20,000,000.
   */
  readonly stepsMax?: number
  /**
   * Returns the name of the object that an operation acts on. Objects must be independent. Default: the operation's
   * `key`.
   */
  readonly partition?: (operation: Operation) => string
}

// Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects" (TOPLAS 1990); Wing and Gong,
// "Testing and verifying concurrent objects" (JPDC 1993); Lowe, "Testing for linearizability" (CCPE 2017); Horn and
// Kroening, "Faster linearizability checking via P-compositionality" (FORTE 2015). We differ: matching reads are never
// postponed, interchangeable operations are tried in one order only, and objects share one thread. Preparation is O(n
// log n).
/**
 * Checks that each operation appears to take effect at one instant between its call and its return.
 *
 * An `ok` verdict includes a valid `order`. The search is usually linear for correct histories and, at worst,
 * exponential in the number of concurrent operations. It uses at most 256 MiB per object. Shrinking a violation takes
 * up to `stepsMax` more steps.
 *
 * @throws InvariantError `argument` if the history is malformed or has an operation that the model does not support.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, registerModel } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 1 },
 *   { process: 'bob', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 2, return: 3 },
 * ]
 * checkLinearizable(registerModel(0), history).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkLinearizable<State>(
  model: Model<State>,
  history: History,
  options: LinearizableOptions = {},
): Verdict {
  const { searches, refuted, undecided, steps } = searchObjects(model, history, options)
  if (refuted !== undefined) {
    const { steps: more, ...part } = illegalPart(model, refuted, options.stepsMax ?? stepsMaxDefault)
    return { kind: 'violation', guarantee, steps: steps + more, ...part }
  }
  if (undecided.length > 0) return givenUp(undecided, steps)
  return satisfied(history, { guarantee, steps, order: mergedOrder(searches) })
}

const guarantee = 'linearizability'
const stepsMaxDefault = 20_000_000
const firstShare = 1000

export interface Searched {
  readonly searches: readonly LinearSearch[]
  /** The first search that proved that no order exists. */
  readonly refuted?: LinearSearch
  /** The searches that reached a limit. Empty if one was refuted. */
  readonly undecided: readonly LinearSearch[]
  readonly steps: number
}

/** Searches every object, without shrinking or explaining a violation. */
export function searchObjects<State>(
  model: Model<State>,
  history: History,
  { stepsMax = stepsMaxDefault, partition = ({ key }) => key }: LinearizableOptions,
): Searched {
  const objects = groupsBy(evidenceOf(model, history), operation => [partition(operation)])
  return searchInTurn(
    objects.map(operations => linearSearch(model, operations)),
    stepsMax,
  )
}

/** Runs round-robin with a doubling budget, so that a hard object cannot hide a violation in an easy one. */
function searchInTurn(searches: readonly LinearSearch[], stepsMax: number): Searched {
  let open = searches
  const full: LinearSearch[] = []
  let steps = 0
  for (let share = firstShare; open.length > 0 && steps < stepsMax; share *= 2) {
    const next: LinearSearch[] = []
    for (const search of open) {
      const before = search.steps
      const progress = searchOn(search, Math.min(share, stepsMax - steps))
      steps += search.steps - before
      if (progress === 'none') return { searches, refuted: search, undecided: [], steps }
      if (progress === 'more') next.push(search)
      if (progress === 'full') full.push(search)
    }
    open = next
  }
  return { searches, undecided: [...open, ...full], steps }
}

function givenUp(undecided: readonly LinearSearch[], steps: number): Undecided {
  const keys = undecided.slice(0, 5).map(({ operations }) => JSON.stringify(operations[0]?.key))
  const more = undecided.length > 5 ? ` and ${undecided.length - 5} more` : ''
  const isFull = undecided.every(({ states }) => states.isFull())
  const limit = isFull ? 'at the limit of stored states' : `after ${steps} steps`
  const advice = `${isFull ? 'Record' : 'Allow more steps, or record'} histories with fewer concurrent operations and fewer unknown outcomes`
  const reason = `The search stopped undecided ${limit} for ${keys.join(', ')}${more}. ${advice}.`
  return { kind: 'unknown', guarantee, steps, reason }
}

/**
 * Interleaves the orders of all objects. An operation takes effect at its call, or with its predecessor if that is
 * later. This is always before its return, so sorting by these times respects real time.
 */
export function mergedOrder(searches: readonly LinearSearch[]): readonly Operation[] {
  const timed = searches.flatMap(search => {
    let at = Number.NEGATIVE_INFINITY
    return foundOrder(search).map(operation => {
      at = Math.max(at, operation.call)
      return { operation, at }
    })
  })
  return timed.sort((a, b) => a.at - b.at).map(({ operation }) => operation)
}


export interface IllegalPart {
  readonly anomaly: string
  readonly operations: readonly Operation[]
  readonly explanation: string
  readonly steps: number
}

/**
 * Shrinks and explains the invalid history of one object.
 *
 * 1. Find the shortest invalid prefix. Operations in progress at its end count as unknown.
 * 2. Remove reads and values.
 * 3. Restore the original of each operation without an output, because it has no result that could be wrong.
 *
 * @param refuted the search that found no order.
 * @param stepsMax how many steps may be spent; what was not refuted in time counts as legal, so the part is larger.
 */
function illegalPart<State>(model: Model<State>, refuted: LinearSearch, stepsMax: number): IllegalPart {
  const budget = budgetOf(model, refuted, stepsMax)
  const prefix = shortestPrefix(refuted, budget.isIllegal)
  const originals = new Map(prefix.map(({ original, operation }) => [operation, original]))
  const operations = prefix.map(({ operation }) => operation)
  const left = withoutGroups(operations, removableGroups(model, operations), budget.isIllegal)
  const search = linearSearch(model, left)
  searchOn(search, stepsMax)
  return {
    ...reasonOf(search),
    operations: left.map(operation => {
      const original = originals.get(operation) as Operation
      return original.output === undefined ? original : operation
    }),
    steps: budget.spent() + search.steps,
  }
}

interface Budget {
  readonly isIllegal: (operations: readonly Operation[]) => boolean
  readonly spent: () => number
}

function budgetOf<State>(model: Model<State>, refuted: LinearSearch, stepsMax: number): Budget {
  const each = 1000 + 4 * refuted.steps
  let spent = 0
  return {
    isIllegal(operations) {
      const search = linearSearch(model, operations)
      const progress = searchOn(search, Math.min(each, stepsMax - spent))
      spent += search.steps
      return progress === 'none'
    },
    spent: () => spent,
  }
}

interface Cut {
  readonly original: Operation
  readonly operation: Operation
}

/** Binary search. The first guess is the return at which the search got stuck, which is usually right. */
function shortestPrefix(
  refuted: LinearSearch,
  isIllegal: (operations: readonly Operation[]) => boolean,
): readonly Cut[] {
  const cutAt = (returned: number) => prefixOf(refuted, returned)
  const stays = (returned: number) => isIllegal(cutAt(returned).map(({ operation }) => operation))
  let legal = refuted.furthest.returned
  let illegal = refuted.times.returns.length
  if (legal + 1 < illegal && stays(legal + 1)) illegal = legal + 1
  while (illegal - legal > 1) {
    const middle = (legal + illegal) >> 1
    if (stays(middle)) illegal = middle
    else legal = middle
  }
  return cutAt(illegal)
}

/** Cuts the history after `returned` returns. Updates in progress become unknown, and reads are dropped. */
function prefixOf({ operations, times, isRead }: LinearSearch, returned: number): readonly Cut[] {
  const last = times.returnAt[times.returns[returned - 1] as number] as number
  const cuts: Cut[] = []
  operations.forEach((original, i) => {
    if ((times.callAt[i] as number) > last) return
    if ((times.returnAt[i] as number) <= last || original.outcome === 'unknown')
      cuts.push({ original, operation: original })
    else if (isRead[i] === 0) cuts.push({ original, operation: opened(original) })
  })
  return cuts
}

function opened({ output: _answer, return: _end, ...rest }: Operation): Operation {
  return { ...rest, outcome: 'unknown' }
}

function reasonOf({ operations, times, furthest, states }: LinearSearch): Pick<IllegalPart, 'anomaly' | 'explanation'> {
  const stuck = operations[times.returns[furthest.returned] as number] as Operation
  const held = furthest.states.map(states.text)
  const others = held.length > 1 ? `only be one of ${held.join(', ')}` : `only be ${held.join()}`
  return {
    anomaly: `impossible ${stuck.name}`,
    explanation: `No valid order includes "${operationText(stuck)}": after the operations that returned before it, in any order, the state could ${others}.`,
  }
}
