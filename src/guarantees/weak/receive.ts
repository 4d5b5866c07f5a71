/**
 * Merges and forwards newer weak values from peers, and removes the values of writers that have disconnected.
 *
 * A peer gets a reply in two cases. If it sent an outdated value, it gets the newer one, so a writer whose clock was
 * set back learns to use a later timestamp. If it forwarded the value of a directly connected writer, it is asked to
 * stop, because such values are accepted only from their writer.
 */

import { valuesEqual } from '../../codec/value'
import { champDelete, champEach, champEntries } from '../../core/collections/champ'
import type { ChangeFilter } from '../../node/change-filter'
import { note } from '../../node/effects'
import { isHidden } from '../../node/field-set'
import { hiddenFor, syncWith } from '../../node/replicated/partial-state'
import { knowsTransfers } from '../../node/traffic'
import type { FieldTiming, WeakMessage, WeakNews, WireSlot } from './codec'
import { isTooFar, liveNews, mustWait, newsFor, publish, toWireSlot, wake, write, writeNow } from './send'
import {
  carriedSlots,
  carryField,
  fieldAt,
  isLater,
  keepSlot,
  never,
  nowIn,
  ownSlot,
  peerOf,
  repeatDelayOf,
  shareSlot,
  slotOf,
  timingAt,
  updateField,
  updatePeer,
  updateWeak,
  type WeakContext,
  type WeakPeer,
  type WeakSlot,
  type WeakTimes,
} from './state'

// A writer can disconnect without removing its values, as when a tab crashes. They stay visible for a grace period, in
// which it can resend them. After that, this node removes them on the writer's behalf. Values of indirectly connected
// writers expire, or are removed by the peer that lost them.

/** The grace period. It covers a client's reconnection attempts after 0.25, 0.5, 1 and 2 seconds. */
export const reconnectMs = 5000
/**
 * A removal advances the writer's heartbeat counter by this much. A writer that is still alive notices, and
 * republishes.
 */
const overtakeBeats = 0x100000
/** A heartbeat that jumps by this much is forwarded immediately, because a peer's grace period is running. */
const urgentBeats = 0x400

/** Starts the grace period of a writer that has disconnected or restarted. */
export function loseWriter(context: WeakContext, writer: string): void {
  const lostMs = nowIn(context) + reconnectMs
  context.weak.fields.forEach(({ isRepeated }, at) => {
    const slot = slotOf(context, at, writer)
    // Applies only to values that heartbeats keep alive, and that came directly from their writer.
    if (!isRepeated || slot?.content === undefined || slot.from !== writer || slot.lostMs !== undefined) return
    keepSlot(context, at, writer, { ...slot, lostMs })
    updateWeak(context, { lostMs: Math.min(context.weak.lostMs, lostMs) })
  })
}

/** Records a disconnected peer, which has now started a grace period for this node. */
export function missedBy(context: WeakContext, peer: string): void {
  const { data, missing, missingMs } = context.weak
  if (data.every(({ repeatMs }) => repeatMs === never)) return
  const dueMs = Math.min(missingMs, nowIn(context) + reconnectMs / 2)
  updateWeak(context, { missing: new Set([...missing, peer]), missingMs: dueMs })
}

/** Records that the peer has reconnected, and so receives this node's values directly. */
export function foundBy(context: WeakContext, peer: string): void {
  const left = new Set(context.weak.missing)
  if (!left.delete(peer)) return
  updateWeak(context, { missing: left, ...(left.size === 0 && { missingMs: never }) })
}

/**
 * Sends an urgent heartbeat, which reaches disconnected peers through other nodes. A mere copy of the old value would
 * prove nothing, because two peers that both lost the writer could echo it to each other.
 */
export function proveAlive(context: WeakContext): void {
  const nowMs = nowIn(context)
  if (nowMs < context.weak.missingMs) return
  updateWeak(context, { missing: new Set(), missingMs: never })
  context.weak.data.forEach(({ repeatMs }, at) => {
    const own = ownSlot(context, at)
    if (own && repeatMs !== never) shareSlot(context, at, context.self, { ...own, beat: own.beat + urgentBeats }, 0)
  })
}

