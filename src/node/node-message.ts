/**
 * The messages that every node knows: those of replicated data and of members. Other parts declare their own, and
 * `wire/` encodes them.
 */
import type { OperationId } from '../core/base/operation-id'
import type { Members } from './members'
import type { SyncMessage } from './sync/sync-message'

/** A group of fields that sync together: `eventual` in arrival order, `causal` in causal order. */
export type DataClass = 'eventual' | 'causal'

/** Which ask of which run an answer is for. */
export interface AskName {
  readonly operation: OperationId
  /** Tells the runs of an operation, and the lives of a node, apart. */
  readonly attempt: number
  readonly call: number
}

/** A message from node to node. */
export type NodeMessage = ClassMessage | FieldMessage | { readonly to: string }

/** A message of the sync machine of one class. */
export interface ClassMessage {
  readonly to: DataClass
  readonly sync: SyncMessage
}

/** A message about one field or group of fields. It is never sent to a peer that may not read them. */
export interface FieldMessage {
  readonly to: string
  readonly key: string
}

/** The ask would have changed what its sender may not change, or returned what it may not read. */
export interface DeniedMessage<To = 'strong' | 'quorum'> {
  readonly to: To
  readonly kind: 'denied'
  readonly name: AskName
  readonly reason: string
}

export type MembersMessage =
  /** The members as the sender knows them: sent to whoever is behind, and to all when they change. */
  | { readonly to: 'members'; readonly members: Members }
  /** The sender knows no epoch after this one: whoever does, tell it. */
  | { readonly to: 'members'; readonly epoch: number }

export const classes: readonly DataClass[] = ['eventual', 'causal']
