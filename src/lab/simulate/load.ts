/** Open-loop load: calls that start at a given rate, whether or not earlier ones have ended. */

import { show } from '../../core/base/error'
import { firstOf, times } from '../check/collections'
import { numberText } from '../check/report-text'
import type { Dice } from './keyed-random'
import { atLeastZero, optionsProblem, type Rule, wholeAboveZero } from './option-rules'
import type { Action } from './schedule'

/**
 * A period with a constant rate of calls.
 *
 * Ordinary clients wait for each reply, so they slow down with the system. These calls start whether or not earlier
 * ones have ended.
 *
 * @remarks
 * A call is abandoned after `timeoutMs`. With the `retry` fault, it first retries up to twice, on any node. A schedule
 * holds at most 100,000 calls, and timelines show them in the column `load`.
 *
 * @see docs/simulate.md#simulate-overload
 */
export interface LoadPhase {
  /** The number of calls per second, to all nodes together. */
  readonly perSecond: number
  /** The duration of the phase, in whole milliseconds. */
  readonly forMs: number
  /** The nodes that receive the calls. Default: all initial nodes. */
  readonly to?: readonly string[]
}

/** A schedule lists every call, so their number needs a bound. */
const callsMax = 100_000

export const isLoad = (action: Action): boolean => action.kind === 'request' && action.isLoad === true

export const loadMs = (load: readonly LoadPhase[]): number => load.reduce((sum, { forMs }) => sum + forMs, 0)

const callsIn = ({ perSecond, forMs }: LoadPhase): number => Math.round((perSecond * forMs) / 1000)

const namesOf = (nodes: number): readonly string[] => times(nodes, i => `n${i + 1}`)

/** Describes the first invalid option, if any. */
export function loadProblem(load: unknown, nodes: number, durationMs = Infinity): string | undefined {
  if (load === undefined) return undefined
  if (!Array.isArray(load) || load.length === 0)
    return `workload.load must be a list of phases, such as [{ perSecond: 100, forMs: 2000 }], got ${show(load)}.`
  const to: Rule = [
    `a list of nodes from n1 to n${nodes}`,
    value => Array.isArray(value) && value.length > 0 && value.every(name => namesOf(nodes).includes(name)),
  ]
  const rules = { perSecond: atLeastZero, forMs: wholeAboveZero, to }
  const problem = firstOf([...load.entries()], ([i, phase]) =>
    optionsProblem(`workload.load[${i}]`, phase, rules, ['perSecond', 'forMs']),
  )
  if (problem !== undefined) return problem
  if (loadMs(load) > durationMs)
    return `workload.load lasts ${loadMs(load)} ms, but durationMs is ${durationMs}. Raise durationMs or omit it.`
  const calls = load.reduce((sum, phase) => sum + callsIn(phase), 0)
  if (calls <= callsMax) return undefined
  return `workload.load has ${numberText(calls)} calls. Lower it to at most ${numberText(callsMax)}.`
}

/** Draws the time and target of each call. One call falls into each equal slot, so short windows get the rate too. */
export function drawArrivals(
  draw: Dice,
  load: readonly LoadPhase[],
  nodes: number,
): readonly { readonly atUs: number; readonly to: string }[] {
  return load.flatMap((phase, index) => {
    const { forMs, to = namesOf(nodes) } = phase
    const fromUs = loadMs(load.slice(0, index)) * 1000
    const slotUs = (forMs * 1000) / callsIn(phase)
    return times(callsIn(phase), slot => ({
      atUs: fromUs + Math.floor((slot + draw.below(1024) / 1024) * slotUs),
      to: draw.pick(to),
    }))
  })
}
