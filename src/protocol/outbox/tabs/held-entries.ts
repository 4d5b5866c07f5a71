/**
 * Keeps two followers that meet from sending each other the entries that both hold. Without a
 * server, that is all their data.
 *
 * Each lists its entries in two `taken` messages, right after its first `hello`. The other submits only after those.
 */

import { emptyContext, joinContexts } from '../../../clocks/causal-context'
import { classes, type DataClass } from '../../base/data-class'
import { hasDots, hasMissing } from '../../base/ledger'
import { knowsTransfers } from '../../base/traffic'
import { contactOf, noteOnLink, post, setContact } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import type { Contact } from '../../state/outbox-state'
import type { Body } from '../../wire/outbox-messages'

const listsEntries = ({ event }: Contact): boolean => event.role === undefined && knowsTransfers(event)

/**
 * Returns true if equal ids mean equal entries. After a rejection or a data loss, or with an edge server, only the
 * entries themselves show their state.
 */
function hasPlainEntries({ outbox }: StepContext, of: DataClass): boolean {
  const { follower, ledger } = outbox[of]
  if (follower === undefined || outbox.decides || hasMissing(ledger)) return false
  return ![ledger.voids, follower.outbox.voids, follower.provisional].some(hasDots)
}

/** Call it right after the first `hello` to a peer. */
export function listEntries(context: StepContext, name: string): void {
  const contact = contactOf(context, name)
  if (context.outbox.role !== 'follower' || !listsEntries(contact)) return
  for (const of of classes) {
    const isListed = hasPlainEntries(context, of) && !contact.event.hidden?.length
    const dots = isListed ? context.outbox[of].follower?.outbox.dots : undefined
    post(context, name, { kind: 'taken', of, dots: dots ?? emptyContext() })
  }
}

/** Call it for each message of a peer. Returns true if it belongs to the list. Any other message ends the wait. */
export function receiveList(context: StepContext, from: string, body: Body): boolean {
  const contact = contactOf(context, from)
  const wasListing = contact.isListing === true
  const isList = wasListing && body.kind === 'taken'
  const isListing = isList
    ? body.of !== classes.at(-1)
    : body.kind === 'hello' && body.isAsking && body.role === 'follower' && listsEntries(contact)
  if (isListing !== wasListing) setContact(context, from, { isListing })
  if (isList && hasPlainEntries(context, body.of))
    noteOnLink(context, from, body.of, { received: joinContexts(contact[body.of].received, body.dots) })
  return isList
}
