/**
 * One step of a node while it goes on: what is known so far, and the effects so far. Alive during one call of `step` only.
 */
import type { Outcome } from '../base/outcome'
import type { Moment } from '../base/protocol'
import type { CausalContext } from '../clock/causal-context'
import type { AnyCrdt } from '../crdt/contract'
import type { CasAnswer } from '../quorum/cas-operation'
import type { Delta } from '../replica/replica'
import type { Rejected } from '../sync/rejection'
import type { ClassState } from './class-state'
import type { Members } from './members'
import type { NodeEffect } from './node-event'
import type { DataClass, NodeMessage } from './node-message'
import type { NodeState } from './node-state'
import type { PartialState } from './partial-state'
import type { QuorumDataState } from './quorum-data-state'
import type { RegisterValue } from './register-value'
import { clockAt, type SteadyClock } from './steady-clock'
import type { RunningOperation, StrongState } from './strong-state'
import type { WeakState } from './weak-state'

/** An operation that is over. */
export interface Ended {
  readonly run: RunningOperation
  readonly outcome: Outcome<CasAnswer<RegisterValue, unknown>>
  /** The member that has taken the lead, if a round ends for that. */
  readonly leader?: string
}

/** What a class of data has gained. */
export interface Gained {
  readonly of: DataClass
  readonly delta: Delta<AnyCrdt>
}

/** A class that has taken the copy of a peer. */
export interface Taken {
  readonly of: DataClass
  /** The fields that are not in it, if they may be others than before. */
  readonly without: readonly string[] | undefined
}

/** A step in progress; the only mutable thing of a node. */
export interface Turn {
  readonly self: string
  moment: Moment
  readonly effects: NodeEffect[]
  /** Messages to the node itself, which do not leave it. */
  readonly local: NodeMessage[]
  /** Operations on strong data that have ended, with what came of them. */
  readonly ended: Ended[]
  /** Changes of this node that peers have rejected. */
  readonly rejected: { readonly of: DataClass; readonly told: Rejected }[]
  /** Quorum data that were carried over to the next members. */
  readonly carried: string[]
  /** What classes have gained that have partial copies. */
  readonly gained: Gained[]
  /** Classes whose replica was replaced by the copy of a peer. */
  readonly taken: Taken[]
  /** Whether the members became others in this step. */
  isMembersNew: boolean
  life: number
  clock: SteadyClock
  eventual: ClassState<AnyCrdt>
  causal: ClassState<AnyCrdt>
  ages: NodeState['ages']
  past: CausalContext
  strong: StrongState
  weak: WeakState
  quorum: QuorumDataState
  partial: PartialState
  handover: NodeState['handover']
  members: Members
  isRemoved: boolean
  isCompacting: boolean
  token: number
  saved: number
  damaged: readonly string[]
  kept: readonly string[]
}

/** Begins a step. */
export function beginTurn(self: string, state: NodeState, { wallMs, monotonicMs, random }: Moment): Turn {
  const {
    life,
    aheadMs,
    clock: before,
    eventual,
    causal,
    ages,
    past,
    strong,
    quorum,
    weak,
    partial,
    handover,
    members,
    isRemoved,
    isCompacting,
    token,
    saved,
    damaged,
    kept,
  } = state
  const moment = { wallMs, monotonicMs, random }
  const clock = life === 0 ? before : clockAt(before, aheadMs, moment)
  return { self, moment, effects: [], local: [], ended: [], rejected: [], carried: [], gained: [], taken: [], isMembersNew: false, life, clock, eventual, causal, ages, past, strong, quorum, weak, partial, handover, members, isRemoved, isCompacting, token, saved, damaged, kept } // biome-ignore format: one line
}

/** What is known when the step ends. */
export function stateOf(turn: Turn): NodeState {
  const {
    self,
    moment,
    life,
    clock,
    eventual,
    causal,
    ages,
    past,
    strong,
    quorum,
    weak,
    partial,
    handover,
    members,
    isRemoved,
    isCompacting,
    token,
    saved,
    damaged,
    kept,
  } = turn
  return {
    self,
    life,
    aheadMs: moment.wallMs - moment.monotonicMs,
    clock,
    eventual,
    causal,
    ages,
    past,
    strong,
    quorum,
    weak,
    partial,
    handover,
    members,
    isRemoved,
    isCompacting,
    token,
    saved,
    damaged,
    kept,
  }
}

/** The number of a life that begins now: 51 bits, so two with one number would need an equal draw in an equal millisecond of a 9-minute cycle. */
export function lifeIn({ monotonicMs, random }: Moment): number {
  return (monotonicMs % 524_288) * 4_294_967_296 + random + 1
}

/** Sends a message; what a node says to itself it hears in the same step. */
export function send(turn: Turn, to: string, message: NodeMessage): void {
  if (to === turn.self) turn.local.push(message)
  else turn.effects.push({ kind: 'send', to, message })
}

/** Writes or deletes a record, and tells the token under which it is answered. */
export function persist(turn: Turn, key: string, value: Uint8Array | undefined): number {
  turn.effects.push({ kind: 'persist', token: ++turn.token, key, value })
  return turn.token
}

/** Tells that something rare was reached. */
export function note(turn: Turn, text: string): void {
  turn.effects.push({ kind: 'note', note: text })
}
