// Counts the schedules needed to find an injected bug.

import { runSchedule, scheduleOf } from 'meldkit/simulate'
import type { Mistake } from '../mutants'

export interface NodeGaps {
  /** The schedule with which the search began. */
  readonly first: number
  readonly schedules: number
  readonly found: number
}

/** Runs seeds from `first` on, until the bug was found `times` times or the budget is spent. */
export function nodeGaps({ scenario, mayStall }: Mistake, times: number, schedulesMax: number, first = 1): NodeGaps {
  let [found, schedules] = [0, 0]
  while (found < times && schedules < schedulesMax) {
    const { problem } = runSchedule(scenario, scheduleOf(scenario, first + schedules++))
    if (problem !== undefined && !(mayStall === true && problem.kind === 'settle')) found++
  }
  return { first, schedules, found }
}
