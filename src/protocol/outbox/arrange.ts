/**
 * Chooses a store's role, whenever its peers or their roles change. `sources.ts` then chooses a follower's sources, and
 * `hello.ts` announces both. A client whose only peer is its server needs none of this.
 */

import { contextsDisjoint, subtractContexts } from '../../clocks/causal-context'
import { merge } from '../../replica/merge'
import { type Delta, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes } from '../base/data-class'
import { withVoids } from '../base/ledger'
import type { ClassSettings } from '../kernel/class-settings'
import {
  allContacts,
  confirmedOf,
  contactOf,
  findContact,
  followerOf,
  isFollower,
  isVoter,
  ledgerIn,
  markDirty,
  peerNames,
  post,
  setClass,
  setContact,
  setOutbox,
  syncedOf,
  upstreamOf,
} from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import { keepOwn, notifySync } from '../replicated/class-data'
import { type Contact, newContact } from '../state/outbox-state'
import { emptyOutbox, entriesOf, type Page, pageEntries } from '../state/pages'
import { schemasOf } from '../state/schema-state'
import type { Role } from '../wire/outbox-messages'
import { setUpstream, stopSync } from './client/follow'
import { hasOutgrown } from './client/roles'
import { pendingOf, setReplica, startFollower } from './client/shown'
import { isDecided } from './common/seen-dots'
import type { OutboxSettings } from './common/settings'
import { meetEarlierAsFollower } from './earlier-releases'
import { announce, sendHello } from './hello'
import { updateDirect } from './peers/direct-peers'
import { chooseSources } from './sources'
import { beginFirstCopy } from './tabs/first-copy'
import { listEntries } from './tabs/held-entries'

/** Starts the handshake with a new peer that is not known to be this store's authority. */
export function meet(context: StepContext, settings: OutboxSettings, peer: string, isAsking: boolean): void {
  const contact = contactOf(context, peer)
  const { role, hasOutbox } = contact.event
  // `hello` must be the first message on a connection, unless this peer changes the store's role.
  if (isAsking || (role === 'client' && context.outbox.isEdge)) sendHello(context, settings, peer, isAsking)
  listEntries(context, peer)
  arrangeAll(context, settings, peer)
  if (!hasOutbox && isFollower(context)) meetEarlierAsFollower(context, peer, contact)
}

/** Updates the role and all links. `name` is the peer that has just connected or sent `hello`. */
export function arrangeAll(context: StepContext, settings: OutboxSettings, name?: string): void {
  if (!context.outbox.isServing) setOutbox(context, { isServing: true })
  const changed = findContact(context, name)
  const before = context.outbox.role
  noteTopology(context, settings, changed)
  const role = nextRole(context, settings, changed)
  const isNewRole = role !== before
  if (isNewRole) setRole(context, settings, role)
  // A peer must know the role before it gets `follow`, and the choice of sources changes the `path` in `hello`.
  announce(context, settings, isNewRole)
  if (role === 'follower') {
    beginFirstCopy(context, settings)
    chooseSources(context, settings)
    announce(context, settings)
  } else if (isNewRole) for (const each of peerNames(context)) updateDirect(context, settings, each)
  else if (changed) updateDirect(context, settings, name as string)
}

/** Records what the peers show about this store: it decides about changes, it expects a server, or it is an edge. */
function noteTopology(context: StepContext, settings: OutboxSettings, changed: Contact | undefined): void {
  const { role, decides, expectsServer } = context.outbox
  if (!decides && (changed?.event.role === 'client' || isVoter(context))) setOutbox(context, { decides: true })
  if (!expectsServer && changed?.hello?.expectsServer) setOutbox(context, { expectsServer: true })
  if (!context.outbox.decides || context.outbox.isEdge) return
  const hasServerAbove =
    role === 'authority' ? changed && isAbove(context, changed) : expectsOwnServer(context, settings)
  if (!hasServerAbove) return
  setOutbox(context, { isEdge: true, expectsServer: true })
  if (role === 'follower') for (const of of classes) markDirty(context, settings[of], true)
}

