/** The transitions of a link's sending side. `link.ts` describes the states and the terms. */

import type { CausalContext } from '../../clocks/causal-context'
import { assertTransition, type Link, linkWith } from './link'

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

/** The entries before `next` were sent. */
export function submitted(link: Link, next: number, version: CausalContext, sentMs: number): Link {
  const { sending } = link
  assertTransition(next > sending.next, sending)
  const count = sending.state === 'starting' ? 1 : sending.count + 1
  return linkWith(link, { sending: { state: 'streaming', next, isSplit: sending.isSplit, count, version }, sentMs })
}

/** The outbox was rebased, which has moved the position of each entry by `offset`. */
export const renumbered = (link: Link, offset: number): Link =>
  link.sending.next === 0 ? link : skippedTo(link, link.sending.next + offset)
