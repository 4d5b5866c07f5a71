/**
 * The states of a link. Its sending and its receiving side are independent state machines.
 *
 * `outbox/common/link-*.ts` have their transitions, and docs/internals/outbox.md has a table of them.
 */

import { type CausalContext, emptyContext } from '../../clocks/causal-context'
import type { Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Repair } from '../wire/outbox-messages'
import type { Entry } from './entry'

/** A *link* is the exchange of one class's entries with one peer. */
export interface Link extends LinkNotes {
  readonly sending: Sending
  readonly receiving: Receiving
}

export type Sending = Starting | Streaming | Draining

interface Cursor {
  /**
   * The outbox position of the next entry to send. It is 0 while the whole outbox is due.
   *
   * Invariant: `next` is never past the end of the outbox. The link would skip the next changes. It can be below
   * `first`, because entries leave without a change of the links.
   */
  readonly next: number
  /** True if entries are sent one by one, because their join was not accepted. */
  readonly isSplit: boolean
}

/** The next submit is a restart. The peer needs no entry before `next`. */
interface Starting extends Cursor {
  readonly state: 'starting'
}

/** Each submit continues the previous one. */
interface Streaming extends Cursor {
  readonly state: 'streaming'
  /** The number of submits, from the restart on. */
  readonly count: number
  /** The confirmed dots that a neighbor knows the entries to depend on. */
  readonly version: CausalContext
  /** The end of the outbox at the restart, which may have taken several submits. */
  readonly restartEnd: number
  readonly flights: readonly Flight[]
}

/** After a void, the authority would ignore further portions. A restart follows once those in flight are decided. */
interface Draining extends Cursor {
  readonly state: 'draining'
  /** Never empty. */
  readonly flights: readonly Flight[]
}

/** A portion of a long upload that a server has not acknowledged yet. */
export interface Flight {
  readonly dots: CausalContext
  /** Its estimated size, alone and with the portions that were in flight before it. */
  readonly bytes: number
  readonly bytesUpTo: number
  readonly sentMs: number
  /** Set if the entries were sent as one delta. */
  readonly join: { readonly delta: Entry['delta']; readonly bytes: Uint8Array } | undefined
}

export type Receiving =
  /** Takes every submit. */
  | { readonly state: 'open' }
  /** Takes only a restart. An authority answers any other submit with `resend`. */
  | { readonly state: 'blocked' }
  /** Takes only a restart, which it has asked for, or will ask for after a wait. */
  | { readonly state: 'asked' }
  /** A neighbor takes only a restart. It asks for one once it has the confirmed state that the entries need. */
  | ({ readonly state: 'behind' } & Needs)
  /**
   * An authority waits until the other servers have granted the holds of a round.
   *
   * Invariant: A holding link has its round in `waiting`. Only the end of that round opens it again.
   */
  | ({ readonly state: 'holding'; readonly round: number } & Busy)
  /**
   * An authority waits until it has saved a void.
   *
   * Invariant: A link is parked only while a void is unsaved, or a long check continues. The void need not be among its
   * own changes: the sender cannot rebase past one that is not published yet.
   */
  | ({ readonly state: 'parked' } & Parked & Busy)

/** An authority that is still deciding about one submit ignores the later ones. */
interface Busy {
  /** True if it has ignored entries, and must ask for them afterwards. */
  readonly isResendDue: boolean
}

export interface Needs {
  readonly needs: CausalContext
  /** Those of `needs` that must not be missing in any field, because the sender has them whole. */
  readonly needsWhole?: CausalContext
  /** True if an edge must load its maps with row rules before it can check the next entry. */
  readonly needsMaps?: boolean
}

/** Entries that are checked, but not merged yet. */
export interface Parked {
  /** The placeholders of voids, and the joins of the accepted entries between them. */
  readonly changes: readonly Checked[]
  /** The replica without and with them. */
  readonly before: Replica<AnyCrdt>
  readonly after: Replica<AnyCrdt>
  /** True if checking them took several steps. */
  readonly isLong?: boolean
}

export interface Checked extends Pick<Entry, 'delta' | 'isVoid'> {
  /** True if it consists of several entries. */
  readonly isJoined?: boolean
  /** True if it has entries that the authority has rebased or restamped, or is a placeholder that it has emptied. */
  readonly isRewritten?: boolean
}

/** Facts about the peer that are valid in every state. */
export interface LinkNotes {
  /** The time of the last submit to it. */
  readonly sentMs: number
  /** The entries that a neighbor has sent or acknowledged. A `resend` or a rebase empties it. */
  readonly received: CausalContext
  /** Its entries for which it was sent `accepted`. */
  readonly accepted?: CausalContext
  /** The dots for which it expects a `saved` report. Each leaves with its report. */
  readonly awaits: CausalContext
  /** The dots that a majority has saved. It gets another report once all members have. */
  readonly awaitsAll?: CausalContext
  /** The confirmed dots of the repairs between the two. */
  readonly offered?: CausalContext
  /** Its repair, while another server may still bring the same changes, or another client the rows that it needs. */
  readonly deferred?: DeferredRepair | undefined
  readonly forwarded?: Forwarded | undefined
  /** The handshake with which this store last forwarded a repair to it. */
  readonly forwardedRound?: number | undefined
}

/** A neighbor's repair that only the upstream can merge. */
interface Forwarded {
  readonly repair: Repair
  /** The handshake with which it was last sent. */
  readonly round?: number | undefined
  readonly attempts: number
  /** The earliest time of the next attempt. */
  readonly dueMs: number
}

export const newLink: Link = {
  sending: { state: 'starting', next: 0, isSplit: false },
  receiving: { state: 'blocked' },
  sentMs: -Infinity,
  received: /* @__PURE__ */ emptyContext(),
  awaits: /* @__PURE__ */ emptyContext(),
}

/** The transition after a request for a restart. A receiver that waits for something else keeps waiting. */
export function asked(link: Link): Link {
  const { receiving } = link
  if (receiving.state === 'behind') return link
  return linkWith(link, {
    receiving: 'isResendDue' in receiving ? { ...receiving, isResendDue: false } : { state: 'asked' },
  })
}

/** A server has thousands of links. Spreading would give each a hidden class of its own. */
export const linkWith = (link: Link, changes: Partial<Link>): Link => Object.assign({}, link, changes)

/** Throws if a transition is not allowed. That is a bug here: no message of a peer can cause it. */
export function assertTransition(isAllowed: boolean, { state }: Sending | Receiving): asserts isAllowed {
  if (!isAllowed) throw new Error(`Invalid transition of a link that is ${state}. Report this bug.`)
}

export interface DeferredRepair {
  readonly repair: Repair
  readonly news: CausalContext
  readonly sinceMs: number
  readonly untilMs: number
  /** Set if it waits for rows. It is tried again after `fromMs`, once one of `fields` differs from `state`. */
  readonly needs?: {
    readonly fields: readonly string[]
    readonly state: unknown
    readonly pauseMs: number
    readonly fromMs: number
  }
}