/** @param changed the peer that has connected or sent `hello`. A server checks only this one of its many peers. */
function nextRole(context: StepContext, settings: OutboxSettings, changed: Contact | undefined): Role {
  const { role, decides, isEdge } = context.outbox
  if (settings.options.isRelayed || isVoter(context)) return 'authority'
  if (role === 'authority') return changed && !context.isRemoved && isAbove(context, changed) ? 'follower' : role
  if (decides) return isEdge && !endsCycle(context, settings) ? 'follower' : 'authority'
  return roleAmongPeers(context, settings)
}

/** Returns the role of a store that checks no changes. It follows, unless no server is to be expected. */
function roleAmongPeers(context: StepContext, settings: OutboxSettings): Role {
  const { role, expectsServer } = context.outbox
  const hellos = allContacts(context).map(({ hello }) => hello)
  // Only a server hides fields, so there is one.
  if (context.partial.lacks.length > 0 || hellos.some(hello => hello?.decides || hello?.path.length)) return 'follower'
  // An earlier release cannot hold entries.
  if (!expectsServer && hellos.some(hello => hello?.role === 'earlier')) return 'equal'
  // A peer that has not announced its role may still turn out to be a server.
  if (hellos.length === 0 || hellos.includes(undefined)) return role
  if (expectsServer) return 'follower'
  return role === 'equal' || hellos.some(hello => hello?.role === 'equal') || hasOutgrown(context, settings)
    ? 'equal'
    : role
}

/**
 * Returns true if a peer ranks above this store: the store has dialed it or has limited read access to it, and the peer
 * does not sync from this store.
 */
function isAbove({ self }: StepContext, { hello, event }: Contact): boolean {
  return hello !== undefined && !hello.path.includes(self) && Boolean(event.isDialed || event.denied?.length)
}

const expectsOwnServer = (context: StepContext, { options }: OutboxSettings): boolean =>
  options.dials > 0 || context.outbox.hasMetServer || countDialed(context) > 0

/**
 * Returns true if an edge must become the authority, because its chain of servers leads back to itself. The lowest name
 * in the cycle is chosen. While one of its transports may still reach another server, it first waits for the stall
 * timeout.
 */
function endsCycle(context: StepContext, { options }: OutboxSettings): boolean {
  const { self, outbox } = context
  const path = upstreamOf(context)?.hello?.path ?? []
  const start = path.indexOf(self)
  if (start < 0 || [...path.slice(start), outbox.upstream as string].some(name => name < self)) return false
  return outbox.stall.count > 0 || countDialed(context) >= options.dials
}

const countDialed = (context: StepContext): number => allContacts(context).filter(({ event }) => event.isDialed).length

function setRole(context: StepContext, settings: OutboxSettings, role: Role): void {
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
  const deltas = pendingDeltas(context, settings)
  // No server above this store is left to confirm its rejections, so they become final here.
  const voids = subtractContexts(outbox.voids, confirmed.seen)
  setClass(context, of, { follower: undefined, ledger: context.outbox.decides ? withVoids(ledger, voids) : ledger })
  setReplica(context, settings, replicaOf(shown.id, confirmed, confirmed.log))
  notifySync(context, settings, { kind: 'saved', seen: context[of].disk.saved })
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

/** Returns the changes of the outbox: one delta for each of the latest entries, and the joins of the older pages. */
function pendingDeltas(context: StepContext, settings: ClassSettings): readonly Delta<AnyCrdt>[] {
  const { of, type } = settings
  const { outbox } = followerOf(context, of)
  const latest = new Map<Delta<AnyCrdt>, Page>()
  for (let at = outbox.pages.length - 1, count = 0; at >= 0 && count < pageEntries; at--) {
    const page = outbox.pages[at] as Page
    latest.set(page.delta, page)
    count += page.count
  }
  return [...pendingOf(context, settings)].flatMap(({ delta }) => {
    const page = latest.get(delta)
    return page ? entriesOf(type, page, schemasOf(context)).map(entry => entry.delta) : [delta]
  })
}
