/**
 * The optional code of a sync machine, and the step that carries it (see `step.ts`). This file has types only.
 *
 * A getter may throw while its module is not loaded. The caller then loads the module and repeats the step with the
 * same state and event. Only two kinds of step ask for a missing module: a timer, and a message that needs that module.
 * Other steps check `isLoaded` and leave the sending to the `batch` timer.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import type { Moment } from '../../../core/base/protocol'
import type { Delta, Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import type { BufferEntry } from './delta-buffer'
import type { Draft, Inbox, OutStream } from './stream'
import type { SyncEffect, SyncEvent, SyncOptions } from './sync'
import type { MessageOf, SyncMessage, SyncSession } from './sync-message'
import type { FragmentTransfer, Lacking, Peer, SyncState } from './sync-state'
import type { Difference } from './transfer-state'

export type EventOf<Kind extends SyncEvent<AnyCrdt>['kind']> = Extract<SyncEvent<AnyCrdt>, { readonly kind: Kind }>

type Checks = 'canApply' | 'judge' | 'fits'

/** The options with their defaults. */
export interface Settings extends Required<Omit<SyncOptions<AnyCrdt>, Checks>>, Pick<SyncOptions<AnyCrdt>, Checks> {}

export interface Step {
  readonly options: Settings
  readonly extensions: SyncExtensions
  /** Undefined while the machine only receives. */
  readonly sending: SendingExtension | undefined
  /** A message event also has the context for decoding and checking its data. */
  readonly event: Moment &
    Pick<EventOf<'message'>, 'time' | 'elsewhere' | 'room' | 'schemas' | 'readsNames' | 'past' | 'acksRarely'> & {
      readonly timer?: string
      /** A node passes this with each timer. */
      readonly traffic?: { readonly isBusy: (peer: string, lane: 'data') => boolean }
    }
  readonly nowMs: number
  readonly before: SyncState<AnyCrdt>
  readonly state: Draft<SyncState<AnyCrdt>>
  readonly effects: SyncEffect<AnyCrdt>[]
}

/** A peer that the step may change. */
export interface PeerDraft extends Draft<Peer> {
  out: Draft<OutStream> | undefined
}

/** A changeable peer whose handshake has arrived. */
export interface Receiver extends PeerDraft {
  out: Draft<OutStream>
}

/** A peer that has sent data. */
export interface Sender extends PeerDraft {
  inbox: Inbox
}

/** Gives the machine access to code that a small client does not need. */
export interface SyncExtensions {
  /** Returns `ranges` of `sync/ranges/ranges.ts`. */
  ranges(): RangesExtension
  /** Returns `fragments` of `sync/fragments/fragments.ts`. */
  fragments(): FragmentsExtension
  /** Returns `sending` of `sync/sending/sending.ts`. */
  sending(): SendingExtension
  /** Returns `receiving` of `receiving.ts`. */
  receiving(): ReceivingExtension
  /** Returns true if the getter of this name will not throw, now or later. */
  isLoaded(name: ExtensionName): boolean
}

/** The name of a getter whose code may send. */
export type ExtensionName = Exclude<keyof SyncExtensions, 'isLoaded' | 'receiving'>

/**
 * Keeps the delta buffer and each peer's position in it, and sends and resends data. The
 * handlers of the machine call it at these points.
 */
export interface SendingExtension {
  /** Runs a step. `handle` is what the machine does without this extension. */
  run(step: Step, event: SyncEvent<AnyCrdt>, handle: (step: Step, event: SyncEvent<AnyCrdt>) => void): void
  /** Adds a delta to the delta buffer, and stores the replica that has it. `sender` has the delta already. */
  record(step: Step, replica: Replica<AnyCrdt>, entry: BufferEntry<AnyCrdt>, sender?: PeerDraft): void
  /** Returns true if a delta must be forwarded whole, and not as a difference. */
  isVague(type: AnyCrdt, delta: Delta<AnyCrdt>, bytes: Uint8Array | undefined): boolean
  /**
   * Adds a peer to those that are notified of the next save. It has sent the changes `seen`, or, without `seen`, it was
   * sent a handshake.
   */
  addAuthors(step: Step, name: string, seen?: CausalContext): void
  /** A peer has reported its version in a handshake. */
  onHello(step: Step, peer: Receiver): void
  acknowledged(step: Step, peer: Receiver, ack: MessageOf<'ack'>): void
  /** Sends a peer what it lacks, unless it must wait. */
  sendTo(step: Step, name: string): void
}

/** Finds the difference to a peer by comparing fingerprints. */
export interface RangesExtension {
  /** Starts a comparison, or repeats the last query of a running one. */
  compare(step: Step, peer: Receiver): void
  readonly receive: Receive<'ask' | 'answer'>
  /** Returns `diff(type, now, older)` from the rows that were compared in earlier steps. */
  finishedDiff(type: AnyCrdt, done: Difference, now: Delta<AnyCrdt>, older: Delta<AnyCrdt>): Delta<AnyCrdt>
  /** Handles the `warm` timer, which computes fingerprints and differences. */
  warm(step: Step): void
}

/** Transfers large states and deltas in fragments. */
export interface FragmentsExtension {
  /** Starts a transfer, by default of the whole state. */
  begin(step: Step, peer: Receiver, lacking?: Lacking): void
  /** Repeats the first unacknowledged fragment. */
  resend(step: Step, peer: Receiver, transfer: FragmentTransfer): void
  readonly receive: Receive<'fragment' | 'part' | 'had' | 'had part'>
}

/**
 * Handles what a trusted server never sends: changes to check, rejections, and intervals (runs of consecutive deltas)
 * that arrive out of order.
 */
export interface ReceivingExtension {
  /** Checks a valid delta, and reports why it may not be joined. Returns true if it may. */
  admit(step: Step, peer: PeerDraft, session: SyncSession, delta: Delta<AnyCrdt>, after: Replica<AnyCrdt>): boolean
  readonly receiveRejection: Receive<'rejected'>
  receiveEarly(step: Step, peer: Sender, message: MessageOf<'changes'>): void
  /** Joins the held intervals that are now in order. */
  releaseAll(step: Step, peer: Sender): void
}

type Receive<Kind extends SyncMessage['kind']> = (step: Step, name: string, message: MessageOf<Kind>) => void
