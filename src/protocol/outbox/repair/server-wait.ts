/**
 * Lets a repair wait, for one of two reasons:
 *
 * - Another server may still deliver the complete changes.
 * - Its rules read rows that only another client holds, such as a lost membership or parent. The allowed fields and
 *   rows are applied at once, so two clients that need each other's rows both succeed.
 */

import { emptyContext } from '../../../clocks/causal-context'
import type { DataClass } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import { nowMs } from '../../kernel/effects'
import {
  contactOf,
  findContact,
  isConnected,
  isFollower,
  noteOnLink,
  serversOf,
  setServers,
  startTimer,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { DeferredRepair } from '../../state/link'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { Repair } from '../../wire/outbox-messages'
import { isFollowing } from '../client/roles'
import { typeOf } from '../common/incoming'
import { hasEqualServers, isTrusted, otherVoters } from '../common/other-servers'
import type { Inbound, OutboxSettings } from '../common/settings'

/** The timeout, counted since lost content last arrived. After a restored backup, the row may never return. */
const authorTimeoutMs = 30_000
/** The interval at which waiting repairs are looked at. */
export const pollMs = 100
/** The wait for other servers while they sync with this one, and otherwise. */
export const shortWaitMs = 2000
export const longWaitMs = 30_000
/** A line that is always busy must not keep lost changes from returning. */
const transferWaitMsMax = 600_000

/**
 * Returns the end of a new wait for the authors of lost rows. The clients that a timeout releases return their own lost
 * content next. That is no sign of further authors, so the wait after it is short.
 */
export function authorDeadline(context: StepContext, of: DataClass): number {
  const now = nowMs(context)
  const { timedOutMs = -Infinity } = serversOf(context, of)
  return now + (now < timedOutMs + shortWaitMs ? shortWaitMs : authorTimeoutMs)
}

/** Keeps a repair for `resumeRepairs`. */
export function deferRepair({ context, from, of }: Inbound, deferred: DeferredRepair): void {
  noteOnLink(context, from, of, { deferred })
  startTimer(context, 'repairs', pollMs)
}

/**
 * Returns how long a repair waits for other servers. An edge also delays a complete repair, because applying it would
 * restart all its connections.
 */
export function serversDelayMs({ context, settings }: Inbound, { unverified }: Repair, isWhole: boolean): number {
  const isEdge = isFollower(context)
  if (isWhole) return isEdge && isFollowing(context) && !hasDots(unverified) ? shortWaitMs : 0
  if (!isEdge && !hasEqualServers(context, settings)) return 0
  return syncsWithAll(context) ? shortWaitMs : longWaitMs
}

/** Returns true if a server is connected to all members, or an edge follows its server. */
export function reachesAll(context: StepContext, settings: OutboxSettings): boolean {
  if (isFollower(context)) return isFollowing(context)
  return otherVoters(context).every(name => isConnected(context, name) && isTrusted(context, settings, name))
}

/** Returns true if the other servers are known and sync with this one, so that their changes arrive soon. */
export function syncsWithAll(context: StepContext): boolean {
  if (isFollower(context)) return isFollowing(context)
  const others = otherVoters(context)
  return others.length > 0 && others.every(name => findContact(context, name)?.isDirect)
}

/** Returns true while a transfer with another server runs. On a slow line, its changes are then late and not lost. */
export function waitsForTransfer(context: StepContext, { sinceMs }: Pick<DeferredRepair, 'sinceMs'>): boolean {
  const others = isFollower(context) ? [context.outbox.upstream] : otherVoters(context)
  return (
    nowMs(context) < sinceMs + transferWaitMsMax &&
    others.some(name => name !== undefined && context.traffic.isBusy(name, 'data'))
  )
}

/**
 * Defers a repair whose rules have refused something after reading some fields, if those may still change.
 *
 * @param state the confirmed state before this attempt.
 */
export function waitForRows(
  inbound: Inbound,
  repair: Repair,
  fields: readonly string[],
  state: unknown,
  last: DeferredRepair | undefined,
): void {
  const { context, settings, from, of } = inbound
  if (fields.length === 0 || hasDots(repair.unverified) || contactOf(context, from).isSink) return
  if (isFollower(context) || settings.options.isRelayed || hasEqualServers(context, settings)) return
  const now = nowMs(context)
  const { forAuthors = { untilMs: authorDeadline(context, of), senders: [] } } = serversOf(context, of)
  const { untilMs } = last ?? forAuthors
  if (untilMs <= now) return
  setServers(context, of, { forAuthors })
  // Each attempt compares all rows of the client, so they get rarer in a busy room.
  const pauseMs = 2 * (last?.needs?.pauseMs ?? 50)
  const needs = { fields, state, pauseMs, fromMs: now + pauseMs }
  // The transport may reuse its buffer.
  const copy = { ...repair, bytes: new Uint8Array(repair.bytes) }
  deferRepair(inbound, { repair: copy, news: emptyContext(), sinceMs: now, untilMs, needs })
}

/** Returns true if another attempt may restore more. */
export function isWorthRetrying(inbound: Inbound, { needs }: DeferredRepair): boolean {
  const { context, of } = inbound
  if (needs === undefined || nowMs(context) < needs.fromMs) return false
  return fieldsAcross(typeOf(inbound), needs.state, syncedOf(context, of).state).some(
    ({ name, states }) => states[0] !== states[1] && needs.fields.includes(name),
  )
}
