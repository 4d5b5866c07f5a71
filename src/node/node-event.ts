/**
 * The events, requests, replies and effects of a node: the vocabulary of `core/base/protocol.ts`, and what a shell with
 * connections adds.
 */

import type { CausalContext } from '../clocks/causal-context'
import type { OperationId } from '../core/base/operation-id'
import type { Moment, ProtocolEffect, ProtocolEvent } from '../core/base/protocol'
import type { Delta } from '../replica/replica'
import type { AnyCrdt, Edit } from '../types/contract'
import type { IncomingChange } from './change-filter'
import type { DataClass, NodeMessage } from './node-message'
import type { NodeState } from './node-state'
import type { Exported } from './outbox/entry'
import type { Notice } from './outbox/messages'
import type { PeerEvent } from './peer-event'
import type { Broadcast } from './sync/sync'

/** An input of a node. */
export type NodeEvent<Message = NodeMessage, Request = NodeRequest> =
  | Exclude<ProtocolEvent<Message, Request, Uint8Array>, { readonly kind: 'start' }>
  | NodeStart
  /** A connection to a peer opened or closed. Everything works without being told. */
  | (Moment & PeerEvent)

/** A start, perhaps with the `uncopiedId` of the storage (see `StorageSession`). */
export type NodeStart = Extract<ProtocolEvent<never, never, Uint8Array>, { readonly kind: 'start' }> & {
  readonly uncopiedId?: string | undefined
  /** The last state of the node that this one replaces in the same store. */
  readonly previous?: NodeState | undefined
}

/** An action that a node requests from its host. */
export type NodeEffect<Message = NodeMessage> =
  | ProtocolEffect<Message, NodeReply, Uint8Array>
  /** A peer does not take a change that was made here. Said once for each. */
  | {
      readonly kind: 'rejected'
      readonly peer: string
      readonly of: IncomingChange['of']
      readonly data: readonly string[]
      readonly reason: string
      /** The rejected change, if it is known by itself, and the version on which it was made. */
      readonly change?: {
        readonly operation: OperationId
        readonly before: Delta<AnyCrdt>
        readonly delta: Delta<AnyCrdt>
      }
    }
  /** Changes for many peers: only where connections are reliable, see `SyncOptions`. */
  | ({ readonly kind: 'broadcast'; readonly of: DataClass } & Broadcast)
  /** A line for the console. */
  | { readonly kind: 'warning'; readonly text: string }
  /** A problem for `onError`. */
  | { readonly kind: 'error'; readonly text: string }
  /** What came from a peer was refused: end its connection. */
  | { readonly kind: 'disconnect'; readonly peer: string; readonly reason: string }

/** A request with its operation id. */
export type RequestEvent<Request> = Extract<ProtocolEvent<never, Request, never>, { readonly kind: 'request' }>

/** A request to a node. Its kind selects the part that handles it, and each part declares its own kinds. */
export interface NodeRequest {
  readonly kind: string
  /** Names a part to add first, if the node does not have it yet. */
  readonly to?: string
}

/** Cancels an operation that is retried until then. Answered in the same step, with the outcome of that operation. */
export interface CancelRequest {
  readonly kind: 'end'
  readonly of: OperationId
}

/** Adds and removes members, through a joint epoch. */
export interface MembersRequest {
  readonly kind: 'members'
  readonly add: readonly string[]
  readonly remove: readonly string[]
}

/** A request for replicated data. `E` and `C` are the types of the eventual and the causal data, as structs. */
export type ReplicatedRequest<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> =
  /**
   * Changes data of one class, all of it or nothing. Answered in the same step. A recipe that throws has changed
   * nothing. An undo names the dots that it `undoes`.
   */
  | {
      readonly kind: 'change'
      readonly of: 'eventual'
      readonly recipe: (edit: Edit<E>) => unknown
      readonly now?: number
      readonly undoes?: CausalContext | undefined
    }
  | {
      readonly kind: 'change'
      readonly of: 'causal'
      readonly recipe: (edit: Edit<C>) => unknown
      readonly now?: number
      readonly undoes?: CausalContext | undefined
    }
  /**
   * Joins what was exported elsewhere, perhaps `without` some fields; `isOwn`: what the previous node of this store
   * had. Answered in the same step.
   */
  | {
      readonly kind: 'join'
      readonly of: 'eventual'
      readonly delta: Delta<E>
      readonly isOwn?: true
      readonly without?: readonly string[]
      readonly exported?: Exported
    }
  | {
      readonly kind: 'join'
      readonly of: 'causal'
      readonly delta: Delta<C>
      readonly isOwn?: true
      readonly without?: readonly string[]
      readonly exported?: Exported
    }
  /**
   * Makes anew what only a node had that was removed; this one has taken in what the others have. Answered like a
   * change.
   */
  | { readonly kind: 'offer'; readonly of: DataClass; readonly ghost: Delta<AnyCrdt> }
  /** Makes a causal change that edits nothing: it stands for all that is here. Answered like a change. */
  | { readonly kind: 'attest'; readonly of: 'causal' }
  /** Passes on what the stream of a relay engine says. Answered in the same step. */
  | { readonly kind: 'relayed'; readonly notice: Notice }
  /** Asks the server who has saved some changes. Not answered. */
  | { readonly kind: 'await'; readonly of: DataClass; readonly dots: CausalContext }
  /** Leaves the writers of this node to its next start, where the storage allows that. Not answered. */
  | { readonly kind: 'leave' }
  /** Writes or sends what is batched, without waiting for its timer. Not answered. */
  | { readonly kind: 'save' }
  | { readonly kind: 'flush' }
  /**
   * Replaces the records of eventual data by one, which frees what was deleted. Does nothing during a write. Not
   * answered.
   */
  | { readonly kind: 'rewrite' }

/** What a node answers when it went well. */
export type NodeReply =
  /** A change: by its operation the receipt is found, also after a restart. Nothing was done if there is none. */
  | { readonly kind: 'changed'; readonly operation: OperationId | undefined }
  /** A read of strong data. */
  | { readonly kind: 'data'; readonly data: { readonly [name: string]: unknown }; readonly version: number }
  /** A change of strong data: what its function gave as result, and the register's version after it. */
  | { readonly kind: 'updated'; readonly result: unknown; readonly version: number }
  /** The value of a field, after the change if there was one. */
  | { readonly kind: 'shown'; readonly value: unknown }
  | { readonly kind: 'members'; readonly epoch: number; readonly members: readonly string[] }
  /** A request of weak data. */
  | { readonly kind: 'said' }
