/**
 * Chooses a store's role and its sources of data, and announces them to its peers. A client whose only peer is its
 * server needs none of this.
 *
 * A *follower* keeps its changes as outbox *entries* until an *authority* (a server) has decided about them. Its
 * *upstream* is the peer that it gets confirmed state from. A *neighbor* is another follower, such as a tab. An *edge*
 * is a server that is itself a follower. An *equal* is a store without any server, whose changes are final at once. A
 * *link* is the state of the sync with one peer.
 */

import { contextsDisjoint, emptyContext, subtractContexts } from '../../clocks/causal-context'
import { show } from '../../core/base/error'
import { merge } from '../../replica/merge'
import { type Delta, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes } from '../base/data-class'
import { covers, sameFields } from '../base/field-set'
import { hasDots, withVoids } from '../base/ledger'
import type { ClassSettings } from '../kernel/class-settings'
import {
  allContacts,
  byClass,
  confirmedOf,
  contactOf,
  disconnect,
  findContact,
  followerOf,
  isAuthority,
  isAuthorityPeer,
  isFollower,
  isServer,
  isUpstream,
  isVoter,
  ledgerIn,
  markDirty,
  noteOnLink,
  peerNames,
  post,
  setClass,
  setContact,
  setOutbox,
  syncedOf,
  upstreamOf,
  warn,
} from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import { keepOwn, notifySync } from '../replicated/class-data'
import { type Contact, newContact } from '../state/outbox-state'
import { emptyOutbox, entriesOf, type Page, pageEntries, standingDots } from '../state/pages'
import { lacksOf } from '../state/partial-state'
import { schemasOf } from '../state/schema-state'
import type { Hello, Role, Terms } from '../wire/outbox-messages'
import { endLink, endLinks, follow, setUpstream, stopSync } from './client/follow'
import { hasOutgrown, isFollowing } from './client/roles'
import { isDecided, pendingOf, setReplica, startFollower } from './client/shown'
import type { OutboxSettings } from './common/settings'
import { updateDirect } from './peers/direct-peers'
import { hasSecondServer, isSecondServer } from './peers/several-sources'
import { beginFirstCopy, mayFollow } from './tabs/first-copy'
import { listEntries } from './tabs/held-entries'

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

