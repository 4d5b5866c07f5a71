/**
 * Sends updates of weak data, batched into one message per peer. A slot is one writer's latest value in one field.
 *
 * A writer sends to all its peers, and each of them forwards to the peers that are not connected to the writer. A peer
 * opts out after its first redundant copy, so a full mesh forwards nothing.
 */

import { champEach, emptyChamp } from '../../core/collections/champ'
import { send, setTimer } from '../../node/effects'
import { isHidden } from '../../node/field-set'
import type { NodeState } from '../../node/node-state'
import { hiddenFor, syncWith } from '../../node/replicated/partial-state'
import { timingsFor } from './carried'
import type { WeakMessage, WeakNews, WireSlot } from './codec'
import {
  fieldAt,
  never,
  nowIn,
  slotOf,
  updateWeak,
  type WeakContext,
  type WeakPeer,
  type WeakSlot,
  type WithWeak,
} from './state'

/** The maximum number of slots in a message. */
const portionMax = 1000
/** A peer's own updates are echoed to it only if it needs this many times as many other updates. */
const ownShareMin = 10

export interface Payload {
  readonly spare?: readonly string[]
  readonly need?: readonly string[]
  readonly news?: readonly WeakNews[]
}

export function toWireSlot(writer: string, slot: WeakSlot, expireMs: number, nowMs: number): WireSlot {
  const { stamp, beat, content, untilMs } = slot
  return { writer, stamp, beat, ageMs: untilMs === never ? 0 : Math.max(0, nowMs + expireMs - untilMs), content }
}

type SlotFilter = (field: string, writer: string, slot: WeakSlot) => boolean

type OfNode = Pick<NodeState, 'self'> & WithWeak

/**
 * Returns the unexpired slots, for a new peer, a cache or the next node instance. It includes tombstones, so that
 * receivers stop showing removed values.
 */
export function liveNews(node: OfNode, nowMs: number, isWanted: SlotFilter = () => true): readonly WeakNews[] {
  return newsOf(
    collect(node, nowMs, 'slots', (field, writer, slot) => slot.untilMs > nowMs && isWanted(field, writer, slot)),
  )
}

/** Sends to one peer, split into several messages if necessary. */
export function write(context: WeakContext, to: string, { life: by }: WeakPeer, payload: Payload): void {
  const { session } = syncWith(context, 'eventual', to)
  let { spare = [], need = [] } = payload
  const news = newsFor(hiddenFor(context, to), payload.news ?? [])
  if (news.length + spare.length + need.length === 0) return
  const timings = timingsFor(context, to, news)
  let { number } = context.weak
  for (const part of portionsOf(news)) {
    const message: WeakMessage = { to: 'weak', session, by, number: ++number, spare, need, news: part }
    send<WeakMessage>(context, to, timings.length === 0 ? message : { ...message, timings })
    spare = need = []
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

/** A slot to send, and the peer that it came from. */
interface Update {
  readonly datum: string
  readonly slot: WireSlot
  readonly from: string
}

/** Sends each peer the pending updates, except those that it sent itself or receives directly from their writer. */
export function sendNews(context: WeakContext): void {
  const nowMs = nowIn(context)
  const fresh = collect(context, nowMs, 'news', () => true)
  updateWeak(context, {
    data: context.weak.data.map(field => ({ ...field, news: emptyChamp() })),
    sentMs: nowMs,
    sendMs: never,
  })
  const all = newsOf(fresh)
  champEach(context.weak.peers, (peer, name) => {
    const others = fresh.filter(({ slot: { writer } }) => writer !== name)
    const left = others.filter(({ slot: { writer }, from }) => from !== name && !peer.spared.has(writer))
    // In a large batch, echoing a peer's own updates lets all peers share one list, which is encoded once.
    const isAll = left.length === others.length && left.length >= ownShareMin * (fresh.length - others.length)
    if (left.length > 0) write(context, name, peer, { news: isAll ? all : newsOf(left) })
  })
}

/** Returns the wanted slots among all `slots`, or among the unsent `news`. */
function collect(node: OfNode, nowMs: number, among: 'slots' | 'news', isWanted: SlotFilter): readonly Update[] {
  const found: Update[] = []
  node.weak.fields.forEach(({ name, expireMs }, at) => {
    champEach<string, unknown>(fieldAt(node, at)[among], (_, writer) => {
      const slot = slotOf(node, at, writer)
      // A node does not forward copies of its own old values, because peers would treat them as current.
      if (slot === undefined || (writer === node.self && slot.from !== writer)) return
      if (isWanted(name, writer, slot))
        found.push({ datum: name, slot: toWireSlot(writer, slot, expireMs, nowMs), from: slot.from })
    })
  })
  return found
}

function newsOf(fresh: readonly Update[]): readonly WeakNews[] {
  const data = new Map<string, WireSlot[]>()
  for (const { datum, slot } of fresh) {
    const slots = data.get(datum)
    if (slots === undefined) data.set(datum, [slot])
    else slots.push(slot)
  }
  return Array.from(data, ([datum, slots]) => ({ datum, slots }))
}

/** Sets the timer for the earliest deadline. A timer that fires too early is set again. */
export function wake(context: WeakContext): void {
  const { data, lostMs, missingMs, sendMs, wakeMs } = context.weak
  const firstMs = Math.min(lostMs, missingMs, sendMs)
  const dueMs = data.reduce((first, { changeMs, repeatMs }) => Math.min(first, changeMs, repeatMs), firstMs)
  if (dueMs >= wakeMs) return
  updateWeak(context, { wakeMs: dueMs })
  setTimer(context, ['weak'], Math.max(0, dueMs - nowIn(context)))
}
