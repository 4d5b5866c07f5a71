/**
 * A member that lost data, from the moment it finds out until it votes again.
 *
 * Copying the other members' data is not enough: a vote from before the loss may still be in flight, and complete a
 * majority later. So the member starts a reconfiguration to the same members. That moves all data to a quorum without
 * it, and voids all earlier votes.
 */

import { show } from '../../core/base/error'
import { isAlone, votersOf } from '../../protocol/base/members'
import { cancelTimer, note, partFor, setTimer } from '../../protocol/kernel/effects'
import { isReachable } from '../../protocol/sync/core/queries'
import { majorityOf } from '../../quorum/systems/standard'
import { setVoting } from '../membership/operations'
import { endFieldStop } from './field-stop'
import type { Loss } from './report'
import { otherMembers, type RecoveryContext, saveNext, sendReport, update } from './state'

/** The interval between a member's attempts to catch up. */
const retryMs = 500
export const catchUpTimer = ['recovery', 'catch up'] as const

const causes: Readonly<Record<Loss, string>> = {
  older: 'its storage is empty, an older copy, or a clone',
  damaged: 'its storage was damaged',
}

/**
 * Records whether a member has lost data, for `status()` and the console. `witness` is the client that has shown it.
 */
export function setLoss(context: RecoveryContext, name: string, loss: Loss | undefined, witness?: string): void {
  if (context.voting.lost.has(name) === (loss !== undefined)) return
  const lost = new Map(context.voting.lost)
  if (loss === undefined) lost.delete(name)
  else {
    const proof = witness === undefined ? '' : ` The client ${show(witness)} has seen a later change.`
    // A client does not know if the stop covers all fields.
    const which = name === context.self ? 'Its' : 'Some or all of its'
    const remedy =
      votersOf(context.members).length === 1
        ? `${which} strong and quorum fields have stopped. Restore its latest data. To go on without that,`
        : 'It does not vote until it has caught up from a majority of the members. ' +
          'Connect them. If too few of them still have their data,'
    const text =
      `The member ${show(name)} has lost data: ${causes[loss]}.${proof} ` +
      `${remedy} call members.acceptLoss() on ${show(name)}.`
    lost.set(name, text)
    // Another process may have replaced a sole member. Only a write that succeeds shows that it has not.
    if (!isAlone(context)) warn(context, text)
  }
  setVoting(context, { lost })
}

export function warn(context: RecoveryContext, text: string): void {
  context.effects.push({ kind: 'warning', text: `Store ${show(context.self)}: ${text}` })
}

/** Stops voting, also across restarts. */
export function lose(context: RecoveryContext, loss: Loss, witness?: string): void {
  note(context, 'member lost data')
  endFieldStop(context)
  update(context, { loss })
  setLoss(context, context.self, loss, witness)
  setVoting(context, { renewed: 0 })
  saveNext(context)
  sendReport(context, otherMembers(context), 'update')
  dropVotes(context)
  setTimer(context, catchUpTimer, 0)
}

/** Starts the change of members, unless it cannot succeed now. */
export function catchUp(context: RecoveryContext): void {
  endIfCaughtUp(context)
  const { voting, eventual, members, recovery, isRemoved } = context
  if (recovery.loss === undefined || isRemoved) return
  const others = otherMembers(context)
  const helpers = others.filter(name => isReachable(eventual.sync, name) && !voting.lost.has(name))
  const needed = Math.min(others.length, majorityOf(members.members.length))
  if (helpers.length >= Math.max(1, needed)) partFor(context, 'strong')?.timer?.(context, ['strong', 'renew'])
  setTimer(context, catchUpTimer, retryMs)
}

/** Votes again if its change of members has ended. */
export function endIfCaughtUp(context: RecoveryContext): void {
  const { members, voting, recovery } = context
  if (recovery.loss === undefined || voting.renewed === 0 || members.epoch <= voting.renewed) return
  note(context, 'member caught up')
  warn(context, 'It has caught up, and votes again.')
  voteAgain(context)
}

export function voteAgain(context: RecoveryContext): void {
  update(context, { loss: undefined })
  setLoss(context, context.self, undefined)
  cancelTimer(context, catchUpTimer)
  saveNext(context)
}

/** Makes the other parts discard their damaged records, and the answers that their operations have counted. */
export function dropVotes(context: RecoveryContext): void {
  for (const part of context.parts) part.votesLost?.(context)
}
