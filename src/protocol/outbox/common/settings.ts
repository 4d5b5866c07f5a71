/**
 * The settings of the outbox protocol, and the interfaces of its lazy modules. A *plain client* has its server as its
 * only peer.
 *
 * A *follower* keeps its changes as outbox *entries* until an *authority* (a server) has decided about them. An *edge*
 * is a server that is itself a follower.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import type { Delta, Replica, Seed } from '../../../replica/replica'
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
import type { ClassMessage } from '../../wire/node-message'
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

/** The arguments for sending a peer the eventual or the causal entries. */
export interface Outbound extends Omit<Inbound, 'from'> {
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
  readonly sendParts: Step<[to: string, due: readonly DataClass[]]>
  beforeResend(outbound: Outbound): void
  receiveConfirmed(outbound: Outbound, body: BodyOf<'confirmed'>): void
}

export interface Serving {
  readonly uploading: Uploading
  readonly meet: Step<[peer: string, isAsking: boolean]>
  readonly arrangeAll: Step<[name?: string]>
  readonly termsOf: Step<[name: string], Terms>
  readonly route: Step<[contact: Contact, message: ClassMessage | OutboxMessage]>
  readonly receiveFromFollower: Step<[from: string, body: Body]>
  readonly openMutual: Step<[from: string, verdicts: Verdicts]>
  publishVoids(context: StepContext, of: DataClass, dots: CausalContext): void
  endFollower(context: StepContext, settings: ClassSettings): void
  readonly submitToAll: Step<[]>
  mustWait(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean
  needsDecided(context: StepContext, name: string, of: DataClass, dots: CausalContext): boolean
  readonly timerOut: Step<[name: TimerName]>
  readonly followUp: Step<[], boolean>
  readonly watchSaved: Step<[before: OfNode]>
  readonly tendNeighbors: Step<[before: OfNode]>
}

export interface Deciding {
  receiveChanges(inbound: Inbound, message: MessageOf<'changes'>): void
  receiveSubmit(inbound: Inbound, submit: Submit): void
  receiveRepair(inbound: Inbound, repair: Repair): void
  takeFields(inbound: Inbound, offer: Offer): boolean
  checkAtEdge(inbound: Inbound, shown: Replica<AnyCrdt>, entry: Entry, isAfterVeto: boolean): Entry | undefined
  readonly releaseVoids: Step<[of: DataClass, saved: CausalContext]>
  readonly resumeAuthority: Step<[of: DataClass, previous: NodeState]>
  readonly resumeRepairs: Step<[]>
  readonly compareWith: Step<[name: string]>
  readonly receiveFromEqual: Step<[from: string, body: Body]>
  readonly receiveNotice: Step<[notice: Notice]>
  readonly advanceHolds: Step<[of: DataClass], boolean>
  readonly repeatHolds: Step<[]>
  readonly stopAwaitingAuthors: (context: StepContext) => void
  requestHolds(inbound: Inbound, entries: readonly Entry[]): void
  mustAwaitAuthor(inbound: Inbound, problem: Problem): boolean
  awaitAuthor(inbound: Inbound): void
  fillEntries(inbound: Inbound, entries: readonly Entry[]): void
}

export interface Settling {
  readonly settleOutbox: Step<[of: DataClass, base?: Base]>
  readonly dropEntry: Step<[from: string, drop: BodyOf<'drop'>]>
  readonly repairOrReset: Step<[from: string, verdicts: Verdicts]>
  readonly finishReset: Step<[of: DataClass, upstream: string]>
  readonly restartSync: Step<[]>
  settleAll(
    type: AnyCrdt,
    base: Delta<AnyCrdt>,
    voids: CausalContext,
    entries: readonly Entry[],
    privateMaps: readonly string[],
  ): readonly Entry[]
  readonly compareTakenOver: Step<
    [of: DataClass, previous: NodeState],
    readonly [Outbox, Outbox, Replica<AnyCrdt> | undefined]
  >
}

export interface Problem extends Rejection {
  /** The fields that the refusing rule has read. With other content there, it might allow the change. */
  readonly reads?: readonly string[]
}
