/**
 * Generates histories, checks every law on each, and shrinks the failures. Independent of any test framework.
 *
 * The *subject* is the data type under test, with its edits. The *oracle* is a simple reference implementation that
 * computes the expected value.
 */

import type { Arbitrary } from 'fast-check'
import * as fc from 'fast-check'
import { InvariantError } from '../../core/base/error'
import { once } from '../../core/base/memo'
import { spliced } from '../../core/collections/arrays'
import type { AnyCrdt } from '../../types/contract'
import { defined } from '../check/collections'
import { withFastCheck } from './fast-check-version'
import { findFailure } from './find-failure'
import type { History, Step } from './history'
import { interpret, timeline, type World } from './interpret'
import { type Law, pairs } from './law'
import { laws as allLaws, brokenLaws } from './laws'
import type { AnySubject, Subject } from './subject'
import { trialOf } from './trial'

/** Options of {@link checkLaws}, {@link assertLaws} and {@link lawTests}. */
export interface CheckOptions {
  /** The number of histories to generate. Default: 300. */
  readonly histories?: number
  /** The maximum number of steps in a history. Default: 12. */
  readonly stepsMax?: number
  /** The integer seed of the generator. Default: 1. */
  readonly seed?: number
  /** The `path` of an issue, to replay only that history. */
  readonly path?: string
  /** The laws to check. Default: {@link laws}. */
  readonly laws?: readonly Law[]
  /** Set to false to report failing histories without shrinking them. Default: true. */
  readonly shrink?: boolean
}

/** The result of {@link checkLaws}. */
export interface Report {
  readonly subject: string
  /** The number of histories that ran. */
  readonly histories: number
  readonly seed: number
  /** The broken laws, each with the smallest failing history found. Empty if all laws hold. */
  readonly issues: readonly Issue[]
  /** The laws that had nothing to check in any history, such as `inverse` for a type that only grows. */
  readonly skipped?: readonly { readonly law: string; readonly reason: string }[]
}

/** A broken law with its counterexample. */
export interface Issue {
  readonly law: string
  readonly says: string
  /** A one-line description of the failure. */
  readonly detail: string
  readonly history: History<unknown>
  /** The history as text, with one column per replica. */
  readonly timeline: string
  /** Pass `seed` and `path` as options to replay the history. */
  readonly seed: number
  readonly path: string
}

/** A test of one law, for any test runner. */
export interface LawTest {
  readonly name: string
  /** Throws InvariantError `law` if the law is broken. */
  run(): void
  /** Returns the reason if the law does not apply to the subject. `run` then passes. */
  skipped?(): string | undefined
}

/**
 * Tests a data type against the laws and returns a report. Does not throw for a broken law.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { checkLaws } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * checkLaws(counter, { histories: 20 }).issues // => []
 * ```
 *
 * @see docs/laws.md
 */
export function checkLaws<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  options: CheckOptions = {},
): Required<Report> {
  return withFastCheck(() => reportOf(subject as unknown as AnySubject, options))
}

function reportOf(subject: AnySubject, options: CheckOptions): Required<Report> {
  const { seed = 1, path = '', laws = allLaws } = options
  const runs = path === '' ? (options.histories ?? 300) : 1
  const first = new Map<Law, string>()
  const left = new Set(laws)
  // The laws that have not applied yet, with the reason once a history has run.
  const idle = new Map<Law, string | undefined>(laws.map(law => [law, undefined]))
  let count = 0
  findFailure(historiesOf(subject.edits, options), { seed, path, runs, shrink: false }, history => {
    const world = interpret(subject, history)
    for (const { law } of brokenLaws(world, [...left])) {
      first.set(law, path === '' ? String(count) : path)
      left.delete(law)
      idle.delete(law)
    }
    noteSkips(idle, world)
    count++
    // Stop after the one history of a path, or once all laws are broken.
    return path !== '' || left.size === 0
  })
  const issues = [...first].map(([law, at]) => issueOf(subject, law, options, seed, at))
  const skipped = [...idle].flatMap(([{ name }, reason]) => (reason === undefined ? [] : [{ law: name, reason }]))
  return { subject: subject.name, histories: count, seed, issues, skipped }
}

