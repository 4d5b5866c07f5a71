/**
 * Starts and ends plain anti-entropy with peers that use no outbox: other servers, stores without any server, and
 * earlier releases. It refuses peers that would need an outbox.
 */

import { sameContexts } from '../../../clocks/causal-context'
import type { Replica } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { isEmpty, noFields, sameFields } from '../../base/field-set'
import type { NodeEffect } from '../../kernel/node-event'
import {
  broadcastTo,
  contactOf,
  disconnect,
  isEqualServer,
  isVoter,
  peerNames,
  post,
  setContact,
  setServers,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { voidOf } from '../../replicated/kept-writers'
import { notifyMachines } from '../../replicated/part'
import { copyFor, fieldsOf } from '../../state/partial-state'
import { replaceConfirmed, stopSync } from '../client/follow'
import { hiddenFrom, writersFor } from '../common/hidden-fields'
import type { OutboxSettings } from '../common/settings'
import { closeSink } from '../server/answer-follow'

/** Starts or ends the sync of a store without an outbox with a peer that has none either. */
export function updateDirect(context: StepContext, settings: OutboxSettings, name: string): void {
  const { role } = context.outbox
  const contact = contactOf(context, name)
  const { hello, event, isDirect, isSink } = contact
  const isWanted = hello?.role === 'earlier' || hello?.role === role
  if (isWanted === isDirect) return
  if (isDirect || isSink) stopSync(context, settings, name)
  setContact(context, name, { isDirect: false, isSink: false })
  if (!isWanted) return
  // Load the sending code now, because a page that is closing must send at once.
  settings.sync.sending()
  if (classes.some(of => !isEmpty(fieldsOf(context, settings[of], event.hidden ?? [])))) {
    if (!event.hasOutbox)
      disconnect(context, name, 'Update Meldkit: this client may not read all fields, or their history.')
    else if (isVoter(context, name))
      disconnect(context, name, 'A member must be allowed to read all fields and their history.')
  } else if (isEqualServer(context.outbox, contact)) settings.deciding().compareWith(context, settings, name)
  else {
    setContact(context, name, { isDirect: true })
    notifyMachines(context, settings, { kind: 'connected', peer: name, role: event.role })
  }
}

/**
 * Restarts the sync with the peers whose partial copy no longer fits. Their cutoff has changed, or their `read` list
 * hides a new field that this schema does not know. They get no sync messages from this step.
 */
export function leaveOutdatedCopies(context: StepContext, settings: OutboxSettings, of: DataClass): void {
  const isAffected = (name: string): boolean => {
    const { isSink, isDirect } = contactOf(context, name)
    if (!isSink && !isDirect) return false
    const copy = copyFor(context, of, name)
    const hasSameCutoff = sameContexts(voidOf(copy), voidOf(writersFor(context, settings, of, name)))
    return !hasSameCutoff || !sameFields(copy?.hidden ?? noFields, hiddenFrom(context, settings[of], name))
  }
  const names = peerNames(context).filter(isAffected)
  const kept = context.effects.splice(0).flatMap((effect): NodeEffect | [] => {
    if (effect.kind === 'send') return 'sync' in effect.message && names.includes(effect.to) ? [] : effect
    return effect.kind === 'broadcast' ? broadcastTo(effect, name => !names.includes(name)) : effect
  })
  context.effects.push(...kept)
  for (const name of names) startOver(context, settings, name)
}

/** Ends the sync with a peer that gets data from this store. It starts again with a comparison. */
export function startOver(context: StepContext, settings: OutboxSettings, name: string): void {
  const { isSink, isDirect } = contactOf(context, name)
  if (isSink) {
    post(context, name, { kind: 'again' })
    closeSink(context, settings, name)
  }
  if (!isDirect) return
  stopSync(context, settings, name)
  setContact(context, name, { isDirect: false })
  updateDirect(context, settings, name)
}

/** Replaces an authority's confirmed state, and compares again with all peers. */
export function restartAuthority(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  replica: Replica<AnyCrdt>,
): void {
  // Entries that wait for other authors get their time again, as long as lost content arrives.
  setServers(context, of, { forAuthors: undefined })
  replaceConfirmed(context, settings[of], replica)
  for (const name of peerNames(context)) startOver(context, settings, name)
}
