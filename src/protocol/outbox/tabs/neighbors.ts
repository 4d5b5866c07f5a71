import { classes } from '../../base/data-class'
import {
  allContacts,
  contactOf,
  hasDeferredRepair,
  hasSinks,
  moveLink,
  type OfNode,
  post,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { hasOutgrown } from '../client/roles'
import { caughtUp } from '../common/link-receiving'
import type { OutboxSettings } from '../common/settings'
import { answerFollow, canAnswer } from '../server/answer-follow'
import { lacksRuledMaps } from '../server/ruled-maps'
import { awaitsForwarding, forwardRepairs } from './forwarded-repairs'
import { hasConfirmed } from './receive-entries'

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
