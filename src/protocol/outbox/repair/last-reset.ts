/**
 * After a data loss, a client sends its state as a *repair*, and then fetches the server's in a *reset*. This file
 * keeps the server's answer between the two, which is needed again after a break and by other tabs.
 */

import { sameContexts, subtractContexts } from '../../../clocks/causal-context'
import { hasDots } from '../../base/ledger'
import {
  baseOf,
  confirmedOf,
  contactOf,
  followerOf,
  isAuthorityPeer,
  ledgerIn,
  setFollower,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { DataClass } from '../../wire/node-message'
import type { Reason, Verdict } from '../../wire/outbox-messages'
import { lostAnywhere } from '../common/returned-dots'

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

/**
 * Returns the refusals of rows that are still lost. A tab without a socket needs them to report its own copies, because
 * the server's list of lost changes omits those of a repair that it has refused as a whole.
 */
export function refusalsForTabs(context: StepContext, of: DataClass): readonly Reason[] {
  const refusals = context.outbox[of].follower?.lastReset?.refusals
  if (refusals === undefined || context.outbox.decides) return []
  const restored = subtractContexts(confirmedOf(context, of).seen, lostAnywhere(ledgerIn(context, of)))
  return refusals
    .map(refusal => ({ ...refusal, dots: subtractContexts(refusal.dots, restored) }))
    .filter(({ dots }) => hasDots(dots))
}
