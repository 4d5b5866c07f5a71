/**
 * Tracks what was sent to one session of a peer: the acknowledged position in the outbox, and the messages in flight.
 *
 * Positions only grow while both sessions last. So a late acknowledgement is still true, and none of this is stored on disk.
 */
import type { CausalContext } from '../../core/clock/causal-context'
import type { SyncSession } from './sync-message'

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
  /** True while the peer gets broadcasts. Then `next`, `at` and `flights` keep the values that they had when it joined. */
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

/** Returns the stream to a session that has everything before `base`. */
export function outStream(life: SyncSession, base: number): OutStream {
  return {
    life,
    base,
    next: base,
    at: 0,
    isInStep: false,
    flights: [],
    retries: 0,
    sinceMs: 0,
    sentMs: never,
    singlyUpTo: 0,
    isStopped: false,
    isSlow: false,
  }
}

const never = Number.NEGATIVE_INFINITY

/** The stream with some parts changed. Written out, so that all share a hidden class. */
export function streamWith(stream: OutStream, parts: Partial<OutStream>): OutStream {
  const { life, base, next, at, isInStep, flights, retries, sinceMs, sentMs, singlyUpTo, isStopped, isSlow } = stream
  return Object.assign(
    { life, base, next, at, isInStep, flights, retries, sinceMs, sentMs, singlyUpTo, isStopped, isSlow },
    parts,
  )
}

/** Returns the number of unacknowledged bytes. */
export function bytesInFlight({ flights }: OutStream): number {
  return flights.reduce((sum, flight) => sum + flight.bytes, 0)
}

/** The stream after a message was sent. */
export function sent(stream: OutStream, flight: Flight, nowMs: number): OutStream {
  const { flights, sinceMs } = stream
  const since = flights.length === 0 ? nowMs : sinceMs
  return streamWith(stream, {
    next: flight.upTo,
    at: flight.upTo,
    flights: [...flights, flight],
    sinceMs: since,
    sentMs: nowMs,
    isStopped: false,
  })
}

/** The stream when the peer is known to have all before `upTo`; the same when that is no news. */
export function acknowledged(stream: OutStream, upTo: number, nowMs: number): OutStream {
  if (upTo <= stream.base) return stream
  const flights = stream.flights.filter(flight => flight.upTo > upTo)
  const next = Math.max(stream.next, upTo)
  return streamWith(stream, { base: upTo, next, flights, retries: 0, sinceMs: nowMs, isStopped: false })
}

/** Forgets the messages in flight, so that they are resent as one. */
export function rewound(stream: OutStream): OutStream {
  return streamWith(stream, { next: stream.base, flights: [], retries: stream.retries + 1 })
}

/** The stream after a peer has rejected something before `upTo`, which is sent again delta by delta. */
export function sentSingly(stream: OutStream, upTo: number): OutStream {
  return streamWith(stream, { next: stream.base, flights: [], retries: 0, singlyUpTo: upTo, isStopped: false })
}

/** The stream after a peer has rejected the next delta. */
export function stopped(stream: OutStream): OutStream {
  return streamWith(sentSingly(stream, 0), { isStopped: true })
}

/** Returns the shared stream at a later position, with no peer in step. */
export function skippedTo({ sentMs }: SharedStream, end: number): SharedStream {
  return { next: end, flights: [], first: end, sentMs }
}
