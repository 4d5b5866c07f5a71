/**
 * The messages of the outbox protocol. They need an ordered, lossless connection. A short join of entries travels as a
 * `changes` message of the sync protocol instead, which connections compress. The stories in docs/internals/stories.md
 * show them in order.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import type { FieldSet } from '../base/field-set'
import type { Ledger } from '../base/ledger'
import type { Digest } from './node-message'

/**
 * - An *authority* is a server that decides about changes, alone or with its equal servers.
 * - A *follower* keeps its changes in the outbox until an authority has saved them.
 * - An *equal* has given up its outbox, because no peer knows of a server. Its changes are final at once.
 */
export type Role = 'authority' | 'follower' | 'equal'

export interface OutboxMessage {
  readonly to: 'outbox'
  readonly body: Body
}

export type ByClass<Value> = Readonly<Record<DataClass, Value>>

/** Announces a store's role. It is sent on connecting and after each change. */
export interface Hello {
  readonly kind: 'hello'
  /** `earlier` is assumed for a peer of a release without the outbox. */
  readonly role: Role | 'earlier'
  readonly decides: boolean
  readonly expectsServer: boolean
  /**
   * The chain of stores through which a follower gets its data, starting with the server. Empty while it reaches no
   * server.
   */
  readonly path: readonly string[]
  /** The fields that it may not read. */
  readonly lacks: ByClass<FieldSet>
  /** True if the sender does not know the receiver's role. */
  readonly isAsking: boolean
}

/** A summary of confirmed state: its dots, its ledger, and the fields that the store may not read. */
export interface Claim {
  readonly seen: CausalContext
  readonly ledger: Ledger
  readonly lacks: FieldSet
}

/** Specifies how a follower handles differences between its confirmed state and that of the peer it follows. */
export interface Terms {
  /** True if it may have more than that peer: it is a neighbor without a server, or a client of several. */
  readonly isMutual: boolean
  /** True if it gives up its confirmed state when the two disagree. */
  readonly canReset: boolean
}

/** Asks for confirmed state. */
export interface Follow extends Terms {
  readonly kind: 'follow'
  readonly round: number
  readonly claims: ByClass<Claim>
  /**
   * The sender's sync sessions, or 0. Together with `claims`, a session replaces the sync handshake, which would repeat
   * the dots.
   */
  readonly sessions: ByClass<number>
  /** True if the sender follows again after a repair or a reset. The answer then asks for no further repair. */
  readonly hasRepaired: boolean
}

/** Why changes were rejected, and in which fields. */
export interface Reason {
  readonly dots: CausalContext
  readonly reason: string
  readonly data: readonly string[]
  /** The peer that submitted them. Only its authority knows this. */
  readonly sender?: string
}

/**
 * The answer to `follow` for one class. Only `repair` has `seen`. The ledger of a `repair` lists the rejected changes
 * that the follower has as accepted.
 */
export interface Verdict extends Claim {
  readonly action: 'open' | 'repair' | 'reset'
  readonly isEmpty: boolean
  /**
   * With `open`, the reasons for the follower's voids. With `reset`, the reasons why fields of its repair were refused.
   */
  readonly reasons: readonly Reason[]
  /**
   * With `open`, the dots that may be incomplete although `ledger` does not show it, because it leaves out hidden
   * fields.
   */
  readonly doubtful: CausalContext
}

/** A *submit* is a message with entries of the sender's outbox, in order: their join, or each of them. */
export interface Submit {
  readonly kind: 'submit'
  readonly of: DataClass
  /** A *restart* is a submit that begins with the sender's first undecided entry. */
  readonly isRestart: boolean
  readonly isJoined: boolean
  /** For a neighbor: the confirmed dots that the entries depend on, beyond those of earlier submits. */
  readonly version: CausalContext
  /** For a neighbor: those of `version` that the sender lacks in some field. */
  readonly missing: CausalContext
  /**
   * For a neighbor, at a restart: the sender's entries that are not void. Those that the neighbor has are not repeated.
   * For an authority: all entries of a sender that keeps these bytes, and so can take `confirmed` as the answer.
   */
  readonly standing: CausalContext
  readonly bytes: Uint8Array
}

