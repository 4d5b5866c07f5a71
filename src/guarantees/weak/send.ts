/**
 * Publishes and renews a node's own weak values, and forwards those of its peers. Updates are batched into one message
 * per peer. A slot is one writer's latest value in one field.
 *
 * A writer sends to all its peers, and each of them forwards to the peers that are not connected to the writer. A peer
 * opts out after its first redundant copy, so a full mesh forwards nothing.
 */

import { hlcAhead, hlcTick, type Stamp } from '../../clocks/hlc'
import { type Json, valuesEqual } from '../../codec/value'
import { champDelete, champEach, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { classes } from '../../protocol/base/data-class'
import { isHidden } from '../../protocol/base/field-set'
import { stampTime } from '../../protocol/base/steady-clock'
import { nowMs, send, setTimer } from '../../protocol/kernel/effects'
import { confirmedOf } from '../../protocol/kernel/outbox-context'
import type { Mutable } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { hiddenFor, syncWith } from '../../protocol/state/partial-state'
import { contentBytes, type WeakMessage, type WeakNews, type WireSlot } from './codec'
import { markDatagrams, pack, takeRested } from './datagrams'
import { disclose, updatesAfter, updatesFor } from './readers'
import {
  fieldAt,
  indexOf,
  never,
  newsOf,
  type OfNode,
  ownSlot,
  peerOf,
  shareSlot,
  slotOf,
  timingAt,
  timingsFor,
  toWireSlot,
  type Update,
  updateField,
  updateOf,
  updatePeer,
  updateWeak,
  type WeakContext,
  type WeakPeer,
  type WeakSlot,
} from './state'

/** A clock that shows a time before 2025 was never set. */
const earliestMs = 1_735_689_600_000
/** The year 2060. Adding `aheadMsMax` stays below the largest timestamp, so a later one always exists. */
const latestMs = 2_840_140_800_000
/**
 * The furthest that a timestamp may be ahead: ten years. Clocks are set to a wrong year, but seldom to a wrong decade.
 */
const aheadMsMax = 315_360_000_000

/**
 * Sets or removes this node's value, with a timestamp after all known ones of the field and after `afterStamp`.
 *
 * Timestamps are derived from the slots, which expire. So a clock that was ahead has no lasting effect.
 */
export function publish(context: WeakContext, at: number, content: Json | undefined, afterStamp = 0): void {
  const { monotonicMs: now, random } = context.moment
  const { expireMs, isRepeated } = timingAt(context, at)
  const isHeld = isRepeated && content !== undefined
  const stamp = nextStamp(context, at, afterStamp)
  const own = ownSlot(context, at)
  const same = valuesEqual(own?.content, content) ? own?.content : content
  // A value that is republished only to outrank an old copy keeps its expiry time.
  const isOld = afterStamp > 0 && own !== undefined && content !== undefined
  const untilMs = isHeld ? never : isOld ? own.untilMs : now + expireMs
  // Breaks the tie if a clock always starts at the same time, so that two runs use the same timestamp.
  const beat = random % 0x100000
  shareSlot(context, at, context.self, { stamp, beat, content: same, untilMs, from: context.self })
  updateField(context, at, { repeatMs: isHeld ? now + pauseMs(expireMs, random) : never })
}

/** Sends the due heartbeats. Those that are nearly due share the message. */
export function repeat(context: WeakContext): void {
  const { monotonicMs: now, random } = context.moment
  if (context.weak.data.every(({ repeatMs }) => now < repeatMs)) return
  context.weak.fields.forEach(({ expireMs }, at) => {
    const own = ownSlot(context, at)
    if (own === undefined || now + expireMs / 12 < fieldAt(context, at).repeatMs) return
    // The clock was far ahead and has been corrected. Peers rejected the old timestamp.
    if (isTooFar(context, own.stamp)) {
      publish(context, at, own.content)
      return
    }
    shareSlot(context, at, context.self, { ...own, beat: own.beat + 1 }, 0)
    updateField(context, at, { repeatMs: now + pauseMs(expireMs, random) })
  })
}

/** About a third of the expiry time, so that a value survives lost heartbeats. */
function pauseMs(expireMs: number, random: number): number {
  return Math.ceil(expireMs / 4 + (expireMs / 6) * (random / 4_294_967_296))
}

/** Returns the wall time, corrected by the clocks of peers and limited to plausible years. */
function timeOf({ clock, moment }: WeakContext): number {
  return Math.max(earliestMs, Math.min(stampTime(clock, moment, moment.wallMs), latestMs))
}

/** Returns a timestamp after `afterStamp` and all slots, ignoring timestamps so far ahead that peers reject them. */
function nextStamp(context: WeakContext, at: number, afterStamp: number): number {
  let last = afterStamp
  champEach(fieldAt(context, at).slots, ({ stamp }) => {
    if (stamp > last && !isTooFar(context, stamp)) last = stamp
  })
  return hlcTick(last as Stamp, timeOf(context))
}

/** Returns true if a timestamp is further ahead than a wrong clock could explain. */
export function isTooFar(context: WeakContext, stamp: number): boolean {
  return hlcAhead(stamp as Stamp, timeOf(context)) > aheadMsMax
}

/** The maximum number of slots in a message. */
const portionMax = 1000
/** A peer's own updates are echoed to it only if it needs this many times as many other updates. */
const ownShareMin = 10

export interface Payload {
  readonly spare?: readonly string[]
  readonly need?: readonly string[]
  readonly news?: readonly WeakNews[]
  readonly resets?: readonly string[]
  readonly isDatagram?: boolean
}

type SlotFilter = (field: string, writer: string, slot: WeakSlot) => boolean

/**
 * Returns the unexpired slots, for a new peer, a cache or the next node instance. It includes tombstones, so that
 * receivers stop showing removed values.
 */
export function liveNews(node: OfNode, now: number, isWanted: SlotFilter = () => true): readonly WeakNews[] {
  return newsOf(
    collect(node, now, 'slots', (field, writer, slot) => slot.untilMs > now && isWanted(field, writer, slot)),
  )
}

/** How often a full connection is checked for room. */
const pollMs = 20
/** A backlog leaves in messages of about this size, so that the rest can still be replaced. */
const portionBytes = 4096
/** The estimated size of a slot without its content and its writer. */
const slotBytes = 16

/** Returns true if slots for a peer must wait. */
export const mustWait = ({ weak, traffic }: WeakContext, peer: string): boolean =>
  champGet(weak.backlogs, peer) !== undefined || traffic.isFull(peer, 'weak')

/** Sends current slots to one peer. While its connection is full, they join its backlog. */
export function write(context: WeakContext, to: string, peer: WeakPeer, payload: Payload): void {
  const { spare = [], need = [], resets = [] } = payload
  const isWaiting = mustWait(context, to)
  const readable = newsFor(hiddenFor(context, to), payload.news ?? [])
  if (isWaiting && readable.length > 0) addToBacklog(context, to, readable)
  const news = isWaiting ? [] : readable
  if (news.length + spare.length + need.length + resets.length > 0)
    writeNow(context, to, peer, { spare, need, resets, news })
}

function findSlot(context: WeakContext, field: string, writer: string): WireSlot | undefined {
  const at = indexOf(context, field)
  const slot = at < 0 ? undefined : slotOf(context, at, writer)
  return slot && toWireSlot(writer, slot, timingAt(context, at).expireMs, nowMs(context))
}

/** A slot that waits already keeps its position, so a busy writer delays no other. */
function addToBacklog(context: WeakContext, to: string, news: readonly WeakNews[]): void {
  const { backlogs, data } = context.weak
  const backlog = new Map(champGet(backlogs, to))
  for (const { datum, slots } of news)
    for (const { writer } of slots) backlog.set(`${datum.length} ${datum}${writer}`, [datum, writer])
  // Writers come and go, so the names of dropped slots must not pile up.
  if (backlog.size > data.reduce((sum, { slots }) => sum + slots.size, 0))
    for (const [id, name] of backlog) if (findSlot(context, ...name) === undefined) backlog.delete(id)
  if (backlogs.size === 0) setTimer(context, ['weak', 'backlog'], pollMs)
  updateWeak(context, { backlogs: champSet(backlogs, to, backlog) })
}

/** Sends the current values of the slots that have waited longest for a peer. */
export function sendBacklog(context: WeakContext, to: string, bytesMax: number): void {
  const { backlogs } = context.weak
  const backlog = new Map(champGet(backlogs, to))
  const updates: Omit<Update, 'from'>[] = []
  let bytes = 0
  for (const [id, [datum, writer]] of backlog) {
    if (bytes >= bytesMax) break
    backlog.delete(id)
    const slot = findSlot(context, datum, writer)
    if (slot === undefined) continue
    updates.push({ datum, slot })
    bytes += slotBytes + writer.length + contentBytes(slot.content ?? null)
  }
  updateWeak(context, { backlogs: backlog.size > 0 ? champSet(backlogs, to, backlog) : champDelete(backlogs, to) })
  const peer = peerOf(context, to)
  if (peer !== undefined && updates.length > 0) writeNow(context, to, peer, { news: newsOf(updates) })
}

/** Sends a portion to each waiting peer that has room. A connection reports its load only between steps. */
export function sendBacklogs(context: WeakContext): void {
  let afterMs = pollMs
  champEach(context.weak.backlogs, (_, to) => {
    if (context.traffic.isFull(to, 'weak')) return
    sendBacklog(context, to, portionBytes)
    afterMs = 0
  })
  if (context.weak.backlogs.size > 0) setTimer(context, ['weak', 'backlog'], afterMs)
}

/** Sends to one peer even if its connection is full, in several messages if necessary. */
export function writeNow(context: WeakContext, to: string, { life: by }: WeakPeer, payload: Payload): void {
  const { session } = syncWith(context, 'eventual', to)
  let { spare = [], need = [], resets = [] } = payload
  const news = disclose(context, to, newsFor(hiddenFor(context, to), payload.news ?? []))
  if (payload.news !== undefined && news.length + spare.length + need.length + resets.length === 0) return
  const timings = payload.isDatagram ? [] : timingsFor(context, to, news)
  let { number } = context.weak
  for (const portion of portionsOf(news)) {
    const message: Mutable<WeakMessage> = { to: 'weak', session, by, number: ++number, spare, need, news: portion }
    if (timings.length > 0) message.timings = timings
    if (resets.length > 0) message.resets = resets
    if (payload.isDatagram) message.isDatagram = true
    send<WeakMessage>(context, to, message)
    spare = need = resets = []
  }
  updateWeak(context, { number })
}

/** Omits the updates of fields that the peer cannot read. */
export function newsFor(hidden: readonly string[], news: readonly WeakNews[]): readonly WeakNews[] {
  return hidden.length === 0 ? news : news.filter(({ datum }) => !isHidden(hidden, datum))
}

function portionsOf(news: readonly WeakNews[]): readonly (readonly WeakNews[])[] {
  if (news.reduce((sum, { slots }) => sum + slots.length, 0) <= portionMax) return [news]
  return news.flatMap(({ datum, slots }) =>
    Array.from({ length: Math.ceil(slots.length / portionMax) }, (_, i) => {
      return [{ datum, slots: slots.slice(i * portionMax, (i + 1) * portionMax) }]
    }),
  )
}

/** Sends the pending updates. */
export function sendNews(context: WeakContext): void {
  const now = nowMs(context)
  const fresh = collect(context, now, 'news', () => true)
  const withDatagrams = new Set<string>()
  champEach(context.weak.peers, (peer, name) => {
    if (!context.traffic.hasDatagrams?.(name)) return
    withDatagrams.add(name)
    if (!peer.hadDatagrams) updatePeer(context, name, peer, { hadDatagrams: true })
  })
  const updates = withDatagrams.size > 0 ? markDatagrams(context, fresh) : fresh
  updateWeak(context, {
    data: context.weak.data.map(field => ({ ...field, news: emptyChamp() })),
    sentMs: now,
    sendMs: never,
  })
  const all = newsOf(updates)
  champEach(context.weak.peers, (peer, name) => {
    const share = shareOf(context, name, peer, updates)
    if (share.length === 0) return
    if (withDatagrams.has(name)) {
      const { ordered, datagrams } = pack(share)
      write(context, name, peer, { news: ordered })
      for (const news of datagrams) writeNow(context, name, peer, { news, isDatagram: true })
    } else write(context, name, peer, { news: share === updates ? all : newsOf(share) })
  })
}

/** Repeats in order the values that rest by `untilMs`, since their last datagram may be lost. */
export function sendRested(context: WeakContext, untilMs: number): void {
  const rested = takeRested(context, untilMs)
  if (rested.length === 0) return
  champEach(context.weak.peers, (peer, name) => {
    if (peer.hadDatagrams) write(context, name, peer, { news: newsOf(shareOf(context, name, peer, rested)) })
  })
}

/** Applies the read rules again if a step has changed the fields that they may read. */
export function followRoom(context: WeakContext, before: NodeState): void {
  const { views } = context.weak
  if (views.size === 0) return
  const isSame = classes.every(of => confirmedOf(context, of).state === confirmedOf(before, of).state)
  if (isSame && context.partial.lacks === before.partial.lacks) return
  champEach(views, (_, name) => {
    const peer = peerOf(context, name)
    const share = peer ? updatesAfter(context, name, before).filter(update => isNeeded(name, peer, update)) : []
    if (peer && share.length > 0) write(context, name, peer, { news: newsOf(share) })
  })
}

const isNeeded = (name: string, { spared }: WeakPeer, { slot, from }: Update): boolean =>
  from !== name && !spared.has(slot.writer)

/** Returns the updates for a peer, except those that it sent itself or receives directly from their writer. */
function shareOf(context: WeakContext, name: string, peer: WeakPeer, all: readonly Update[]): readonly Update[] {
  const updates = updatesFor(context, name, all)
  const others = updates.filter(({ slot }) => slot.writer !== name)
  const left = others.filter(update => isNeeded(name, peer, update))
  // In a large batch, echoing a peer's own updates lets all peers share one list, which is encoded once.
  const isAll = left.length === others.length && left.length >= ownShareMin * (updates.length - others.length)
  return isAll ? updates : left
}

/** Returns the wanted slots among all `slots`, or among the unsent `news`. */
function collect(node: OfNode, now: number, among: 'slots' | 'news', isWanted: SlotFilter): readonly Update[] {
  const found: Update[] = []
  node.weak.fields.forEach(({ name }, at) => {
    champEach<string, unknown>(fieldAt(node, at)[among], (_, writer) => {
      const slot = slotOf(node, at, writer)
      if (slot !== undefined && isWanted(name, writer, slot)) found.push(...updateOf(node, at, writer, now))
    })
  })
  return found
}

/** Sets the timer for the earliest deadline. A timer that fires too early is set again. */
export function wake(context: WeakContext): void {
  const { data, lostMs, missingMs, sendMs, wakeMs } = context.weak
  const firstMs = Math.min(lostMs, missingMs, sendMs)
  const dueMs = data.reduce(
    (first, { changeMs, repeatMs, remindMs, restMs }) => Math.min(first, changeMs, repeatMs, remindMs, restMs),
    firstMs,
  )
  if (dueMs >= wakeMs) return
  updateWeak(context, { wakeMs: dueMs })
  setTimer(context, ['weak'], Math.max(0, dueMs - nowMs(context)))
}
