/** The messages and requests of strong data, which members agree on with CASPaxos. */

import { operationIdParts } from '../../../core/base/outcome'
import type { Scalar } from '../../../core/collections/key'
import { note, reportRejected, send } from '../../../protocol/kernel/effects'
import type { MembersRequest } from '../../../protocol/kernel/node-event'
import type { StepContext } from '../../../protocol/kernel/part'
import type { AskName, DeniedMessage } from '../../../protocol/wire/node-message'
import { type AcceptorAnswer, type AcceptorAsk, type Ballot, noBallot } from '../../../quorum/protocols/acceptor'
import type { CasRow, CasState } from '../../../quorum/protocols/cas-state'
import type { Unreachable } from '../../../schema/facts'
import type { TypedField } from '../../membership/field-types'
import { deny } from '../../membership/operations'
import type { Timed } from '../../membership/round-trips'
import type { UsedKeys } from '../../row-log/used-keys'
import type { RegisterEntry, RegisterValue } from '../register/register-value'
import type { Entries, StateDiff } from '../register/state-diff'

export type StrongAsk = AcceptorAsk<CasState<RegisterValue>>

export type StrongAnswer = AcceptorAnswer<CasState<RegisterValue>>

/** A message about a strong register. A request is valid only in its epoch (version of the member list). */
export type StrongMessage =
  /** `holds` is set if it came as a `short prepare`. */
  | (StrongAskMessage<'ask'> & { readonly holds?: Holdings })
  /**
   * A client's request that the receiving member runs on its behalf (`clients/clients.ts`). A read has the ballot 0.
   */
  | StrongAskMessage<'proxy ask'>
  | { readonly to: 'strong'; readonly kind: 'answer'; readonly name: AskName; readonly answer: StrongAnswer }
  /** The request had no effect and never will. From a client, it withdraws the request. */
  | { readonly to: 'strong'; readonly kind: 'refusal'; readonly name: AskName }
  /** The sender does not vote for the receiver, which should send a `proxy ask` instead. */
  | { readonly to: 'strong'; readonly kind: 'proxy offer'; readonly name: AskName }
  /** A heartbeat for a request that is waiting in a queue. */
  | { readonly to: 'strong'; readonly kind: 'queued'; readonly name: AskName }
  | DeniedMessage<'strong'>
  | ShortVote
  | RowsAsk
  | RowsAnswer

/** Identifies the state that a proposer has accepted, so that a promise need not repeat it. */
export interface Holdings {
  readonly accepted: Ballot
  /** Recent versions of its logs. */
  readonly ids: readonly number[]
}

interface AboutRegister<Kind> {
  readonly to: 'strong'
  readonly kind: Kind
  readonly key: string
  readonly name: AskName
}

/**
 * A state, sent as a diff against the state accepted under the ballot `base`. Without a ballot, `diff` has the whole
 * state.
 */
interface ShortState {
  readonly base: Ballot
  readonly diff: StateDiff
}

/** The messages between members whose register holds a log (`consensus/short-votes.ts`). */
export type ShortVote =
  | (AboutRegister<'short prepare'> & { readonly epoch: number; readonly ballot: Ballot; readonly holds: Holdings })
  | (AboutRegister<'short promise'> & ShortState & { readonly accepted: Ballot })
  | (AboutRegister<'short accept'> &
      ShortState & { readonly epoch: number; readonly ballot: Ballot; readonly next: Ballot | undefined })
  /** The sender could not apply the accept of this ballot. It has these versions of its logs. */
  | (AboutRegister<'lacks'> & { readonly ballot: Ballot; readonly ids: readonly number[] })

/** The rows of one field that a client's operation has read. */
export interface FieldUse {
  readonly name: string
  /** The rows that it has used; undefined for the whole field. */
  readonly keys: readonly Scalar[] | undefined
  /**
   * A hash of those rows as the client saw them. For a whole field, this is the id of its version, or 0 without data.
   */
  readonly digest: number
  /** A hash of its layout if it sends or expects single rows, and otherwise 0. */
  readonly layout: number
}

/**
 * A client's read of some fields or rows, or a write that applies only if they are still as the client saw them
 * (`rows/row-client.ts`).
 */
export interface RowsAsk extends AboutRegister<'rows ask'> {
  readonly uses: readonly FieldUse[]
  readonly write: RowsWrite | undefined
  /** The time that the member has for it (`consensus/deadlines.ts`). */
  readonly leftMs?: number | undefined
}

export interface RowsWrite {
  /** The changed entries. A tail holds the one patch for a field that is used with its layout. */
  readonly entries: Entries
  readonly result: unknown
  /** The operation cannot have been applied at or before this position in the register's history. */
  readonly since: number
  /** If the write conflicts, the member reserves its rows for this client for this long. 0 requests no reservation. */
  readonly turnMs: number
}

