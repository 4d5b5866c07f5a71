/**
 * The streams to and from one session of a peer. The outgoing one tracks the acknowledged position in the delta buffer,
 * and the messages in flight.
 *
 * Positions only grow while both sessions last. So a late acknowledgement is still true, and none of this is stored on
 * disk.
 */

import { type CausalContext, emptyContext, joinContexts } from '../../../clocks/causal-context'
import type { SyncSession } from './sync-message'

// The inbox tracks the data from one session of a peer: the position merged so far, and intervals that arrived early.
//
// Dropping an inbox is safe. A sender without an acknowledgement resends an interval that covers everything before it.

/** An interval of the peer's delta buffer that arrived out of order. */
interface Early {
  readonly from: number
  readonly upTo: number
  /** The delta to merge once the gap is filled. Undefined if it is merged already. */
  readonly bytes: Uint8Array | undefined
}

/** The stream from one session of a peer. */
export interface Inbox {
  readonly life: SyncSession
  /** The peer's delta buffer is merged up to this position. */
  readonly position: number
  /** Ascending by `from`. */
  readonly early: readonly Early[]
}

/** The maximum number of early intervals. */
export const earlyMax = 256

export function emptyInbox(session: SyncSession): Inbox {
  return { life: session, position: 0, early: [] }
}

export function heldBytes({ early }: Inbox): number {
  return early.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0)
}

/** Adds an early interval. Returns the same inbox for a duplicate, or if a limit would be exceeded. */
export function hold(inbox: Inbox, interval: Early, bytesMax: number): Inbox {
  const others = inbox.early.filter(({ from, upTo }) => from !== interval.from || upTo > interval.upTo)
  const isHeld = others.some(({ from }) => from === interval.from)
  const next = { ...inbox, early: [...others, interval].sort((a, b) => a.from - b.from) }
  return isHeld || others.length >= earlyMax || heldBytes(next) > bytesMax ? inbox : next
}

/** Records that the peer's delta buffer is merged up to a position. */
export function advanceInbox(peer: { inbox: Inbox }, upTo: number): void {
  const { life: session, position, early } = peer.inbox
  if (upTo > position) peer.inbox = { life: session, position: upTo, early }
}

/** A step's own copy of a value. */
export type Draft<Value> = { -readonly [Name in keyof Value]: Value[Name] }

/** One message that was sent and not yet acknowledged. */
export interface Flight {
  readonly upTo: number
  readonly bytes: number
  /** The changes in the message. */
  readonly seen: CausalContext
  /**
   * The changes that its acknowledgement confirms: the whole replica, if the message reached the end of the delta
   * buffer.
   */
  readonly after: CausalContext
}

/** A broadcast, and when it was sent. */
export interface SharedFlight extends Flight {
  readonly sentMs: number
}

/** The stream that all receivers of broadcasts share. */
export interface SharedStream {
  /** The position after the last broadcast. */
  readonly next: number
  /** The latest broadcasts. Those before the position `first` were dropped. */
  readonly flights: readonly SharedFlight[]
  /** The sum of their bytes. */
  readonly bytes: number
  readonly first: number
  readonly sentMs: number
}

/** The stream to one session of a peer. */
export interface OutStream {
  readonly life: SyncSession
  /** The acknowledged position. */
  readonly base: number
  /** The position up to which the peer was sent everything that it lacks. */
  readonly next: number
  /** The end position of the last message, or 0 before the first. */
  readonly at: number
  /**
   * True while the peer gets broadcasts. Then `next`, `at` and `flights` keep the values that they had when it joined.
   */
  readonly isInStep: boolean
  readonly flights: readonly Flight[]
  /** The number of retries since the last progress. */
  readonly retries: number
  /** The start of the current wait for an acknowledgement. */
  readonly sinceMs: number
  /** The time of the last message. */
  readonly sentMs: number
  /** Before this position deltas are sent one at a time, to find out which of them is rejected. */
  readonly singlyUpTo: number
  /** True if the next delta was rejected. Nothing more is sent until the peer reconnects. */
  readonly isStopped: boolean
  /** True while the connection applies backpressure. */
  readonly isSlow: boolean
}

/** Copies a stream. By default, nothing was sent yet. */
export function copyStream({
  life: session,
  base = 0,
  next = 0,
  at = 0,
  isInStep = false,
  flights = [],
  retries = 0,
  sinceMs = 0,
  sentMs = -Infinity,
  singlyUpTo = 0,
  isStopped = false,
  isSlow = false,
}: Partial<OutStream> & Pick<OutStream, 'life'>): Draft<OutStream> {
  return { life: session, base, next, at, isInStep, flights, retries, sinceMs, sentMs, singlyUpTo, isStopped, isSlow }
}

/** Returns a message in flight whose acknowledgement confirms only the changes `seen`. */
export function flightOf(upTo: number, bytes: number, seen = emptyContext()): Flight {
  return { upTo, bytes, seen, after: seen }
}

export function bytesInFlight(flights: readonly Flight[]): number {
  return flights.reduce((sum, flight) => sum + flight.bytes, 0)
}

/** Records that a message was sent. */
export function addFlight(out: Draft<OutStream>, flight: Flight, nowMs: number): void {
  if (out.flights.length === 0) out.sinceMs = nowMs
  out.next = flight.upTo
  out.at = flight.upTo
  out.flights = [...out.flights, flight]
  out.sentMs = nowMs
  out.isStopped = false
}

/** Records that the peer has everything before `upTo`. Returns false if that was known. */
export function acknowledge(out: Draft<OutStream>, upTo: number, nowMs: number): boolean {
  if (upTo <= out.base) return false
  out.base = upTo
  out.next = Math.max(out.next, upTo)
  out.flights = out.flights.filter(flight => flight.upTo > upTo)
  out.isStopped = false
  restartWait(out, nowMs)
  return true
}

/** Postpones the next retry, because the peer has made progress. */
export function restartWait(out: Draft<OutStream>, nowMs: number): void {
  out.retries = 0
  out.sinceMs = nowMs
}

/** Forgets the messages in flight, so that they are resent as one. */
export function rewind(out: Draft<OutStream>): void {
  out.next = out.base
  out.flights = []
}

/** Returns what a peer has seen once it has joined all messages before `upTo`. */
export function seenWith(seen: CausalContext, { flights }: OutStream, upTo: number): CausalContext {
  // Start with the last message, which usually covers the earlier ones.
  return flights.reduceRight((all, flight) => (flight.upTo <= upTo ? joinContexts(all, flight.after) : all), seen)
}
