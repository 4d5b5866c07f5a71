/**
 * What a node remembers of weak data: a slot for each writer and datum, and what each peer hears by itself.
 *
 * Nothing of it is written to disk, and nothing of it stays: a slot is forgotten after twice the time for which it is
 * shown.
 */

import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import {
  type Champ,
  champDelete,
  champEach,
  champGet,
  champSet,
  emptyChamp,
  sortedEntries,
} from '../../core/collections/champ'
import type { NodeState } from '../../node/node-state'
import type { StepContext } from '../../node/part'
import type { SyncSession } from '../../node/sync/sync-message'

/** A weak datum as it was declared, here or by a peer. */
export interface WeakTimes {
  readonly name: string
  readonly expireMs: number
  readonly gatherMs: number
  readonly isRepeated: boolean
  /** Of how many writers something is kept at most. */
  readonly writersMax: number
  /** Set for a field that the own schema lacks (`carried.ts`). */
  readonly isCarried?: boolean
  readonly repeatDelayMs?: number
}

/** When something was said, among all that the writer said: by its stamp, then by its repetitions. */
export interface SaidOrder {
  readonly stamp: number
  readonly beat: number
}

/** What one writer said last under a datum, as far as it is known here. */
export interface WeakSlot extends SaidOrder {
  /** Undefined when the writer has left, or when it has expired: what is left then keeps late copies out. */
  readonly content: Json | undefined
  /**
   * Until when it is shown, by our monotonic clock, sleep counted. What this node repeats itself does not expire here.
   */
  readonly untilMs: number
  /** Who told it; the node itself for what it has said in this life. */
  readonly from: string
  /**
   * When it is taken back in the name of its writer, to whom the connection has ended; it must be heard again before.
   */
  readonly lostMs?: number
}

/** One datum. */
export interface WeakDatum {
  readonly slots: Champ<string, WeakSlot>
  /** The writers of whom others are to be told. */
  readonly news: Champ<string, true>
  /** Before then nothing expires and nothing is forgotten. */
  readonly changeMs: number
  /** When the node says its own again. */
  readonly repeatMs: number
}

/** A peer, in one of its lives. */
export interface WeakPeer {
  readonly life: SyncSession
  /** The number of its last message. */
  readonly heard: number
  /** The writers that it hears itself. */
  readonly spared: ReadonlySet<string>
  /** The writers of whom it was told that they are heard here. */
  readonly told: ReadonlySet<string>
}

/** All weak data of a node. */
export interface WeakState {
  readonly fields: readonly WeakTimes[]
  /** One for each field. */
  readonly data: readonly WeakDatum[]
  readonly peers: Champ<string, WeakPeer>
  /** The first `lostMs` of all slots. */
  readonly lostMs: number
  /** Peers to which the connection has ended, and when they are shown by another way that this node is there. */
  readonly missing: ReadonlySet<string>
  readonly missingMs: number
  /** The number of the last message that was sent, to whomever. */
  readonly number: number
  /** When news was sent last, and when it is to be sent next. */
  readonly sentMs: number
  readonly sendMs: number
  /** When the timer runs out. */
  readonly wakeMs: number
}

/** The time of what is not to happen. */
export const never: number = Number.POSITIVE_INFINITY

/** Returns a field without slots. */
export function emptyDatum(): WeakDatum {
  return { slots: emptyChamp(), news: emptyChamp(), changeMs: never, repeatMs: never }
}

/** Nothing is said, and nobody is known. */
export const emptyWeak = /* @__PURE__ */ memoByIdentity((fields: readonly WeakTimes[]): WeakState => {
  return {
    fields,
    data: fields.map(emptyDatum),
    peers: emptyChamp(),
    lostMs: never,
    missing: new Set(),
    missingMs: never,
    number: 0,
    sentMs: Number.NEGATIVE_INFINITY,
    sendMs: never,
    wakeMs: never,
  }
})

/** The state with some parts changed. */
export function weakWith(state: WeakState, parts: Partial<WeakState>): WeakState {
  const { fields, data, peers, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs } = state
  return Object.assign({ fields, data, peers, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs }, parts)
}

/** The state with parts of one datum changed. */
export function datumWith(state: WeakState, at: number, parts: Partial<WeakDatum>): WeakState {
  const { slots, news, changeMs, repeatMs } = state.data[at] as WeakDatum
  const datum = Object.assign({ slots, news, changeMs, repeatMs }, parts)
  return weakWith(state, { data: state.data.map((other, i) => (i === at ? datum : other)) })
}

