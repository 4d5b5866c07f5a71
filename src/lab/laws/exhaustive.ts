/**
 * Tests every execution of a few edits on three replicas, in every delivery order.
 *
 * Most CRDT bugs need only two or three edits. Clocks, restarts and delta groups are left to the random histories.
 *
 * The *oracle* is a simple reference implementation that computes the expected value.
 */

import { spliced } from '../../core/collections/arrays'
import type { AnyCrdt } from '../../types/contract'
import type { History, Step } from './history'
import { interpret, timeline, type World } from './interpret'
import { failureText, firstProblem, oracleProblem, type Problems, sameBytes } from './law'
import { type AnyDelta, type AnySubject, mergeAll, type Subject } from './subject'
import { fresh, trialOf, valuesIn } from './trial'

/** Options of {@link exhaustive}. */
export interface ExhaustiveOptions {
  /** The maximum number of edits in an execution. Each extra edit multiplies the executions by about 30. Default: 3. */
  readonly edits?: number
}

/** The result of {@link exhaustive}. */
export interface ExhaustiveReport {
  /** The number of executions that ran, each with every delivery order. */
  readonly executions: number
  /** The first execution in which replicas diverged or contradicted the oracle. */
  readonly issue?: { readonly detail: string; readonly history: History<unknown>; readonly timeline: string }
}

// Enumerates each assignment of edits to three replicas (up to renaming) and each subset of earlier deltas that an
// author has received. At the end it delivers all deltas, with duplicates, to each replica and to an empty one.
/**
 * Runs every execution of a few edits from `ops` on three replicas, in every delivery order, and checks that they
 * converge and match the oracle.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type EnableWinsFlag, enableWinsFlag } from 'meldkit'
 * import { exhaustive } from 'meldkit/laws'
 *
 * const flag = {
 *   name: 'flag',
 *   type: enableWinsFlag(),
 *   edits: fc.boolean(),
 *   apply: (edit: Edit<EnableWinsFlag>, on: boolean) => (on ? edit.enable() : edit.disable()),
 * }
 * exhaustive(flag, [true, false], { edits: 2 }) // => { executions: 14 }
 * ```
 *
 * @see docs/laws.md
 */
export function exhaustive<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  ops: readonly Op[],
  { edits = 3 }: ExhaustiveOptions = {},
): ExhaustiveReport {
  const tried = subject as unknown as AnySubject
  let executions = 0
  for (const steps of executionsOf<unknown>(ops, edits)) {
    executions++
    const history: History<unknown> = { steps, delivery: 'any', seed: 0 }
    const world = interpret(tried, history)
    const detail = failureText(world) ?? firstProblem(deliveryProblems(world))
    if (detail !== undefined) return { executions, issue: { detail, history, timeline: timeline(world) } }
  }
  return { executions }
}

/** All executions of 1 to `most` edits, as steps. Deltas are numbered by their edits. */
function* executionsOf<Op>(ops: readonly Op[], most: number): IterableIterator<readonly Step<Op>[]> {
  let level: readonly Execution<Op>[] = [{ steps: [], authors: [] }]
  for (let edit = 0; edit < most; edit++) {
    level = level.flatMap(execution => continuations(execution, ops))
    for (const { steps } of level) yield steps
  }
}

interface Execution<Op> {
  readonly steps: readonly Step<Op>[]
  /** The replica of each edit. */
  readonly authors: readonly number[]
}

function continuations<Op>({ steps, authors }: Execution<Op>, ops: readonly Op[]): readonly Execution<Op>[] {
  const used = Math.max(-1, ...authors) + 1
  const candidates = [0, 1, 2].slice(0, used + 1)
  return candidates.flatMap(at => {
    const foreign = authors.flatMap((author, edit) => (author === at ? [] : [edit]))
    return subsets(foreign).flatMap(deltas =>
      ops.map(op => ({
        steps: [...steps, ...deliveries<Op>(at, deltas), { kind: 'edit' as const, at, ops: [op] }],
        authors: [...authors, at],
      })),
    )
  })
}

function deliveries<Op>(to: number, deltas: readonly number[]): readonly Step<Op>[] {
  return deltas.length === 0 ? [] : [{ kind: 'send', to, deltas, grouped: false }]
}

/** Delivers all deltas in every order, each once and again, to each replica and an empty one. */
function* deliveryProblems(world: World): Problems {
  const { subject, changes, newest } = world
  const trial = trialOf(world)
  const starts = [fresh(world), ...valuesIn(newest)]
  let previous: AnyDelta | undefined
  for (const order of permutations(changes.flatMap(change => change.delta ?? [])))
    for (const start of starts) {
      const end = mergeAll(world, start, ...order, ...order)
      yield sameBytes(trial, end, previous ?? end, 'all deltas in two orders')
      previous = end
    }
  if (subject.oracle && changes.every(change => change.before.isCausal))
    yield oracleProblem(trial, previous as AnyDelta, changes, 'all deltas show')
}

function subsets<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  const [first, ...rest] = items
  if (first === undefined) return [[]]
  return subsets(rest).flatMap(set => [set, [first, ...set]])
}

function* permutations<Item>(items: readonly Item[]): IterableIterator<readonly Item[]> {
  if (items.length === 0) yield []
  for (const [at, item] of items.entries()) {
    for (const rest of permutations(spliced(items, at, at + 1, []))) yield [item, ...rest]
  }
}
