/**
 * Ballots order all proposals, and the larger one wins. A ballot identifies one value only because proposer names are
 * unique.
 */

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
