/**
 * Shrinks a failing schedule to the few actions and message faults that matter.
 *
 * A message's *fate* is its delay, loss, duplication or corruption.
 *
 * @see Zeller & Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (IEEE TSE 2002). We remove halves, then
 * quarters, down to single items, skip complements, and bound the number of tries.
 */

import { isLoad } from './load'
import type { Problem } from './run'
import { fatesOf, runSchedule } from './run-schedule'
import type { AnyScenario } from './scenario'
import type { Action, Rates, Schedule } from './schedule'

/** Options of {@link shrinkSchedule}. */
export interface ShrinkOptions {
  /** The maximum number of runs. Default: 1,000. */
  readonly triesMax?: number
}

/**
 * Returns the shortest schedule found that fails with the same kind of problem. Returns a passing schedule unchanged.
 *
 * @example
 * ```ts
 * import { type Scenario, scheduleOf, shrinkSchedule } from 'meldkit/simulate'
 *
 * const protocol = () => ({ initial: null, step: () => ({ state: null, effects: [] }) })
 * const broken: Scenario<null> = { name: 'broken', protocol, always: () => 'Fails without any fault.' }
 * shrinkSchedule(broken, scheduleOf(broken, 1)).actions // => []
 * ```
 */
export function shrinkSchedule(
  scenario: AnyScenario,
  schedule: Schedule,
  { triesMax = 1000 }: ShrinkOptions = {},
): Schedule {
  const { problem } = runSchedule(scenario, schedule)
  if (problem === undefined) return schedule
  let best = schedule
  let tries = 0
  // Keeps a candidate if it still fails with the same kind of problem.
  const adoptWhole = (candidate: Schedule): boolean => {
    if (tries++ >= triesMax) return false
    const found = runSchedule(scenario, candidate).problem
    if (found === undefined || !isAlike(found, problem)) return false
    best = candidate
    return true
  }
  const adopt = (change: Partial<Schedule>) => adoptWhole({ ...best, ...change })
  // A stall keeps its load, because any protocol has too few successes if it gets too few calls.
  const isStall = problem.verdict?.guarantee === 'progress'
  const isFixed = (action: Action) => isStall && isLoad(action)
  const removeActions = () => {
    const { actions } = best
    const removable = [...actions.keys()].filter(i => !isFixed(actions[i]!))
    fewest(removable, rest => {
      if (tries >= triesMax) return false
      const kept = new Set(rest)
      return adopt({ actions: actions.filter((action, i) => isFixed(action) || kept.has(i)) })
    })
  }

  // 1. Remove actions, and turn off the limits of capacity and whole kinds of message faults.
  removeActions()
  const { capacity, ...unlimited } = best
  if (capacity !== undefined) adoptWhole(unlimited)
  for (const kind of Object.keys(noFaults) as (keyof Rates)[])
    if (best.rates[kind] !== 0) adopt({ rates: { ...best.rates, [kind]: 0 } })
  // 2. Replace the rates with an explicit fate per message, and remove the fates that do not matter.
  const fates = fatesOf(scenario, best)
  if (adopt({ rates: { ...best.rates, ...noFaults }, fates }))
    fewest(Object.entries(fates), entries => adopt({ fates: Object.fromEntries(entries) }))
  // 3. With fewer message faults, more actions may be unnecessary.
  removeActions()
  return best
}

const noFaults = { loss: 0, duplication: 0, reordering: 0, delay: 0, corruption: 0, replay: 0 }

function isAlike(a: Problem, b: Problem): boolean {
  const one = a.verdict
  const other = b.verdict
  return a.kind === b.kind && one?.kind === other?.kind && one?.guarantee === other?.guarantee
}

/** Removes ever smaller chunks, as long as `keeps` accepts the rest. */
function fewest<Item>(items: readonly Item[], keeps: (items: readonly Item[]) => boolean): void {
  let left = items
  if (left.length > 0 && keeps([])) return
  for (let size = Math.ceil(left.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < left.length; ) {
      const rest = [...left.slice(0, at), ...left.slice(at + size)]
      if (keeps(rest)) left = rest
      else at += size
    }
  }
}
