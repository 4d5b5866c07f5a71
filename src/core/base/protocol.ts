/**
 * Pure state machines, and the events and effects of a node's protocol.
 *
 * A protocol creates one machine per node. The runtime or the simulator turns messages, timers, disk results and
 * requests into events, and executes the effects in order. Each event carries two clocks and a random number. No event
 * reports reachability: a protocol infers it from replies.
 */

import type { OperationId, Outcome } from './outcome'

// All input arrives in events, and all output is returned as effects. So steps can be replayed, and production runs the
// same code as the simulator.

/** The result of a step: the next state, and the effects to execute in order. */
export interface Step<State, Effect> {
  readonly state: State
  readonly effects: readonly Effect[]
}

/** A state machine. `step` is pure and never throws: it ignores events that do not apply. */
export interface Machine<State, Event, Effect> {
  readonly initial: State
  readonly step: (state: State, event: Event) => Step<State, Effect>
}

/**
 * Runs a machine over a sequence of events, and returns the final state and all effects.
 *
 * @example
 * ```ts
 * import { type Machine, runMachine } from 'meldkit/quorum'
 *
 * const doorbell: Machine<number, 'ring', string> = {
 *   initial: 0,
 *   step: rings => ({ state: rings + 1, effects: rings === 0 ? ['open'] : [] }),
 * }
 * runMachine(doorbell, ['ring', 'ring']) // => { state: 2, effects: ['open'] }
 * ```
 */
export function runMachine<State, Event, Effect>(
  machine: Machine<State, Event, Effect>,
  events: Iterable<Event>,
  from: State = machine.initial,
): Step<State, Effect> {
  let state = from
  const effects: Effect[] = []
  for (const event of events) {
    const step = machine.step(state, event)
    state = step.state
    for (const effect of step.effects) effects.push(effect)
  }
  return { state, effects }
}

/** The clock readings and the random number that every event carries. */
export interface Moment {
  /** The node's wall clock, in whole milliseconds. It may be skewed, stop, or jump in either direction. */
  readonly wallMs: number
  /** A monotonic clock, in whole milliseconds since an arbitrary point before the start. It may run fast or slow. */
  readonly monotonicMs: number
  /** An unpredictable integer from 0 to 2^32 - 1. Use `randomFrom(random)` for more numbers. */
  readonly random: number
}

/** An input to a node's state machine. */
export type ProtocolEvent<Message, Request, Stored> = Moment &
  (
    | {
        /** The node starts or restarts. Only its records survive a restart. */
        readonly kind: 'start'
        readonly members: readonly string[]
        /** The epoch of the member list. Messages from an earlier epoch may still arrive. */
        readonly epoch: number
        /** The records on disk, by key. */
        readonly records: ReadonlyMap<string, Stored>
        /** The keys of records whose last write is corrupt. `records` has their previous value, if any. */
        readonly damaged: readonly string[]
      }
    | { readonly kind: 'message'; readonly from: string; readonly message: Message }
    /** A timer has fired. `detail` comes from the effect that set it. */
    | { readonly kind: 'timer'; readonly timer: string; readonly detail?: unknown }
    /** A client request. A retry has the id of the first attempt, and may arrive before it or at another node. */
    | {
        readonly kind: 'request'
        readonly operation: OperationId
        readonly request: Request
        readonly isRetry?: boolean
      }
    /** The write with this token and all earlier writes are durable. */
    | { readonly kind: 'persisted'; readonly token: number }
    /** The member list has changed. */
    | { readonly kind: 'members'; readonly members: readonly string[]; readonly epoch: number }
  )

/** An action that a node's state machine requests. */
export type ProtocolEffect<Message, Reply, Stored> =
  /** Sends a message. It may be lost, duplicated, delayed or reordered. */
  | { readonly kind: 'send'; readonly to: string; readonly message: Message }
  /** Sets a timer, replacing one with the same name. The timer event includes `detail`. */
  | { readonly kind: 'timer'; readonly timer: string; readonly afterMs: number; readonly detail?: unknown }
  | { readonly kind: 'cancel'; readonly timer: string }
  /** Writes a record, or deletes it if `value` is undefined. `persisted` events confirm writes in order. */
  | { readonly kind: 'persist'; readonly token: number; readonly key: string; readonly value: Stored | undefined }
  | { readonly kind: 'reply'; readonly operation: OperationId; readonly outcome: Outcome<Reply> }
  /** Reports that a rare case was reached. Simulations count these notes. */
  | { readonly kind: 'note'; readonly note: string }

/** The identity of a node. */
export interface Self {
  /** The node's name. It stays the same across restarts and is never reused for another node. */
  readonly id: string
}

/** A pure function that creates the state machine of a node. */
export type Protocol<State, Message = unknown, Request = unknown, Reply = unknown, Stored = unknown> = (
  self: Self,
) => Machine<State, ProtocolEvent<Message, Request, Stored>, ProtocolEffect<Message, Reply, Stored>>

/**
 * A storage reports this key, as a record or as damaged, if it has lost an unknown set of writes. The node deletes it.
 */
export const lostWrites = 'recovery/lost-writes'
