/**
 * The settings of the outbox protocol, and the interfaces of its lazy modules. A folder calls the ones above it only
 * through these interfaces. docs/internals/outbox.md explains the terms.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import type { Delta, Replica, Seed } from '../../../replica/replica'
import type { Sequences } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import type { DataClass } from '../../base/data-class'
import type { FieldSet } from '../../base/field-set'
import type { Ledger } from '../../base/ledger'
import type { ClassSettings } from '../../kernel/class-settings'
import type { OfNode } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Replicated } from '../../replicated/peers'
import type { Entry } from '../../state/entry'
import type { NodeState } from '../../state/node-state'
import type { Contact, TimerName, Topology } from '../../state/outbox-state'
import type { Outbox } from '../../state/pages'
import type { Rejection } from '../../sync/core/sync'
import type { MessageOf } from '../../sync/core/sync-message'
import type { ClassMessage, Omission } from '../../wire/node-message'
import type { Body, BodyOf, Notice, OutboxMessage, Repair, Submit, Terms } from '../../wire/outbox-messages'
import type { Offer } from './field-join'

/**
 * The code that a plain client does not need. A getter throws while its module is not loaded; the caller then repeats
 * the step.
 */
export interface OutboxCode {
  /** For every store but a plain client, whose only peer is its authority. */
  readonly serving: () => Serving
  /** For an authority or an edge. */
  readonly deciding: () => Deciding
  /** For a follower after a rejection, or after its authority lost data. */
  readonly settling: () => Settling
  /** For `deciding` and `settling`, if the data has a text, a list or a tree. */
  readonly sequences: Sequences
  /** For a plain client with a long outbox, or a long repair. */
  readonly uploading: () => Uploading
}

export interface OutboxSettings extends Replicated, OutboxCode {
  readonly options: Topology
}

/** The arguments for handling a peer's message about the eventual or the causal data. */
export interface Inbound {
  readonly context: StepContext
  readonly settings: OutboxSettings
  readonly from: string
  readonly of: DataClass
}

/** The same for work that no peer has asked for. */
export type ClassStep = Omit<Inbound, 'from'>

/** The arguments for sending a peer the eventual or the causal entries. */
export interface Outbound extends ClassStep {
  readonly to: string
}

/** The confirmed state on which the entries were made. */
export interface Base {
  readonly version: Delta<AnyCrdt>
  readonly ledger: Ledger
  readonly lacks: FieldSet
  /** The rejections that were already reported to the application. */
  readonly reported?: CausalContext
  /** The initial content that this state has, and its replacement lacks. */
  readonly lostSeeds?: readonly Seed[]
  /** The entries that depend on a change which this state has, and its replacement has rejected. */
  readonly vetoed?: CausalContext
}

type Step<More extends unknown[], Result = void> = (
  context: StepContext,
  settings: OutboxSettings,
  ...more: More
) => Result
type Verdicts = BodyOf<'answer'>['verdicts']

export interface Uploading {
  /** Sends a peer its waiting chunks, and the next portions of some classes. */
  readonly sendPortions: Step<[to: string, due: readonly DataClass[]]>
  /** Measures the line, and stops joining the present entries for an authority that has asked for them again. */
  beforeResend(outbound: Outbound): void
  /** Merges a portion from this store's own copy, because the server has accepted it unchanged. */
  receiveConfirmed(outbound: Outbound, body: BodyOf<'confirmed'>): void
}

export interface Serving {
  readonly uploading: Uploading

  // Roles and sources.
  /** Starts the handshake with a new peer that is not known to be this store's authority. */
  readonly meet: Step<[peer: string, isAsking: boolean]>
  /** Updates the role and all links. `name` is the peer that has just connected or sent `hello`. */
  readonly arrangeAll: Step<[name?: string]>
  /** Returns how a follower treats the differences between its confirmed state and that of a peer. */
  readonly termsOf: Step<[name: string], Terms>
  /** Merges the outbox into the replica, when the store stops being a follower. */
  endFollower(context: StepContext, settings: ClassSettings): void

  // Events.
  /** Handles a message by the roles of this store and of the sender. */
  readonly route: Step<[contact: Contact, message: ClassMessage | OutboxMessage]>
  readonly timerOut: Step<[name: TimerName]>
  /** Drops a message whose past writers this store does not have, and asks for it again. */
  readonly refusePast: Step<[from: string, message: ClassMessage | OutboxMessage, refused: readonly Omission[]]>
  /** Does one piece of the work that a step has left. Returns false if there is none. */
  readonly followUp: Step<[], boolean>

  // Followers of this store: `server/`.
  readonly receiveFromFollower: Step<[from: string, body: Body]>
  publishVoids(context: StepContext, of: DataClass, dots: CausalContext): void
  /** Runs after each step: sends or schedules `saved` reports. */
  readonly watchSaved: Step<[before: OfNode]>

