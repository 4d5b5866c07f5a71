/**
 * Shrinks a failing schedule to the few actions and message faults that matter.
 *
 * @see Zeller & Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (IEEE TSE 2002). We remove halves, then
 * quarters, down to single items, skip complements, and bound the number of tries.
 */

import type { Problem } from './run'
import { runSchedule, runWithFates } from './run-schedule'
import type { AnyScenario } from './scenario'
import type { Fate, Rates, Schedule } from './schedule'

/** Options of {@link shrinkSchedule}. */
export interface ShrinkOptions {
  /** The maximum number of runs. Default: 1,000. */
  readonly triesMax?: number
}

interface Shrinking {
  readonly scenario: AnyScenario
  readonly problem: Problem
  schedule: Schedule
  triesLeft: number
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
  const shrinking: Shrinking = { scenario, problem, schedule, triesLeft: triesMax }
  shrinkActions(shrinking)
  shrinkRates(shrinking)
  nameFates(shrinking)
  shrinkActions(shrinking)
  return shrinking.schedule
}

/** Keeps the candidate if it fails with the same kind of problem. */
function adopt(shrinking: Shrinking, candidate: Schedule): boolean {
  if (shrinking.triesLeft <= 0) return false
  shrinking.triesLeft--
  const { problem } = runSchedule(shrinking.scenario, candidate)
  if (problem === undefined || !isAlike(problem, shrinking.problem)) return false
  shrinking.schedule = candidate
  return true
}

function isAlike(a: Problem, b: Problem): boolean {
  const [one, other] = [a.verdict, b.verdict]
  return a.kind === b.kind && one?.kind === other?.kind && one?.guarantee === other?.guarantee
}

function shrinkActions(shrinking: Shrinking): void {
  fewest(shrinking.schedule.actions, actions => adopt(shrinking, { ...shrinking.schedule, actions }))
}

/** Tries to turn off each kind of message fault. */
function shrinkRates(shrinking: Shrinking): void {
  const kinds = ['loss', 'duplication', 'reordering', 'delay', 'corruption', 'replay'] as const
  for (const kind of kinds) {
    const { rates } = shrinking.schedule
    if (rates[kind] === 0) continue
    const weaker: Rates = { ...rates, [kind]: 0 }
    adopt(shrinking, { ...shrinking.schedule, rates: weaker })
  }
}

/** Replaces the rates with an explicit fate per message, then removes the fates that do not matter. */
function nameFates(shrinking: Shrinking): void {
  const [, fates] = runWithFates(shrinking.scenario, shrinking.schedule)
  const { rates } = shrinking.schedule
  const unhurt: Rates = { ...rates, loss: 0, duplication: 0, reordering: 0, delay: 0, corruption: 0, replay: 0 }
  if (!adopt(shrinking, { ...shrinking.schedule, rates: unhurt, fates })) return
  fewest(Object.entries(fates), entries => adopt(shrinking, { ...shrinking.schedule, fates: fatesFrom(entries) }))
}

function fatesFrom(entries: readonly (readonly [string, Fate])[]): Readonly<Record<string, Fate>> {
  return Object.fromEntries(entries)
}

/** Removes ever smaller chunks, as long as `keeps` accepts the rest. */
function fewest<Item>(items: readonly Item[], keeps: (items: readonly Item[]) => boolean): void {
  let left = items
  if (left.length > 0 && keeps([])) return
  for (let size = Math.ceil(left.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < left.length; ) {
      const fewer = [...left.slice(0, at), ...left.slice(at + size)]
      if (keeps(fewer)) left = fewer
      else at += size
    }
  }
}
