/**
 * Checks linearizability one object at a time, which is valid for this guarantee but not for weaker ones. The search is
 * in `linear-search.ts`.
 *
 * An *unknown* operation may or may not have taken effect, as after a timeout.
 */

import { groupsOf } from './collections'
import { type History, isOk, type Operation, operationText } from './history'
import { foundOrder, type LinearSearch, linearSearch, searchOn, shrinkBudget, stepsMaxDefault } from './linear-search'
import type { Model } from './model'
import { evidenceOf, removableGroups, withoutGroups } from './shrink-history'
import { type Anomaly, satisfied, type Undecided, undecided, type Verdict, violation } from './verdict'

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
    const [found, more] = illegalPart(model, refuted, options.stepsMax ?? stepsMaxDefault)
    return violation(guarantee, steps + more, found)
  }
  if (undecided.length > 0) return givenUp(undecided, steps)
  return satisfied(history, guarantee, steps, mergedOrder(searches))
}

const guarantee = 'linearizability'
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
  const objects = groupsOf(evidenceOf(model, history), partition)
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

export const simplerHistories = 'histories with fewer concurrent operations and fewer unknown outcomes'

function givenUp(open: readonly LinearSearch[], steps: number): Undecided {
  const keys = open.slice(0, 5).map(({ operations }) => JSON.stringify(operations[0]?.key))
  const more = open.length > 5 ? ` and ${open.length - 5} more` : ''
  const [limit, advice] = open.every(({ states }) => states.isFull())
    ? ['at the limit of stored states', 'Record']
    : [`after ${steps} steps`, 'Allow more steps, or record']
  const reason = `The search stopped undecided ${limit} for ${keys.join(', ')}${more}. ${advice} ${simplerHistories}.`
  return undecided(guarantee, steps, reason)
}

/**
 * Interleaves the orders of all objects. An operation takes effect at its call, or with its predecessor if that is
 * later. This is always before its return, so sorting by these times respects real time.
 */
export function mergedOrder(searches: readonly LinearSearch[]): readonly Operation[] {
  const timed = searches.flatMap(search => {
    let at = -Infinity
    return foundOrder(search).map(operation => {
      at = Math.max(at, operation.call)
      return { operation, at }
    })
  })
  return timed.sort((a, b) => a.at - b.at).map(({ operation }) => operation)
}

/**
 * Shrinks and explains the invalid history of one object.
 *
 * 1. Find the shortest invalid prefix. Operations in progress at its end count as unknown.
 * 2. Remove reads and values.
 * 3. Restore the original of each operation without an output, because it has no result that could be wrong.
 *
 * @param refuted the search that found no order.
 * @param stepsMax The step limit for shrinking. Reaching it only leaves the result larger.
 */
function illegalPart<State>(model: Model<State>, refuted: LinearSearch, stepsMax: number): [Anomaly, steps: number] {
  const [isIllegal, spent] = shrinkBudget(refuted, stepsMax, part => linearSearch(model, part), searchOn)
  const originals = shortestPrefix(refuted, isIllegal)
  const prefix = [...originals.keys()]
  const left = withoutGroups(prefix, removableGroups(model, prefix), isIllegal)
  const search = linearSearch(model, left)
  searchOn(search, stepsMax)
  const { times, furthest, states, steps } = search
  const stuck = left[times.returns[furthest.returned] as number] as Operation
  const possible = `${furthest.states.length > 1 ? 'one of ' : ''}${furthest.states.map(states.text).join(', ')}`
  const explanation =
    `No valid order includes "${operationText(stuck)}": ` +
    `after the operations that returned before it, in any order, the state could only be ${possible}.`
  const operations = left.map(operation => {
    const original = originals.get(operation) as Operation
    return original.output === undefined ? original : operation
  })
  return [{ anomaly: `impossible ${stuck.name}`, explanation, operations }, spent() + steps]
}

/** Maps each operation of a prefix to its original. */
type Prefix = Map<Operation, Operation>

/** Binary search. The first guess is the return at which the search got stuck, which is usually right. */
function shortestPrefix(refuted: LinearSearch, isIllegal: (operations: readonly Operation[]) => boolean): Prefix {
  const stays = (returned: number) => isIllegal([...prefixOf(refuted, returned).keys()])
  let legal = refuted.furthest.returned
  let illegal = refuted.times.returns.length
  if (legal + 1 < illegal && stays(legal + 1)) illegal = legal + 1
  while (illegal - legal > 1) {
    const middle = (legal + illegal) >> 1
    if (stays(middle)) illegal = middle
    else legal = middle
  }
  return prefixOf(refuted, illegal)
}

/** Cuts the history after `returned` returns. Updates in progress become unknown, and reads are dropped. */
function prefixOf(
  { operations, times: { callAt, returnAt, returns }, isRead }: LinearSearch,
  returned: number,
): Prefix {
  const last = returnAt[returns[returned - 1] as number] as number
  const prefix: Prefix = new Map()
  operations.forEach((original, i) => {
    if ((callAt[i] as number) > last) return
    if ((returnAt[i] as number) <= last || !isOk(original)) prefix.set(original, original)
    else if (isRead[i] === 0) {
      const { output: _output, return: _return, ...call } = original
      prefix.set({ ...call, outcome: 'unknown' }, original)
    }
  })
  return prefix
}
