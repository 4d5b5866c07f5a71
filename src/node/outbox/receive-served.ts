/**
 * The messages of the stores that follow this one: the clients of an authority, and the neighbors of a follower.
 */

import { once } from '../../core/base/memo'
import { joinContexts } from '../../core/clock/causal-context'
import type { StepContext } from '../part'
import { forget } from './contacts'
import { contactOf, post, setContact, setLink, setOutbox } from './context'
import { commonDots } from './ledger'
import type { Body } from './messages'
import { passRepair, receiveEntries } from './neighbors'
import { showJoined } from './receive'
import { assumedHello } from './roles'
import type { OutboxSettings } from './settings'
import { addAwaited, answerFollow, closeSink } from './source'
import { type Contact, newContact } from './state'

const clientHello = /* @__PURE__ */ once(() => assumedHello('follower', false))

export function receiveAsAuthority(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (contactOf(context, from).hello === undefined) setContact(context, from, { hello: clientHello() })
  if (contactOf(context, from).hello?.role !== 'follower') return
  if (body.kind === 'follow') answerFollow(context, settings, from, body)
  else if (body.kind === 'submit') settings.deciding().receiveSubmit({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'repair') settings.deciding().receiveRepair({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'await' && contactOf(context, from).isSink)
    addAwaited(context, settings, from, body.of, commonDots(body.dots, context[body.of].sync.replica.seen))
}

export function receiveAsNeighbor(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  const { upstream } = context.outbox
  const contact = contactOf(context, from)
  if (body.kind === 'follow') answerFollow(context, settings, from, body)
  else if (body.kind === 'taken')
    setLink(context, from, body.of, { received: joinContexts(contact[body.of].received, body.dots) })
  else if (body.kind === 'unfollow') closeSink(context, settings, from)
  else if (body.kind === 'submit') receiveEntries(context, settings, from, body)
  else if (body.kind === 'repair') {
    passRepair(context, settings, from, body)
    showJoined(context, settings)
  } else if (body.kind === 'await' && upstream !== undefined) {
    addAwaited(context, settings, from, body.of, body.dots)
    post(context, upstream, body)
  }
}

/** Starts over with a peer that has seen a new connection. */
export function connectAgain(context: StepContext, settings: OutboxSettings, { event }: Contact): void {
  const { peer } = event
  const before = contactOf(context, peer)
  forget(context, settings, peer)
  setOutbox(context, { contacts: context.outbox.contacts.with(peer, { ...before, ...newContact }) })
}