/** A *repair* returns confirmed changes to a server that has lost them. An equal server sends its whole state. */
export interface Repair extends Omit<Claim, 'seen'> {
  readonly kind: 'repair'
  readonly of: DataClass
  /** The dots of imports and of earlier releases. They have no ledger, so rejected changes among them are unknown. */
  readonly unverified: CausalContext
  /** True if it comes from another server of the sender, and must be taken whole or not at all. */
  readonly isPassedOn: boolean
  readonly bytes: Uint8Array
}

/** Asks an equal server not to decide about some dots alone. */
export interface Hold {
  readonly kind: 'hold'
  readonly of: DataClass
  readonly round: number
  readonly dots: CausalContext
  /** The server that asks, and those that have passed the message on. */
  readonly path: readonly string[]
  /** The servers that get it from one of those. */
  readonly asked: readonly string[]
}

/** The server `by` has saved a hold. The answer travels back along the path. */
export interface Held extends Omit<Hold, 'kind'> {
  readonly kind: 'held'
  readonly by: string
  /** The dots of the hold that it had decided already. */
  readonly dots: CausalContext
}

export interface SavedBy {
  readonly name: string
  readonly dots: CausalContext
}

/** An event from the stream of a relay engine. */
export type Notice =
  /** Another server's voids. They precede the placeholders of those changes, or come with a whole version. */
  | {
      readonly kind: 'voids'
      readonly of: DataClass
      readonly dots: CausalContext
      readonly version?: Delta<AnyCrdt> | undefined
    }
  /** Another server asks for a hold, or the stream has saved some changes. */
  | { readonly kind: 'hold' | 'saved'; readonly of: DataClass; readonly dots: CausalContext }
  /** The other servers have had the time to read this one's holds up to a round. */
  | { readonly kind: 'held'; readonly round: number }

export type Body =
  | Hello
  | Follow
  | Submit
  | Repair
  /** Sync starts if both classes are `open`. */
  | { readonly kind: 'answer'; readonly round: number; readonly verdicts: ByClass<Verdict> }
  /** The sender has ended sync with its follower, which must follow again. */
  | { readonly kind: 'again' }
  | { readonly kind: 'unfollow' }
  /** New voids. They precede the placeholders that replace the rejected changes. */
  | {
      readonly kind: 'voids'
      readonly of: DataClass
      readonly dots: CausalContext
      readonly reasons: readonly Reason[]
    }
  /** A neighbor has these entries. */
  | { readonly kind: 'taken'; readonly of: DataClass; readonly dots: CausalContext }
  /** The sender has ignored submits, and waits for a restart. */
  | { readonly kind: 'resend'; readonly of: DataClass; readonly isSplit: boolean }
  /** A *drop* refuses an entry without recording a void, so another sender can still get it accepted. */
  | { readonly kind: 'drop'; readonly of: DataClass; readonly reason: Reason }
  /** Asks for `saved` about dots that were not submitted to the authority. */
  | { readonly kind: 'await'; readonly of: DataClass; readonly dots: CausalContext }
  /** The only server, or a majority of the members, has saved these dots. `by` lists them per member. */
  | { readonly kind: 'saved'; readonly of: DataClass; readonly dots: CausalContext; readonly by: readonly SavedBy[] }
  /** The authority has merged a join unchanged, and will not send it back. */
  | { readonly kind: 'confirmed'; readonly of: DataClass; readonly dots: CausalContext }
  /** An edge has allowed and saved these entries. */
  | { readonly kind: 'accepted'; readonly of: DataClass; readonly dots: CausalContext }
  /** Equal servers sync if their claims agree. */
  | { readonly kind: 'compare'; readonly claims: ByClass<Claim>; readonly isAsking: boolean }
  | Hold
  | Held
  /** The authority has lowered timestamps that were too far ahead of its time. */
  | { readonly kind: 'clock'; readonly wallMs: number }
  /** The sender has dropped a message, because it has other past writers. It offers its own, up to `earlier` stamps. */
  | { readonly kind: 'differs'; readonly of: DataClass; readonly refused: Digest; readonly earlier: readonly Digest[] }
  /** Some bytes of a long message. */
  | { readonly kind: 'chunk'; readonly isFirst: boolean; readonly isLast: boolean; readonly bytes: Uint8Array }

export type BodyOf<Kind extends Body['kind']> = Extract<Body, { kind: Kind }>