/** A member's answer. Except for `failed`, it describes a state that was agreed on after the request arrived. */
export interface RowsAnswer extends AboutRegister<'rows answer'> {
  readonly place: number
  readonly version: number
  readonly verdict:
    | { readonly is: 'done'; readonly result: unknown }
    /** The write, if any, was not applied. A field in `partial` has only the rows that were asked for. */
    | {
        readonly is: 'data'
        readonly entries: Entries
        readonly partial: readonly string[]
        readonly canPatch: boolean
      }
    /**
     * `lost`: the register no longer records whether the write was applied. `open`: it still may be. `failed`: it never
     * will be.
     */
    | { readonly is: 'lost' | 'open' | 'failed'; readonly reason: string }
}

/** The fields of an operation on a register that holds a map or set. */
export interface RowsRequest {
  readonly fields: readonly TypedField[]
  /** An earlier value of these fields, such as one that was saved. Only the difference is then fetched. */
  readonly known?: RegisterValue | undefined
}

/** A prepare or accept for one register. */
export interface StrongAskMessage<Kind> {
  readonly to: 'strong'
  readonly kind: Kind
  readonly epoch: number
  readonly key: string
  readonly name: AskName
  readonly ask: StrongAsk
  /** The time that the member has for it (`consensus/deadlines.ts`). */
  readonly leftMs?: number | undefined
}

/** Changes the entries of a register. Returns the same `data` if nothing changes. */
export type RegisterChange = (
  data: { readonly [name: string]: RegisterEntry },
  version: number,
  /** Receives the keys that a recipe uses, if `data` may lack rows. */
  used?: UsedKeys,
) => {
  readonly data: { readonly [name: string]: RegisterEntry }
  readonly result: unknown
  /** True if it ran several calls, each of which may have added a patch to a map. */
  readonly isCombined?: boolean
}

/** A request from a handle to the node. */
export type StrongRequest = Timed &
  UntimedRequest & {
    readonly rows?: RowsRequest | undefined
    /** For a retry: a position that the register had reached before the first attempt. Default: 0. */
    readonly since?: number
  }

type UntimedRequest =
  /** Reads all fields of a register. */
  | { readonly kind: 'read'; readonly key: string; readonly otherwise?: Unreachable }
  /**
   * Changes strong data of one register by a pure function, which may be called several times; one call counts. The
   * result must be plain data: it is kept with the register, so that a retry is answered as the first attempt was.
   */
  | { readonly kind: 'update'; readonly key: string; readonly change: RegisterChange; readonly otherwise?: Unreachable }
  | MembersRequest

/** Sends a message that consists of its kind and the id of a request. */
export function signal(
  context: StepContext,
  peer: string,
  kind: 'refusal' | 'proxy offer' | 'queued',
  name: AskName,
): void {
  send<StrongMessage>(context, peer, { to: 'strong', kind, name })
}

export const answerMessage = (name: AskName, answer: StrongAnswer): StrongMessage => ({
  to: 'strong',
  kind: 'answer',
  name,
  answer,
})

/** Refuses a client's ballot, so that it reads the register again. */
export function requestReread(context: StepContext, peer: string, name: AskName): void {
  send<StrongMessage>(context, peer, answerMessage(name, { kind: 'refused', ballot: noBallot }))
}

export function rejectChange(
  context: StepContext,
  peer: string,
  name: AskName,
  reason: string,
  data: readonly string[] = [],
): void {
  note(context, 'strong change rejected')
  reportRejected(context, { peer, data, reason, id: name.operation })
  deny(context, peer, 'strong', name, reason)
}

/** Returns the state that a message carries whole. */
export function stateIn(message: StrongMessage): CasState<RegisterValue> | undefined {
  const vote = message.kind === 'answer' ? message.answer : 'ask' in message ? message.ask : undefined
  return vote && 'value' in vote ? vote.value : undefined
}

/** Returns the topic of all prepares and accepts of a register. */
export const topicOf = (key: string): string => `ask ${key}`

export const writerOf = (name: AskName): string => operationIdParts(name.operation).replica

/** Returns the entry that records a request's operation as applied, if the state has one. */
export function rowOf(state: CasState<RegisterValue> | undefined, name: AskName): CasRow | undefined {
  const { replica, number } = operationIdParts(name.operation)
  const row = state?.rows.find(each => each.writer === replica)
  return row?.number === number ? row : undefined
}

/** Returns true if a request is a duplicate of a queued one, or was overtaken by it. */
export function repeats(
  from: string,
  name: AskName,
  queued: { readonly from: string; readonly name: AskName },
): boolean {
  return queued.from === from && queued.name.attempt === name.attempt && queued.name.call >= name.call
}

/** Returns a promise or an accept with other entries in its state. */
export function withValue(message: StrongMessage, value: RegisterValue): StrongMessage {
  const state = stateIn(message) as CasState<RegisterValue>
  if (value === state.value) return message
  const property = message.kind === 'answer' ? 'answer' : 'ask'
  const whole = (message as unknown as Record<typeof property, object>)[property]
  return { ...message, [property]: { ...whole, value: { ...state, value } } }
}
