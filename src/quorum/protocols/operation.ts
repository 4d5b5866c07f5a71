/**
 * The two parts of every protocol in this folder: an operation as a state machine, and a replica as a pure function.
 *
 * An operation receives answers and timers, sends requests, and ends with an outcome. It shares no state, so any number
 * can run concurrently, on a node or in a browser. Transport and storage are left to the caller.
 */

import type { OperationId, Outcome } from '../../core/base/outcome'
import type { Machine, Moment } from '../../core/base/protocol'

/** An input to an `Operation`. */
export type OperationEvent<Answer> = Moment &
  (
    | { readonly kind: 'begin' }
    /**
     * A replica's answer to the request numbered `call`. It may be duplicated, late, or from a replica that was not
     * queried.
     */
    | { readonly kind: 'answer'; readonly from: string; readonly call: number; readonly answer: Answer }
    /**
     * A failed request. `isCertain` is true if it had no effect and never will, for example because it was never sent.
     */
    | { readonly kind: 'failure'; readonly from: string; readonly call: number; readonly isCertain: boolean }
    | { readonly kind: 'timer'; readonly timer: string }
    /** The caller has cancelled the operation. Requests that were already sent can still take effect. */
    | { readonly kind: 'abort' }
  )

/** Turns a refusal into a failure. It is not certain, since a duplicate of the request may have had an effect. */
export function failureOf<Answer>(event: Extract<OperationEvent<Answer>, { kind: 'answer' }>): OperationEvent<never> {
  const { from, call, wallMs, monotonicMs, random } = event
  return { kind: 'failure', from, call, isCertain: false, wallMs, monotonicMs, random }
}

/** An action that an `Operation` requests. `done` is always the last. */
export type OperationEffect<Ask, Value> =
  /** A request to one replica. Its answer must carry the same `call` number. */
  | { readonly kind: 'ask'; readonly to: string; readonly call: number; readonly ask: Ask }
  | { readonly kind: 'timer'; readonly timer: string; readonly afterMs: number }
  | { readonly kind: 'cancel'; readonly timer: string }
  | { readonly kind: 'done'; readonly outcome: Outcome<Value> }
  /** Reports a rare state, which simulations count. */
  | { readonly kind: 'note'; readonly note: string }

/** A quorum read or write as a pure state machine. To resume an `unknown` one, create it again with the same id. */
export interface Operation<State, Ask, Answer, Value>
  extends Machine<State, OperationEvent<Answer>, OperationEffect<Ask, Value>> {
  readonly id: OperationId
}

/** A replica's next state and its answer to a request. */
export interface Replied<State, Answer> {
  /** The next state, or the same reference if nothing changed. Persist a changed state before you send the answer. */
  readonly state: State
  readonly answer: Answer
}

/** A replica as an initial state and a pure function that answers requests. It never throws, and handles duplicates. */
export interface ReplicaFunction<State, Ask, Answer> {
  readonly initial: State
  readonly answer: (state: State, ask: Ask) => Replied<State, Answer>
}

/** An event without its time and random number, which the host adds. */
export type BareEvent<Answer> = WithoutMoment<OperationEvent<Answer>>
type WithoutMoment<Event> = Event extends unknown ? Omit<Event, keyof Moment> : never
