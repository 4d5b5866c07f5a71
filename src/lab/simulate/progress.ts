/** The check of progress: under load, enough calls must succeed in each window of time that no fault disturbs. */

import { findLast } from '../../core/collections/arrays'
import { firstOf } from '../check/collections'
import type { History } from '../check/history'
import { countText, numberText } from '../check/report-text'
import { anomaly, type Violation, violation } from '../check/verdict'
import { type FaultKind, faultNames } from './fault'
import { isLoad, type LoadPhase, loadMs } from './load'
import { atLeastZero, optionsProblem, type Rule, wholeAboveZero } from './option-rules'
import type { Action, Schedule } from './schedule'

/**
 * The least throughput that a protocol must keep while `workload.load` lasts.
 *
 * The run fails at the first window of time with too few successes. The problem has the kind `check`, and its verdict
 * has the guarantee `progress`. If the history also violates `check`, that is reported instead.
 *
 * @remarks
 * A fault suspends the check. The note `progress checked` counts the windows. If faults leave few of them, lengthen the
 * load or shorten the windows.
 *
 * @see docs/simulate.md#simulate-overload
 */
export interface Progress {
  /** The length of a window, in whole milliseconds. */
  readonly windowMs: number
  /** The number of calls that must return `ok` in each window. */
  readonly okMin: number
  /** The start of the first window, such as the end of a warm-up or of a rush. Default: 0. */
  readonly fromMs?: number
  /** The time from the end of a fault to the next window. Default: `windowMs`. */
  readonly recoveryMs?: number
  /** The faults that do not suspend the check. Faults of single messages and of clients never do. Default: none. */
  readonly despite?: readonly FaultKind[]
}

export interface Period {
  readonly fromUs: number
  readonly toUs: number
}

const rules: Readonly<Record<keyof Progress, Rule>> = {
  windowMs: wholeAboveZero,
  okMin: wholeAboveZero,
  fromMs: atLeastZero,
  recoveryMs: atLeastZero,
  despite: ['a list of fault kinds', value => Array.isArray(value) && value.every(kind => faultNames.includes(kind))],
}

/** Describes the first invalid option, if any. A check that can never run or never pass is invalid too. */
export function progressProblem(progress: Progress | undefined, load?: readonly LoadPhase[]): string | undefined {
  if (progress === undefined) return undefined
  const problem = optionsProblem('progress', progress, rules, ['windowMs', 'okMin'])
  if (problem !== undefined) return problem
  if (load === undefined) return 'progress is checked only under load. Set workload.load.'
  const { windowMs, okMin, fromMs = 0 } = progress
  if (fromMs + windowMs > loadMs(load))
    return `the first window of progress ends at ${fromMs + windowMs} ms, after workload.load. Lengthen the load.`
  return firstOf([...load.entries()], ([i, { perSecond }]) => {
    const calls = (perSecond * windowMs) / 1000
    if (calls >= okMin || loadMs(load.slice(0, i + 1)) <= fromMs) return undefined
    const offered = countText(calls, 'call')
    return `progress.okMin is ${okMin}, but workload.load[${i}] offers ${offered} per window. Lower okMin.`
  })
}

/** Returns the windows to check, in order. They fill the time between the faults, as long as the schedule has load. */
export function windowsOf(progress: Progress, load: readonly LoadPhase[], { actions }: Schedule): Period[] {
  const { windowMs, fromMs = 0, recoveryMs = windowMs, despite = [] } = progress
  const windowUs = windowMs * 1000
  const lastCallUs = findLast(actions, isLoad)?.atUs ?? -1
  const windows: Period[] = []
  let fromUs = fromMs * 1000
  const fillUntil = (untilUs: number) => {
    const endUs = Math.min(untilUs, loadMs(load) * 1000)
    for (; fromUs + windowUs <= endUs && fromUs <= lastCallUs; fromUs += windowUs)
      windows.push({ fromUs, toUs: fromUs + windowUs })
  }
  for (const action of actions) {
    if (action.kind === 'request' || despite.includes(action.kind)) continue
    fillUntil(action.atUs)
    fromUs = Math.max(fromUs, action.atUs + longestUs(action) + recoveryMs * 1000)
  }
  fillUntil(Infinity)
  return windows
}

function longestUs(fault: Action): number {
  if (!('forUs' in fault)) return 0
  // These wait up to `forUs` for a write, and then keep the node down for as long.
  return fault.kind === 'lost-write' || fault.kind === 'torn-write' ? 2 * fault.forUs : fault.forUs
}

/** Returns a violation if too few calls succeeded in a window. */
export function stallIn(history: History, { fromUs, toUs }: Period, { okMin }: Progress): Violation | undefined {
  const returned = history.filter(({ return: atUs = -1 }) => atUs >= fromUs && atUs < toUs)
  const succeeded = returned.filter(({ outcome }) => outcome === 'ok').length
  if (succeeded >= okMin) return undefined
  const msText = (us: number) => numberText(Math.round(us / 1000))
  const explanation =
    `From ${msText(fromUs)} to ${msText(toUs)} ms, ${countText(succeeded, 'call')} succeeded and ` +
    `${numberText(returned.length - succeeded)} failed. At least ${numberText(okMin)} must succeed.`
  return violation('progress', history.length, anomaly('stall', [], explanation))
}
