/** All laws, ordered by the importance of their failures. */

import { codecLaws } from './codec-laws'
import { deltaLaws, exchangeLaws } from './delta-laws'
import { editLaws, failureLaws } from './edit-laws'
import { equalDeltas } from './immutability-laws'
import type { World } from './interpret'
import { joinLaws } from './join-laws'
import type { Law } from './law'
import { meaningLaws } from './meaning-laws'
import { type Trial, trialOf } from './trial'
import { twoVersions } from './version-law'

/**
 * The laws that are checked by default. Filter this list to skip a law.
 *
 * @example
 * ```ts
 * import { laws } from 'meldkit/laws'
 *
 * const options = { laws: laws.filter(law => law.name !== 'inverse') }
 * laws.length - options.laws.length // => 1
 * ```
 *
 * @see docs/laws.md#the-laws
 */
export const laws: readonly Law[] = [
  ...failureLaws,
  ...editLaws,
  ...deltaLaws,
  ...joinLaws,
  ...codecLaws,
  ...meaningLaws,
  ...exchangeLaws,
  equalDeltas,
]

/** A broken law with a description of the failure. */
export interface Broken {
  readonly law: Law
  readonly detail: string
}

/**
 * Returns the laws that one interpreted history breaks. If a step threw, checks only the laws that explain the error.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { brokenLaws, interpret } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * brokenLaws(interpret(counter, { steps: [{ kind: 'edit', at: 0, ops: [5] }], delivery: 'any', seed: 0 })) // => []
 * ```
 */
export function brokenLaws(world: World, among: readonly Law[] = laws): readonly Broken[] {
  const trial = trialOf(world)
  const applicable = trial.world.failure === undefined ? among : among.filter(law => lawsOfFailure.includes(law))
  return applicable.flatMap(law => {
    const detail = problemOf(law, trial)
    return detail === undefined ? [] : [{ law, detail }]
  })
}

/** The laws that apply after a step threw. `twoVersions` runs the history itself. */
const lawsOfFailure: readonly Law[] = [...failureLaws, twoVersions]

function problemOf(law: Law, trial: Trial): string | undefined {
  try {
    return law.check(trial)
  } catch (error) {
    return `throws ${String(error)}`
  }
}