/** Removes the laws that apply to a history from `idle`, and records why the rest do not. */
function noteSkips(idle: Map<Law, string | undefined>, world: World): void {
  const trial = idle.size === 0 ? undefined : trialOf(world)
  if (trial === undefined || trial.world.failure !== undefined) return
  for (const law of idle.keys()) {
    const reason = law.skips?.(trial)
    if (reason === undefined) idle.delete(law)
    else idle.set(law, reason)
  }
}

/**
 * Tests a data type against the laws and throws if it breaks one.
 *
 * @throws InvariantError `law` with the law, the timeline and replay options in the message, and the report in
 * `detail`.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { assertLaws } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * assertLaws(counter, { histories: 20 })
 * assertLaws({ ...counter, oracle: () => 7 }, { histories: 20 }) // => throws InvariantError
 * ```
 *
 * @see docs/laws.md
 */
export function assertLaws<T extends AnyCrdt, Op>(subject: Subject<T, Op>, options: CheckOptions = {}): void {
  const report = checkLaws(subject, options)
  const [issue] = report.issues
  if (issue !== undefined) throw new InvariantError('law', issueText(report, issue), report)
}

/**
 * Returns one test per law, for any test runner. The histories run once, during the first test.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { lawTests } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const tests = lawTests(counter, { histories: 20 })
 * tests.map(test => test.name).includes('commutative') // => true
 * for (const test of tests) test.run()
 * ```
 */
export function lawTests<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  options: CheckOptions = {},
): readonly Required<LawTest>[] {
  const report = once(() => checkLaws(subject, options))
  return (options.laws ?? allLaws).map(({ name }) => ({
    name,
    run() {
      const issue = report().issues.find(({ law }) => law === name)
      if (issue !== undefined) throw new InvariantError('law', issueText(report(), issue), issue)
    },
    skipped: () => report().skipped.find(({ law }) => law === name)?.reason,
  }))
}

/**
 * Formats an issue as text: the law, the failure, the timeline and the replay options.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { checkLaws, issueText } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const wrong = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply, oracle: () => 7 }
 * const report = checkLaws(wrong, { histories: 5 })
 * issueText(report, report.issues[0]).startsWith('counter breaks the law "oracle"') // => true
 * ```
 */
export function issueText({ subject, issues }: Report, issue: Issue): string {
  const others = issues.filter(other => other !== issue).map(other => other.law)
  return [
    `${subject} breaks the law "${issue.law}": ${issue.says}`,
    `Found: ${issue.detail}.`,
    '',
    issue.timeline,
    '',
    `Repeat it with { seed: ${issue.seed}, path: '${issue.path}' }.`,
    ...(others.length === 0 ? [] : [`It also breaks: ${others.join(', ')}.`]),
  ].join('\n')
}

/** Replays the history at a path, and shrinks it while it breaks this law. */
function issueOf(subject: AnySubject, law: Law, options: CheckOptions, seed: number, path: string): Issue {
  const { shrink = true } = options
  // These defaults are reported if the failure does not repeat.
  let history: History<unknown> = { steps: [], delivery: 'any', seed: 0 }
  let detail = 'the same history failed once and passed once, so the type depends on state outside its values'
  const breaks = (candidate: History<unknown>): boolean => {
    const [broken] = brokenLaws(interpret(subject, candidate), [law])
    if (broken === undefined) return false
    history = candidate
    detail = broken.detail
    return true
  }
  const failure = findFailure(historiesOf(subject.edits, options), { seed, path, runs: 1, shrink }, breaks)
  // fast-check keeps the steps after the failure. So try to remove each step, last first, and restart after a success.
  if (shrink)
    for (let at = history.steps.length - 1; at >= 0; at--)
      if (breaks({ ...history, steps: spliced(history.steps, at, at + 1, []) })) at = history.steps.length
  return {
    law: law.name,
    says: law.says,
    detail,
    history,
    timeline: failure === undefined ? '' : timeline(interpret(subject, history)),
    seed,
    path: failure?.path ?? path,
  }
}