/** The state with parts of what is known of a peer changed. */
export function peerWith(state: WeakState, name: string, peer: WeakPeer, parts: Partial<WeakPeer> = {}): WeakState {
  const { life, heard, spared, told } = peer
  return weakWith(state, { peers: champSet(state.peers, name, Object.assign({ life, heard, spared, told }, parts)) })
}

/** The state with what a writer has said, of which others are to be told. */
export function slotWith(state: WeakState, at: number, expireMs: number, writer: string, slot: WeakSlot): WeakState {
  const { slots, news, changeMs } = state.data[at] as WeakDatum
  return datumWith(state, at, {
    slots: champSet(slots, writer, slot),
    news: champSet(news, writer, true),
    changeMs: Math.min(changeMs, changeOf(slot, expireMs)),
  })
}

/** Whether `a` was said after `b`. */
export function isLater(a: SaidOrder, b: SaidOrder): boolean {
  return a.stamp === b.stamp ? a.beat > b.beat : a.stamp > b.stamp
}

/** When a slot becomes another by itself: first it expires, then it is forgotten. */
function changeOf({ content, untilMs }: WeakSlot, expireMs: number): number {
  return content === undefined ? untilMs + expireMs : untilMs
}

/** The datum in which all was said so much earlier. What this node repeats is not over by that, but due. */
export function datumOlderBy({ slots, news, changeMs, repeatMs }: WeakDatum, ms: number): WeakDatum {
  let older = slots
  champEach(slots, (slot, writer) => {
    older = champSet(older, writer, { ...slot, untilMs: slot.untilMs - ms })
  })
  return { slots: older, news, changeMs: changeMs - ms, repeatMs: repeatMs - ms }
}

/** The state in which nothing of a datum is shown or kept that is over by now. */
export function withoutOld(state: WeakState, at: number, expireMs: number, nowMs: number): WeakState {
  const datum = state.data[at] as WeakDatum
  if (nowMs < datum.changeMs) return state
  let { slots } = datum
  let changeMs = never
  champEach(datum.slots, (slot, writer) => {
    const { stamp, beat, untilMs, from } = slot
    const left = untilMs > nowMs ? slot : { stamp, beat, content: undefined, untilMs, from }
    if (changeOf(left, expireMs) <= nowMs) {
      slots = champDelete(slots, writer)
      return
    }
    if (slot.content !== left.content) slots = champSet(slots, writer, left)
    changeMs = Math.min(changeMs, changeOf(left, expireMs))
  })
  return datumWith(state, at, { slots, changeMs })
}

/** What the part adds to the state of a node. */
export interface WithWeak {
  weak: WeakState
}

export type WeakContext = StepContext & WithWeak

/** What one writer says. */
export interface ShownSlot {
  readonly writer: string
  readonly stamp: number
  readonly content: Json
}

/** What all say, ascending by writer, and until when that is so if nothing is heard. */
export interface Shown {
  readonly slots: readonly ShownSlot[]
  readonly untilMs: number
}

/**
 * What a field shows at the reader's time, so that a late timer shows nothing for too long. O(n log n) for n writers.
 */
export function shownOf(datum: WeakDatum, nowMs: number): Shown {
  const slots: ShownSlot[] = []
  let first = never
  for (const [writer, { stamp, content, untilMs }] of sortedEntries(datum.slots)) {
    if (content === undefined || untilMs <= nowMs) continue
    slots.push({ writer, stamp, content })
    first = Math.min(first, untilMs)
  }
  return { slots, untilMs: first }
}

/** What was said last, by whomever, of the same stamp by the last writer; `initial` when nothing is left. O(n). */
export function latestOf(slots: readonly ShownSlot[], initial: unknown): unknown {
  const [first, ...others] = slots
  if (first === undefined) return initial
  return others.reduce((last, slot) => (slot.stamp >= last.stamp ? slot : last), first).content
}

/** What a node has said itself in this life, and not taken back. */
export function saidBy({ self, weak }: Pick<NodeState, 'self'> & WithWeak, at: number): Json | undefined {
  const own = champGet((weak.data[at] as WeakDatum).slots, self)
  return own?.from === self ? own.content : undefined
}