/** @param changed the peer that has connected or sent `hello`. A server checks only this one of its many peers. */
function nextRole(context: StepContext, settings: OutboxSettings, changed: Contact | undefined): Role {
  const { role, decides, isEdge, expectsServer } = context.outbox
  if (settings.options.isRelayed || isVoter(context)) return 'authority'
  if (role === 'authority') return changed && !context.isRemoved && isAbove(context, changed) ? 'follower' : role
  if (decides) return isEdge && !endsCycle(context, settings) ? 'follower' : 'authority'
  const hellos = allContacts(context).map(({ hello }) => hello)
  if (context.partial.lacks.length > 0 || hellos.some(hello => hello?.decides || hello?.path.length)) return 'follower'
  if (!expectsServer && hellos.some(hello => hello?.role === 'earlier')) return 'equal'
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

/** Updates the role and all links. `name` is the peer that has just connected or sent `hello`. */
export function arrangeAll(context: StepContext, settings: OutboxSettings, name?: string): void {
  if (!context.outbox.isServing) setOutbox(context, { isServing: true })
  const changed = findContact(context, name)
  const { role: before, decides, expectsServer } = context.outbox
  if (!decides && (changed?.event.role === 'client' || isVoter(context))) setOutbox(context, { decides: true })
  if (!expectsServer && changed?.hello?.expectsServer) setOutbox(context, { expectsServer: true })
  const { outbox } = context
  const hasServerAbove = () =>
    before === 'authority' ? changed && isAbove(context, changed) : expectsOwnServer(context, settings)
  if (outbox.decides && !outbox.isEdge && hasServerAbove()) {
    setOutbox(context, { isEdge: true, expectsServer: true })
    if (before === 'follower') for (const of of classes) markDirty(context, settings[of], true)
  }
  const role = nextRole(context, settings, changed)
  if (role !== before) setRole(context, settings, role)
  // A peer must know the role before it gets `follow`, and the choice of sources changes the `path` in `hello`.
  announce(context, settings, role !== before)
  if (role === 'follower') {
    beginFirstCopy(context, settings)
    chooseSources(context, settings)
    announce(context, settings)
    return
  }
  for (const each of role !== before ? peerNames(context) : changed ? [name as string] : [])
    updateDirect(context, settings, each)
}

const expectsOwnServer = (context: StepContext, { options }: OutboxSettings): boolean =>
  options.dials > 0 || context.outbox.hasMetServer || countDialed(context) > 0

/** Returns true if a follower can take confirmed state from a neighbor that reaches an authority. */
function canBeUpstream(context: StepContext, settings: OutboxSettings, hello: Hello | undefined): boolean {
  if (hello?.role !== 'follower' || hello.path.length === 0 || hello.path.includes(context.self)) return false
  if (!hasOwnServer(context, settings)) return true
  return classes.every(of => {
    const lacks = lacksOf(context, settings[of])
    return (hasDots(syncedOf(context, of).seen) ? sameFields : covers)(hello.lacks[of], lacks)
  })
}

function chooseSources(context: StepContext, settings: OutboxSettings): void {
  const { contacts, upstream: before } = context.outbox

  // A server comes before a neighbor. Among servers, one that takes more changes comes first, then one that is closer
  // to an authority.
  const rankOf = (contact: Contact): number => {
    const { hello, event } = contact
    if (!isServer(context.outbox, contact))
      return !context.outbox.decides && canBeUpstream(context, settings, hello) ? 1 : 0
    const reaches = hello?.path.length !== 0 && !hello?.path.includes(context.self)
    return 2 + 3 * (event.writable ?? 0) + (isAuthorityPeer(contact) ? 2 : Number(reaches))
  }
  let upstream: string | undefined
  let best: number = 0
  for (const [name, contact] of contacts) {
    const rank = mayFollow(context, name) ? rankOf(contact) : 0
    if (rank > best || (rank > 0 && rank === best && name === before)) [upstream, best] = [name, rank]
  }
  if (upstream !== before) {
    // The previous authority would otherwise keep resending its changes.
    if (before !== undefined && isAuthorityPeer(contacts.get(before))) post(context, before, { kind: 'unfollow' })
    setUpstream(context, settings, upstream)
  }
  for (const [name, { hello, event }] of contacts) {
    const isUseful =
      upstream === undefined
        ? hello?.role === 'follower' && hello.path.length === 0 && event.role !== 'client' && !event.hidden?.length
        : name === upstream || (isFollowing(context) && isSecondServer(context, name))
    const isWanted = isUseful && mayFollow(context, name)
    const { source, isSink } = contactOf(context, name)
    if (isWanted && source === undefined) {
      if (name === upstream) endLinks(context, settings)
      if (isServer(context.outbox, contactOf(context, name))) listForEdge(context, name)
      follow(context, settings, name)
    } else if ((!isWanted && source !== undefined) || (isSink && hello?.role !== 'follower'))
      endLink(context, settings, name)
  }
}

/**
 * Lists this store's entries for an edge. It answers with those that it has too, so an upload continues after a
 * break. An edge is taken for an authority until its `hello` arrives, but provisional entries give it away.
 */
function listForEdge(context: StepContext, server: string): void {
  for (const of of classes) {
    const { outbox, provisional } = followerOf(context, of)
    const mayBeEdge = hasDots(provisional) || !isAuthorityPeer(contactOf(context, server))
    noteOnLink(context, server, of, { received: emptyContext() })
    if (mayBeEdge && hasDots(outbox.dots)) post(context, server, { kind: 'taken', of, dots: standingDots(outbox) })
  }
}

/**
 * Returns true if a follower has synced with its authority, and can do so again. A storage may come from another tab.
 */
function hasOwnServer({ outbox }: StepContext, { options }: OutboxSettings): boolean {
  return outbox.contacted === 'directly' && (options.dials > 0 || outbox.hasMetServer)
}

/** Returns how a follower treats the differences between its confirmed state and that of a peer. */
export function termsOf(context: StepContext, settings: OutboxSettings, name: string): Terms {
  const isMain = isUpstream(context, name)
  return {
    // A client of unrelated servers normally has changes that its upstream lacks. It asks the upstream to restore them
    // only if they are imported, or if all servers have lost them.
    isMutual:
      !isMain ||
      (hasSecondServer(context) &&
        classes.every(of => !followerOf(context, of).isOffering && !hasDots(followerOf(context, of).unverified))),
    // A store with a server of its own keeps its data until that server has seen it.
    canReset: isMain && (isServer(context.outbox, contactOf(context, name)) || !hasOwnServer(context, settings)),
  }
}

function ownHello(context: StepContext, settings: OutboxSettings): Hello {
  const { role, decides, expectsServer, upstream } = context.outbox
  // An edge includes its upstream in the path before that has answered, so that a cycle of edges is detected.
  const path = decides || isFollowing(context) ? upstreamOf(context)?.hello?.path : undefined
  const above = path?.slice(path.indexOf(context.self) + 1)
  const lacks = byClass(of => lacksOf(context, settings[of]))
  return {
    kind: 'hello',
    role,
    decides,
    expectsServer,
    path: above ? [...above, upstream as string] : [],
    lacks,
    isAsking: false,
  }
}

/** Sends `hello` to a peer, unless the peer already assumes the right role. */
export function sendHello(context: StepContext, settings: OutboxSettings, name: string, isAsking = false): void {
  const { event, hasAsked } = contactOf(context, name)
  const isAssumed =
    event.role === 'client'
      ? isAuthority(context)
      : event.role === 'server' && isFollower(context) && !context.outbox.decides
  if (event.hasOutbox && (hasAsked || !isAssumed)) post(context, name, { ...ownHello(context, settings), isAsking })
}

/** Sends `hello` to all peers if it has changed. Without a change of role, only a follower's `hello` can change. */
function announce(context: StepContext, settings: OutboxSettings, isNewRole = false): void {
  const { role, hello: last, contacts } = context.outbox
  if (!isNewRole && role !== 'follower') return
  const hello = ownHello(context, settings)
  const isSame =
    !isNewRole &&
    last?.expectsServer === hello.expectsServer &&
    last.decides === hello.decides &&
    last.path.join('\n') === hello.path.join('\n') &&
    classes.every(of => sameFields(last.lacks[of], hello.lacks[of]))
  if (isSame) return
  setOutbox(context, { hello })
  for (const name of contacts.keys()) sendHello(context, settings, name)
}

/** Starts the handshake with a new peer that is not known to be this store's authority. */
export function meet(context: StepContext, settings: OutboxSettings, peer: string, isAsking: boolean): void {
  const { hello, event } = contactOf(context, peer)
  const { role, hasOutbox } = event
  // `hello` must be the first message on a connection, unless this peer changes the store's role.
  if (isAsking || (role === 'client' && context.outbox.isEdge)) sendHello(context, settings, peer, isAsking)
  listEntries(context, peer)
  arrangeAll(context, settings, peer)
  if (hasOutbox || !isFollower(context)) return
  if (role === 'client') disconnect(context, peer, 'Update Meldkit: this client connects to an edge server.')
  else if (hello?.decides) {
    warn(
      context,
      `Store: the server ${show(peer)} runs an earlier release. Changes wait here until you update Meldkit there.`,
    )
  }
}
