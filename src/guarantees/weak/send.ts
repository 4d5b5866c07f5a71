/**
 * Sends updates of weak data, batched into one message per peer. A slot is one writer's latest value in one field.
 *
 * A writer sends to all its peers, and each of them forwards to the peers that are not connected to the writer. A peer
 * opts out after its first redundant copy, so a full mesh forwards nothing.
 */

import { champEach, champGet, emptyChamp } from '../../core/collections/champ'
import { send, setTimer } from '../../node/effects'
import { isHidden } from '../../node/field-set'
import type { NodeState } from '../../node/node-state'
import { hiddenFor, syncWith } from '../../node/replicated/partial-state'
import { timingsFor } from './carried'
import type { SaidSlot, WeakMessage, WeakNews } from './codec'
import type { WeakContext, WithWeak } from './state'
import { never, type WeakDatum, type WeakPeer, type WeakSlot, weakWith } from './state'

/** The maximum number of slots in a message. */
const portionMax = 1000
/** A peer's own updates are echoed to it only if it needs this many times as many other updates. */
const ownShareMin = 10

export interface Letter {
  readonly spare?: readonly string[]
  readonly need?: readonly string[]
  readonly news?: readonly WeakNews[]
}

export function saidOf(writer: string, slot: WeakSlot, expireMs: number, nowMs: number): SaidSlot {
  const { stamp, beat, content, untilMs } = slot
  return { writer, stamp, beat, ageMs: untilMs === never ? 0 : Math.max(0, nowMs + expireMs - untilMs), content }
}

type OfNode = Pick<NodeState, 'self'> & WithWeak

/**
 * Returns the unexpired slots, for a new peer, a cache or the next node instance. It includes tombstones, so that
 * receivers stop showing removed values.
 */
export function liveNews(
  { self, weak }: OfNode,
  nowMs: number,
  isWanted: (datum: string, writer: string, slot: WeakSlot) => boolean = () => true,
): readonly WeakNews[] {
  return weak.fields.flatMap(({ name, expireMs }, at): readonly WeakNews[] => {
    const slots: SaidSlot[] = []
    champEach((weak.data[at] as WeakDatum).slots, (slot, writer) => {
      if (slot.untilMs > nowMs && mayTell(self, writer, slot) && isWanted(name, writer, slot))
        slots.push(saidOf(writer, slot, expireMs, nowMs))
    })
    return slots.length === 0 ? [] : [{ datum: name, slots }]
  })
}

/** A node does not forward copies of its own old values, because peers would treat them as current. */
function mayTell(self: string, writer: string, { from }: WeakSlot): boolean {
  return writer !== self || from === self
}

/** Sends to one peer, split into several messages if necessary. */
export function write(context: WeakContext, to: string, { life: by }: WeakPeer, letter: Letter): void {
  const { session } = syncWith(context, 'eventual', to)
  let { spare = [], need = [] } = letter
  const news = newsFor(hiddenFor(context, to), letter.news ?? [])
  if (news.length + spare.length + need.length === 0) return
  const timings = timingsFor(context, to, news)
  let { number } = context.weak
  for (const part of portionsOf(news)) {
    const message: WeakMessage = { to: 'weak', session, by, number: ++number, spare, need, news: part }
    send<WeakMessage>(context, to, timings.length === 0 ? message : { ...message, timings })
    spare = need = []
  }
  context.weak = weakWith(context.weak, { number })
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

/** An unsent update, and the peer that it came from. */
interface Fresh {
  readonly datum: string
  readonly slot: SaidSlot
  readonly from: string
}

/** Sends each peer the pending updates, except those that it sent itself or receives directly from their writer. */
export function sendNews(context: WeakContext): void {
  const { monotonicMs: nowMs } = context.moment
  const fresh = freshOf(context, nowMs)
  context.weak = weakWith(context.weak, {
    data: context.weak.data.map(({ slots, changeMs, repeatMs }) => ({ slots, news: emptyChamp(), changeMs, repeatMs })),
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

function freshOf({ self, weak }: OfNode, nowMs: number): readonly Fresh[] {
  const fresh: Fresh[] = []
  weak.fields.forEach(({ name: datum, expireMs }, at) => {
    const { slots, news } = weak.data[at] as WeakDatum
    champEach(news, (_, writer) => {
      const slot = champGet(slots, writer)
      if (slot === undefined || !mayTell(self, writer, slot)) return
      fresh.push({ datum, slot: saidOf(writer, slot, expireMs, nowMs), from: slot.from })
    })
  })
  return fresh
}

function newsOf(fresh: readonly Fresh[]): readonly WeakNews[] {
  const data = new Map<string, SaidSlot[]>()
  for (const { datum, slot } of fresh) {
    const slots = data.get(datum)
    if (slots === undefined) data.set(datum, [slot])
    else slots.push(slot)
  }
  return Array.from(data, ([datum, slots]) => ({ datum, slots }))
}

/** Schedules the pending updates to be sent no later than `dueMs`. */
export function sendBy(context: WeakContext, dueMs: number): void {
  if (dueMs < context.weak.sendMs) context.weak = weakWith(context.weak, { sendMs: dueMs })
}

/** Sets the timer for the earliest deadline. A timer that fires too early is set again. */
export function wake(context: WeakContext): void {
  const { data, lostMs, missingMs, sendMs, wakeMs } = context.weak
  const firstMs = Math.min(lostMs, missingMs, sendMs)
  const dueMs = data.reduce((first, { changeMs, repeatMs }) => Math.min(first, changeMs, repeatMs), firstMs)
  if (dueMs >= wakeMs) return
  context.weak = weakWith(context.weak, { wakeMs: dueMs })
  setTimer(context, ['weak'], Math.max(0, dueMs - context.moment.monotonicMs))
}
