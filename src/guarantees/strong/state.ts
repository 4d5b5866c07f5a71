/**
 * What a node remembers of strong data: its acceptors, and the operations that it runs for others and itself.
 */

import type { OperationId } from '../../core/base/operation-id'
import type { Outcome } from '../../core/base/outcome'
import type { OrderedMap } from '../../core/collections/ordered-map'
import type { ChangeFilter } from '../../node/change-filter'
import type { AskName } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import type { AcceptorState } from '../../quorum/protocols/acceptor'
import type { Ballot } from '../../quorum/protocols/ballot'
import type { CasAnswer, CasHint, CasOperation } from '../../quorum/protocols/cas-operation'
import type { CasState } from '../../quorum/protocols/cas-state'
import type { TypedField } from '../membership/field-types'
import type { RowsAsk, StrongRequest } from './messages'
import type { RegisterValue } from './register-value'
import type { RowCall, RowCopy, RowQueue } from './row-state'

/** What strong data are made of. */
export interface StrongSettings {
  readonly keys: readonly string[]
  readonly fields: readonly (TypedField & { readonly key: string })[]
  readonly operationsMax: number
  /** True if connections lose and repeat nothing. */
  readonly isReliable?: boolean
  /** Decides about changes by peers that have no vote; undefined where everything is allowed. */
  readonly changeFilter: ChangeFilter | undefined
  /** Throws while that code is not loaded. Only a member with clients needs it. */
  readonly rowServer: () => RowServer
}

/** The code of `row-server.ts`. */
export interface RowServer {
  receiveRowsAsk(context: StrongContext, settings: StrongSettings, from: string, ask: RowsAsk): void
  batchEnded(context: StrongContext, settings: StrongSettings, ended: Ended): void
  lookAtRows(context: StrongContext, settings: StrongSettings, key: string): void
  leaveRows(context: StrongContext, settings: StrongSettings, peer: string, attempt?: number): void
}

/** What an acceptor of strong data must never forget. */
export type StrongAcceptor = AcceptorState<CasState<RegisterValue>>

/** The strong data of a node. */
export interface StrongState {
  /** The acceptors by key, those that were asked at least once. */
  readonly acceptors: OrderedMap<StrongAcceptor>
  /** Keys whose record is damaged: what was promised there is forgotten, so this node has no vote on them. */
  readonly lost: readonly string[]
  /** Operations that have ended in this step. */
  readonly ended: readonly Ended[]
  /** At most one operation a key, so that a writer's operations are begun one after another. */
  readonly running: readonly RunningOperation[]
  readonly waiting: readonly WaitingOperation[]
  /** What the last operation of a key left for the next. */
  readonly hints: OrderedMap<CasHint<RegisterValue>>
  /**
   * A member that carries out what this node does to strong data, which has no vote; undefined until one has offered
   * it.
   */
  readonly proxy: string | undefined
  /** A change of members that this node carries out. */
  readonly move: Move | undefined
  /** The peers without a vote that use a register through this member, by key. */
  readonly queues: OrderedMap<ClientQueue>
  /** What was passed on to other members for peers, by operation and attempt. */
  readonly relays: ReadonlyMap<string, Relay>
  readonly isRelayTimed: boolean
  /** Members that were silent, and until when nothing is passed on to them. */
  readonly avoided: ReadonlyMap<string, number>
  readonly rows: RowsState
}

/** What makes maps and sets cost per key. */
export interface RowsState {
  /** What is on disk of each register. */
  readonly saved: OrderedMap<SavedRegister>
  /** For each member and register, the last accept that was repeated because the member lacked its base. */
  readonly caughtUp: OrderedMap<Ballot>
  /** On a member: the clients that wait, by register. */
  readonly queues: OrderedMap<RowQueue>
  /** On a client: its operations under way, one per register, and what it knows of each register. */
  readonly calls: readonly RowCall[]
  readonly copies: OrderedMap<RowCopy>
}

/** What is on disk of a register. */
export interface SavedRegister {
  readonly wholeBytes: number
  /** The number of differences that count, and their bytes. */
  readonly count: number
  readonly diffBytes: number
  /** The largest number of any record, or -1. A crash may have left differences that the whole record replaces. */
  readonly top: number
}

export function setRows(context: StrongContext, parts: Partial<RowsState>): void {
  const { saved, caughtUp, queues, calls, copies } = context.strong.rows
  context.strong = strongWith(context.strong, {
    rows: Object.assign({ saved, caughtUp, queues, calls, copies }, parts),
  })
}

/** An ask of a peer that another member answers. */
export interface Relay {
  readonly from: string
  readonly to: string
  /** As it was asked last. */
  readonly name: AskName
  readonly isRead: boolean
  readonly isAnswered: boolean
  readonly sinceMs: number
  /** How often the timer has found it without an answer. */
  readonly looks: number
  /** The state that the peer was given to build on, and for which call. Kept where changes are filtered. */
  readonly given: { readonly call: number; readonly state: CasState<RegisterValue> } | undefined
}

/** Strong data with some parts changed. Written out, since a spread takes ten times as long. */
export function strongWith(strong: StrongState, parts: Partial<StrongState>): StrongState {
  const { acceptors, lost, ended, running, waiting, hints, proxy, move, queues, relays, isRelayTimed, avoided, rows } =
    strong
  return Object.assign(
    { acceptors, lost, ended, running, waiting, hints, proxy, move, queues, relays, isRelayTimed, avoided, rows },
    parts,
  )
}

