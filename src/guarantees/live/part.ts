/**
 * Notifies subscribers that strong or quorum data may have changed. They then read it again, because a member knows
 * only what it has stored, not what a quorum has agreed on.
 *
 * A subscriber watches a key at all members that it reaches. A member that a client watches also watches the other
 * members, and forwards their notices. Every read quorum has a member that stored each finished write, so a subscriber
 * whose reads succeed misses none.
 */

import { ok } from '../../core/base/outcome'
import { orderedMap } from '../../core/collections/ordered-map'
import { votersOf } from '../../protocol/base/members'
import { knowsTransfers } from '../../protocol/base/traffic'
import { reply, send } from '../../protocol/kernel/effects'
import { keysChangedIn, type Part, type StepContext } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { type Groups, hiddenFor, hidesAll } from '../../protocol/state/partial-state'
import { recordOf, text } from '../../protocol/wire/formats'
import type { MessageCodec } from '../../protocol/wire/node-message'
import { connectionOf, hasVote, isVoter } from '../membership/operations'
import { selectionsPart } from '../strong/register/register-value'
import { dropHiddenValues, type KeepRequest, keepLastValue, loadLastValues } from './last-values'
import { type TabMessage, tabFormats } from './tab-messages'
import {
  followUser,
  forgetTab,
  type InheritRequest,
  inheritValues,
  receiveFromTab,
  sendUnsaved,
  shareValues,
  type WithTabValues,
} from './tab-values'

/** `changed` also answers `watch`. */
export interface LiveMessage {
  readonly to: 'live'
  readonly kind: 'watch' | 'unwatch' | 'changed'
  readonly key: string
}

/** A field of this node gets its first subscriber, or loses its last. */
export interface LiveRequest {
  readonly kind: 'watch' | 'unwatch'
  readonly key: string
  readonly field: string
}

/** The state of a key that this node or a peer watches. */
export interface Watch {
  /** The fields under this key that have subscribers here. */
  readonly fields: readonly string[]
  /** The peers that are sent notices. */
  readonly peers: readonly string[]
  /** The connected members that send notices to this node. */
  readonly sources: readonly string[]
  /** Counts the notices. A value that was read at a smaller count may be outdated. */
  readonly notices: number
}

export interface WithLive extends WithTabValues {
  live: ReadonlyMap<string, Watch>
}

type Context = StepContext & WithLive

/**
 * The limit of watched keys. The schema does not bound them, because members with other schemas may watch other keys.
 */
const keysMax = 2048
const unwatched: Watch = { fields: [], peers: [], sources: [], notices: 0 }

function liveCodec(): MessageCodec<LiveMessage | TabMessage> {
  const ofKey = recordOf({ key: text })
  const formats = { watch: ofKey, unwatch: ofKey, changed: ofKey, ...tabFormats() }
  const kinds = Object.keys(formats) as (keyof typeof formats)[]
  return {
    write(to, message) {
      to.head.uint(kinds.indexOf(message.kind))
      formats[message.kind].write(to, message as never)
    },
    read(from) {
      const number = from.head.uint()
      const kind = kinds[number] ?? from.head.refuse('a kind of message', number, 'upgrade')
      return { to: 'live', kind, ...formats[kind].read(from) } as LiveMessage | TabMessage
    },
  }
}

