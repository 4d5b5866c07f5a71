/**
 * A transfer serves a peer that the outbox cannot bring up to date.
 * Each belongs to one session of the peer. It may be dropped at any time, and then restarts.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Assembly, Fragments } from './fragments/fragment'
import type { PartialFragment, Sending } from './fragments/part'
import type { RangeAsker } from './ranges/range-asker'
import type { MessageOf, SyncSession } from './sync-message'

/** A running transfer to a peer's current session. The handshake of a new session drops it. */
export type Transfer =
  /** A version is being sent in fragments. */
  | {
      readonly kind: 'fragments'
      readonly upTo: number
      /** The causal context of the version. */
      readonly seen: CausalContext
      /** The cursor before each fragment made so far, and before the next one. */
      readonly starts: readonly Fragments<AnyCrdt>[]
      /** The total number of fragments, known once the last one was made. */
      readonly count: number | undefined
      readonly had: number
      readonly sent: number
      /** The number of the last resent fragment. */
      readonly again: number
      /** True for a single large change, which newer changes may overtake. */
      readonly isChange: boolean
      /** The fragment that is sent in parts; no other follows before the peer has it. */
      readonly sending: Sending | undefined
    }
  /** A range comparison is looking for the difference. */
  | { readonly kind: 'ranges'; readonly begun: number; readonly asker: RangeAsker<AnyCrdt> }
  /** The comparison has found the peer's version, and the difference is being sent. */
  | { readonly kind: 'found'; readonly theirs: Delta<AnyCrdt> }

/**
 * The last version sent in fragments. A peer assembles all fragments with the same session and `upTo`, so a restarted
 * transfer must send this version again.
 */
export interface LastTransfer {
  readonly life: SyncSession
  readonly upTo: number
  readonly fragments: Fragments<AnyCrdt>
}

/** The whole state at a position of the outbox. */
export interface Snapshot<T extends AnyCrdt> {
  readonly upTo: number
  readonly delta: Delta<T>
  /** Undefined if it goes in fragments. */
  readonly bytes: Uint8Array | undefined
  /** Its latest recipient. */
  readonly last: string
}

/** A transfer in fragments from a peer. */
export interface IncomingTransfer {
  readonly life: SyncSession
  readonly upTo: number
  readonly assembly: Assembly<AnyCrdt>
  /** The fragment that comes in parts. */
  readonly partial: PartialFragment | undefined
}

/** A comparison that a peer has started, with the version that answers it. */
export interface Query {
  readonly life: SyncSession
  readonly begun: number
  readonly version: Delta<AnyCrdt>
  /** Further queries are expected until this time, so we start no comparison ourselves. */
  readonly untilMs: number
  /** The query that waits until the fingerprints are computed. */
  readonly ask: MessageOf<'ask'> | undefined
}

/** A delta with everything that a peer lacks before a position of the outbox. */
export interface Lacking {
  readonly upTo: number
  readonly delta: Delta<AnyCrdt>
  /** True for a single large change, if the peer has all earlier ones. */
  readonly isChange?: boolean
}

/** A running transfer in fragments. */
export type FragmentTransfer = Extract<Transfer, { kind: 'fragments' }>
