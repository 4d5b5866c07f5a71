/**
 * Histories of three replicas as plain data. References to deltas and versions are taken modulo their count, so any
 * subsequence is a valid history.
 */

/** One step of a history. Replicas are numbered from 0 to 2. */
export type Step<Op> =
  /** Applies edits as one change, at wall-clock time `now` or else in Lamport time. */
  | { readonly kind: 'edit'; readonly at: number; readonly ops: readonly Op[]; readonly now?: number }
  /** Delivers earlier deltas, one by one or as one group, possibly duplicated or out of order. */
  | { readonly kind: 'send'; readonly to: number; readonly deltas: readonly number[]; readonly grouped: boolean }
  /** Syncs from another replica: by its state (`merge`), its bytes (`load`), a diff (`diff`) or its log (`ask`). */
  | { readonly kind: 'merge' | 'load' | 'diff' | 'ask'; readonly from: number; readonly to: number }
  /** Syncs all replicas with each other. */
  | { readonly kind: 'meet' }
  /** Restores a replica from its bytes under a new writer id. */
  | { readonly kind: 'restart'; readonly at: number }
  /** Compacts causally stable data. */
  | { readonly kind: 'compact'; readonly at: number }
  /** Continues from an earlier version of any replica, unless that version predates a compaction. */
  | { readonly kind: 'branch'; readonly at: number; readonly version: number }

/** A run of three replicas as plain data, which can be stored and replayed with {@link interpret}. */
export interface History<Op> {
  readonly steps: readonly Step<Op>[]
  /** `causal` delivers a delta only after its causes. `any` allows gaps. */
  readonly delivery: 'causal' | 'any'
  /** The seed for the orders and samples that the laws choose. */
  readonly seed: number
}

/**
 * The default replica names, by number. Their alphabetical order differs on purpose.
 *
 * @example
 * ```ts
 * import { replicaNames } from 'meldkit/laws'
 *
 * replicaNames // => ['west', 'central', 'east']
 * ```
 */
export const replicaNames: readonly string[] = ['west', 'central', 'east']
