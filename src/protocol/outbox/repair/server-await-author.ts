/** Lets a submitted entry wait for a row that the server has lost, until that row's author has returned it. */

import { contextsDisjoint } from '../../../clocks/causal-context'
import { classes } from '../../base/data-class'
import { hasDots } from '../../base/ledger'
import { partialMaps } from '../../base/pseudo-fields'
import { nowMs } from '../../kernel/effects'
import { findContact, ledgerIn, moveLink, serversOf, setServers, startTimer } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { asked } from '../../state/link'
import { lacksFor } from '../common/hidden-fields'
import { requestResend } from '../common/incoming'
import { isBusy } from '../common/link-receiving'
import { lostIn } from '../common/returned-dots'
import type { Inbound, Problem } from '../common/settings'
import { needsLost } from '../rejections/rebase-entry'
import { authorDeadline } from './server-wait'

/**
 * Returns true if an entry must wait for a row that the server has lost, and that its sender may not return. The
 * row's author may reconnect later.
 */
export function mustAwaitAuthor({ context, settings, from, of }: Inbound, { reason, data, reads }: Problem): boolean {
  // A rule may forbid an edit only because it sees the row without its lost content.
  const { refusedRows } = serversOf(context, of)
  const ledger = ledgerIn(context, of)
  // `refusedRows` is set once a client has offered rows. So a loss from before this server's start delays nothing.
  const lacksRows =
    refusedRows !== undefined &&
    (data.some(field => !contextsDisjoint(refusedRows, lostIn(ledger, field))) ||
      reads?.some(field => hasDots(lostIn(ledger, field))))
  if (reason !== needsLost && !lacksRows) return false
  const { forAuthors } = serversOf(context, of)
  if (forAuthors !== undefined && forAuthors.untilMs <= nowMs(context)) return false
  return partialMaps(lacksFor(context, settings[of], from), of).length > 0
}

/** Makes the sender wait for the author of a lost row (`mustAwaitAuthor`). It resubmits its entries afterwards. */
export function awaitAuthor({ context, from, of }: Inbound): void {
  const now = nowMs(context)
  const { untilMs = authorDeadline(context, of), senders = [] } = serversOf(context, of).forAuthors ?? {}
  setServers(context, of, { forAuthors: { untilMs, senders: [...new Set([...senders, from])] } })
  // Only the timer asks for a restart. If the next portion of an upload did, the two would loop until then.
  moveLink(context, from, of, asked)
  startTimer(context, 'authors', untilMs - now)
}

/** Asks the senders whose wait has timed out to resubmit. */
export function stopAwaitingAuthors(context: StepContext): void {
  for (const of of classes) {
    const { untilMs = 0, senders = [] } = serversOf(context, of).forAuthors ?? {}
    const leftMs = untilMs - nowMs(context)
    if (leftMs > 0) startTimer(context, 'authors', leftMs)
    if (leftMs > 0 || senders.length === 0) continue
    setServers(context, of, { forAuthors: { untilMs, senders: [] }, timedOutMs: nowMs(context) })
    for (const from of senders) {
      const contact = findContact(context, from)
      const isWaiting = contact?.isSink && contact[of].receiving.state !== 'open' && !isBusy(contact[of])
      if (isWaiting) requestResend({ context, from, of })
    }
  }
}
