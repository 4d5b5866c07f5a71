/**
 * A rejected change is never merged, so each replica's state remains a function of the changes it has seen.
 * `change-filter.ts` rejects changes, and the node decides which replica discards them.
 */
import type { CausalContext } from '../../clocks/causal-context'

/** The reason why a change was rejected. */
export interface Rejection {
  readonly reason: string
  /** The fields that it would change. */
  readonly data: readonly string[]
  /** The peer that first rejected it. Undefined if this replica did. */
  readonly word?: string | undefined
}

/** A change that this replica discarded, and does not accept again from other peers. */
export interface Barred extends Rejection {
  readonly dots: CausalContext
  /** The peer that rejected it. Changes from that peer are always accepted. */
  readonly peer: string
  /** True if only its timestamp was wrong. Its author then replays it. */
  readonly isFast?: boolean
}

/** The peer's snapshot from which a session started. */
export interface Copied {
  readonly from: string
  readonly seen: CausalContext
}

/** A peer's rejection of changes that this replica sent. */
export interface Rejected extends Rejection {
  readonly from: string
  /** The dots of the rejected changes, each complete. */
  readonly dots: CausalContext
  /** Changes that the peer discarded and has replayed itself. */
  readonly again: CausalContext
  /**
   * The source of the changes: `made` locally, `passed` on from another peer, or `mixed` in one delta that cannot be
   * split.
   */
  readonly origin: 'made' | 'passed' | 'mixed'
  /** The peer's time, if the change was rejected because its timestamp is too far in the future. */
  readonly wallMs: number | undefined
}

/** The interval that contains the current time. It is a single instant, except shortly after a clock jump. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

/** The `canApply` of a machine that only sends. Its peers may have dots that it has skipped. */
export const sendsOnly = (): string => 'A store that lacks fields, rows or history cannot send confirmed state.'
