/**
 * Tracks what was sent to one session of a peer: the acknowledged position in the outbox, and the messages in flight.
 *
 * Positions only grow while both sessions last. So a late acknowledgement is still true, and none of this is stored on
 * disk.
 */
import { type CausalContext, joinContexts } from '../../clocks/causal-context'
import type { SyncSession } from './sync-message'

/** A step's own copy of a value. */
export type Draft<Value> = { -readonly [Name in keyof Value]: Value[Name] }

/** One message that was sent and not yet acknowledged. */
export interface Flight {
  readonly upTo: number
  readonly bytes: number
  /** What its deltas have seen. */
  readonly seen: CausalContext
  /** What the peer has when it acknowledges: all that was here, if that is what was sent. */
  readonly after: CausalContext
}

/** A message to all peers in step, and when it was sent. */
export interface SharedFlight extends Flight {
  readonly sentMs: number
}

/** The stream that all peers in step share. */
export interface SharedStream {
  /** All of them were sent everything before this. */
  readonly next: number
  /** The latest messages; all that were sent before `first` is not kept. */
  readonly flights: readonly SharedFlight[]
  readonly first: number
  readonly sentMs: number
}

/** The stream to one session of a peer. */
export interface OutStream {
  readonly life: SyncSession
  /** It has all before this. */
  readonly base: number
  /** All before this was sent, or is known to it. */
  readonly next: number
  /** Where the last message to it ended; 0 before the first. */
  readonly at: number
  /**
   * True while the peer gets broadcasts. Then `next`, `at` and `flights` keep the values that they had when it joined.
   */
  readonly isInStep: boolean
  readonly flights: readonly Flight[]
  /** How often what is in flight was sent again without an acknowledgement of anything. */
  readonly retries: number
  /** When something was sent last, or acknowledged with more still in flight. */
  readonly sinceMs: number
  /** When something was sent last. */
  readonly sentMs: number
  /** Before this position deltas are sent one at a time, to find out which of them is rejected. */
  readonly singlyUpTo: number
  /** True if the next delta was rejected. Nothing more is sent until the peer reconnects. */
  readonly isStopped: boolean
  /** True while the connection applies backpressure. */
  readonly isSlow: boolean
}

/** Returns the number of unacknowledged bytes. */
export function bytesInFlight({ flights }: OutStream): number {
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

/** Records that the peer has everything before `upTo`. Returns false if that is no news. */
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
  // The last of them mostly holds the others.
  return flights.reduceRight((all, flight) => (flight.upTo <= upTo ? joinContexts(all, flight.after) : all), seen)
}
