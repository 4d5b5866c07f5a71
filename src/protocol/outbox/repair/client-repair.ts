/**
 * A follower's side of a repair: it acts on an answer that is not `open`. It first sends what its upstream lacks, which
 * `server-receive.ts` receives. If the two still differ, it resets (`client-reset.ts`). See "Repair and reset" in
 * docs/internals/outbox.md, which also defines the terms.
 */

import { sameContexts } from '../../../clocks/causal-context'
import { loggedChanges } from '../../../replica/diff'
import { deltaOf } from '../../../replica/replica'
import { classes, type DataClass } from '../../base/data-class'
import { hasDots, hasMissing } from '../../base/ledger'
import { note } from '../../kernel/effects'
import {
  byClass,
  contactOf,
  followerOf,
  isServer,
  noteOnLink,
  setFollower,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { hasRetiredWriters } from '../../storage/old-editions'
import type { BodyOf, Verdict } from '../../wire/outbox-messages'
import { claimOf, detachPeers, follow, sendRepair } from '../client/follow'
import type { OutboxSettings } from '../common/settings'
import { hasTotalsOf } from '../rejections/overturned'
import { withoutRepeatedRepair } from './client-last-reset'
import { beginReset } from './client-reset'

/** Does what the upstream asks for, and follows it again. */
export function repairOrReset(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  answered: BodyOf<'answer'>['verdicts'],
): void {
  const verdicts = byClass(of => withoutRepeatedRepair(context, from, of, answered[of]))
  detachPeers(context, settings)
  // No class resets while the other still has something to return.
  const hasRepair = classes.some(of => verdicts[of].action === 'repair')
  for (const of of classes) {
    const verdict = verdicts[of]
    if (verdict.action === 'repair') offerRepair(context, settings, from, of, verdict)
    else if (verdict.action === 'reset' && !hasRepair) beginReset(context, from, of, verdict.reasons)
  }
  follow(context, settings, from, true)
}

function offerRepair(context: StepContext, settings: OutboxSettings, to: string, of: DataClass, theirs: Verdict): void {
  const { type } = settings[of]
  const replica = syncedOf(context, of)
  const { ledger } = claimOf(context, settings[of])
  const contact = contactOf(context, to)
  // Offer each state only once. A neighbor loses its upstream while it forwards a repair, so a refused repair would
  // alternate between two neighbors forever.
  if (!isServer(context.outbox, contact)) {
    const { offered } = contact[of]
    if (offered !== undefined && sameContexts(offered, replica.seen)) return
    noteOnLink(context, to, of, { offered: replica.seen })
  }
  const withRows = rowsHooks(context)?.beforeRepair(context, to, of)
  const isWhole = withRows || !hasDots(theirs.seen) || hasMissing(ledger) || hasRetiredWriters(replica.seen)
  const news = isWhole ? undefined : loggedChanges(type, replica, theirs.seen).delta
  // Only the whole state reveals to the upstream that a counter total includes a rejected amount.
  const delta = news && !hasTotalsOf(type, news, theirs.ledger.voids.ids) ? news : deltaOf(withRows ?? replica)
  sendRepair(context, settings, to, of, delta, { unverified: followerOf(context, of).unverified })
  setFollower(context, of, { lastRepair: { round: context.outbox.round, dots: replica.seen } })
  note(context, 'repair sent')
}
