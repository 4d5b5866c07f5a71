/**
 * The check for linearizability: is there one order of all operations, each at a moment between its call and its return, that
 * explains every answer? Objects are checked one by one, which is enough for this guarantee and for no weaker one.
 *
 * Left out: how one object is searched (`linear-search.ts`).
 */

import { evidenceOf } from './evidence'
import { type History, type Operation, operationText } from './history'
import { foundOrder, type LinearSearch, linearSearch, searchOn } from './linear-search'
import type { Model } from './model'
import { groupsBy, removableGroups, withoutGroups } from './shrink-history'
import type { Undecided, Verdict } from './verdict'

/** How far {@link checkLinearizable} goes, and what it takes for one object. */
export interface LinearizableOptions {
  /** How many trials of an operation in a state are made before the verdict is `unknown`; 20,000,000 if left out. */
  readonly stepsMax?: number
  /**
   * The object that an operation is on; its key if left out. Right only where objects are independent, so that the
   * whole is a product of them.
   */
  readonly partition?: (operation: Operation) => string
}

/**
 * Checks whether a history is linearizable: as if each operation took effect at one moment between call and return.
 *
 * Operations at the same time may take effect in either order, and so may those that touch: one that is called when another
 * returns. Failed ones had no effect and are dropped. Unknown ones may take effect at any time after their call, or never.
 *
 * `ok` comes with such an order; `violation` with the smallest illegal part found and the operation that has no moment in
 * it. When the steps run out the verdict is `unknown`. A violation is made smaller with as many steps again at most.
 *
 * Cost: O(n log n) to prepare, then exponential in the operations in progress at once in the worst case, and about linear in
 * healthy histories. Objects are searched in turn with growing shares of the steps, so that one that is easily refuted need not
 * wait for a hard one. Memory: a few words for each step, 256 MiB for each object at most.
 *
 * @param model what the object answers when operations come one at a time.
 * @throws InvariantError `argument` when the operations are no history: a process does two things at once, or a time or an
 *   outcome makes no sense.
 * @throws InvariantError `argument` when the model does not have such an operation.
 *
 * @example
 * ```ts
 * import { checkLinearizable, type History, registerModel, verdictText } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 10 },
 *   { process: 'bob', key: 'x', name: 'read', output: 1, outcome: 'ok', call: 2, return: 4 },
 *   { process: 'carol', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 5, return: 7 },
 * ]
 * const verdict = checkLinearizable(registerModel(0), history)
 * verdict.kind // => 'violation'
 * verdict.kind === 'violation' && verdict.anomaly // => 'impossible read'
 * ```
 *
 * @see Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects" (TOPLAS 1990); Wing and Gong,
 *   "Testing and verifying concurrent objects" (JPDC 1993); Lowe, "Testing for linearizability" (CCPE 2017); Horn and
 *   Kroening, "Faster linearizability checking via P-compositionality" (FORTE 2015). We differ: reads that fit are never put
 *   off, interchangeable operations are tried in one order only, and objects share one thread in turns.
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
  return { kind: 'ok', guarantee, steps, order: mergedOrder(searches) }
}

const guarantee = 'linearizability'
const stepsMaxDefault = 20_000_000
const firstShare = 1000

/** How the searches of all objects ended. */
export interface Searched {
  readonly searches: readonly LinearSearch[]
  /** The first that found that there is no order. */
  readonly refuted?: LinearSearch
  /** Those that were given up; none when one was refuted. */
  readonly undecided: readonly LinearSearch[]
  readonly steps: number
}

/** Searches every object, without a word about what was found. */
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

/** Every search gets its share, in each round twice that of the last, until all are decided, one is refuted, or steps run out. */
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
 * One order of all objects' operations. Each takes effect when it was called, or when the one before it in its object's
 * order does, if that is later: this is before its return, since that order exists. So times tell how the orders interleave,
 * and what returned before another was called comes first.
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

// The smallest part of an illegal history that can be shown, and why it is illegal, in words.

/** What a violation is made of. */
export interface IllegalPart {
  readonly anomaly: string
  readonly operations: readonly Operation[]
  readonly explanation: string
  readonly steps: number
}

/**
 * Cuts an illegal history of one object down.
 *
 * First to the shortest illegal prefix by returns, in which what had been called and not returned is open, with any answer:
 * whoever stopped the system there could have said so. Then reads and values go. What was open is shown as open, unless
 * it told no answer, and so could not be wrong: then it is shown as it was.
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

/** A part is given a few times as many steps as the whole took: mostly it takes far fewer. */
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

/**
 * The shortest illegal prefix. What the search got by is legal up to there, so the first candidate is where it got stuck, which
 * mostly is the one; then the rest is halved again and again.
 */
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

/** What was called before so many operations had returned; those that had not are open. */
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

/** The operation with nobody having been told an answer. */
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
