import { joinContexts } from '../../../clocks/causal-context'
import { classes } from '../../base/data-class'
import {
  allContacts,
  confirmedOf,
  contactOf,
  hasDeferredRepair,
  hasSinks,
  moveLink,
  noteOnLink,
  type OfNode,
  post,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import type { Body } from '../../wire/outbox-messages'
import { postAwait } from '../client/follow'
import { showJoined } from '../client/receive'
import { hasOutgrown } from '../client/roles'
import { caughtUp } from '../common/link-receiving'
import { lacksRuledMaps } from '../common/ruled-maps'
import type { Inbound, OutboxSettings } from '../common/settings'
import { answerFollow, canAnswer } from '../server/answer-follow'
import { addAwaited } from '../server/saved-reports'
import { awaitsForwarding, forwardRepairs } from './forwarded-repairs'
import { passRepair } from './merge-repair'
import { addProvisional, hasConfirmed, receiveEntries } from './receive-entries'

/** Handles a message of another follower about one class. */
export function receiveAsNeighbor(inbound: Inbound, body: Body): void {
  const { context, settings, from, of } = inbound
  const { upstream, decides } = context.outbox
  if (body.kind === 'taken')
    noteOnLink(context, from, of, { received: joinContexts(contactOf(context, from)[of].received, body.dots) })
  else if (body.kind === 'accepted' && from === upstream) addProvisional(context, settings, of, body.dots)
  else if (body.kind === 'submit') receiveEntries(inbound, body)
  else if (body.kind === 'repair') {
    const { seen } = confirmedOf(context, of)
    if (decides) settings.deciding().receiveRepair(inbound, body)
    else passRepair(inbound, body)
    showJoined(context, settings)
    rowsHooks(context)?.afterRepair(context, from, of, confirmedOf(context, of).seen !== seen)
  } else if (body.kind === 'await' && upstream !== undefined) {
    addAwaited(inbound, body.dots)
    postAwait(context, of, body.dots)
  }
}

/** Runs after each step: checks the size of the outbox, and resumes waiting neighbors. */
export function tendNeighbors(context: StepContext, settings: OutboxSettings, before: OfNode): void {
  const { expectsServer, contacts } = context.outbox
  if (!expectsServer && hasSinks(context) && hasOutgrown(context, settings, before)) startTimer(context, 'role', 0)
  if (!context.outbox.decides && allContacts(context).some(awaitsForwarding)) forwardRepairs(context, settings)
  for (const [name, { asked, eventual, causal }] of contacts)
    if (asked || eventual.receiving.state === 'behind' || causal.receiving.state === 'behind')
      resumeNeighbor(context, settings, name)
}

/**
 * Answers a neighbor's `follow` once this store can, and asks for its entries again once their confirmed state has
 * arrived.
 */
function resumeNeighbor(context: StepContext, settings: OutboxSettings, name: string): void {
  const contact = contactOf(context, name)
  const { asked } = contact
  // A deferred repair is resumed by its own timer.
  if (asked && !hasDeferredRepair(contact) && canAnswer(context, name)) answerFollow(context, settings, name, asked)
  for (const of of classes) {
    const { receiving } = contactOf(context, name)[of]
    if (receiving.state !== 'behind' || !hasConfirmed(context, settings[of], name, receiving)) continue
    if (receiving.needsMaps && lacksRuledMaps(context, settings, of)) continue
    moveLink(context, name, of, caughtUp)
    post(context, name, { kind: 'resend', of, isSplit: true })
  }
}
