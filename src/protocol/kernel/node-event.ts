/** The events, requests, replies and effects of a node. They extend `core/base/protocol.ts` with connections. */

import type { CausalContext } from '../../clocks/causal-context'
import type { OperationId } from '../../core/base/outcome'
import type { Moment, ProtocolEffect, ProtocolEvent } from '../../core/base/protocol'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt, Edit } from '../../types/contract'
import type { IncomingChange } from '../base/change-filter'
import type { DataClass } from '../base/data-class'
import type { PeerEvent } from '../base/peer-event'
import type { Exported } from '../state/entry'
import type { NodeState } from '../state/node-state'
import type { Fence } from '../state/outbox-state'
import type { Broadcast } from '../sync/core/sync'
import type { NodeMessage } from '../wire/node-message'
import type { Notice } from '../wire/outbox-messages'
import type { Slicer } from './slicer'

/** An input of a node. */
export type NodeEvent<Message = NodeMessage, Request = NodeRequest> =
  | Exclude<ProtocolEvent<Message, Request, Uint8Array>, { readonly kind: 'start' }>
  | NodeStart
  /** A connection to a peer opened or closed. These events are optional. */
  | (Moment & PeerEvent)

/** A start, perhaps with the `uncopiedId` of the storage (see `StorageSession`). */
export type NodeStart = Extract<ProtocolEvent<never, never, Uint8Array>, { readonly kind: 'start' }> & {
  readonly uncopiedId?: string | undefined
  /** The last state of the node that this one replaces in the same store. */
  readonly previous?: NodeState | undefined
  readonly slicer?: Slicer | undefined
}

/** Asks the host to encode a long snapshot between other events. It answers with an `EncodedSnapshot`. */
export interface EncodeEffect {
  readonly kind: 'encode'
  readonly of: DataClass
  readonly type: AnyCrdt
  readonly version: Delta<AnyCrdt>
}

/** The request that ends an `EncodeEffect`. Not answered. */
export interface EncodedSnapshot extends Pick<EncodeEffect, 'of' | 'version'> {
  readonly kind: 'encoded'
  readonly bytes: Uint8Array
}

/** An action that a node requests from its host. */
export type NodeEffect<Message = NodeMessage> =
  | ProtocolEffect<Message, NodeReply, Uint8Array>
  /** A peer rejected a local change. Reported once per change. */
  | {
      readonly kind: 'rejected'
      readonly peer: string
      readonly of: IncomingChange['of']
      readonly data: readonly string[]
      readonly reason: string
      /** Rows that the server has lost, and does not take back. */
      readonly rows?: ReadonlyMap<string, unknown>
      /**
       * The rejected change, and the version on which it was made. Absent if the store does not have it as a separate
       * delta, as with imported data.
       */
      readonly change?: {
        readonly operation: OperationId
        readonly before: Delta<AnyCrdt>
        readonly delta: Delta<AnyCrdt>
      }
    }
  | ({ readonly kind: 'rejectedWrite' } & RejectedWrite)
  /** Sends changes to many peers. Only used on reliable connections, see `SyncOptions`. */
  | ({ readonly kind: 'broadcast'; readonly of: DataClass } & Broadcast)
  /** Work for a later step. The host delivers it as the next message from the peer. See `Traffic.isSliceOver`. */
  | { readonly kind: 'defer'; readonly peer: string; readonly message: NodeMessage }
  | EncodeEffect
  /** A line for the console. */
  | { readonly kind: 'warning'; readonly text: string }
  /** A problem for `onError`. */
  | { readonly kind: 'error'; readonly text: string }
  /** A peer sent an invalid or forbidden message, so the host must close its connection. */
  | { readonly kind: 'disconnect'; readonly peer: string; readonly reason: string }

/** A write of a peer that this node has rejected. It is only for monitoring: the peer gets its own answer. */
export interface RejectedWrite {
  readonly peer: string
  /** The stored names of the fields. The peer may have invented them. */
  readonly data: readonly string[]
  readonly reason: string
  /** Set for the call of an action. */
  readonly action?: string
  /** Set if the peer may send the same write again. Its repeats have the same id. */
  readonly id?: string
}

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

/** Adds and removes members, through a phase in which both the old and the new members vote. */
export interface MembersRequest {
  readonly kind: 'members'
  readonly add: readonly string[]
  readonly remove: readonly string[]
}

/** A request for replicated data. `E` and `C` are the types of the eventual and the causal data, as structs. */
export type ReplicatedRequest<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> =
  /**
   * Changes eventual or causal data atomically, and is answered in the same step. If the recipe throws, nothing
   * changes. An undo lists the dots that it `undoes`.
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
   * Merges an export, which may be `without` some fields. With `isOwn`, the data comes from the previous node of this
   * store. Answered in the same step.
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
   * Reapplies the edits that only a removed member had (`ghost` is its state), after this node has caught up. Answered
   * like a change.
   */
  | { readonly kind: 'offer'; readonly of: DataClass; readonly ghost: Delta<AnyCrdt> }
  /** Makes an empty causal change, which depends on all changes received so far. Answered like a change. */
  | { readonly kind: 'attest'; readonly of: 'causal' }
  /** Delivers a notice from the stream of a relay engine. Answered in the same step. */
  | { readonly kind: 'relayed'; readonly notice: Notice }
  /** Asks the server which members have saved some changes. Not answered. */
  | { readonly kind: 'await'; readonly of: DataClass; readonly dots: CausalContext }
  /** Holds later changes back while the code for a call loads. Not answered. */
  | { readonly kind: 'fence'; readonly fence: Fence | undefined }
  /** Hands this node's writer ids over to its next start, if the storage allows that. Not answered. */
  | { readonly kind: 'leave' }
  /** Compacts before the node stops, if that is due. Not answered. */
  | { readonly kind: 'compact' }
  /** Writes or sends what is batched, without waiting for its timer. Not answered. */
  | { readonly kind: 'save' }
  | { readonly kind: 'flush' }
  /**
   * Replaces the records of eventual data by one, which frees what was deleted. Does nothing during a write. Not
   * answered.
   */
  | { readonly kind: 'rewrite' }
  | EncodedSnapshot

/** The result of a successful request. */
export type NodeReply =
  /** A change. Its operation id finds its receipt, even after a restart. It is undefined if nothing changed. */
  | { readonly kind: 'changed'; readonly operation: OperationId | undefined }
  /** A read of strong data. `place` counts the operations that its register has recorded. */
  | {
      readonly kind: 'data'
      readonly data: { readonly [name: string]: unknown }
      readonly version: number
      readonly place?: number
    }
  /** A change of strong data: the result of its function, and the register's new version. */
  | { readonly kind: 'updated'; readonly result: unknown; readonly version: number; readonly place?: number }
  /** The value of a field, after the change if there was one. */
  | { readonly kind: 'shown'; readonly value: unknown }
  | { readonly kind: 'members'; readonly epoch: number; readonly members: readonly string[] }
  /** A request for weak data succeeded. */
  | { readonly kind: 'said' }
