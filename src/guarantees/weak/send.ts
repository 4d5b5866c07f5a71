/**
 * Who is told what of weak data, and when: all news of a moment in one message to each peer that may lack it.
 *
 * What a writer says goes to all of its peers at once, and each of them passes it on to those that do not hear the
 * writer themselves. Who does says so when it is told in vain, so where everybody hears everybody nothing is passed on.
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

/** How many slots are in a message at most. */
const portionMax = 1000
/** How much more than its own news there must be for a peer to get that back, too. */
const ownShareMin = 10

/** What a peer is told. */
export interface Letter {
  readonly spare?: readonly string[]
  readonly need?: readonly string[]
  readonly news?: readonly WeakNews[]
}

/** A slot as it is told now. */
export function saidOf(writer: string, slot: WeakSlot, expireMs: number, nowMs: number): SaidSlot {
  const { stamp, beat, content, untilMs } = slot
  return { writer, stamp, beat, ageMs: untilMs === never ? 0 : Math.max(0, nowMs + expireMs - untilMs), content }
}

/** A node, or one in the middle of a step. */
type OfNode = Pick<NodeState, 'self'> & WithWeak

/**
 * All that is live now, or the part that is wanted: what a new peer is told, and what may be kept elsewhere for those
 * who come later. Who has left is in it, so that nobody goes on showing it.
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

/** What others say in a node's name it does not pass on: it would seem to say so itself. */
function mayTell(self: string, writer: string, { from }: WeakSlot): boolean {
  return writer !== self || from === self
}

/** Tells a peer something, in as many messages as it takes. */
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

/** The news without those of hidden fields. */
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

/** Something of which others are to be told, and who has told it here. */
interface Fresh {
  readonly datum: string
  readonly slot: SaidSlot
  readonly from: string
}

/** Tells all peers what is new, but for what they have told themselves or hear from the writer. */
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
    // Who lacks much gets its own back with it: then all get one list, and its bytes are made once.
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

/** Sees to it that news leaves by then. */
export function sendBy(context: WeakContext, dueMs: number): void {
  if (dueMs < context.weak.sendMs) context.weak = weakWith(context.weak, { sendMs: dueMs })
}

/** Sets the timer for what comes first. One that runs out too early sets it again. */
export function wake(context: WeakContext): void {
  const { data, lostMs, missingMs, sendMs, wakeMs } = context.weak
  const firstMs = Math.min(lostMs, missingMs, sendMs)
  const dueMs = data.reduce((first, { changeMs, repeatMs }) => Math.min(first, changeMs, repeatMs), firstMs)
  if (dueMs >= wakeMs) return
  context.weak = weakWith(context.weak, { wakeMs: dueMs })
  setTimer(context, ['weak'], Math.max(0, dueMs - context.moment.monotonicMs))
}
