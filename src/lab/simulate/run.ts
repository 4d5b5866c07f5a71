/** The result of one schedule: its history, counts, problem and optional trace. */
import type { History } from '../check/history'
import type { Verdict } from '../check/verdict'
import type { FaultKind } from './fault'
import type { Schedule } from './schedule'

/** The result of running one schedule. */
export interface Run {
  readonly scenario: string
  readonly schedule: Schedule
  readonly history: History
  /** The number of events that nodes handled. */
  readonly steps: number
  /** The number of messages sent. */
  readonly messages: number
  /** The duration of the run, in virtual microseconds. */
  readonly endUs: number
  /** The number of times that each kind of fault took effect. */
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>
  /**
   * The number of times that the protocol emitted each `note` effect. The simulator adds `buffer full`, `inbox full`
   * and `progress checked`.
   */
  readonly notes: Readonly<Record<string, number>>
  /** The problem found, if any. */
  readonly problem?: Problem
  /** Every step of the run. Empty without `{ trace: true }`. */
  readonly trace: readonly TraceEntry[]
  /** A 53-bit hash of the trace, or 0 without `{ trace: true }`. */
  readonly hash: number
}

/** A failure in a run. */
export interface Problem {
  /**
   * The kind of failure:
   *
   * - `check`: the history violates the guarantee, or lacks `progress`.
   * - `always`: an invariant was broken.
   * - `settle`: after the faults stopped, the nodes did not settle or did not reply in time.
   * - `throw`: a step threw.
   * - `corruption`: `wire.decode` accepted corrupted bytes.
   * - `unknown`: the checker reached its limit.
   */
  readonly kind: 'check' | 'always' | 'settle' | 'throw' | 'corruption' | 'unknown'
  /** A readable description. */
  readonly text: string
  /** The step after which the problem was detected. */
  readonly step: number
  readonly verdict?: Verdict
}

/** One event in a trace. `node` is absent for events that concern only the network or the clients. */
export type TraceEntry = {
  readonly step: number
  readonly atUs: number
  readonly node?: string
} /** `message` numbers the messages of the run from 1, to match deliveries with sends. */ & (
  | { readonly kind: 'send'; readonly to: string; readonly message: number; readonly text: string }
  | { readonly kind: 'deliver'; readonly from: string; readonly message: number; readonly text: string }
  /** A message, or one copy of it, was dropped. */
  | { readonly kind: 'drop'; readonly from: string; readonly message: number; readonly why: string }
  | { readonly kind: 'timer'; readonly timer: string }
  /** A client sends or retries a request. `asked` marks its arrival at the node, and `answer` the node's reply. */
  | {
      readonly kind: 'request'
      readonly client: string
      readonly to: string
      readonly operation: string
      readonly text: string
    }
  | { readonly kind: 'asked' | 'answer'; readonly operation: string }
  /** The reply reaches the client. */
  | { readonly kind: 'reply'; readonly client: string; readonly operation: string; readonly text: string }
  | { readonly kind: 'persist' | 'persisted'; readonly token: number; readonly text: string }
  /** A fault starts on `nodes`. `untilUs` is its end, if it has a duration. */
  | {
      readonly kind: 'fault'
      readonly fault: FaultKind
      readonly text: string
      readonly nodes: readonly string[]
      readonly untilUs?: number
    }
  | { readonly kind: 'start'; readonly text: string }
  | { readonly kind: 'stop'; readonly text: string }
  | { readonly kind: 'members'; readonly members: readonly string[] }
  | { readonly kind: 'note'; readonly note: string }
  /** All faults have stopped. */
  | { readonly kind: 'calm' }
  | { readonly kind: 'problem'; readonly text: string }
)
