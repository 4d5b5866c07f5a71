/**
 * Starts and ends sync with the peers that have no outbox, and refuses those that would need one.
 */

import { contextsDisjoint } from '../../core/clock/causal-context'
import { isEmpty } from '../field-set'
import type { ClassMessage } from '../node-message'
import { classes } from '../node-message'
import type { StepContext } from '../part'
import { editionOf } from '../replicated/edition'
import { fieldsOf } from '../replicated/partial-state'
import { contactOf, setContact } from './context'
import type { OutboxSettings } from './settings'

/** Starts or ends the sync of stores that have no outbox. */
export function updateDirect(context: StepContext, settings: OutboxSettings, name: string): void {
  const { role, decides } = context.outbox
  const { hello, event, isDirect, isSink } = contactOf(context, name)
  // Every peer of one of several servers becomes `direct` when it receives that role.
  const theirs = role === 'direct' && decides ? role : hello?.role
  const isWanted =
    role === 'authority'
      ? theirs === 'direct'
      : role !== 'follower' &&
        (theirs === 'direct' || theirs === 'equal' || (theirs === 'authority' && role === 'direct'))
  if (isWanted === isDirect) return
  const hidesFields = classes.some(of => !isEmpty(fieldsOf(context, settings[of], event.hidden ?? [])))
  if (isWanted && role === 'authority' && !event.hasOutbox && hidesFields) {
    refuseEarlier(context, name, 'may not read all fields')
    return
  }
  setContact(context, name, { isDirect: isWanted, isSink: false })
  if (isDirect || isSink) settings.direct.disconnected(context, name, false)
  if (isWanted) settings.direct.connected(context, event)
}

/** Disconnects a client of a release without the outbox. Its data stays on its disk. */
function refuseEarlier(context: StepContext, peer: string, why: string): void {
  context.effects.push({ kind: 'disconnect', peer, reason: `Update Meldkit: this client ${why}.` })
}

/** Returns why a client of an earlier release would have to replace its data, which it cannot. */
function resetReason({ outbox }: StepContext, { to: of, sync }: ClassMessage): string | undefined {
  if (sync.kind !== 'hello') return undefined
  if (editionOf(sync.seen) !== '') return 'has data with retired writers'
  return contextsDisjoint(sync.seen, outbox[of].repaired) ? undefined : 'has changes that the server has lost in part'
}

/** Returns true if it has disconnected a client of an earlier release because of its handshake. */
export function refusesEarlier(context: StepContext, from: string, message: ClassMessage): boolean {
  const why = resetReason(context, message)
  if (why !== undefined) refuseEarlier(context, from, why)
  return why !== undefined
}
