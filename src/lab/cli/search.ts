/**
 * Runs the seeds of a scenario until one fails, a limit is reached or the user interrupts. It yields to the event loop
 * regularly, for signals and output.
 */

import { scheduleOf } from '../simulate/draw-schedule'
import type { FaultKind } from '../simulate/fault'
import type { Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import type { AnyScenario } from '../simulate/scenario'
import type { Progress, ProgressBar } from './progress'
import type { Shell } from './shell'
import { clockText, grouped, perSecond } from './text'

export interface SearchPlan {
  readonly from: number
  readonly seeds: number
  /** The time limit for this scenario. */
  readonly ms: number
}

/** The result of searching one scenario. */
export interface Search {
  readonly scenario: AnyScenario
  readonly from: number
  readonly tally: Tally
  readonly ms: number
  /** The run that went wrong, without its trace. */
  readonly failed?: Run
}

const sliceMs = 40

export async function search(
  scenario: AnyScenario,
  plan: SearchPlan,
  shell: Shell,
  bar: ProgressBar,
  stopped: () => boolean,
): Promise<Search> {
  const started = shell.now()
  let breathed = started
  let tally = noRuns
  let failed: Run | undefined
  for (let i = 0; i < plan.seeds && failed === undefined; i++) {
    const run = runSchedule(scenario, scheduleOf(scenario, plan.from + i))
    tally = withRun(tally, run)
    if (run.problem !== undefined && run.problem.kind !== 'unknown') failed = run
    const now = shell.now()
    if (now - breathed >= sliceMs) {
      bar.show(() => progressOf(scenario, plan, tally, now - started))
      await shell.breathe()
      breathed = shell.now()
    }
    if (stopped() || now - started >= plan.ms) break
  }
  bar.clear()
  return { scenario, from: plan.from, tally, ms: shell.now() - started, ...(failed !== undefined && { failed }) }
}

function progressOf({ name }: AnyScenario, plan: SearchPlan, tally: Tally, ms: number): Progress {
  const endless = plan.seeds === Number.POSITIVE_INFINITY
  const part = Math.max(endless ? 0 : tally.schedules / plan.seeds, ms / plan.ms)
  const seeds = `${grouped(tally.schedules)}${endless ? '' : `/${grouped(plan.seeds)}`} schedules`
  const left = part === 0 ? '' : `  ${clockText((ms / part) * (1 - part))} left`
  return {
    part,
    before: name,
    after: `${seeds}  ${perSecond(tally.schedules, ms)}/s  ${grouped(faultsIn(tally))} faults${left}`,
  }
}


export interface Often {
  readonly times: number
  /** The number of schedules with at least one occurrence. */
  readonly schedules: number
}

/** Sums over runs. */
export interface Tally {
  readonly schedules: number
  readonly steps: number
  readonly messages: number
  readonly operations: number
  readonly faults: Readonly<Partial<Record<FaultKind, Often>>>
  readonly notes: Readonly<Record<string, Often>>
  /** The number of schedules whose check was undecided. */
  readonly undecided: number
  readonly firstUndecided?: { readonly seed: number; readonly text: string }
}

export const noRuns: Tally = {
  schedules: 0,
  steps: 0,
  messages: 0,
  operations: 0,
  faults: {},
  notes: {},
  undecided: 0,
}

export function withRun(tally: Tally, run: Run): Tally {
  const unsure = run.problem?.kind === 'unknown' ? run.problem : undefined
  const first = tally.firstUndecided ?? (unsure && { seed: run.schedule.seed, text: unsure.text })
  return {
    schedules: tally.schedules + 1,
    steps: tally.steps + run.steps,
    messages: tally.messages + run.messages,
    operations: tally.operations + run.history.length,
    faults: withCounts(tally.faults, run.faults),
    notes: withCounts(tally.notes, run.notes),
    undecided: tally.undecided + (unsure === undefined ? 0 : 1),
    ...(first !== undefined && { firstUndecided: first }),
  }
}

function faultsIn(tally: Tally): number {
  return Object.values(tally.faults).reduce((sum, { times }) => sum + times, 0)
}

function withCounts(
  sums: Readonly<Record<string, Often>>,
  counts: Readonly<Record<string, number>>,
): Record<string, Often> {
  const next: Record<string, Often> = { ...sums }
  for (const [name, times] of Object.entries(counts)) {
    if (times === 0) continue
    const before = next[name] ?? { times: 0, schedules: 0 }
    next[name] = { times: before.times + times, schedules: before.schedules + 1 }
  }
  return next
}
