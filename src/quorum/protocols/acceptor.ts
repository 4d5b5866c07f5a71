/** The replica of CASPaxos. It promises to reject smaller ballots, and treats the value as opaque. */

import type { ReplicaFunction, Replied } from './operation'

// Ballots order all proposals, and the larger one wins. A ballot identifies one value only because proposer names are
// unique.

/** A proposal number of CASPaxos, ordered by counter and then by proposer in UTF-16 code units. */
export interface Ballot {
  readonly counter: number
  readonly proposer: string
}

/** Below every ballot that is proposed. */
export const noBallot: Ballot = /* @__PURE__ */ ballotOf(0, '')

/** Creates all ballots, so that they share one hidden class. */
export function ballotOf(counter: number, proposer: string): Ballot {
  return { counter, proposer }
}

export function isBelow(a: Ballot, b: Ballot): boolean {
  return a.counter < b.counter || (a.counter === b.counter && a.proposer < b.proposer)
}

export function isSameBallot(a: Ballot, b: Ballot): boolean {
  return a.counter === b.counter && a.proposer === b.proposer
}

/** The state that an `acceptor` must persist. `accepted` is at most `promised`. */
export interface AcceptorState<Value> {
  /** The largest promised ballot. Smaller ones are rejected. */
  readonly promised: Ballot
  /** The ballot with which `value` was accepted. */
  readonly accepted: Ballot
  /** The accepted value, or `undefined` before the first. */
  readonly value: Value | undefined
}

/** A request to an `acceptor`. */
export type AcceptorAsk<Value> =
  | { readonly kind: 'prepare'; readonly ballot: Ballot }
  /** With `next`, accepting also promises that ballot, which saves the proposer its next `prepare`. */
  | { readonly kind: 'accept'; readonly ballot: Ballot; readonly value: Value; readonly next?: Ballot }

/** The response of an `acceptor`. */
export type AcceptorAnswer<Value> =
  | { readonly kind: 'promised'; readonly accepted: Ballot; readonly value: Value | undefined }
  | { readonly kind: 'accepted' }
  /** A rejection, with the ballot that the acceptor has promised. */
  | { readonly kind: 'refused'; readonly ballot: Ballot }
  /** The register was erased. Only `acceptors` sends this. */
  | { readonly kind: 'erased' }

// `prepare` needs a ballot above every promised one, so no ballot is prepared twice, even if a proposer reuses one.
// `accept` needs the promised ballot or a larger one. An answer is O(1). Source: Rystsov, "CASPaxos: Replicated State
// Machines without Logs" (2018), section 2.2. We differ: a promise stays when a value is accepted, and a repeated
// `accept` is answered as the first was.
/**
 * Creates the CASPaxos replica function for one register, for `casChange` and `casRead`. Persist its state before you
 * send the answer.
 *
 * @example
 * ```ts
 * import { acceptor } from 'meldkit/quorum'
 *
 * const { initial, answer } = acceptor<string>()
 * const first = answer(initial, { kind: 'prepare', ballot: { counter: 2, proposer: 'alice' } })
 * first.answer.kind // => 'promised'
 * answer(first.state, { kind: 'prepare', ballot: { counter: 1, proposer: 'bob' } }).answer.kind // => 'refused'
 * ```
 *
 * @see docs/quorums.md#compare-and-set
 */
export function acceptor<Value>(): ReplicaFunction<AcceptorState<Value>, AcceptorAsk<Value>, AcceptorAnswer<Value>> {
  return { initial: { promised: noBallot, accepted: noBallot, value: undefined }, answer: answerOf }
}

function answerOf<Value>(
  state: AcceptorState<Value>,
  ask: AcceptorAsk<Value>,
): Replied<AcceptorState<Value>, AcceptorAnswer<Value>> {
  const { promised, accepted, value } = state
  const { ballot } = ask
  if (ask.kind === 'prepare') {
    if (!isBelow(promised, ballot)) return { state, answer: { kind: 'refused', ballot: promised } }
    return { state: { promised: ballot, accepted, value }, answer: { kind: 'promised', accepted, value } }
  }
  if (isSameBallot(ballot, accepted)) return { state, answer: { kind: 'accepted' } }
  if (isBelow(ballot, promised)) return { state, answer: { kind: 'refused', ballot: promised } }
  return {
    state: { promised: ask.next ?? ballot, accepted: ballot, value: ask.value },
    answer: { kind: 'accepted' },
  }
}
