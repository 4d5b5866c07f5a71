/**
 * Records the peers that connect and disconnect.
 */

import { votersOf } from '../members'
import type { StepContext } from '../part'
import { tellMachines } from '../replicated/part'
import { partialWith } from '../replicated/partial-state'
import { post, setOutbox } from './context'
import { cancelResets, endLink, endLinks } from './follow'
import { arrange, assumedHello } from './roles'
import type { OutboxSettings } from './settings'
import { type Contact, newContact } from './state'

export function connected(context: StepContext, settings: OutboxSettings, event: Contact['event']): void {
  const { kind, peer, role, hasOutbox, hidden, denied, readers, writable, roundTripMs, isTab } = event
  const { isDialed = role === 'server' } = event
  // The peer may not have noticed the reconnect.
  if (context.outbox.contacts.get(peer)?.isSink) post(context, peer, { kind: 'again' })
  forget(context, settings, peer)
  const decides = denied !== undefined || votersOf(context.members).includes(peer)
  // A server that dials another must ask for its role, to learn whether it ranks below or beside it.
  const isAsking = role === undefined || (role === 'server' && context.outbox.decides)
  const hello = !hasOutbox
    ? assumedHello('earlier', decides)
    : role === 'server' && !isAsking
      ? assumedHello('authority', true)
      : undefined
  // Omits `moment`, which a server would otherwise keep for thousands of peers.
  const kept = { kind, peer, role, hasOutbox, hidden, denied, readers, writable, roundTripMs, isTab, isDialed }
  const contact = Object.assign({ event: kept, hello, hasAsked: false, isSlow: false }, newContact)
  setOutbox(context, { contacts: context.outbox.contacts.with(peer, contact) })
  if (hidden?.length) setOutbox(context, { hidesFields: true })
  if (denied !== undefined) context.partial = partialWith(context.partial, { denied })
  if (hello?.role === 'authority') arrange(context, settings, peer)
  else settings.serving().meet(context, settings, peer, isAsking)
}

export function forget(context: StepContext, settings: OutboxSettings, peer: string): void {
  const contact = context.outbox.contacts.get(peer)
  if (contact === undefined) return
  if (context.outbox.role === 'follower') {
    const { length } = context.effects
    endLink(context, settings, peer)
    // Drop the messages of `endLink`, which would be sent on the next connection.
    context.effects.push(...context.effects.splice(length).filter(({ kind }) => kind !== 'send'))
  } else if (contact.isDirect || contact.isSink) tellMachines(context, settings, { kind: 'disconnected', peer })
  setOutbox(context, { contacts: context.outbox.contacts.without(peer) })
  if (peer !== context.outbox.upstream) return
  endLinks(context, settings)
  cancelResets(context, settings)
  setOutbox(context, { upstream: undefined })
}