  // Several sources and neighbors: `peers/` and `tabs/`.
  /** Opens the sync with a second server, or with a neighbor while neither reaches a server. */
  readonly openMutual: Step<[from: string, verdicts: Verdicts]>
  readonly submitToAll: Step<[]>
  /** Returns true if some entries may not go to a peer yet. */
  mustWait(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean
  /** Returns true if a neighbor needs some entries although they are accepted. */
  needsDecided(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean
  /** Runs after each step: checks the size of the outbox, and resumes waiting neighbors. */
  readonly tendNeighbors: Step<[before: OfNode]>
}

export interface Deciding extends Submits, Escalations, EqualServers, Repairs {}

/** The entry points of `server/`. One server that has lost no data needs only these. */
interface Submits {
  receiveSubmit(inbound: Inbound, submit: Submit): void
  /** Handles a short join, which arrives as a message of the sync protocol. */
  receiveChanges(inbound: Inbound, message: MessageOf<'changes'>): void
  /** Publishes the voids that a write has saved, and merges the changes that were parked behind them. */
  readonly releaseVoids: Step<[of: DataClass, saved: CausalContext]>
  /** Returns the entry if an edge allows it, its placeholder to ask for a void, or undefined to keep neither. */
  checkAtEdge(inbound: Inbound, shown: Replica<AnyCrdt>, entry: Entry, isAfterVeto: boolean): Entry | undefined
}

/**
 * All that `server/` calls in `peers/` and `repair/`: the entries that a server cannot decide alone. One server that
 * has lost no data decides all entries alone.
 */
export interface Escalations {
  /** Asks the other servers for holds on the rest of a submit, which is decided once they are granted. */
  requestHolds(inbound: Inbound, entries: readonly Entry[]): void
  /** Restores the lost content of entries that this server had accepted, and answers their sender. */
  fillEntries(inbound: Inbound, entries: readonly Entry[]): void
  /** Returns true if a failed entry must wait for a lost row, which its author may still restore. */
  mustAwaitAuthor(inbound: Inbound, problem: Problem): boolean
  /** Starts that wait. The sender is asked to resubmit when it ends. */
  awaitAuthor(inbound: Inbound): void
}

/** The entry points of `peers/`, for several authorities. */
interface EqualServers {
  /** Sends an equal server a summary of this one's state, which starts their sync. */
  readonly compareWith: Step<[name: string]>
  readonly receiveFromEqual: Step<[from: string, body: Body]>
  /** Handles voids and holds from the stream of a relay engine. */
  readonly receiveNotice: Step<[notice: Notice]>
  /** Decides one submit whose holds are granted, or grants one hold. Returns false if there is nothing to do. */
  readonly advanceHolds: Step<[of: DataClass], boolean>
  /** Resends the unanswered requests for holds. */
  readonly repeatHolds: Step<[]>
}

/** The entry points of `repair/`, for a server that has lost data. */
interface Repairs {
  receiveRepair(inbound: Inbound, repair: Repair): void
  /** Continues the repairs that were waiting. */
  readonly resumeRepairs: Step<[]>
  /** Starts the timer for kept repairs, if the other servers are in reach. */
  readonly watchKept: Step<[]>
  /** Applies the kept repairs that have waited long enough. */
  readonly resumeKept: Step<[]>
  /** Joins the state of the previous node instance with the stored one. */
  readonly resumeAuthority: Step<[of: DataClass, previous: NodeState]>
  /** Joins a neighbor's state field by field. Returns false if that would forget a removal, or exceed a limit. */
  takeFields(inbound: Inbound, offer: Offer): boolean
  /** Asks the senders whose wait for an author has timed out to resubmit. */
  readonly stopAwaitingAuthors: (context: StepContext) => void
}

export interface Settling {
  /** Replaces the void entries by their placeholders, and rebases the later ones. */
  readonly settleOutbox: Step<[of: DataClass, base?: Base]>
  /** Removes entries that a server has refused without a verdict. */
  readonly dropEntry: Step<[from: string, drop: BodyOf<'drop'>]>
  /** Does what the upstream's `answer` asks for, and follows it again. */
  readonly repairOrReset: Step<[from: string, verdicts: Verdicts]>
  /** Replaces confirmed state, once all of the upstream's has arrived. */
  readonly finishReset: Step<[of: DataClass, upstream: string]>
  /** Restarts a stalled sync. */
  readonly restartSync: Step<[]>
  /** Returns entries that were made on `base`, rebased past some voids. */
  settleAll(
    type: AnyCrdt,
    base: Delta<AnyCrdt>,
    voids: CausalContext,
    entries: readonly Entry[],
    privateMaps: readonly string[],
    sequences: Sequences,
  ): readonly Entry[]
  /** Reconciles a storage that a tab takes over with the tab's state in memory. */
  readonly compareTakenOver: Step<[of: DataClass, previous: NodeState], TakenOver>
}

/** The two sides of a takeover, once they have the same ledger. */
export interface TakenOver {
  /** The outbox of the storage. */
  readonly stored: Outbox
  /** The outbox of the tab. */
  readonly memory: Outbox
  /** The confirmed state to keep. It is set only if the two cannot be merged. */
  readonly winner?: Replica<AnyCrdt> | undefined
}

/** The reason why a server does not allow a change. */
export interface Problem extends Rejection {
  /** The fields that the refusing rule has read. With other content there, it might allow the change. */
  readonly reads?: readonly string[]
}
