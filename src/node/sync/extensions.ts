/**
 * The optional code of a sync machine, and the step context that carries it. This file has types only.
 *
 * A getter may throw while its module is not loaded. The caller then loads the module and repeats the step with the same state and event.
 * Only two kinds of step ask for a missing module: a timer, and a message that needs that module.
 * Other steps check `isLoaded` and leave the sending to the `batch` timer.
 */

import type { Moment } from '../../core/base/protocol'
import type { Delta, Replica } from '../../replica/replica'
import type { AnyCrdt, Schemas } from '../../types/contract'
import type { Room } from './decode-limit'
import type { Span } from './rejection'
import type { OutStream, SharedStream } from './stream'
import type { SyncOptions } from './sync'
import type { MessageOf, SyncMessage } from './sync-message'
import type { Next, Peer, SyncState } from './sync-state'
import type { FragmentTransfer, Lacking } from './transfer'

/** Gives the machine access to code that a small client does not need. */
export interface SyncExtensions {
  /** Returns `ranges` of `ranges/ranges.ts`. */
  ranges(): RangesExtension
  /** Returns `fragments` of `fragments/fragments.ts`. */
  fragments(): FragmentsExtension
  /** Returns `sending` of `sending.ts`. */
  sending(): SendingExtension
  /** Returns `rejections` of `rejections.ts`. */
  rejections(): RejectionsExtension
  /** Returns `receiveAnyOrder` of `receive-early.ts`. */
  anyOrder(): Receive<'changes'>
  /** Returns true if the getter of this name will not throw, now or later. */
  isLoaded(name: ExtensionName): boolean
}

/** The name of a getter whose code may send. */
export type ExtensionName = Exclude<keyof SyncExtensions, 'isLoaded' | 'rejections' | 'anyOrder'>

/** Sends data to peers (`send.ts`), and resends it (`retries.ts`). */
export interface SendingExtension {
  sendToAll<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number, isBatch: boolean): Next<T>
  sendTo<T extends AnyCrdt>(
    context: Context<T>,
    state: SyncState<T>,
    name: string,
    nowMs: number,
    isBatch: boolean,
  ): Next<T>
  sendOrBatch<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, name: string, nowMs: number): Next<T>
  tick<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T>
  readonly broadcast: BroadcastExtension
}

/** Finds the difference to a peer by comparing fingerprints. */
export interface RangesExtension {
  /** Starts a comparison, or repeats the last query of a running one. */
  readonly compare: Send
  readonly receive: Receive<'ask' | 'answer'>
  /** Handles the `warm` timer, which computes fingerprints. */
  warm<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>): Next<T>
}

/** Transfers large states and deltas in fragments. */
export interface FragmentsExtension {
  /** Starts a transfer, by default of the whole state. */
  readonly begin: Send<[lacking?: Lacking]>
  /** Repeats the first unacknowledged fragment. */
  readonly resend: Send<[transfer: FragmentTransfer]>
  readonly receive: Receive<'fragment' | 'part' | 'had' | 'had part'>
}

/** Shares messages among the clients of a server. A stream with `isInStep` proves that this module is loaded. */
export interface BroadcastExtension {
  /** Sends one message to all peers that are in step. */
  send<T extends AnyCrdt>(context: Context<T>, state: SyncState<T>, nowMs: number): Next<T>
  /** Sends the shared snapshot to an empty client. */
  readonly sendSnapshot: Send
  /** Applies an acknowledgement that leaves its sender in step. Returns undefined for any other. */
  receiveAck<T extends AnyCrdt>(
    state: SyncState<T>,
    name: string,
    ack: MessageOf<'ack'>,
    nowMs: number,
  ): SyncState<T> | undefined
  /** Returns a stream that tracks its own messages in flight again. */
  detach(out: OutStream, shared: SharedStream, windowBytes: number): OutStream
  /** Returns the send time of the oldest unacknowledged message, if there is one. */
  waitingSince(out: OutStream, shared: SharedStream): number | undefined
}

/** Both sides of a rejection. */
export interface RejectionsExtension {
  /** Returns the reason not to join a valid delta, or undefined to accept it. */
  filterChange<T extends AnyCrdt>(
    context: Context<T>,
    state: SyncState<T>,
    from: string,
    delta: Delta<T>,
    after: Replica<T>,
  ): Filtered | undefined
  readonly receiveRejection: Receive<'rejected'>
}

/** The content of a `rejected` message. */
export type RejectionBody = Omit<MessageOf<'rejected'>, 'kind' | 'session' | 'by'>

/** The reason why a delta is not joined. */
export type Filtered =
  /** The peer is to be told why. */
  | { readonly kind: 'rejected'; readonly answer: RejectionBody }
  /** It will be sent again: nothing is known yet that decides, or what it rests on is not here. */
  | { readonly kind: 'later'; readonly note: string }
  | { readonly kind: 'refused'; readonly reason: string }

type Send<More extends unknown[] = []> = <T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  peer: Peer,
  out: OutStream,
  nowMs: number,
  ...more: More
) => Next<T>

type Receive<Kind extends SyncMessage['kind']> = <T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  name: string,
  message: MessageOf<Kind>,
  moment: Moment,
) => Next<T>

/** The step context: the options with their defaults, the extensions, and facts about the message being applied. */
export interface Context<T extends AnyCrdt> extends Required<Omit<SyncOptions<T>, 'canApply' | 'judge' | 'fits'>> {
  readonly canApply: SyncOptions<T>['canApply']
  readonly judge: SyncOptions<T>['judge']
  readonly fits: SyncOptions<T>['fits']
  readonly extensions: SyncExtensions
  /** True in the `batch` timer, which may call the getter of a missing extension. */
  readonly mayLoad: boolean
  /** The bytes of memory that the node's other data takes. */
  readonly elsewhere: number
  /** The memory left for the message. */
  readonly room: Room | undefined
  /** Reads the message, if its sender has another schema. */
  readonly schemas: Schemas | undefined
  /** The current time, if the stamps of the message are checked. */
  readonly now: Span | undefined
}

/** The part of the context that is the same for every type. */
export type Times = Omit<Context<AnyCrdt>, 'type' | 'canApply' | 'judge' | 'fits'>
