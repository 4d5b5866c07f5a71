/**
 * Lets an entry wait for a row that a crash has cost the server. Only the row's author can return it, and may reconnect
 * later.
 */

import { classes } from '../node-message'
import type { StepContext } from '../part'
import { markedMaps } from '../rows/markers'
import { setLink, setServers, startTimer } from './context'
import type { Judging } from './settings'
import { lacksFor } from './source'

/** The timeout, counted from the first waiting entry. After a restored backup, the row may never return. */
const patienceMs = 30_000

/**
 * Returns true if an entry must wait for a row that the server has lost. Only the row's author can restore it, and may
 * reconnect later. The sender then resubmits the entry.
 */
export function awaitsAuthor({ context, settings, from, of }: Judging): boolean {
  const { monotonicMs } = context.moment
  const { untilMs = monotonicMs + patienceMs, senders = [] } = context.outbox[of].servers.forAuthors ?? {}
  if (untilMs <= monotonicMs || markedMaps(lacksFor(context, settings[of], from), of).length === 0) return false
  setServers(context, of, { forAuthors: { untilMs, senders: [...new Set([...senders, from])] } })
  setLink(context, from, of, { isBlocked: true })
  startTimer(context, 'authors', untilMs - monotonicMs)
  return true
}

/** Asks the senders whose wait has timed out to resubmit. */
export function stopAwaitingAuthors(context: StepContext, askAgain: (link: Omit<Judging, 'settings'>) => void): void {
  for (const of of classes) {
    const { untilMs = 0, senders = [] } = context.outbox[of].servers.forAuthors ?? {}
    const leftMs = untilMs - context.moment.monotonicMs
    if (leftMs > 0) startTimer(context, 'authors', leftMs)
    if (leftMs > 0 || senders.length === 0) continue
    setServers(context, of, { forAuthors: { untilMs, senders: [] } })
    for (const from of senders) {
      const contact = context.outbox.contacts.get(from)
      const isWaiting = contact?.isSink && contact[of].isBlocked && !(contact[of].parked ?? contact[of].round)
      if (isWaiting) askAgain({ context, from, of })
    }
  }
}
