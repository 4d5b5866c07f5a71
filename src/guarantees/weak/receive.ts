/**
 * Merges and forwards newer weak values from peers, and removes the values of writers that have disconnected.
 *
 * A peer gets a reply in two cases. If it sent an outdated value, it gets the newer one, so a writer whose clock was
 * set back learns to use a later timestamp. If it forwarded the value of a directly connected writer, it is asked to
 * stop, because such values are accepted only from their writer.
 */

import { valuesEqual } from '../../codec/value'
import { champDelete, champEach, champEntries } from '../../core/collections/champ'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { isHidden } from '../../protocol/base/field-set'
import { note, nowMs, reportRejected } from '../../protocol/kernel/effects'
import { hiddenFor, syncWith } from '../../protocol/state/partial-state'
import { connectionOf } from '../membership/operations'
import type { FieldTiming, WeakMessage, WeakNews, WireSlot } from './codec'
import { isTooFar, liveNews, mustWait, newsFor, publish, write, writeNow } from './send'
import {
  carriedSlots,
  carryField,
  fieldAt,
  hasLanes,
  indexOf,
  isLater,
  keepSlot,
  never,
  type Origin,
  overtaking,
  ownSlot,
  peerOf,
  repeatDelayOf,
  shareSlot,
  slotOf,
  timingAt,
  toWireSlot,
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
/** A heartbeat that jumps by this much is forwarded immediately, because a peer's grace period is running. */
const urgentBeats = 0x400

/** Starts the grace period of a writer that has disconnected or restarted. */
export function loseWriter(context: WeakContext, writer: string): void {
  const lostMs = nowMs(context) + reconnectMs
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
  const dueMs = Math.min(missingMs, nowMs(context) + reconnectMs / 2)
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
  const now = nowMs(context)
  if (now < context.weak.missingMs) return
  updateWeak(context, { missing: new Set(), missingMs: never })
  context.weak.data.forEach(({ repeatMs }, at) => {
    const own = ownSlot(context, at)
    if (own && repeatMs !== never) shareSlot(context, at, context.self, { ...own, beat: own.beat + urgentBeats }, 0)
  })
}

/** Removes the values of writers whose grace period has ended. */
export function removeLost(context: WeakContext): void {
  const now = nowMs(context)
  if (now < context.weak.lostMs) return
  let firstMs = never
  context.weak.data.forEach(({ slots }, at) => {
    champEach(slots, (slot, writer) => {
      const { stamp, untilMs, lostMs = never, isPrivate } = slot
      if (lostMs > now) {
        firstMs = Math.min(firstMs, lostMs)
        return
      }
      const beat = overtaking(slot)
      shareSlot(context, at, writer, { stamp, beat, content: undefined, untilMs, from: context.self, isPrivate })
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

/** The source of some slots, and the filter for their values. */
interface Sender {
  readonly from: string
  readonly origin?: Origin
  readonly changeFilter: ChangeFilter
}

interface Reply {
  readonly spare: Set<string>
  readonly news: WeakNews[]
}

/**
 * Returns true if a message is meant for this node. From level 6, the connection proves that. A sync handshake may be
 * late, and tabs that both reach the server do not repeat theirs.
 */
const isAddressed = (context: WeakContext, from: string, { by }: WeakMessage): boolean =>
  hasLanes(context, from) || by === syncWith(context, 'eventual', from).session

export function receiveWeak(
  context: WeakContext,
  changeFilter: ChangeFilter,
  from: string,
  message: WeakMessage,
): void {
  const { session, number, spare, need, resets = [], isDatagram } = message
  const peer = peerOf(context, from)
  if (peer?.life !== session || !isAddressed(context, from, message) || (!isDatagram && number <= peer.heard)) {
    note(context, 'weak message dropped')
    return
  }
  const sender = { from, changeFilter, origin: { session, number, access: connectionOf(context, from)?.view } }
  const news = newsFor(hiddenFor(context, from), message.news)
  if (isDatagram) {
    receiveDatagram(context, sender, news)
    return
  }
  updatePeer(context, from, peer, { heard: number, spared: sparedOf(peer, spare, need) })
  for (const field of new Set(resets)) hideEarlier(context, sender, field, news)
  const reply = receiveNews(context, sender, news, message.timings)
  if (need.length > 0) {
    const now = nowMs(context)
    // A slot that came from this peer, or whose writer is disconnected here too, does not prove that the writer is
    // alive.
    const isNeeded = (_: string, writer: string, slot: WeakSlot) =>
      ![writer, slot.from].includes(from) && need.includes(writer) && slot.lostMs === undefined
    reply.news.push(...liveNews(context, now, isNeeded))
  }
  answer(context, from, reply)
}

/** A datagram may arrive at any later time, so it only changes entries that are shown. It gets no reply. */
function receiveDatagram(context: WeakContext, sender: Sender, news: readonly WeakNews[]): void {
  for (const { datum, slots } of news) {
    const at = indexOf(context, datum)
    for (const incoming of at < 0 ? [] : slots) {
      const { writer, stamp } = incoming
      const known = slotOf(context, at, writer)
      const isShown = known?.content !== undefined && known.untilMs > nowMs(context)
      if (!isShown || !isLater(incoming, known) || isOvertaken(sender, known)) note(context, 'late datagram ignored')
      else if (maySpeakFor(context, sender, writer) && !isTooFar(context, stamp))
        acceptSlot(context, sender, at, incoming, known)
    }
  }
}

/** The values of this node and of its peers are accepted only from their writer. */
const maySpeakFor = (context: WeakContext, { from }: Sender, writer: string): boolean =>
  writer === from || (writer !== context.self && peerOf(context, writer) === undefined)

/** Returns true if a later message of the same sender has already set a slot. */
function isOvertaken({ from, origin }: Sender, known: WeakSlot | undefined): boolean {
  if (origin === undefined || known?.from !== from) return false
  return known.origin?.session === origin.session && known.origin.number > origin.number
}

/** Returns true if a peer decides whether this node may read a writer's entry. A client never does. */
function decidesAbout(context: WeakContext, { from }: Sender, writer: string): boolean {
  const role = connectionOf(context, from)?.role
  if (role !== undefined) return role === 'server'
  return from === nobody || from === writer || from === (context.outbox.upstream ?? from)
}

/** Hides the entries that an earlier connection was allowed, except those that `news` confirms. */
function hideEarlier(context: WeakContext, sender: Sender, field: string, news: readonly WeakNews[]): void {
  const at = indexOf(context, field)
  if (at < 0) return
  const { from, origin } = sender
  const confirmed = new Set(news.find(({ datum }) => datum === field)?.slots.map(({ writer }) => writer))
  champEach(fieldAt(context, at).slots, (slot, writer) => {
    const { stamp, beat, content, untilMs, isPrivate } = slot
    const isEarlier = content !== undefined && (isPrivate || slot.from === from) && !isOvertaken(sender, slot)
    if (!isEarlier || confirmed.has(writer)) return
    if (maySpeakFor(context, sender, writer) && decidesAbout(context, sender, writer))
      shareSlot(context, at, writer, { stamp, beat, content: undefined, untilMs, from, origin, isPrivate: true })
  })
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
  sender: Sender,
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
    const at = indexOf(context, datum)
    if (at < 0) continue
    for (const incoming of slots) receiveSlot(context, sender, at, incoming, reply)
    // Only an accepted value may add a field or change its timing.
    if (!isDeclared && context.weak.data === state.data) updateWeak(context, { fields, data })
  }
  return reply
}

function receiveSlot(context: WeakContext, sender: Sender, at: number, incoming: WireSlot, reply: Reply): void {
  const { from } = sender
  const { writer } = incoming
  const now = nowMs(context)
  if (isTooFar(context, incoming.stamp)) {
    note(context, 'weak stamp too far ahead')
    reportSlot(context, from, at, incoming, "Its time is too far ahead of this server's clock.")
    return
  }
  const { name, expireMs } = timingAt(context, at)
  const known = slotOf(context, at, writer)
  if (isOvertaken(sender, known)) return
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
    else acceptSlot(context, sender, at, incoming, known)
  } else if (writer !== context.self) {
    if (isLater(known, incoming)) reply.news.push({ datum: name, slots: [toWireSlot(writer, known, expireMs, now)] })
    else receiveAgain(context, sender, at, incoming, known)
  }
}

/** A reader's own value decides what it may read, so the write rule must see it again with each new user. */
function isNewOwnValue(context: WeakContext, sender: Sender, at: number, writer: string, known: WeakSlot): boolean {
  const { from, origin } = sender
  const isRuled = connectionOf(context, from)?.weakRules?.has(timingAt(context, at).name) === true
  return isRuled && (from === writer || from === known.from) && known.origin?.access !== origin?.access
}

/** Handles a slot with the version that this node has already. */
function receiveAgain(context: WeakContext, sender: Sender, at: number, incoming: WireSlot, known: WeakSlot): void {
  const { from } = sender
  const { writer, isPrivate } = incoming
  const flips = (known.content === undefined) !== (incoming.content === undefined)
  // Not every peer may make it public again, or the two forms could chase each other through a mesh.
  const isSource = from === writer || from === known.from || from === context.outbox.upstream
  const isVerdict = isPrivate ? flips || !known.isPrivate : known.isPrivate && isSource
  if (isNewOwnValue(context, sender, at, writer, known) || (isVerdict && decidesAbout(context, sender, writer)))
    acceptSlot(context, sender, at, incoming, known)
  else if (writer === from) {
    // The writer has confirmed its value directly. That ends its grace period, and ties the value to its connection.
    const { lostMs: _, ...confirmed } = known
    keepSlot(context, at, writer, { ...confirmed, from })
  }
}

function acceptSlot(context: WeakContext, sender: Sender, at: number, incoming: WireSlot, known?: WeakSlot): void {
  const { from, origin, changeFilter } = sender
  const field = timingAt(context, at)
  const { name, expireMs } = field
  const now = nowMs(context)
  const { writer, stamp, beat, ageMs, isPrivate } = incoming
  if (isPrivate && !decidesAbout(context, sender, writer)) return
  const untilMs = now + expireMs - ageMs
  if (untilMs + expireMs <= now) return
  // Peers that declare the field may use a longer expiry, and would mistake an expired copy for a removal.
  if (field.isCarried && untilMs <= now && incoming.content !== undefined) return
  const change = { of: 'weak', from, writers: [writer], data: [name], value: { [name]: incoming.content } } as const
  const reason = from === nobody ? undefined : changeFilter({ ...change, before: () => known?.content })
  if (reason !== undefined) {
    note(context, 'weak slot forbidden')
    reportSlot(context, from, at, incoming, reason)
    return
  }
  if (known === undefined && !tryMakeRoom(context, at, field)) {
    note(context, 'weak field full')
    reportSlot(context, from, at, incoming, `The field has the values of ${field.writersMax} writers (writersMax).`)
    return
  }
  const isOver = untilMs <= now
  // Equal content keeps its identity.
  const content = isOver ? undefined : valuesEqual(known?.content, incoming.content) ? known?.content : incoming.content

  // A plain heartbeat can wait, and share a message with those of other writers. One that is very late cannot.
  const isSame = stamp === known?.stamp && content === known.content
  const isInTime = isSame && known.untilMs - now > expireMs / 3
  const isPlain = isInTime && beat < known.beat + urgentBeats && !isNewOwnValue(context, sender, at, writer, known)
  const connection = connectionOf(context, from)
  const awaitsReminder = field.isRepeated && (connection?.isTab || connection?.isPort)
  const slot = { stamp, beat, content, untilMs, from, origin, isPrivate, awaitsReminder }
  shareSlot(context, at, writer, slot, isPlain ? repeatDelayOf(field) : undefined)
}

/** Reports a rejected value. Its heartbeats repeat its timestamp, and its removal at a disconnect is no write. */
function reportSlot(context: WeakContext, peer: string, at: number, slot: WireSlot, reason: string): void {
  if (slot.content !== undefined)
    reportRejected(context, { peer, data: [timingAt(context, at).name], reason, id: `${slot.writer} ${slot.stamp}` })
}

/** Evicts a tombstone if the field is full. Returns true if another writer fits. */
function tryMakeRoom(context: WeakContext, at: number, { writersMax, isCarried }: WeakTimes): boolean {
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

  // A peer under a read rule must not learn who else is here.
  if ([...spare].some(writer => !peer.muted.has(writer)) && !connectionOf(context, to)?.weakRules)
    champEach(context.weak.peers, (_, name) => {
      if (name !== to) spare.add(name)
    })
  else if (mustWait(context, to)) spare.clear()
  updatePeer(context, to, peer, { muted: new Set([...peer.muted, ...spare]) })
  write(context, to, peer, { spare: [...spare], news })
}
