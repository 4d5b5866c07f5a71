/**
 * Lets a *repair* (a client's return of lost changes) wait for the rows that its rules read. A lost membership or
 * parent may be held only by another client. The allowed part of the repair is applied at once, so two clients that
 * need each other's rows both succeed.
 */

import { emptyContext } from '../../../clocks/causal-context'
import { hasDots } from '../../base/ledger'
import { nowMs } from '../../kernel/effects'
import { contactOf, isFollower, serversOf, setServers, syncedOf } from '../../kernel/outbox-context'
import type { DeferredRepair } from '../../state/link'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { Repair } from '../../wire/outbox-messages'
import type { Inbound } from '../common/settings'
import { typeOf } from '../server/incoming'
import { hasEqualServers } from '../server/other-servers'

/** The timeout, counted since lost content last arrived. After a restored backup, the row may never return. */
export const authorTimeoutMs = 30_000

/**
 * Returns the wait of a repair whose rules have refused something after reading some fields, or undefined.
 *
 * @param state the confirmed state before this attempt.
 */
export function waitForRows(
  { context, settings, from, of }: Inbound,
  repair: Repair,
  fields: readonly string[],
  state: unknown,
  last: DeferredRepair | undefined,
): DeferredRepair | undefined {
  if (fields.length === 0 || hasDots(repair.unverified) || contactOf(context, from).isSink) return undefined
  if (isFollower(context) || settings.options.isRelayed || hasEqualServers(context, settings)) return undefined
  const now = nowMs(context)
  const { forAuthors = { untilMs: now + authorTimeoutMs, senders: [] } } = serversOf(context, of)
  const { untilMs } = last ?? forAuthors
  if (untilMs <= now) return undefined
  setServers(context, of, { forAuthors })
  // Each attempt compares all rows of the client, so they get rarer in a busy room.
  const pauseMs = 2 * (last?.needs?.pauseMs ?? 50)
  const needs = { fields, state, pauseMs, fromMs: now + pauseMs }
  // The transport may reuse its buffer.
  return { repair: { ...repair, bytes: new Uint8Array(repair.bytes) }, news: emptyContext(), untilMs, needs }
}

/** Returns true if another attempt may restore more. */
export function isWorthRetrying(inbound: Inbound, { needs }: DeferredRepair): boolean {
  const { context, of } = inbound
  if (needs === undefined || nowMs(context) < needs.fromMs) return false
  return fieldsAcross(typeOf(inbound), needs.state, syncedOf(context, of).state).some(
    ({ name, parts }) => parts[0] !== parts[1] && needs.fields.includes(name),
  )
}