/** Removes the values of writers whose grace period has ended. */
export function removeLost(context: WeakContext): void {
  const nowMs = nowIn(context)
  if (nowMs < context.weak.lostMs) return
  let firstMs = never
  context.weak.data.forEach(({ slots }, at) => {
    champEach(slots, ({ stamp, beat, untilMs, lostMs = never }, writer) => {
      if (lostMs > nowMs) {
        firstMs = Math.min(firstMs, lostMs)
        return
      }
      // If a hostile writer used the largest counter, its value is removed only here, and expires elsewhere.
      const overtaking = Math.min(beat + overtakeBeats, Number.MAX_SAFE_INTEGER)
      shareSlot(context, at, writer, { stamp, beat: overtaking, content: undefined, untilMs, from: context.self })
    })
  })
  updateWeak(context, { lostMs: firstMs })
}

/** The maximum number of writers that a peer can exclude from forwarding. */
const sparedMax = 10_000

/**
 * The sender name for slots (each one writer's latest value) from a cache or the previous node instance. They have
 * already passed the change filter.
 */
export const nobody = ''

interface Reply {
  readonly spare: Set<string>
  readonly news: WeakNews[]
}

/** Returns true if weak messages can pass the sync handshakes on the connection to a peer. */
export const hasLanes = ({ outbox }: WeakContext, peer: string): boolean =>
  knowsTransfers(outbox.contacts.get(peer)?.event)

/**
 * Returns true if a message is meant for this node. Between a client and its server, the connection proves that, so
 * their values need not wait for a sync handshake.
 */
export function isAddressed(context: WeakContext, from: string, { by }: WeakMessage): boolean {
  if (by === syncWith(context, 'eventual', from).session) return true
  return hasLanes(context, from) && context.outbox.contacts.get(from)?.event.role !== undefined
}

export function receiveWeak(
  context: WeakContext,
  changeFilter: ChangeFilter,
  from: string,
  message: WeakMessage,
): void {
  const { session, number, spare, need } = message
  const peer = peerOf(context, from)
  if (peer === undefined || peer.life !== session || !isAddressed(context, from, message) || number <= peer.heard) {
    note(context, 'weak message dropped')
    return
  }
  updatePeer(context, from, peer, { heard: number, spared: sparedOf(peer, spare, need) })
  const reply = receiveNews(
    context,
    changeFilter,
    from,
    newsFor(hiddenFor(context, from), message.news),
    message.timings,
  )
  if (need.length > 0) {
    const nowMs = nowIn(context)
    // A slot that came from this peer, or whose writer is disconnected here too, does not prove that the writer is
    // alive.
    const isNeeded = (_: string, writer: string, slot: WeakSlot) =>
      ![writer, slot.from].includes(from) && need.includes(writer) && slot.lostMs === undefined
    reply.news.push(...liveNews(context, nowMs, isNeeded))
  }
  answer(context, from, reply)
  wake(context)
}

function sparedOf({ spared }: WeakPeer, spare: readonly string[], need: readonly string[]): ReadonlySet<string> {
  if (spare.length === 0 && need.length === 0) return spared
  const next = new Set([...spared, ...spare].slice(0, sparedMax))
  for (const writer of need) next.delete(writer)
  return next
}

/** Merges slots, and returns the reply for their sender. */
export function receiveNews(
  context: WeakContext,
  changeFilter: ChangeFilter,
  from: string,
  news: readonly WeakNews[],
  timings?: readonly FieldTiming[],
): Reply {
  const reply: Reply = { spare: new Set(), news: [] }
  const timingOf = timings && new Map(timings.map(timing => [timing.name, timing]))
  for (const { datum, slots } of news) {
    const { fields, data } = context.weak
    const isDeclared = fields.some(({ name, isCarried }) => name === datum && !isCarried)
    if (!isDeclared) carryField(context, datum, timingOf?.get(datum))
    const state = context.weak
    const at = state.fields.findIndex(({ name }) => name === datum)
    if (at < 0) continue
    for (const incoming of slots) receiveSlot(context, changeFilter, at, from, incoming, reply)
    // Only an accepted value may add a field or change its timing.
    if (!isDeclared && context.weak.data === state.data) updateWeak(context, { fields, data })
  }
  return reply
}