/** Options of {@link histories}. */
export interface HistoryOptions {
  /** The maximum number of steps in a history. Default: 12. */
  readonly stepsMax?: number
}

// Two in five histories are rounds of concurrent edits, each followed by a full sync and, half of the time, a
// compaction. In the rest, about two steps in five are edits; the other steps send deltas (late, duplicated or
// reordered), exchange states, compact, restart and branch. Half of all histories use causal delivery, which the oracle
// needs.
/**
 * Returns a fast-check arbitrary of histories in which three replicas edit, sync, compact, restart and branch.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { histories } from 'meldkit/laws'
 *
 * const [history] = await fc.sample(histories(fc.constantFrom('a', 'b'), { stepsMax: 5 }), { numRuns: 1, seed: 1 })
 * history.steps.length <= 5 // => true
 * ```
 */
export function histories<Op>(edits: Arbitrary<Op>, options: HistoryOptions = {}): Arbitrary<History<Op>> {
  return withFastCheck(() => historiesOf(edits, options))
}

function historiesOf<Op>(edits: Arbitrary<Op>, { stepsMax = 12 }: HistoryOptions): Arbitrary<History<Op>> {
  return fc.record({
    steps: weighted([3, someOf(stepOf(edits), stepsMax, 'max')], [2, roundsOf(edits, stepsMax)]),
    delivery: fc.constantFrom('causal' as const, 'any' as const),
    seed: fc.nat(999),
  })
}

/** Rounds of concurrent edits, each followed by a full sync. They provoke conflicts between edits and removals. */
function roundsOf<Op>(edits: Arbitrary<Op>, stepsMax: number): Arbitrary<readonly Step<Op>[]> {
  const round = fc.tuple(someOf(editOf(edits, 1), 3, 'max'), fc.array(compacting(), { maxLength: 1 }))
  return someOf(round, 4, 'max').map(rounds =>
    rounds.flatMap(([round, after]): Step<Op>[] => [...round, { kind: 'meet' }, ...after]).slice(0, stepsMax),
  )
}

function editOf<Op>(edits: Arbitrary<Op>, most: number): Arbitrary<Step<Op>> {
  return fc
    .tuple(fc.nat(2), someOf(edits, most, 'xsmall'), fc.option(fc.nat(3), { nil: undefined }))
    .map(([at, ops, now]): Step<Op> => ({ kind: 'edit', at, ops, ...defined({ now }) }))
}

function stepOf<Op>(edits: Arbitrary<Op>): Arbitrary<Step<Op>> {
  const at = fc.nat(2)
  const reference = fc.nat(29)
  const route = fc.constantFrom(...pairs([0, 1, 2]))
  const all = (kind: 'merge' | 'load' | 'diff' | 'ask') => route.map(([from, to]): Step<Op> => ({ kind, from, to }))
  const editing = editOf(edits, 3)
  const sending = fc.record({
    kind: fc.constant('send' as const),
    to: at,
    deltas: someOf(reference, 3, 'xsmall'),
    grouped: fc.boolean(),
  })
  return weighted<Step<Op>>(
    [10, editing],
    [5, sending],
    [3, fc.constant({ kind: 'meet' })],
    [2, all('merge')],
    [2, all('diff')],
    [1, compacting()],
    [1, all('ask')],
    [1, all('load')],
    [1, fc.record({ kind: fc.constant('restart' as const), at })],
    [1, fc.record({ kind: fc.constant('branch' as const), at, version: reference })],
  )
}

function compacting(): Arbitrary<Step<never>> {
  return fc.nat(2).map(at => ({ kind: 'compact', at }))
}

function weighted<Value>(...choices: readonly (readonly [weight: number, Arbitrary<Value>])[]): Arbitrary<Value> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })))
}

function someOf<Item>(item: Arbitrary<Item>, maxLength: number, size: 'max' | 'xsmall'): Arbitrary<readonly Item[]> {
  return fc.array(item, { minLength: 1, maxLength, size })
}
