/** A follower's side of a repair: it sends what its upstream lacks. `server-receive.ts` receives that. */

import { sameContexts } from '../../../clocks/causal-context'
import { loggedChanges } from '../../../replica/diff'
import { deltaOf } from '../../../replica/replica'
import type { DataClass } from '../../base/data-class'
import { hasDots, hasMissing } from '../../base/ledger'
import { note } from '../../kernel/effects'
import { contactOf, followerOf, isServer, noteOnLink, setFollower, syncedOf } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { hasRetiredWriters } from '../../storage/old-editions'
import type { Verdict } from '../../wire/outbox-messages'
import { claimOf, sendRepair } from '../client/follow'
import type { OutboxSettings } from '../common/settings'
import { hasTotalsOf } from '../rejections/overturned'

export function offerRepair(
  context: StepContext,
  settings: OutboxSettings,
  to: string,
  of: DataClass,
  theirs: Verdict,
): void {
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
