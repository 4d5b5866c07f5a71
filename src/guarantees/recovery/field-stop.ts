/**
 * The stop of some fields of a sole member.
 *
 * A client without a proof may be mistaken about a loss, so it stops only the fields that it may change. The member's
 * history stays as it is, so that other clients can still reveal a loss of the other fields.
 */

import { show } from '../../core/base/error'
import { champEntries, emptyChamp } from '../../core/collections/champ'
import { membersKey } from '../../protocol/base/members'
import { persist, send } from '../../protocol/kernel/effects'
import { setVoting } from '../membership/operations'
import { type FieldStop, type RecoveryMessage, reportOfMarks, stopRecord, withFloor } from './report'
import { noMarks, type RecoveryContext, save, update } from './state'

/** Adds fields or groups to the stop, and saves it. `witness` is the client that has caused it. */
export function stopFields(context: RecoveryContext, added: FieldStop, witness?: string): void {
  const { stop: before } = context.recovery
  const keys = [...new Set([...(before?.keys ?? []), ...added.keys])]
  const isWider = keys.length !== before?.keys.length
  if (!isWider && added.claimed <= before.claimed) return
  update(context, { stop: { keys, claimed: Math.max(added.claimed, before?.claimed ?? 0) } })
  save(context, [])
  if (!isWider) return
  update(context, { stopToken: context.token })
  const self = show(context.self)
  const reason =
    `The member ${self} has lost data, unless a client is mistaken. ` +
    `${witness === undefined ? 'A client' : `The client ${show(witness)}`} has seen a later change. ` +
    `These fields or groups have stopped: ${keys.join(', ')}. ` +
    `Restore its latest data. To go on without that, call members.acceptLoss() on ${self}.`
  // New members would take over the stopped fields as if they were complete.
  const stopped = [...keys, membersKey]
  setVoting(context, { stopped, lost: new Map(context.voting.lost).set(context.self, reason) })
  // With a promise from before the stop, this member's next change would resolve to `unknown` instead of `failed`.
  context.parts.find(part => part.name === 'strong')?.votesLost?.(context)
}

/** Ends the stop, because the loss is accepted or now covers all fields. The caller must save. */
export function endFieldStop(context: RecoveryContext): void {
  const { stop, history, refused } = context.recovery
  if (stop === undefined) return
  update(context, { stop: undefined, stopToken: 0, refused: emptyChamp(), history: withFloor(history, stop.claimed) })
  persist(context, stopRecord, undefined)
  const lost = new Map(context.voting.lost)
  lost.delete(context.self)
  setVoting(context, { stopped: undefined, lost })
  for (const [peer] of champEntries(refused))
    send<RecoveryMessage>(context, peer, { to: 'recovery', kind: 'update', ...reportOfMarks(noMarks) })
}
