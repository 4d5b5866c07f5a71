/**
 * The messages that every node knows: those of replicated data and of members. Other parts declare their own, and `wire/` encodes
 * them.
 */
import type { OperationId } from '../core/base/operation-id'
import type { CausalContext } from '../core/clock/causal-context'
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

export type ReplicatedMessage = ClassMessage | PartialMessage | WithheldMessage | RetiredMessage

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

/** A client asks its server which of the writers that only the client knows are retired. */
export type RetiredMessage = RetiredAsk | RetiredAnswer

interface AboutRetired {
  readonly to: 'retired'
  readonly of: DataClass
  readonly number: number
  /** The clients of edge servers that passed the question on; the last one passed it on last. */
  readonly via: readonly string[]
}

export interface RetiredAsk extends AboutRetired {
  readonly kind: 'ask'
  readonly seen: CausalContext
  /** Whether the answer must include `past`. */
  readonly isWhole: boolean
}

export interface RetiredAnswer extends AboutRetired {
  readonly kind: 'answer'
  /** The edition that it is about. */
  readonly edition: string
  /** Left out if the client has all changes of the retired writers. */
  readonly past?: Uint8Array | undefined
  /** Changes that the server lacks. */
  readonly others: CausalContext
  /** Changes that the snapshot must have, if the client has retired writers that are not retired there. */
  readonly needed: CausalContext
}

/** The fields that the sender lacks, and writers that never change some. Whoever lacks a field asks for it before anything else. */
export interface PartialMessage {
  readonly to: 'partial'
  /** An answer needs none. */
  readonly isAnswer: boolean
  readonly lacks: readonly string[]
  readonly writers: readonly { readonly writer: string; readonly without: readonly string[] }[]
}

/** The sender leaves out fields of a class that the receiver may not read. It names none: the receiver may not know of them. */
export interface WithheldMessage {
  readonly to: 'withheld'
  readonly of: DataClass
}

export const classes: readonly DataClass[] = ['eventual', 'causal']
