// Measures how many schedules it takes to catch a mutant.

import { type AnyScenario, runSchedule, scheduleOf } from 'meldkit/simulate'

export interface Gaps {
  readonly schedules: number
  readonly found: number
}

/** Runs seeds until a checker has failed `times` times, or the budget ends. Only failures visible to clients count. */
export function gapsOf(scenario: AnyScenario, times: number, schedulesMax: number, from = 1): Gaps {
  let found = 0
  let schedules = 0
  while (found < times && schedules < schedulesMax) {
    const { problem } = runSchedule(scenario, scheduleOf(scenario, from + schedules))
    schedules++
    if (problem?.kind === 'check') found++
  }
  return { schedules, found }
}

/** As text, for a table beside known figures. */
export function gapText({ schedules, found }: Gaps): string {
  return found === 0 ? `none in ${schedules}` : `${Math.round(schedules / found)}`
}
