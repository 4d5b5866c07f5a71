/**
 * Records the peers that connect and disconnect.
 */

import { votersOf } from '../members'
import type { StepContext } from '../part'
import { partialWith } from '../replicated/partial-state'
import { post, setOutbox } from './context'
import { cancelResets, endLink, endLinks } from './follow'
import { arrange, assumedHello, greet } from './roles'
import type { OutboxSettings } from './settings'
import { type Contact, newContact } from './state'

export function connected(context: StepContext, settings: OutboxSettings, event: Contact['event']): void {
  const { kind, peer, role, hasOutbox, hidden, denied } = event
  // The peer may not have seen a new connection.
  if (context.outbox.contacts.get(peer)?.isSink) post(context, peer, { kind: 'again' })
  forget(context, settings, peer)
  const decides = denied !== undefined || votersOf(context.members).includes(peer)
  const hello = !hasOutbox
    ? assumedHello('direct', decides)
    : role === 'server'
      ? assumedHello('authority', true)
      : undefined
  // The event is kept without its moment, which a server would store thousands of times.
  const kept = { kind, peer, role, hasOutbox, hidden, denied } as Contact['event']
  const contact = Object.assign({ event: kept, hello, hasAsked: false, isSlow: false }, newContact)
  setOutbox(context, { contacts: context.outbox.contacts.with(peer, contact) })
  if (hidden?.length) setOutbox(context, { hidesFields: true })
  if (denied !== undefined) context.partial = partialWith(context.partial, { rights: { peer, role, denied } })
  // The role comes first on a connection, unless this peer changes it.
  if (role === undefined || context.outbox.role === 'direct') greet(context, settings, peer, true)
  arrange(context, settings, peer)
}

export function forget(context: StepContext, settings: OutboxSettings, peer: string): void {
  const contact = context.outbox.contacts.get(peer)
  if (contact === undefined) return
  if (context.outbox.role === 'follower') {
    const { length } = context.effects
    endLink(context, settings, peer)
    // They would reach the next connection.
    context.effects.push(...context.effects.splice(length).filter(({ kind }) => kind !== 'send'))
  } else if (contact.isDirect || contact.isSink) settings.direct.disconnected(context, peer, false)
  setOutbox(context, { contacts: context.outbox.contacts.without(peer) })
  if (peer !== context.outbox.upstream) return
  endLinks(context, settings)
  cancelResets(context, settings)
  setOutbox(context, { upstream: undefined })
}
