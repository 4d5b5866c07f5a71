/**
 * The transitions of a link's receiving side. `protocol/state/link.ts` describes the states. It also has `asked`,
 * the only one that every client loads.
 *
 * A *busy* side keeps entries that are not decided yet. Only `released` ends that, so no transition can lose them.
 */

import { assertTransition, type Link, linkWith, type Needs, type Parked, type Receiving } from '../../state/link'

export const isBusy = ({ receiving }: Link): boolean => 'isResendDue' in receiving

export const isResendDue = ({ receiving }: Link): boolean => 'isResendDue' in receiving && receiving.isResendDue

export const takesSubmit = (link: Link, isRestart: boolean): boolean =>
  isRestart ? !isBusy(link) : link.receiving.state === 'open'

function enter(link: Link, receiving: Receiving, isAllowed = !isBusy(link)): Link {
  assertTransition(isAllowed, link.receiving)
  return linkWith(link, { receiving })
}

/** A submit was taken. */
export const opened = (link: Link): Link => enter(link, { state: 'open' })

/** The sender's next entries may build on one that was rejected or not taken. */
export const blocked = (link: Link): Link => enter(link, { state: 'blocked' })

/** A neighbor lacks confirmed state that the entries depend on. */
export const fellBehind = (link: Link, needs: Needs): Link => enter(link, { state: 'behind', ...needs })

/** That state has arrived, and the neighbor asks for a restart. */
export const caughtUp = (link: Link): Link => enter(link, { state: 'asked' }, link.receiving.state === 'behind')

/** An authority has requested holds. A new round replaces the previous one. */
export const awaitingHolds = (link: Link, round: number): Link =>
  enter(link, { state: 'holding', round, isResendDue: isResendDue(link) }, link.receiving.state !== 'parked')

/** An authority has voided an entry. `hasRest` is true if it has left later entries of the submit unchecked. */
export const parked = (link: Link, entries: Parked, hasRest: boolean): Link =>
  enter(link, { state: 'parked', ...entries, isResendDue: hasRest })

/** A busy authority has ignored a submit. */
export function ignored(link: Link): Link {
  const { receiving } = link
  assertTransition('isResendDue' in receiving, receiving)
  return linkWith(link, { receiving: { ...receiving, isResendDue: true } })
}

/** The holds are granted, or the void is saved. After a void, the sender must rebase and restart. */
export const released = (link: Link): Link =>
  enter(link, { state: link.receiving.state === 'holding' ? 'open' : 'blocked' }, isBusy(link))
