/** Routing. */

import { joinContexts } from '../../clocks/causal-context'
import { once } from '../../core/base/memo'
import type { StepContext } from '../part'
import { hearMessage } from '../replicated/part'
import { arrangeAll, greet } from './arrange'
import { forget } from './contacts'
import { contactOf, setContact, setLink, setOutbox } from './context'
import { refusesEarlier } from './direct-peers'
import { endLink, endLinks, postAwait } from './follow'
import { receiveChunk } from './incoming'
import type { Body } from './messages'
import { addProvisional, passRepair, receiveEntries } from './neighbors'
import { type Message, showJoined } from './receive'
import { assumedHello } from './roles'
import { addAwaited } from './saved-reports'
import type { OutboxSettings } from './settings'
import { receiveFittingBody, receiveFittingSync } from './several-sources'
import { answerFollow, closeSink } from './source'
import { type Contact, newContact } from './state'

const clientHello = /* @__PURE__ */ once(() => assumedHello('follower', false))

/** A peer without a `hello` is recorded as a follower, because clients send none. */
function isFollower(context: StepContext, name: string): boolean {
  if (contactOf(context, name).hello === undefined) setContact(context, name, { hello: clientHello() })
  return contactOf(context, name).hello?.role === 'follower'
}

/** Routes a message by the roles of this store and of the sender. */
export function route(context: StepContext, settings: OutboxSettings, contact: Contact, message: Message): void {
  const { event, isDirect, isSink, source } = contact
  const from = event.peer
  if (message.to === 'outbox') {
    if (event.hasOutbox) receiveBody(context, settings, from, message.body)
    return
  }
  const { kind } = message.sync
  const isAcknowledging = isSink && kind !== 'changes' && kind !== 'fragment' && kind !== 'part'
  if (isDirect) {
    if (event.hasOutbox || !refusesEarlier(context, from, message)) hearMessage(context, settings, from, message)
  } else if (context.outbox.role === 'follower') {
    if (source?.isOpen || isAcknowledging) receiveFittingSync(context, settings, from, message)
  } else if (isSink && message.sync.kind === 'changes')
    settings.deciding().receiveChanges({ context, settings, from, of: message.to }, message.sync)
  else if (isAcknowledging) hearMessage(context, settings, from, message)
}

function receiveBody(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  const { role } = context.outbox
  const contact = contactOf(context, from)
  if (body.kind === 'hello') {
    // The peer has reconnected without this store noticing.
    const isRenewed = body.isAsking && contact.hello !== undefined && contact.event.role !== 'server'
    if (isRenewed) connectAgain(context, settings, contact)
    setContact(context, from, { hello: body, hasAsked: contact.hasAsked || body.isAsking })
    if (isRenewed || (body.isAsking && contact.event.role !== undefined)) greet(context, settings, from)
    // Messages that were sent to the peer in its previous role are obsolete.
    if (role === 'follower' && contact.hello !== undefined && contact.hello.role !== body.role) {
      // If it seemed to be a second server, the upstream has not compared all data.
      if (from === context.outbox.upstream || contact.hello.role === 'authority') endLinks(context, settings)
      else endLink(context, settings, from)
    }
    arrangeAll(context, settings, from)
  } else if (body.kind === 'chunk') {
    const whole = role === 'equal' ? undefined : receiveChunk(context, settings, from, body)
    if (whole?.kind === 'submit' || whole?.kind === 'repair') receiveBody(context, settings, from, whole)
  } else if (role === 'authority') receiveAsAuthority(context, settings, from, body)
  else if (role === 'follower') receiveFittingBody(context, settings, from, body)
}

function receiveAsAuthority(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (contactOf(context, from).hello?.role === 'authority')
    settings.deciding().receiveFromEqual(context, settings, from, body)
  if (!isFollower(context, from)) return
  if (body.kind === 'follow') answerFollow(context, settings, from, body)
  else if (body.kind === 'submit') settings.deciding().receiveSubmit({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'repair') settings.deciding().receiveRepair({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'unfollow') closeSink(context, settings, from)
  else if (body.kind === 'await' && contactOf(context, from).isSink)
    addAwaited(context, settings, from, body.of, body.dots)
}

export function receiveAsNeighbor(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (!isFollower(context, from)) return
  const { upstream, decides } = context.outbox
  const contact = contactOf(context, from)
  if (body.kind === 'follow') answerFollow(context, settings, from, body)
  else if (body.kind === 'taken')
    setLink(context, from, body.of, { received: joinContexts(contact[body.of].received, body.dots) })
  else if (body.kind === 'accepted' && from === upstream) addProvisional(context, settings, body.of, body.dots)
  else if (body.kind === 'unfollow') closeSink(context, settings, from)
  else if (body.kind === 'submit') receiveEntries(context, settings, from, body)
  else if (body.kind === 'repair') {
    if (decides) settings.deciding().receiveRepair({ context, settings, from, of: body.of }, body)
    else passRepair(context, settings, from, body)
    showJoined(context, settings)
  } else if (body.kind === 'await' && upstream !== undefined) {
    addAwaited(context, settings, from, body.of, body.dots)
    postAwait(context, body.of, body.dots)
  }
}

/** Resets the state of a peer that has reconnected. */
function connectAgain(context: StepContext, settings: OutboxSettings, { event }: Contact): void {
  const { peer } = event
  const before = contactOf(context, peer)
  forget(context, settings, peer)
  setOutbox(context, { contacts: context.outbox.contacts.with(peer, { ...before, ...newContact }) })
}