function receiveSlot(
  context: WeakContext,
  changeFilter: ChangeFilter,
  at: number,
  from: string,
  incoming: WireSlot,
  reply: Reply,
): void {
  const { writer } = incoming
  const nowMs = nowIn(context)
  if (isTooFar(context, incoming.stamp)) {
    note(context, 'weak stamp too far ahead')
    return
  }
  const { name, expireMs } = timingAt(context, at)
  const known = slotOf(context, at, writer)
  const isNews = known === undefined || isLater(incoming, known)
  const direct = writer === from ? undefined : peerOf(context, writer)
  if (direct !== undefined) {
    reply.spare.add(writer)
    // The writer may have restarted and forgotten its latest timestamp.
    // No backlog can hold this slot, so a full connection gets only the copy that precedes the opt-out.
    const isSkipped = mustWait(context, writer) && peerOf(context, from)?.muted.has(writer) !== false
    if (isNews && !isSkipped && !isHidden(hiddenFor(context, writer), name))
      writeNow(context, writer, direct, { news: [{ datum: name, slots: [incoming] }] })
  } else if (isNews) {
    if (writer === context.self && known?.from === writer) publish(context, at, known.content, incoming.stamp)
    else acceptSlot(context, changeFilter, at, from, incoming, known)
  } else if (writer !== context.self && isLater(known, incoming)) {
    reply.news.push({ datum: name, slots: [toWireSlot(writer, known, expireMs, nowMs)] })
  } else if (writer === from) {
    // The writer has confirmed its value directly. That ends its grace period, and ties the value to its connection.
    const { lostMs: _, ...confirmed } = known
    keepSlot(context, at, writer, { ...confirmed, from })
  }
}

function acceptSlot(
  context: WeakContext,
  changeFilter: ChangeFilter,
  at: number,
  from: string,
  incoming: WireSlot,
  known?: WeakSlot,
): void {
  const field = timingAt(context, at)
  const { name, expireMs } = field
  const nowMs = nowIn(context)
  const { writer, stamp, beat, ageMs } = incoming
  const untilMs = nowMs + expireMs - ageMs
  if (untilMs + expireMs <= nowMs) return
  // Peers that declare the field may use a longer expiry, and would mistake an expired copy for a removal.
  if (field.isCarried && untilMs <= nowMs && incoming.content !== undefined) return
  const change = { of: 'weak', from, writers: [writer], data: [name], value: { [name]: incoming.content } } as const
  if (from !== nobody && changeFilter({ ...change, before: () => known?.content }) !== undefined) {
    note(context, 'weak slot forbidden')
    return
  }
  if (known === undefined && !hasRoom(context, at, field)) {
    note(context, 'weak field full')
    return
  }
  const isOver = untilMs <= nowMs
  // Equal content keeps its identity.
  const content = isOver ? undefined : valuesEqual(known?.content, incoming.content) ? known?.content : incoming.content

  // A plain heartbeat can wait, and share a message with those of other writers.
  const isRepeated = stamp === known?.stamp && content === known.content && beat < known.beat + urgentBeats
  shareSlot(context, at, writer, { stamp, beat, content, untilMs, from }, isRepeated ? repeatDelayOf(field) : undefined)
}

/** Returns true if another writer fits. Evicts a tombstone if necessary. */
function hasRoom(context: WeakContext, at: number, { writersMax, isCarried }: WeakTimes): boolean {
  const { slots } = fieldAt(context, at)
  if ((isCarried ? carriedSlots(context.weak) : slots.size) < writersMax) return true
  for (const [writer, { content }] of champEntries(slots)) {
    if (content !== undefined) continue
    updateField(context, at, { slots: champDelete(slots, writer) })
    return true
  }
  return false
}

/** Sends the reply. After a redundant forward, it lists all directly connected writers, to prevent further ones. */
function answer(context: WeakContext, to: string, { spare, news }: Reply): void {
  const peer = peerOf(context, to)
  if (peer === undefined || (spare.size === 0 && news.length === 0)) return

  if ([...spare].some(writer => !peer.muted.has(writer)))
    champEach(context.weak.peers, (_, name) => {
      if (name !== to) spare.add(name)
    })
  else if (mustWait(context, to)) spare.clear()
  updatePeer(context, to, peer, { muted: new Set([...peer.muted, ...spare]) })
  write(context, to, peer, { spare: [...spare], news })
}
