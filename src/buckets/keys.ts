/** The interface and the shared steps of `home-keys.ts` and `consensus-keys.ts`. */

import { failed, type Outcome, ok, unknown } from '../core/base/outcome'
import type { KvPage } from '../quorum/kv/backend'
import type { KvRange } from '../quorum/kv/list'
import type { StepLimits } from '../quorum/kv/steps'
import type { RunOutcome } from '../quorum/protocols/run-operation'
import type { Finished } from './call'
import type { BucketPlan } from './core/bucket'
import { type Applied, type Commit, commit, type Recipe } from './core/commit'
import { encodeOperation, type Sent } from './core/operation'
import { digest, type Version } from './core/record'
import type { Answer } from './key-requests'
import type { Server } from './servers'
import type { RepairCounts } from './types'

/** One call of `change` or `delete`. */
export interface Change {
  readonly key: string
  readonly recipe: Recipe
  /** Identifies the method, the bucket and the key. */
  readonly target: string
  readonly id: string
  /** Returns a text that never repeats, for each run of the recipe. */
  readonly nextUnique: () => string
  /** Present if the call resumes an `unknown` one. */
  readonly resumed: Sent | undefined
  /** The result of each run of the recipe that may have been stored, by its tag. */
  readonly runs: Map<string, Applied>
  readonly reads: number
  readonly writes: number
}

/** The result of repairing one key. Without `failure`, all servers agreed on it at some moment. */
export interface Repaired {
  readonly counted: readonly (keyof RepairCounts)[]
  readonly failure?: RunOutcome<never>
}

/** The state of one run of `repair`. */
export interface RepairRun extends StepLimits {
  readonly graceMs: number
  /** The servers that have not missed a deadline in this run. Waiting for the rest would delay every key. */
  readonly awake: Set<Server>
}

/** The keys of one bucket. All arguments are valid. */
export interface Keys {
  readonly read: (key: string, needed: number, limits: StepLimits) => Promise<Finished<unknown>>
  readonly change: (change: Change, limits: StepLimits) => Promise<Finished<unknown>>
  readonly list: (range: KvRange, needed: number, limits: StepLimits) => Promise<RunOutcome<KvPage>>
  readonly repair: (key: string, run: RepairRun) => Promise<Repaired>
}

export const clocksOf = (answers: readonly Answer[]): readonly number[] => answers.map(({ nowMs }) => nowMs)

/** Returns a server's generation as records and operation ids store it. */
export const generationOf = ({ generation }: Answer): string => digest(generation, 10)

/** Runs a recipe on the record of the first answer. `unique` must never repeat. */
export function commitAt(
  plan: BucketPlan,
  answers: readonly Answer[],
  version: Version,
  recipe: Recipe,
  { tag, unique, sent }: { readonly tag: string; readonly unique: string; readonly sent?: Sent | undefined },
): Commit {
  const home = answers[0] as Answer
  const facts = { generation: generationOf(home), clocks: clocksOf(answers), newWriter: digest(unique, 12) }
  return commit(plan, home.record, version, recipe, { ...facts, tag, sentCount: sent?.count })
}

export const tooFew = (needed: number, { servers }: BucketPlan): string =>
  `Fewer than ${needed} of ${servers.length} servers could be used.`

export const forgottenReason = 'The server no longer knows whether it applied the change. Read the key to find out.'

/** Returns the outcome of a change that did not succeed. It is `unknown` if a request may have taken effect. */
export function unfinished(
  plan: BucketPlan,
  { target }: Change,
  sent: Sent | undefined,
  reason: string,
): Outcome<never> {
  return sent === undefined ? failed(reason) : unknown(encodeOperation(plan, target, sent), reason)
}

export function succeeded(applied: Applied, by: readonly string[]): Outcome<unknown> {
  return { ...ok(applied.value, { got: by.length, by }), ...applied }
}
