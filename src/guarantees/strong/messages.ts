/**
 * The messages and requests of strong data.
 */

import type { MembersRequest } from '../../node/node-event'
import type { AskName, DeniedMessage } from '../../node/node-message'
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/acceptor'
import type { CasState } from '../../quorum/cas-state'
import type { Unreachable } from '../facts'
import type { Timed } from '../membership/round-trips'
import type { RegisterValue, StrongDatum } from './register-value'

/** What CASPaxos asks an acceptor of a node. */
export type StrongAsk = AcceptorAsk<CasState<RegisterValue>>

/** What it is answered. */
export type StrongAnswer = AcceptorAnswer<CasState<RegisterValue>>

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
  | DeniedMessage<'strong'>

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
) => { readonly data: { readonly [name: string]: StrongDatum }; readonly result: unknown }

/** What handles ask for. */
export type StrongRequest = Timed & UntimedRequest

type UntimedRequest =
  /** Reads all data of a register of strong data. */
  | { readonly kind: 'read'; readonly key: string; readonly otherwise?: Unreachable }
  /**
   * Changes strong data of one register by a pure function, which may be called several times; one call counts. The result must be
   * plain data: it is kept with the register, so that a retry is answered as the first attempt was.
   */
  | { readonly kind: 'update'; readonly key: string; readonly change: RegisterChange; readonly otherwise?: Unreachable }
  | MembersRequest
