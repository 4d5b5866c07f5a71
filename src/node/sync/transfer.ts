/**
 * The state of transfers to and from a peer that the outbox cannot bring up to date.
 *
 * Each transfer belongs to one session of the peer. It may be dropped at any time, and then restarts.
 */

import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Assembly, Fragments } from './fragments/fragment'
import type { PartialFragment, Sending } from './fragments/part'
import type { RangeAsker } from './ranges/range-asker'
import type { MessageOf, SyncSession } from './sync-message'

/** A running transfer to a peer. */
export type Transfer =
  /** All there was, in fragments. */
  | {
      readonly kind: 'fragments'
      readonly life: SyncSession
      readonly upTo: number
      readonly version: Delta<AnyCrdt>
      /** Where each fragment begins that was made so far, and the next. */
      readonly starts: readonly Fragments<AnyCrdt>[]
      /** How many there are, once the last was made. */
      readonly count: number | undefined
      readonly had: number
      readonly sent: number
      /** The one that was sent again last. */
      readonly again: number
      /** Whether it is one long change, beside which newer ones are sent. */
      readonly isChange: boolean
      /** The fragment that is sent in parts; no other follows before the peer has it. */
      readonly sending: Sending | undefined
    }
  /** First it is asked where it differs. */
  | { readonly kind: 'ranges'; readonly life: SyncSession; readonly begun: number; readonly asker: RangeAsker<AnyCrdt> }
  /** It is known what it had, and given what it lacks. */
  | { readonly kind: 'found'; readonly life: SyncSession; readonly theirs: Delta<AnyCrdt> }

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
  /** The peer that it was given to last. */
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
  /** The question that waits for the fingerprints. */
  readonly ask: MessageOf<'ask'> | undefined
}

/** A delta with everything that a peer lacks before a position of the outbox. */
export interface Lacking {
  readonly upTo: number
  readonly delta: Delta<AnyCrdt>
  /** Whether it is one long change, and the peer has all before. */
  readonly isChange?: boolean
}

/** A running transfer in fragments. */
export type FragmentTransfer = Extract<Transfer, { kind: 'fragments' }>
