/**
 * A server's side of a repair: it decodes the message, finds a verdict, and acts on it. `client-repair.ts` sends it.
 */

import { show } from '../../../core/base/error'
import { classes } from '../../base/data-class'
import { nowMs } from '../../kernel/effects'
import {
  contactOf,
  hasDeferredRepair,
  noteOnLink,
  setContact,
  setServers,
  startTimer,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { DeferredRepair } from '../../state/link'
import type { Reason, Repair } from '../../wire/outbox-messages'
import { showJoined } from '../client/receive'
import { guarded } from '../common/rollback'
import { lacksRuledMaps } from '../common/ruled-maps'
import type { Inbound, OutboxSettings } from '../common/settings'
import { answerFollow, awaitsRepair, canAnswer } from '../server/answer-follow'
import type { AllowedFields } from './server-allowed-fields'
import { applyRepair } from './server-apply'
import { decodeRepair, type ReceivedRepair } from './server-decode'
import { isKeptOnDisk, keepRepair } from './server-keep'
import { verdictOn } from './server-verdict'
import {
  deferRepair,
  isWorthRetrying,
  longWaitMs,
  pollMs,
  shortWaitMs,
  syncsWithAll,
  waitForRows,
  waitsForTransfer,
} from './server-wait'

/** @param isDue true for a repair that has waited long enough. */
export function receiveRepair(inbound: Inbound, repair: Repair, isDue = false): void {
  const { context, settings, from, of } = inbound
  // An edge that is fetching its own state answers the next `follow` afterwards.
  if (!canAnswer(context, from) || lacksRuledMaps(context, settings, of)) return

  const received = decodeRepair(inbound, repair)
  const verdict = verdictOn(inbound, received, isDue)

  if (isDue) setServers(context, of, { overdue: received.news, timedOutMs: nowMs(context) })
  switch (verdict.kind) {
    case 'wait':
      wait(inbound, received, verdict.waitMs)
      break
    case 'ignore':
      refusePassedOn(inbound, verdict.refusals)
      break
    case 'refuse':
      conclude(inbound, received, { ...verdict, next: received.held }, 'partial')
      break
    case 'keep':
      keepRepair(inbound, repair)
      // The refusal makes the sender erase its copy.
      if (isKeptOnDisk(inbound)) conclude(inbound, received, { ...verdict, next: received.held }, 'partial')
      else wait(inbound, received, pollMs)
      break
    case 'takeWhole':
      conclude(inbound, received, { next: verdict.next, refusals: [], reads: [] }, 'whole')
      break
    case 'takeFields':
      conclude(inbound, received, verdict, 'partial')
      break
    default:
      verdict satisfies never
  }
}

/** Defers a repair. One that is waiting already keeps its deadline. */
function wait(inbound: Inbound, { repair, news }: ReceivedRepair, waitMs: number): void {
  const { context, from, of } = inbound
  const { sinceMs = nowMs(context), untilMs = sinceMs + waitMs } = contactOf(context, from)[of].deferred ?? {}
  deferRepair(inbound, { repair, news, sinceMs, untilMs })
}

/** Applies a repair. It waits again if another client may still return the rows that its rules have missed. */
function conclude(
  inbound: Inbound,
  received: ReceivedRepair,
  fields: AllowedFields,
  extent: 'whole' | 'partial',
): void {
  const { context, from, of } = inbound
  const { deferred } = contactOf(context, from)[of]
  noteOnLink(context, from, of, { deferred: undefined })
  const reads = applyRepair(inbound, received, fields, extent)
  waitForRows(inbound, received.repair, reads, received.before.replica.state, deferred)
}

/** Warns once per connection. Each later repair of that client has the refused changes too. */
function refusePassedOn({ context, from, of }: Inbound, refusals: readonly Reason[]): void {
  const before = contactOf(context, from).refusals
  if (refusals.length === 0 || before[of]?.length) return
  setContact(context, from, { refusals: { ...before, [of]: refusals } })
  warn(
    context,
    `Store: ${show(from)} passes on changes from another server, and this one refuses them: ` +
      `${refusals[0]?.reason} It receives no more ${of} data of that server through this client.`,
  )
}

/**
 * Answers the followers whose changes have arrived from another server, and applies the repairs that have waited long
 * enough.
 */
export function resumeRepairs(context: StepContext, settings: OutboxSettings): void {
  for (const [from, contact] of context.outbox.contacts) {
    if (!hasDeferredRepair(contact)) continue
    const { asked } = contact
    startTimer(context, 'repairs', pollMs)
    guarded(context, from, () => {
      for (const of of classes) {
        const { deferred } = contact[of]
        if (deferred === undefined) continue
        if (asked && canAnswer(context, from) && !awaitsRepair(context, settings, from, of, asked))
          noteOnLink(context, from, of, { deferred: undefined })
        else resumeRepair({ context, settings, from, of }, deferred)
      }
      const isDeferred = hasDeferredRepair(contactOf(context, from))
      showJoined(context, settings)
      if (asked && !isDeferred) answerFollow(context, settings, from, asked)
    })
  }
}

/**
 * Tries a waiting repair again. Its wait restarts during a transfer, and otherwise gets shorter once the other servers
 * are in reach.
 */
function resumeRepair(inbound: Inbound, deferred: DeferredRepair): void {
  const { context, from, of } = inbound
  const now = nowMs(context)
  const waitUntil = (untilMs: number): void => noteOnLink(context, from, of, { deferred: { ...deferred, untilMs } })
  if (waitsForTransfer(context, deferred)) waitUntil(now + longWaitMs)
  else if (deferred.untilMs <= now) receiveRepair(inbound, deferred.repair, true)
  else if (isWorthRetrying(inbound, deferred)) receiveRepair(inbound, deferred.repair)
  else if (syncsWithAll(context) && deferred.untilMs > now + shortWaitMs) waitUntil(now + shortWaitMs)
}
