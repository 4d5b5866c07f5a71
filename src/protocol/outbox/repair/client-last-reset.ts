/**
 * Keeps the server's answer between a repair and the reset that follows it. It is needed again after a break, and by
 * other tabs.
 */

import { sameContexts } from '../../../clocks/causal-context'
import type { DataClass } from '../../base/data-class'
import { baseOf, contactOf, followerOf, isAuthorityPeer, setFollower } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Reason, Verdict } from '../../wire/outbox-messages'

export function noteReset(context: StepContext, from: string, of: DataClass, refusals: readonly Reason[]): void {
  const start = { connection: contactOf(context, from).event, version: baseOf(context, of) }
  setFollower(context, of, { lastReset: { refusals, start } })
}

/**
 * Continues an interrupted reset, if the server asks for a repair that it has answered since its last restart. On a
 * slow line, a new upload after each break would keep the reset from finishing.
 */
export function withoutRepeatedRepair(context: StepContext, from: string, of: DataClass, verdict: Verdict): Verdict {
  const { lastReset } = followerOf(context, of)
  const contact = contactOf(context, from)
  if (verdict.action !== 'repair' || lastReset?.start === undefined || !isAuthorityPeer(contact)) return verdict
  const { connection, version } = lastReset.start
  const { view, writable } = contact.event
  const { seen, state } = baseOf(context, of)
  const isSameServer = connection.peer === from && view !== undefined && connection.view === view
  const isSameState =
    sameContexts(seen, version.seen) && state.every((field: unknown, at: number) => field === version.state[at])
  const isRepeated = isSameServer && connection.writable === writable && isSameState
  return isRepeated ? { ...verdict, action: 'reset', reasons: lastReset.refusals } : verdict
}
