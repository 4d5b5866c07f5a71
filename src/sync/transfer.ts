/**
 * The state of transfers to and from a peer that the outbox cannot bring up to date.
 *
 * Each transfer belongs to one session of the peer. It may be dropped at any time, and then restarts.
 */
import type { AnyCrdt } from '../crdt/contract'
import type { Delta } from '../replica/replica'
import type { Assembly, Fragments } from './fragments/fragment'
import type { Coming, Sending } from './fragments/part'
import type { RangeAsker } from './ranges/range-asker'
import type { MessageOf, SyncSession } from './sync-message'

/** What a peer is given. */
export type Giving =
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
 * What a peer was last given in fragments. It puts together all fragments of one life and `upTo`, so those of another version must not
 * follow under the same: the same version is given again.
 */
export interface Given {
  readonly life: SyncSession
  readonly upTo: number
  readonly fragments: Fragments<AnyCrdt>
}

/** All there was at a position of the outbox. */
export interface Whole<T extends AnyCrdt> {
  readonly upTo: number
  readonly version: Delta<T>
  /** Undefined if it goes in fragments. */
  readonly bytes: Uint8Array | undefined
  /** The peer that it was given to last. */
  readonly last: string
}

/** What a peer gives in fragments. */
export interface Taking {
  readonly life: SyncSession
  readonly upTo: number
  readonly assembly: Assembly<AnyCrdt>
  /** The fragment that comes in parts. */
  readonly coming: Coming | undefined
}

/** A version that a peer asks about. */
export interface Asked {
  readonly life: SyncSession
  readonly begun: number
  readonly version: Delta<AnyCrdt>
  /** Until when it is expected to ask on; meanwhile it is not asked itself. */
  readonly untilMs: number
  /** The question that waits for the fingerprints. */
  readonly ask: MessageOf<'ask'> | undefined
}

/** What stands for all that a peer lacks before a position of the outbox. */
export interface Lacking {
  readonly upTo: number
  readonly delta: Delta<AnyCrdt>
  /** Whether it is one long change, and the peer has all before. */
  readonly isChange?: boolean
}

/** A running transfer in fragments. */
export type GivingFragments = Extract<Giving, { kind: 'fragments' }>
