/**
 * Records the peers that connect and disconnect.
 */

import type { StepContext } from '../part'
import { partialWith } from '../replicated/partial-state'
import { findContact, isFollower, isUpstream, isVoter, post, setContact, setOutbox } from './context'
import { endLink, setUpstream, stopSync } from './follow'
import { arrange, assumedHello } from './roles'
import type { OutboxSettings } from './settings'
import { type Contact, newContact } from './state'

export function connected(context: StepContext, settings: OutboxSettings, event: Contact['event']): void {
  const { kind, peer, role, hasOutbox, hidden, denied, readers, writable, roundTripMs, isTab } = event
  const { isDialed = role === 'server' } = event
  // The peer may not have noticed the reconnect.
  if (findContact(context, peer)?.isSink) post(context, peer, { kind: 'again' })
  forget(context, settings, peer)
  const decides = denied !== undefined || isVoter(context, peer)
  // A server that dials another must ask for its role, to learn whether it ranks below or beside it.
  const isAsking = role === undefined || (role === 'server' && context.outbox.decides)
  const hello = !hasOutbox
    ? assumedHello('earlier', decides)
    : role === 'server' && !isAsking
      ? assumedHello('authority', true)
      : undefined
  // Omits `moment`, which a server would otherwise keep for thousands of peers.
  const kept = { kind, peer, role, hasOutbox, hidden, denied, readers, writable, roundTripMs, isTab, isDialed }
  setContact(context, peer, { event: kept, hello, hasAsked: false, isSlow: false, ...newContact })
  if (hidden?.length) setOutbox(context, { hidesFields: true })
  if (denied !== undefined) context.partial = partialWith(context.partial, { denied })
  if (hello?.role === 'authority') arrange(context, settings, peer)
  else settings.serving().meet(context, settings, peer, isAsking)
}

export function forget(context: StepContext, settings: OutboxSettings, peer: string): void {
  const contact = findContact(context, peer)
  if (contact === undefined) return
  if (isFollower(context)) {
    const { length } = context.effects
    endLink(context, settings, peer)
    // Drop the messages of `endLink`, which would be sent on the next connection.
    context.effects.push(...context.effects.splice(length).filter(({ kind }) => kind !== 'send'))
  } else if (contact.isDirect || contact.isSink) stopSync(context, settings, peer)
  setOutbox(context, { contacts: context.outbox.contacts.without(peer) })
  if (isUpstream(context, peer)) setUpstream(context, settings, undefined)
}
