/**
 * What nodes say to each other: a class of data to its like, and what strong data need.
 *
 * Left out: how it becomes bytes (`wire.ts`).
 */
import type { OperationId } from '../base/operation-id'
import type { CausalContext } from '../clock/causal-context'
import type { AcceptorAnswer, AcceptorAsk } from '../quorum/acceptor'
import type { CasState } from '../quorum/cas-state'
import type { SyncMessage, SyncSession } from '../sync/sync-message'
import type { Members } from './members'
import type { RegisterValue } from './register-value'
import type { WeakMessage } from './weak-message'

/** A class of data that is synchronized. */
export type DataClass = 'eventual' | 'causal'

/** What CASPaxos asks an acceptor of a node. */
export type StrongAsk = AcceptorAsk<CasState<RegisterValue>>
/** What it is answered. */
export type StrongAnswer = AcceptorAnswer<CasState<RegisterValue>>

/** Which ask of which run an answer is for. */
export interface AskName {
  readonly operation: OperationId
  /** Tells the runs of an operation, and the lives of a node, apart. */
  readonly attempt: number
  readonly call: number
}

/** A message from node to node. */
export type NodeMessage =
  | { readonly to: DataClass; readonly sync: SyncMessage }
  | StrongMessage
  | WeakMessage
  | AgeMessage
  | QuorumMessage
  | PartialMessage
  | RetiredMessage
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

/** What a node asks members to learn how old it is, and what they answer: the question's number counts in one life of the asker. */
export type AgeMessage =
  | { readonly to: 'age'; readonly kind: 'ask'; readonly of: DataClass; readonly asker: SyncSession; readonly number: number }
  /** `has`: what is here, less what the asker is known to have. */
  | { readonly to: 'age'; readonly kind: 'answer'; readonly of: DataClass; readonly asker: SyncSession; readonly number: number; readonly epoch: number; readonly has: CausalContext } // biome-ignore format: one line

/** A message of strong data. An ask counts in its epoch alone. */
export type StrongMessage =
  | StrongAskMessage<'ask'>
  /** The receiver is to carry it out itself, as an acceptor that always knows what is agreed on. The ballot of a read is 0. */
  | StrongAskMessage<'proxy ask'>
  | { readonly to: 'strong'; readonly kind: 'answer'; readonly name: AskName; readonly answer: StrongAnswer }
  /** The ask was not looked at and never will be. From a peer without a vote: it has accepted the offer of another member. */
  | { readonly to: 'strong'; readonly kind: 'refusal'; readonly name: AskName }
  /** The sender gives no votes to the receiver. It takes a `proxy ask` instead. */
  | { readonly to: 'strong'; readonly kind: 'proxy offer'; readonly name: AskName }
  /** Others come first. The answer will come, and this again until then. */
  | { readonly to: 'strong'; readonly kind: 'queued'; readonly name: AskName }
  /** The ask would have changed what its sender may not change, or told what it may not read. */
  | { readonly to: 'strong'; readonly kind: 'denied'; readonly name: AskName; readonly reason: string }

/** What a member is asked about a register of strong data. */
export interface StrongAskMessage<Kind> {
  readonly to: 'strong'
  readonly kind: Kind
  readonly epoch: number
  readonly key: string
  readonly name: AskName
  readonly ask: StrongAsk
}

/** A message of quorum data. An ask counts in its epoch alone. */
export type QuorumMessage =
  | {
      readonly to: 'quorum'
      readonly kind: 'read'
      readonly name: AskName
      readonly epoch: number
      readonly key: string
    }
  | { readonly to: 'quorum'; readonly kind: 'write'; readonly name: AskName; readonly epoch: number; readonly key: string; readonly copy: Uint8Array } // biome-ignore format: one line
  | { readonly to: 'quorum'; readonly kind: 'found'; readonly name: AskName; readonly copy: Uint8Array }
  /** `nothing`: nothing was found. `refusal`: the ask was not looked at and never will be. */
  | { readonly to: 'quorum'; readonly kind: 'nothing' | 'stored' | 'refusal'; readonly name: AskName }
  | { readonly to: 'quorum'; readonly kind: 'denied'; readonly name: AskName; readonly reason: string }
