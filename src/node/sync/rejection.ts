/**
 * Types that describe rejected changes.
 *
 * A rejected change is never joined, so each replica's state remains a function of the changes it has seen. `change-filter.ts` rejects
 * changes, and the node decides which replica discards them.
 */
import type { CausalContext } from '../../core/clock/causal-context'

/** Why a change is not taken. */
export interface Rejection {
  readonly reason: string
  /** The fields that it would change. */
  readonly data: readonly string[]
  /** The peer at whose word it is not taken; undefined for who judges itself. */
  readonly word?: string | undefined
}

/** A change that this replica gave up, and that it does not take again from others. */
export interface Barred extends Rejection {
  readonly dots: CausalContext
  /** The peer at whose word it was given up; whatever comes from it is taken. */
  readonly peer: string
  /** Whether only its time was wrong: then its author makes it again. */
  readonly isFast?: boolean
}

/** What a session began with, if that was the copy of a peer. */
export interface Copied {
  readonly from: string
  readonly seen: CausalContext
}

/** What a peer has said about a change of ours. */
export interface Rejected extends Rejection {
  readonly from: string
  /** The changes, each whole. */
  readonly dots: CausalContext
  /** Changes that the peer had given up and has made again itself. */
  readonly again: CausalContext
  /** `made` here; `passed` on from others; `mixed`: changes that were sent as one, and cannot be sent apart. */
  readonly origin: 'made' | 'passed' | 'mixed'
  /** The time there, if that is the reason: the stamp of the change is too far ahead of it. */
  readonly wallMs: number | undefined
}

/** The span in which the time here is known to be: one moment, but for a while after the clock has jumped. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}
