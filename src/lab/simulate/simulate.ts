/** Runs many seeds of a scenario, and shrinks the first failure. */
import { InvariantError } from '../../core/base/error'
import { scheduleOf } from './draw-schedule'
import { type FaultKind, faultNames } from './fault'
import type { Problem, Run } from './run'
import { runSchedule } from './run-schedule'
import { runText } from './run-text'
import type { AnyScenario } from './scenario'
import { shrinkSchedule } from './shrink'

/** Options of {@link simulate} and {@link assertScenario}. */
export interface SimulateOptions {
  /** The number of seeds to run. Default: 1,000. */
  readonly seeds?: number
  /** The first seed. Default: 1. */
  readonly from?: number
  /** Set to false to report a failing schedule without shrinking it. Default: true. */
  readonly shrink?: boolean
  /** The maximum number of runs for shrinking. Default: 1,000. */
  readonly triesMax?: number
}

/** The result of {@link simulate}: totals over all seeds, and the first failure. */
export interface SimulationReport {
  readonly scenario: string
  /** The first seed. */
  readonly from: number
  /** The number of schedules that ran, including the failing one. */
  readonly schedules: number
  readonly steps: number
  readonly messages: number
  readonly operations: number
  /** The number of times that each kind of fault took effect. */
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>
  readonly notes: Readonly<Record<string, number>>
  /** The number of runs whose `check` was undecided. */
  readonly undecided: number
  readonly failure?: SimulationFailure
}

/** A failing seed. */
export interface SimulationFailure {
  readonly seed: number
  readonly problem: Problem
  /** The shortest failing run found, with its trace. Pass its `schedule` to {@link runSchedule} to replay it. */
  readonly run: Run
}

// A small protocol runs a few thousand seeds per second. Only totals are kept, not the runs.
/**
 * Runs a scenario with many seeds, stops at the first failure and shrinks it. Returns a report instead of throwing.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossipScenario, simulate } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * const { schedules, failure } = simulate(likes, { seeds: 10 })
 * schedules // => 10
 * failure // => undefined
 * ```
 *
 * @see docs/simulate.md
 */
export function simulate(scenario: AnyScenario, options: SimulateOptions = {}): SimulationReport {
  const { seeds = 1000, from = 1, shrink = true, triesMax = 1000 } = options
  const faults: Partial<Record<FaultKind, number>> = {}
  const notes: Record<string, number> = Object.create(null)
  let schedules = 0
  let steps = 0
  let messages = 0
  let operations = 0
  let undecided = 0
  let failure: SimulationFailure | undefined
  for (let seed = from; seed < from + seeds && failure === undefined; seed++) {
    const schedule = scheduleOf(scenario, seed)
    const run = runSchedule(scenario, schedule)
    schedules++
    steps += run.steps
    messages += run.messages
    operations += run.history.length
    addCounts(faults, run.faults)
    addCounts(notes, run.notes)
    if (run.problem?.kind === 'unknown') undecided++
    else if (run.problem !== undefined) {
      const short = shrink ? shrinkSchedule(scenario, schedule, { triesMax }) : schedule
      failure = { seed, problem: run.problem, run: runSchedule(scenario, short, { trace: true }) }
    }
  }
  const counts = { scenario: scenario.name, from, schedules, steps, messages, operations, faults, notes, undecided }
  return failure === undefined ? counts : { ...counts, failure }
}

/**
 * Runs a scenario like {@link simulate}, but throws if a seed fails. Use it in tests.
 *
 * @throws InvariantError `simulation` with the problem, the shortest timeline and the seed in the message, and the
 * report in `detail`.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { assertScenario, gossipScenario } from 'meldkit/simulate'
 *
 * const likes = gossipScenario({
 *   name: 'likes',
 *   type: pnCounter(),
 *   edits: [1, 2],
 *   apply: (edit, by) => edit.increment(by),
 * })
 * assertScenario(likes, { seeds: 10 }).schedules // => 10
 * ```
 *
 * @see docs/simulate.md
 */
export function assertScenario(scenario: AnyScenario, options: SimulateOptions = {}): SimulationReport {
  const report = simulate(scenario, options)
  const { failure } = report
  if (failure === undefined) return report
  const { seed, run } = failure
  const text = `${scenario.name}, seed ${seed}: ${run.problem?.text ?? failure.problem.text}`
  const repeat = `Repeat it with simulate(scenario, { from: ${seed}, seeds: 1 }).`
  throw new InvariantError('simulation', `${text}\n\n${runText(run)}\n\n${repeat}`, report)
}

/**
 * Combines the reports of two consecutive ranges of seeds.
 *
 * @example
 * ```ts
 * import { addReports, type Scenario, simulate } from 'meldkit/simulate'
 *
 * const idle: Scenario<null> = {
 *   name: 'idle',
 *   protocol: () => ({ initial: null, step: () => ({ state: null, effects: [] }) }),
 * }
 * addReports(simulate(idle, { seeds: 10 }), simulate(idle, { from: 11, seeds: 5 })).schedules // => 15
 * ```
 */
export function addReports(a: SimulationReport, b: SimulationReport): SimulationReport {
  const faults: Partial<Record<FaultKind, number>> = { ...a.faults }
  const notes = { ...a.notes }
  addCounts(faults, b.faults)
  addCounts(notes, b.notes)
  const failure = a.failure ?? b.failure
  return {
    scenario: a.scenario,
    from: a.from,
    schedules: a.schedules + b.schedules,
    steps: a.steps + b.steps,
    messages: a.messages + b.messages,
    operations: a.operations + b.operations,
    faults,
    notes,
    undecided: a.undecided + b.undecided,
    ...(failure === undefined ? {} : { failure }),
  }
}

/**
 * Formats the fault counts of a report or a run as text.
 *
 * @example
 * ```ts
 * import { faultsText } from 'meldkit/simulate'
 *
 * faultsText({ loss: 12, crash: 3 }) // => 'loss 12, crash 3'
 * ```
 */
export function faultsText(faults: SimulationReport['faults']): string {
  const named = faultNames.flatMap(kind => (faults[kind] === undefined ? [] : [`${kind} ${faults[kind]}`]))
  return named.length === 0 ? 'none' : named.join(', ')
}

function addCounts(sum: Record<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const name in counts) sum[name] = (sum[name] ?? 0) + (counts[name] as number)
}
