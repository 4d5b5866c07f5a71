/**
 * Runs the seeds of a scenario until one fails, a limit is reached or the user interrupts. It yields to the event loop
 * regularly, for signals and output.
 */

import { numberText } from '../check/report-text'
import { scheduleOf } from '../simulate/draw-schedule'
import type { Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import type { AnyScenario } from '../simulate/scenario'
import type { Progress, ProgressBar } from './progress'
import type { Shell } from './shell'
import { clockText, perSecond } from './text'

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
