/**
 * Tracks a store's peers, and chooses its first role. It also connects a client to its only server; `outbox/arrange.ts`
 * handles all other topologies.
 */

import { countDots } from '../../../clocks/causal-context'
import { logItems } from '../../../core/collections/log'
import { classes } from '../../base/data-class'
import { noFields } from '../../base/field-set'
import { hasDots } from '../../base/ledger'
import {
  allContacts,
  findContact,
  followerOf,
  isAuthorityPeer,
  isFollower,
  isUpstream,
  isVoter,
  type OfNode,
  post,
  setContact,
  setOutbox,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { type Contact, newContact } from '../../state/outbox-state'
import { endOf, pageEntries } from '../../state/pages'
import { partialWith } from '../../state/partial-state'
import { isLong } from '../../sync/core/item-size'
import type { Hello, Role } from '../../wire/outbox-messages'
import type { OutboxSettings } from '../common/settings'
import { detachPeer, follow, setUpstream, stopSync } from './follow'
import { isOpenTo } from './submit'

/** Stands for a `hello` that a peer does not need to send, or cannot. */
export function assumedHello(role: Hello['role'], decides: boolean): Hello {
  const lacks = { eventual: noFields, causal: noFields }
  return { kind: 'hello', role, decides, expectsServer: false, path: [], lacks, isAsking: false }
}

/** Returns the role that a store has before it meets a peer. */
export function firstRole(context: StepContext, { options, eventual }: OutboxSettings): Role {
  const { outbox } = context
  if (options.isRelayed || isVoter(context)) return 'authority'
  if (outbox.decides) return outbox.isEdge ? 'follower' : 'authority'
  // Without a storage and peers, its changes can never reach a server.
  return eventual.isVolatile && !options.hasPeers ? 'equal' : 'follower'
}

/** Returns true if another tab holds this store's storage, and so probably has the data that this one still lacks. */
export function isNewTab({ outbox, traffic }: StepContext, { eventual }: OutboxSettings): boolean {
  return eventual.isVolatile && outbox.contacted !== 'directly' && traffic.local?.().hasTabs === true
}

/** Returns true for the client of at most one authority, and for a store without peers that keeps its role. */
function isPlain(context: StepContext, settings: OutboxSettings): boolean {
  const { role, decides, isServing, contacts } = context.outbox
  if (isServing || contacts.size > Number(role === 'follower')) return false
  if (role === 'authority') return true
  if (decides || isVoter(context)) return false
  if (role === 'equal') return context.partial.lacks.length === 0
  // An edge server may still hold the entries that it has accepted, and should submit them first.
  const hasLeftEdge = classes.some(of => hasDots(followerOf(context, of).provisional))
  return allContacts(context).every(contact => isAuthorityPeer(contact) && !hasLeftEdge && !isNewTab(context, settings))
}

/**
 * Updates the role and all links after the members have changed, or a peer has connected, disconnected or sent `hello`.
 */
export function arrange(context: StepContext, settings: OutboxSettings, name?: string): void {
  if (!isPlain(context, settings)) settings.serving().arrangeAll(context, settings, name)
  else
    for (const [upstream, { source }] of context.outbox.contacts) {
      if (source !== undefined) continue
      setOutbox(context, { upstream })
      follow(context, settings, upstream)
    }
}

/** Returns true if a follower's confirmed state is that of its upstream, as far as it has arrived. */
export function isFollowing(context: StepContext): boolean {
  return classes.every(of => isOpenTo(context, context.outbox.upstream, of))
}

export function connected(context: StepContext, settings: OutboxSettings, event: Contact['event']): void {
  const { kind, peer, role, hasOutbox, hidden, denied, readers, writable, roundTripMs, level, isTab } = event
  const { isDialed = role === 'server' } = event
  // The peer may not have noticed the reconnect.
  if (findContact(context, peer)?.isSink) post(context, peer, { kind: 'again' })
  forget(context, settings, peer)
  const decides = denied !== undefined || isVoter(context, peer)
  // A server that dials another must ask for its role, to learn whether it ranks below or beside it.
  const isAsking = role === undefined || (role === 'server' && context.outbox.decides)
  const hello = !hasOutbox
    ? assumedHello('earlier', decides)
    : role === 'server' && !isAsking
      ? assumedHello('authority', true)
      : undefined
  // Omits `moment`, which a server would otherwise keep for thousands of peers.
  const kept = {
    kind,
    peer,
    role,
    hasOutbox,
    hidden,
    denied,
    readers,
    writable,
    roundTripMs,
    level,
    isTab,
    isDialed,
    view: event.view,
    isPort: event.isPort,
    weakRules: event.weakRules,
  }
  setContact(context, peer, { event: kept, hello, hasAsked: false, isSlow: false, ...newContact })
  if (hidden?.length) setOutbox(context, { hidesFields: true })
  if (denied !== undefined) context.partial = partialWith(context.partial, { denied })
  if (hello?.role === 'authority') arrange(context, settings, peer)
  else settings.serving().meet(context, settings, peer, isAsking)
}

export function forget(context: StepContext, settings: OutboxSettings, peer: string): void {
  const contact = findContact(context, peer)
  if (contact === undefined) return
  if (isFollower(context)) {
    const { length } = context.effects
    detachPeer(context, settings, peer)
    // Drop the messages of `detachPeer`, which would be sent on the next connection.
    context.effects.push(...context.effects.splice(length).filter(({ kind }) => kind !== 'send'))
  } else if (contact.isDirect || contact.isSink) stopSync(context, settings, peer)
  setOutbox(context, { contacts: context.outbox.contacts.without(peer) })
  if (isUpstream(context, peer)) setUpstream(context, settings, undefined)
}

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
