/**
 * The messages of the stores that follow this one: the clients of an authority, and the neighbors of a follower.
 */

import { once } from '../../core/base/memo'
import { contextLeq, joinContexts } from '../../core/clock/causal-context'
import type { StepContext } from '../part'
import { forget } from './contacts'
import { contactOf, followerOf, post, setContact, setLink, setOutbox } from './context'
import type { Body } from './messages'
import { addProvisional, passRepair, receiveEntries } from './neighbors'
import { showJoined } from './receive'
import { assumedHello } from './roles'
import { addAwaited } from './saved-reports'
import type { OutboxSettings } from './settings'
import { answerFollow, closeSink } from './source'
import { type Contact, newContact } from './state'

const clientHello = /* @__PURE__ */ once(() => assumedHello('follower', false))

/** A client sends no `hello`. */
function isFollower(context: StepContext, name: string): boolean {
  if (contactOf(context, name).hello === undefined) setContact(context, name, { hello: clientHello() })
  return contactOf(context, name).hello?.role === 'follower'
}

export function receiveAsAuthority(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (contactOf(context, from).hello?.role === 'authority')
    settings.deciding().receiveFromEqual(context, settings, from, body)
  if (!isFollower(context, from)) return
  if (body.kind === 'follow') answerFollow(context, settings, from, body)
  else if (body.kind === 'submit') settings.deciding().receiveSubmit({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'repair') settings.deciding().receiveRepair({ context, settings, from, of: body.of }, body)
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
    // An edge asks about its whole outbox anyway.
    if (!decides || !contextLeq(body.dots, followerOf(context, body.of).outbox.dots)) post(context, upstream, body)
  }
}

/** Starts over with a peer that has seen a new connection. */
export function connectAgain(context: StepContext, settings: OutboxSettings, { event }: Contact): void {
  const { peer } = event
  const before = contactOf(context, peer)
  forget(context, settings, peer)
  setOutbox(context, { contacts: context.outbox.contacts.with(peer, { ...before, ...newContact }) })
}
