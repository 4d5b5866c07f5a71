/** The transitions of a link's sending side. `state/link.ts` describes the states. */

import type { CausalContext } from '../../../clocks/causal-context'
import { assertTransition, type Link, linkWith } from '../../state/link'

/** The whole outbox is due again. */
export const restarted = (link: Link, isSplit = link.sending.isSplit): Link =>
  linkWith(link, { sending: { state: 'starting', next: 0, isSplit } })

/** Entries go one by one from now on. */
export const split = (link: Link): Link => linkWith(link, { sending: { ...link.sending, isSplit: true } })

/** The peer needs no entry before `next`. Only a restart moves the position back. */
export function skippedTo(link: Link, next: number): Link {
  assertTransition(next >= link.sending.next, link.sending)
  return linkWith(link, { sending: { ...link.sending, next } })
}

/** The entries before `next` were sent. `end` is the end of the outbox. */
export function submitted(link: Link, next: number, end: number, version: CausalContext, sentMs: number): Link {
  const { sending } = link
  assertTransition(sending.state !== 'draining' && next > sending.next, sending)
  const { count, restartEnd, flights } =
    sending.state === 'starting' ? { count: 0, restartEnd: end, flights: [] } : sending
  const { isSplit } = sending
  return linkWith(link, {
    sending: { state: 'streaming', next, isSplit, count: count + 1, version, restartEnd, flights },
    sentMs,
  })
}
