/**
 * Changes a store's role. A plain client never does.
 */

import { contextsDisjoint, countDots, subtractContexts } from '../../clocks/causal-context'
import { logItems } from '../../core/collections/log'
import { merge } from '../../replica/merge'
import { type Delta, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes } from '../node-message'
import type { StepContext } from '../part'
import { keepOwn, tell } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { schemasOf } from '../schema/state'
import { isLong } from '../sync/item-size'
import {
  allContacts,
  confirmedOf,
  followerOf,
  isFollower,
  ledgerIn,
  markDirty,
  type OfNode,
  post,
  setClass,
  setContact,
  setOutbox,
  syncedOf,
  upstreamOf,
} from './context'
import { setUpstream, stopSync } from './follow'
import { withVoids } from './ledger'
import type { Role } from './messages'
import { emptyOutbox, endOf, entriesOf, type Page, pageEntries } from './pages'
import { isDecided, pendingOf } from './pending'
import type { OutboxSettings } from './settings'
import { setReplica, startFollower } from './shown'
import { newContact } from './state'

/** Among stores that know of no server, an outbox holds this many dots at most. */
const dotsWithoutServer = 10_000

/**
 * Returns true if the outbox has grown too large to keep while no server is known. Entries that the state `from`
 * already had are not measured again.
 */
export function hasOutgrown(context: StepContext, settings: OutboxSettings, from?: OfNode): boolean {
  return classes.some(of => {
    const { outbox } = followerOf(context, of)
    const before = from?.outbox[of].follower?.outbox
    if (outbox === before) return false
    if (endOf(outbox) - outbox.first >= pageEntries || countDots(outbox.dots) > dotsWithoutServer) return true
    const news = logItems(outbox.recent, before ? Math.max(0, endOf(before) - outbox.recentFirst) : 0)
    return [...(before ? [] : outbox.pages), ...news].some(({ delta }) => isLong(settings[of].type, delta.state))
  })
}

/**
 * Returns true if an edge must become the authority, because its chain of servers leads back to itself. The lowest name
 * in the cycle is chosen. While one of its transports may still reach another server, it first waits for the stall
 * timeout.
 */
export function endsCycle(context: StepContext, { options }: OutboxSettings): boolean {
  const { self, outbox } = context
  const path = upstreamOf(context)?.hello?.path ?? []
  const start = path.indexOf(self)
  if (start < 0 || [...path.slice(start), outbox.upstream as string].some(name => name < self)) return false
  return outbox.stall.count > 0 || countDialed(context) >= options.dials
}

export const countDialed = (context: StepContext): number =>
  allContacts(context).filter(({ event }) => event.isDialed).length

export function setRole(context: StepContext, settings: OutboxSettings, role: Role): void {
  if (isFollower(context)) {
    setUpstream(context, settings, undefined)
    for (const of of classes) endFollower(context, settings[of])
  }
  for (const [name, { isDirect, isSink }] of context.outbox.contacts) {
    if (isSink) post(context, name, { kind: 'again' })
    if (isSink || isDirect) stopSync(context, settings, name)
    setContact(context, name, newContact)
  }
  setOutbox(context, { role })
  if (role !== 'follower') return
  for (const of of classes) {
    // The records of an earlier outbox may still be on disk, so the new one starts after their positions.
    const ends = context.outbox[of].disk.records.map(({ content }) => (typeof content === 'number' ? content : 0))
    const outbox = emptyOutbox(ends.reduce((a, b) => Math.max(a, b), 0))
    startFollower(context, settings[of], { outbox, unverified: undefined })
    markDirty(context, settings[of], true)
  }
}

/**
 * Merges the outbox into the replica. The latest changes stay separate, because a server may still reject one of them.
 */
export function endFollower(context: StepContext, settings: ClassSettings): void {
  const { of, type } = settings
  const { shown, outbox } = followerOf(context, of)
  const ledger = ledgerIn(context, of)
  const confirmed = confirmedOf(context, of)
  const latest = new Map<Delta<AnyCrdt>, Page>()
  for (let at = outbox.pages.length - 1, count = 0; at >= 0 && count < pageEntries; at--) {
    const page = outbox.pages[at] as Page
    latest.set(page.delta, page)
    count += page.count
  }
  const deltas = [...pendingOf(context, settings)].flatMap(({ delta }) => {
    const page = latest.get(delta)
    return page ? entriesOf(type, page, schemasOf(context)).map(entry => entry.delta) : [delta]
  })
  // No server above this store is left to confirm its rejections, so they become final here.
  const voids = subtractContexts(outbox.voids, confirmed.seen)
  setClass(context, of, { follower: undefined, ledger: context.outbox.decides ? withVoids(ledger, voids) : ledger })
  setReplica(context, settings, replicaOf(shown.id, confirmed, confirmed.log))
  tell(context, settings, { kind: 'saved', seen: context[of].disk.saved })
  const { past } = context
  for (const delta of deltas) {
    const replica = syncedOf(context, of)
    if (!isDecided(type, replica.seen, ledger, delta)) keepOwn(context, settings, merge(type, replica, delta), delta)
  }
  context.past = past
  const replica = syncedOf(context, of)
  if (deltas.length > 0 && contextsDisjoint(outbox.dots, ledger.voids) && replica.stamp === shown.stamp)
    setReplica(context, settings, replicaOf(shown.id, shown, replica.log))
  if (context.outbox[of].disk.records.length > 0 || context.outbox.contacted !== 'no peers')
    markDirty(context, settings, true)
}
