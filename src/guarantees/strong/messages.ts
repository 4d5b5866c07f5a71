/**
 * The messages and requests of strong data.
 */

import type { Scalar } from '../../core/collections/key'
import type { MembersRequest } from '../../node/node-event'
import type { AskName, DeniedMessage } from '../../node/node-message'
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/protocols/acceptor'
import type { Ballot } from '../../quorum/protocols/ballot'
import type { CasState } from '../../quorum/protocols/cas-state'
import type { Unreachable } from '../../schema/facts'
import type { TypedField } from '../membership/field-types'
import type { Timed } from '../membership/round-trips'
import type { UsedKeys } from '../rows/used-keys'
import type { RegisterValue, StrongDatum } from './register-value'
import type { Entries, StateDiff } from './state-diff'

/** What CASPaxos asks an acceptor of a node. */
export type StrongAsk = AcceptorAsk<CasState<RegisterValue>>

/** What it is answered. */
export type StrongAnswer = AcceptorAnswer<CasState<RegisterValue>>

/** A message of strong data. An ask counts in its epoch alone. */
export type StrongMessage =
  /** `holds` is set if it came as a `short prepare`. */
  | (StrongAskMessage<'ask'> & { readonly holds?: Holdings })
  /**
   * The receiver is to carry it out itself, as an acceptor that always knows what is agreed on. The ballot of a read is
   * 0.
   */
  | StrongAskMessage<'proxy ask'>
  | { readonly to: 'strong'; readonly kind: 'answer'; readonly name: AskName; readonly answer: StrongAnswer }
  /**
   * The ask was not looked at and never will be. From a peer without a vote: it has accepted the offer of another
   * member.
   */
  | { readonly to: 'strong'; readonly kind: 'refusal'; readonly name: AskName }
  /** The sender gives no votes to the receiver. It takes a `proxy ask` instead. */
  | { readonly to: 'strong'; readonly kind: 'proxy offer'; readonly name: AskName }
  /** Others come first. The answer will come, and this again until then. */
  | { readonly to: 'strong'; readonly kind: 'queued'; readonly name: AskName }
  | DeniedMessage<'strong'>
  | ShortVote
  | RowsAsk
  | RowsAnswer

/** What a proposer has accepted, so that a promise need not repeat it. */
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
 * The state that was accepted under the ballot `base`, with a difference. Without a ballot, `diff` has the whole state.
 */
interface ShortState {
  readonly base: Ballot
  readonly diff: StateDiff
}

/** The messages between members whose register holds a log (`short-votes.ts`). */
export type ShortVote =
  | (AboutRegister<'short prepare'> & { readonly epoch: number; readonly ballot: Ballot; readonly holds: Holdings })
  | (AboutRegister<'short promise'> & ShortState & { readonly accepted: Ballot })
  | (AboutRegister<'short accept'> &
      ShortState & { readonly epoch: number; readonly ballot: Ballot; readonly next: Ballot | undefined })
  /** The sender could not apply the accept of this ballot. It has these versions of its logs. */
  | (AboutRegister<'lacks'> & { readonly ballot: Ballot; readonly ids: readonly number[] })

/** What a client has used of one field. */
export interface FieldUse {
  readonly name: string
  /** The rows that it has used; undefined for the whole field. */
  readonly keys: readonly Scalar[] | undefined
  /** A hash of what it has assumed there. For a whole field, this is the id of its version, or 0 without data. */
  readonly digest: number
  /** A hash of its layout if it sends or expects single rows, and otherwise 0. */
  readonly layout: number
}

/**
 * A client's read of some fields or rows, or its change on condition that they are as it has assumed (`row-client.ts`).
 */
export interface RowsAsk extends AboutRegister<'rows ask'> {
  readonly uses: readonly FieldUse[]
  readonly write: RowsWrite | undefined
}

export interface RowsWrite {
  /** The changed entries. A tail holds the one patch for a field that is used with its layout. */
  readonly entries: Entries
  readonly result: unknown
  /** The operation cannot have been applied at this place of the register or before. */
  readonly since: number
  /** After a conflict, other clients are to leave these rows alone for this time. 0 asks for no turn. */
  readonly turnMs: number
}

/** A member's answer. Except for `failed`, it describes a state that was agreed on after the ask arrived. */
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
     * `lost`: the register no longer tells whether the write was applied. `open`: it still may be. `failed`: it never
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

/** What a member is asked about a register of strong data. */
export interface StrongAskMessage<Kind> {
  readonly to: 'strong'
  readonly kind: Kind
  readonly epoch: number
  readonly key: string
  readonly name: AskName
  readonly ask: StrongAsk
}

/** The data of a register by name, as a function may change them; the same reference when nothing changes. */
export type RegisterChange = (
  data: { readonly [name: string]: StrongDatum },
  version: number,
  /** Receives the keys that a recipe uses, if `data` may lack rows. */
  used?: UsedKeys,
) => { readonly data: { readonly [name: string]: StrongDatum }; readonly result: unknown }

/** What handles ask for. */
export type StrongRequest = Timed & { readonly rows?: RowsRequest | undefined } & UntimedRequest

type UntimedRequest =
  /** Reads all data of a register of strong data. */
  | { readonly kind: 'read'; readonly key: string; readonly otherwise?: Unreachable }
  /**
   * Changes strong data of one register by a pure function, which may be called several times; one call counts. The
   * result must be plain data: it is kept with the register, so that a retry is answered as the first attempt was.
   */
  | { readonly kind: 'update'; readonly key: string; readonly change: RegisterChange; readonly otherwise?: Unreachable }
  | MembersRequest
