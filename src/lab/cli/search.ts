/**
 * Finds a failing seed for the simulate command, shrinks its schedule, and reads and writes schedule files.
 *
 * The search runs until a seed fails, a limit is reached or the user interrupts. It yields to the event loop regularly,
 * for signals and output.
 */

import { join } from 'node:path'
import { isCount, isRecord } from '../check/collections'
import { numberText } from '../check/report-text'
import { capacityProblem } from '../simulate/capacity'
import { scheduleOf } from '../simulate/draw-schedule'
import type { Problem, Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import type { AnyScenario } from '../simulate/scenario'
import type { Schedule } from '../simulate/schedule'
import { shrinkSchedule } from '../simulate/shrink'
import { timelineHtml } from '../simulate/timeline-html'
import { type Shell, usageError } from './shell'
import { clockText, fileName, type Progress, type ProgressBar, perSecond, prettyJson } from './terminal'

/** Shrinks a failed run, and returns the result with its trace. */
export async function shrunk(scenario: AnyScenario, failed: Run, shell: Shell): Promise<Run> {
  const { schedule } = failed
  shell.err(`Shrinking the schedule of seed ${schedule.seed} …\n`)
  // Shrinking blocks the event loop, so let the line above appear first.
  await shell.breathe()
  const again = runSchedule(scenario, schedule)
  if (again.problem?.kind === failed.problem?.kind && again.steps === failed.steps) {
    const run = runSchedule(scenario, shrinkSchedule(scenario, schedule), { trace: true })
    if (run.problem) return run
  }
  usageError(
    `${scenario.name}: seed ${schedule.seed} failed, but a second run had a different result. ` +
      'The scenario depends on outside state, such as a clock, Math.random or a shared variable. ' +
      'Read times and random numbers from the events, and keep all data in the state.',
  )
}

/** Writes the timeline, and the schedule unless it came from the file `replayed`. Returns the data for `--json`. */
export async function writeReport(run: Run, out: string, replayed: string | undefined, shell: Shell) {
  const { scenario, schedule } = run
  const { kind, text, step } = run.problem as Problem
  const base = join(out, `${fileName(scenario)}-seed-${schedule.seed}`)
  const json = replayed ?? `${base}.json`
  const html = `${base}.html`
  if (replayed === undefined) await shell.write(json, prettyJson({ scenario, problem: { kind, text }, schedule }))
  await shell.write(html, timelineHtml(run))
  return { seed: schedule.seed, kind, text, step, schedule: json, html }
}

export interface StoredSchedule {
  /** The scenario's name; absent in a file that is a bare schedule. */
  readonly scenario?: string
  readonly schedule: Schedule
}

/** Accepts a file from `writeReport`, or a bare schedule. */
export function parseScheduleText(path: string, text: string): StoredSchedule {
  const refuse = (what: string): never => {
    usageError(`${path} is not a schedule: ${what} Use a file written by \`meldkit simulate\`.`)
  }
  const parsed = parseJson(text)
  if (!isRecord(parsed)) return refuse('it must be a JSON object.')
  const schedule = 'schedule' in parsed ? parsed.schedule : parsed
  if (!isRecord(schedule)) return refuse('`schedule` must be an object.')
  if (!isCount(schedule.seed)) return refuse('`seed` must be a whole number of at least 0.')
  if (!isCount(schedule.nodes)) return refuse('`nodes` must be a whole number.')
  if (!isCount(schedule.durationUs)) return refuse('`durationUs` must be a whole number.')
  if (!Array.isArray(schedule.actions) || !schedule.actions.every(isAction)) {
    return refuse('`actions` must be a list of objects with `atUs` and `kind`.')
  }
  if (!isRecord(schedule.rates)) return refuse('`rates` must be an object.')
  const invalid = capacityProblem(schedule.capacity)
  if (invalid !== undefined) return refuse(invalid)
  return {
    ...(typeof parsed.scenario === 'string' && 'schedule' in parsed && { scenario: parsed.scenario }),
    schedule: schedule as unknown as Schedule,
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const isAction = (value: unknown): boolean => isRecord(value) && isCount(value.atUs) && typeof value.kind === 'string'

export interface SearchPlan {
  readonly from: number
  readonly seeds: number
  /** The time limit for this scenario. */
  readonly ms: number
}

/** The result of searching one scenario. All but `failed` and `ms` is printed by `--json` under these names. */
export interface Search {
  readonly from: number
  schedules: number
  steps: number
  messages: number
  operations: number
  readonly faults: Frequencies
  readonly notes: Frequencies
  /** The number of schedules whose check was undecided. */
  undecided: number
  firstUndecided?: { readonly seed: number; readonly text: string }
  ms: number
  failed?: Run
}

/** By name: the number of occurrences, and of schedules with at least one. */
export type Frequencies = Record<string, { readonly times: number; readonly schedules: number }>

const sliceMs = 40

export async function search(
  scenario: AnyScenario,
  plan: SearchPlan,
  shell: Shell,
  bar: ProgressBar,
  stopped: () => boolean,
): Promise<Search> {
  const started = shell.now()
  let yielded = started
  const result = emptySearch(plan.from)
  while (result.schedules < plan.seeds && !result.failed) {
    addRun(result, runSchedule(scenario, scheduleOf(scenario, plan.from + result.schedules)))
    const now = shell.now()
    if (now - yielded >= sliceMs) {
      bar.show(progressOf(scenario, plan, result, now - started))
      await shell.breathe()
      yielded = shell.now()
    }
    if (stopped() || now - started >= plan.ms) break
  }
  bar.clear()
  result.ms = shell.now() - started
  return result
}

function progressOf({ name }: AnyScenario, plan: SearchPlan, { schedules, faults }: Search, ms: number): Progress {
  const part = Math.max(schedules / plan.seeds, ms / plan.ms)
  const seeds = `${numberText(schedules)}${plan.seeds === Infinity ? '' : `/${numberText(plan.seeds)}`} schedules`
  const faultCount = Object.values(faults).reduce((sum, { times }) => sum + times, 0)
  const left = part === 0 ? '' : `  ${clockText((ms / part) * (1 - part))} left`
  return {
    part,
    before: name,
    after: `${seeds}  ${perSecond(schedules, ms)}/s  ${numberText(faultCount)} faults${left}`,
  }
}

export function emptySearch(from: number): Search {
  return { from, schedules: 0, steps: 0, messages: 0, operations: 0, faults: {}, notes: {}, undecided: 0, ms: 0 }
}

export function addRun(result: Search, run: Run): void {
  const { problem } = run
  result.schedules++
  result.steps += run.steps
  result.messages += run.messages
  result.operations += run.history.length
  addCounts(result.faults, run.faults)
  addCounts(result.notes, run.notes)
  if (problem?.kind === 'unknown') {
    result.undecided++
    result.firstUndecided ??= { seed: run.schedule.seed, text: problem.text }
  } else if (problem) result.failed = run
}

function addCounts(sums: Frequencies, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) {
    const { times = 0, schedules = 0 } = sums[name] ?? {}
    sums[name] = { times: times + count, schedules: schedules + 1 }
  }
}