/** What is done to a register: for a client, or as a part of a change of members. */
export type StrongWork =
  | StrongRequest
  | RoundWork
  | BatchWork
  /** Keeps other operations from starting once it is held. It never runs (`direct.ts`). */
  | { readonly kind: 'claim'; readonly isHeld: boolean }
  /** Carries a register over to the next members, by a read in the joint epoch. */
  | { readonly kind: 'transfer' }
  /** Starts a joint epoch with the same members, so that this member catches up. */
  | { readonly kind: 'renew' }
  /** Ends this joint epoch, for which this was carried over, and no later one. */
  | { readonly kind: 'settle'; readonly epoch: number; readonly carried: readonly string[] }

/**
 * One round for many: the state that they have made of the one before, and those who want to know what is agreed on.
 */
export interface RoundWork {
  readonly kind: 'round'
  /** The state that `next` was made of. Without them the round only looks. */
  readonly base: CasState<RegisterValue> | undefined
  readonly next: CasState<RegisterValue> | undefined
  readonly made: readonly QueuedClient[]
  readonly readers: readonly QueuedClient[]
}

/** One round for the clients of maps and sets (`row-server.ts`). It was queued in `epoch`. */
export interface BatchWork {
  readonly kind: 'batch'
  readonly prepared: (found: CasState<RegisterValue>) => CasState<RegisterValue>
  readonly epoch: number
}

/** A peer without a vote that waits for an answer. */
export interface QueuedClient {
  readonly from: string
  /** The member that has passed it on. */
  readonly via: string | undefined
  readonly name: AskName
  /** Whether there is no change of it that would be in the register. */
  readonly isRead: boolean
  /**
   * Whether its program asks all members at once, and needs a majority of them: then these cannot lead one after
   * another.
   */
  readonly asksAll: boolean
  /** When it came, or has got its turn. */
  readonly sinceMs: number
}

/** What a peer has made of the last state that it knows. */
export interface EarlyChange extends QueuedClient {
  readonly asked: CasState<RegisterValue>
}

/** A peer that has not answered within its turn. */
export interface SlowClient {
  /** When that turn began. */
  readonly sinceMs: number
  /** How long it took to answer; undefined while it has not. */
  readonly tookMs: number | undefined
}

/** Peers that use a register through this member. */
export interface ClientQueue {
  /** Those who want to change it, in the order in which they get their turn. */
  readonly waiting: readonly QueuedClient[]
  /** Whose turn it is. */
  readonly holder: QueuedClient | undefined
  /** Whose turn it was when the timer ran out last. */
  readonly seen: QueuedClient | undefined
  /**
   * What the next round begins with, and what `made` has made of it: the state that the next change builds on.
   * Undefined until a round has looked.
   */
  readonly base: CasState<RegisterValue> | undefined
  readonly newest: CasState<RegisterValue> | undefined
  /** Those whose changes are for the next round. */
  readonly made: readonly QueuedClient[]
  /** Changes that were made without a turn, to be compared with the newest state once a round has looked. */
  readonly early: readonly EarlyChange[]
  /** Those who are told what the next round finds. */
  readonly readers: readonly QueuedClient[]
  /** Whose change must be made again: they go before others. */
  readonly again: readonly string[]
  /** How long turns have taken lately, on average. */
  readonly tookMs: number
  /** Those whose turn was over before they had answered. */
  readonly slow: ReadonlyMap<string, SlowClient>
  /** Another member that changes the register for its own clients: since when, and when it did so last. */
  readonly other: { readonly name: string; readonly sinceMs: number; readonly lastMs: number } | undefined
  /** The member whose queue the operations of this one join, and until when (`leader.ts`). */
  readonly leader: { readonly name: string; readonly untilMs: number } | undefined
  /** When the timer fired last. */
  readonly lookedMs: number
  /** Whether the timer runs that looks after them. */
  readonly isTimed: boolean
}

/** An operation that waits for its turn. */
export interface WaitingOperation {
  readonly id: OperationId
  readonly key: string
  readonly work: StrongWork
  /** Whether it may have been tried before. */
  readonly isRetry: boolean
}

/** A running operation. */
export interface RunningOperation extends WaitingOperation {
  readonly attempt: number
  readonly operation: CasOperation<RegisterValue, unknown>
  readonly state: CasOperation<RegisterValue, unknown>['initial']
  /** The epoch in which it asks. */
  readonly epoch: number
  /** The members that are asked one after another to carry it out; undefined when all are asked for their votes. */
  readonly proxies: readonly string[] | undefined
  readonly patience: Patience
}

/** How long a running operation has waited, and for whom (`patience.ts`). */
export interface Patience {
  /** The one of its `proxies` that it asks now. */
  readonly proxy: string | undefined
  /** Counts the timeouts since its last answer. */
  readonly misses: number
  /** The time of its start, or of its last answer. */
  readonly heardMs: number
}

/** How far a change of members is. */
export interface Move {
  /** The joint epoch that is to be left. */
  readonly epoch: number
  /** The keys that are still to be carried over. */
  readonly left: readonly string[]
  /** Those that were. */
  readonly carried: readonly string[]
  /** Whoever asked for it; nobody when it is taken up from another node. */
  readonly clients: readonly WaitingOperation[]
}

/** An operation that is over. */
export interface Ended {
  readonly run: RunningOperation
  readonly outcome: Outcome<CasAnswer<RegisterValue, unknown>>
  /** The member that has taken the lead, if a round ends for that. */
  readonly leader?: string
}

/** What the part adds to the state of a node. */
export interface WithStrong {
  strong: StrongState
}

export type StrongContext = StepContext & WithStrong
