/**
 * Changes registers at a sole member without a consensus round, so that the vote can share a storage write with other
 * records.
 *
 * A claim is a lock on a register. It is queued like a change of this member, and while it is held, no other operation
 * starts. So direct changes take turns with reads, rounds and clients.
 */

import { ballotOf } from '../../quorum/protocols/acceptor'
import { type CasState, emptyCasState } from '../../quorum/protocols/cas-state'
import { advance, refuse, resetQueueState } from './clients/client-queue'
import { storeVote } from './consensus/acceptor'
import { enqueueOwn, isHeldClaim, startNext } from './consensus/proposer'
import { setHint } from './consensus/proxies'
import type { RegisterValue } from './register/register-value'
import {
  hasQueue,
  removeWaiting,
  type StrongContext,
  setStrong,
  type WaitingOperation,
  workOn,
} from './state/strong-state'

const claimOf = ({ strong }: StrongContext, key: string): WaitingOperation | undefined =>
  strong.waiting.find(each => each.key === key && each.work.kind === 'claim')

/** Nothing is ever agreed on a damaged or stopped register. */
const isOutOfUse = ({ strong, voting }: StrongContext, key: string): boolean =>
  strong.lost.includes(key) || voting.stopped?.includes(key) === true

/** Claims the registers, or gives the claims up. Returns false if there was nothing to do. */
export function claimRegisters(context: StrongContext, keys: readonly string[], isWanted: boolean): boolean {
  for (const key of keys) {
    if ((isWanted && !isOutOfUse(context, key)) === (claimOf(context, key) !== undefined)) continue
    if (claimOf(context, key) !== undefined) release(context, key)
    else enqueueOwn(context, key, { kind: 'claim', isHeld: false })
    return true
  }
  return false
}

export function holdsRegisters(context: StrongContext, keys: readonly string[]): boolean {
  return keys.every(key => isOutOfUse(context, key) || workOn(context, key).some(isHeldClaim))
}

/** Stores the new values of held registers, and lets the other operations go on. */
export function releaseRegisters(
  context: StrongContext,
  keys: readonly string[],
  values: ReadonlyMap<string, RegisterValue>,
): void {
  for (const [key, value] of values) accept(context, key, value)
  for (const key of keys) release(context, key)
}

function release(context: StrongContext, key: string): void {
  const claim = claimOf(context, key)
  if (claim === undefined) return
  removeWaiting(context, claim)
  if (hasQueue(context, key)) advance(context, key)
  startNext(context, key)
}

/** The only acceptor is this member, so what it has accepted is agreed on, and it can promise itself any ballot. */
function accept(context: StrongContext, key: string, value: RegisterValue): void {
  const { acceptors, hints } = context.strong
  const { promised: before, value: found = emptyCasState<RegisterValue>() } = acceptors.get(key) ?? {}
  const state = { ...found, value, version: found.version + 1, places: found.places + 1 }
  const counter = Math.max(before?.counter ?? 0, hints.get(key)?.counter ?? 0) + 2
  const proposer = `${context.self} ${context.life} direct`
  const promised = ballotOf(counter, proposer)
  storeVote(context, key, { promised, accepted: ballotOf(counter - 1, proposer), value: state })
  setHint(context, key, { counter, promised: { ballot: promised, state } })
  if (hasQueue(context, key)) moveQueue(context, key, state)
}

/**
 * Lets the queued clients build on the new state. A client that sent a change out of turn since the claim must redo it.
 */
function moveQueue(context: StrongContext, key: string, state: CasState<RegisterValue>): void {
  const waiting = context.strong.waiting.map(each => {
    const { work } = each
    if (each.key !== key || work.kind !== 'round') return each
    for (const client of work.made) refuse(context, key, client)
    return { ...each, work: { ...work, base: state, next: state, made: [] } }
  })
  setStrong(context, { waiting })
  resetQueueState(context, key, state)
}
