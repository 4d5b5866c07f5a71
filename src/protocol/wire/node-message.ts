/**
 * The messages that every node knows: those of replicated data and of members. Other parts declare their own, and
 * `wire/` encodes them.
 */

import type { Limits } from '../../codec/format'
import type { OperationId } from '../../core/base/outcome'
import type { DataClass } from '../base/data-class'
import type { Members } from '../base/members'
import type { Hash } from '../sync/core/past-writers'
import type { SyncMessage } from '../sync/core/sync-message'
import type { BlobReader, BlobWriter } from './blobs'

/** Identifies a request to a member, so that its answer can be matched. */
export interface AskName {
  readonly operation: OperationId
  /** Differs between the attempts of an operation, and between the instances of a node. */
  readonly attempt: number
  readonly call: number
}

/** A message from node to node. */
export type NodeMessage = ClassMessage | FieldMessage | { readonly to: string }

/** An anti-entropy message for eventual or causal data. */
export interface ClassMessage {
  readonly to: DataClass
  readonly sync: SyncMessage
}

/** Names the past writers of one class (`sync/core/past-writers.ts`). */
export interface Digest {
  readonly stamp: number
  readonly hash: Hash
}

/** The past writers that a message leaves out (docs/internals/past-writers.md). */
export interface Omission extends Digest {
  readonly of: DataClass
  /** The lists that lack them, as one bit for each of `lists` in `outbox/common/shared-past.ts`. */
  readonly lists: number
}

/** A message of anti-entropy or of the outbox protocol may have this, from handshake level 7. */
export interface Shortened {
  readonly omits?: readonly Omission[] | undefined
}

/** A message about one field or group of fields. It is never sent to a peer that may not read them. */
export interface FieldMessage {
  readonly to: string
  readonly key: string
}

/** Rejects a request because its sender lacks the write or read permission. */
export interface DeniedMessage<To = 'strong' | 'quorum'> {
  readonly to: To
  readonly kind: 'denied'
  readonly name: AskName
  readonly reason: string
}

export type MembersMessage =
  /** The members that the sender knows. Sent to a peer with an older epoch, and to all peers on a change. */
  | { readonly to: 'members'; readonly members: Members }
  /** The sender's latest epoch. A peer that knows a later one answers with its members. */
  | { readonly to: 'members'; readonly epoch: number }

/** The store adds this to a request that names its remaining time. It never travels. */
export interface QueuedAtStorage {
  /** How long an operation would wait for the writes of other rooms. */
  queueMs?: number | undefined
  arrival?: Arrival | undefined
  /** How long the rules take for one change, if they are slow. */
  checkMs?: number | undefined
}

/** The local times of a request, from `runtime/stalls.ts`. */
export interface Arrival {
  /** The earliest monotonic time at which it may have reached its socket. */
  readonly sinceMs: number
  /** The time at which it was read from there. */
  readonly readMs: number
  /** The longest recent block of the process. Another one would delay a refusal by as much. */
  readonly stallMs: number
}

/** The messages of one part as bytes. */
export interface MessageCodec<Message = NodeMessage> {
  write(to: BlobWriter, message: Message): void
  /** Throws `DecodeError`. `kind` is set for parts that have a protocol number for each kind (`wire.ts`). */
  read(from: BlobReader, limits: Limits, kind: string | undefined): Message
  /**
   * Adapts a message for release 0ea9a66, or else for 4cafbd4. Both disconnect if a value contains a date, and
   * the latter also if it contains bytes. Returns undefined to drop the message.
   */
  forEarlier?(message: Message, is0ea9a66: boolean): Message | undefined
}