/** Makes the part for the keys of strong and quorum fields. */
export function livePart(
  keys: readonly string[],
  groups: Groups,
): Part<WithLive, LiveMessage | TabMessage, LiveRequest | KeepRequest | InheritRequest | { readonly kind: 'quit' }> {
  const mayWatch = (context: Context, from: string, key: string): boolean =>
    !hidesAll(groups, key, hiddenFor(context, from)) &&
    (keys.includes(key) || (isVoter(context, from) && context.live.size < keysMax))
  return {
    name: 'live',
    requests: ['watch', 'unwatch', 'keep', 'inherit', 'quit'],
    initial: {
      live: new Map(),
      lastValues: orderedMap(),
      deletedValues: new Map(),
      exchanges: new Map(),
      valuesUser: undefined,
      hasBorrowed: false,
    },
    codec: liveCodec(),
    start: loadLastValues,
    request(context, { operation, request }) {
      followUser(context)
      if (request.kind === 'quit') return sendUnsaved(context)
      if (request.kind === 'inherit') inheritValues(context, request)
      else if (request.kind === 'keep') keepLastValue(context, request)
      else watchField(context, request.key, request.field, request.kind === 'watch')
      reply(context, operation, ok({ kind: 'changed', operation: undefined }))
    },
    message(context, from, message) {
      if (!('key' in message)) {
        followUser(context)
        return receiveFromTab(context, from, message)
      }
      const { kind, key } = message
      if (kind === 'unwatch') setListed(context, key, 'peers', from, false)
      else if (kind === 'watch' && mayWatch(context, from, key)) {
        setListed(context, key, 'peers', from, true)
        sendTo(context, [from], 'changed', key)
      } else if (kind === 'changed' && isVoter(context, from)) {
        const watch = watchOf(context, key)
        if (hasReaders(context, watch)) notify(context, key, { ...watch, sources: listed(watch.sources, from, true) })
      }
    },
    connected(context, { peer }) {
      forgetTab(context, peer)
      followUser(context)
      dropHiddenValues(context)
      for (const [key, watch] of context.live) {
        if (isVoter(context, peer) && hasReaders(context, watch)) sendTo(context, [peer], 'watch', key)
        if (watch.peers.includes(peer)) sendTo(context, [peer], 'changed', key)
      }
    },
    disconnected(context, peer, isRenewed) {
      forgetTab(context, peer)
      for (const [key, watch] of context.live) {
        // The subscription stays if only the peer's permissions have changed, because the peer does not resubscribe
        // then.
        const peers = isRenewed ? watch.peers : listed(watch.peers, peer, false)
        const left = { ...watch, peers, sources: listed(watch.sources, peer, false) }
        // The remaining members may be too few for a quorum. Subscribers find that out by reading again.
        if (watch.sources.includes(peer)) notify(context, key, left)
        else update(context, key, left)
      }
    },
    membersChanged(context) {
      for (const [key, watch] of context.live) {
        if (hasReaders(context, watch)) sendTo(context, votersOf(context.members), 'watch', key)
        notify(context, key, { ...watch, sources: [] })
      }
    },
    afterEvent(context, before) {
      shareValues(context, before)
      if (context.live.size === 0) return
      const changed = keysChangedIn(context.parts, before, context)
      for (const [key, watch] of context.live) if (changed.includes(key)) notify(context, key, watch, watch.peers)
    },
    handOver: from => [{ kind: 'inherit', from }],
    resume: ({ live }) =>
      [...live].flatMap(([key, { fields }]) => fields.map(field => ({ kind: 'watch', key, field }) as const)),
  }
}

/** A field gets its first subscriber, or loses its last. */
export function watchField(context: Context, key: string, field: string, isOn: boolean): void {
  setListed(context, key, 'fields', field, isOn)
}

const watchOf = ({ live }: WithLive, key: string): Watch => live.get(key) ?? unwatched

function setListed(context: Context, key: string, list: 'fields' | 'peers', name: string, isIn: boolean): void {
  const watch = watchOf(context, key)
  update(context, key, { ...watch, [list]: listed(watch[list], name, isIn) })
}

/** Returns true if this node learns of changes of a key: it is a member, or one sends it notices. */
export function isWatching(node: NodeState & WithLive, key: string): boolean {
  return hasVote(node) || watchOf(node, key).sources.length > 0
}

function listed(names: readonly string[], name: string, isIn: boolean): readonly string[] {
  if (names.includes(name) === isIn) return names
  return isIn ? [...names, name] : names.filter(other => other !== name)
}

function sendTo(context: Context, peers: readonly string[], kind: LiveMessage['kind'], key: string): void {
  // The key of a filter is U+0001 and its id, or U+0002 if an earlier release would disconnect on reading it.
  const isNew = key[0] === '\u0002'
  const message =
    isNew || key[0] === '\u0001' ? { to: selectionsPart, kind, names: [key.slice(1)] } : { to: 'live', kind, key }
  for (const peer of peers)
    if (peer !== context.self && (!isNew || knowsTransfers(connectionOf(context, peer))))
      send<typeof message>(context, peer, message)
}

/**
 * Returns true if this node or its clients subscribe. Other members do not count, since they watch all members
 * directly.
 */
function hasReaders(context: Context, { fields, peers }: Watch): boolean {
  return fields.length > 0 || peers.some(name => !isVoter(context, name))
}

/** Stores a watch. This node watches the members while it has readers. */
function update(context: Context, key: string, watch: Watch): void {
  const isRead = hasReaders(context, watch)
  if (isRead !== hasReaders(context, watchOf(context, key)))
    sendTo(context, votersOf(context.members), isRead ? 'watch' : 'unwatch', key)
  const live = new Map(context.live)
  if (watch.fields.length + watch.peers.length === 0) live.delete(key)
  else live.set(key, isRead ? watch : { ...watch, sources: [] })
  context.live = live
}

/** Counts a notice and forwards it. By default it goes only to clients, since it would loop between members. */
function notify(
  context: Context,
  key: string,
  watch: Watch,
  to: readonly string[] = watch.peers.filter(name => !isVoter(context, name)),
): void {
  update(context, key, { ...watch, notices: watch.notices + 1 })
  sendTo(context, to, 'changed', key)
}
