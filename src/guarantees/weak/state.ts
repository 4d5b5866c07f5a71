/**
 * The weak data of a node: one slot per writer and field, and the forwarding state of each peer.
 *
 * Nothing is stored on disk. An expired slot stays as a tombstone for one more expiry period, and is then dropped.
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

/** The settings of a weak field, as this node or a peer declares them. */
export interface WeakTimes {
  readonly name: string
  readonly expireMs: number
  readonly gatherMs: number
  readonly isRepeated: boolean
  readonly writersMax: number
  /** True for a field that only peers declare. */
  readonly isCarried?: boolean
  readonly repeatDelayMs?: number
}

/** Orders the values of one writer: by timestamp, then by heartbeat counter. */
export interface SaidOrder {
  readonly stamp: number
  readonly beat: number
}

/** The latest known value of one writer in one field. */
export interface WeakSlot extends SaidOrder {
  /** Undefined once removed or expired. The slot is then a tombstone, which keeps late copies out. */
  readonly content: Json | undefined
  /**
   * The expiry time by the local monotonic clock, adjusted for sleep. Infinite for values that this node keeps alive.
   */
  readonly untilMs: number
  /** The peer that sent it, or this node if the running instance wrote it. */
  readonly from: string
  /** Set while the writer is disconnected: the time at which the value is removed, unless it is confirmed first. */
  readonly lostMs?: number
}

export interface WeakDatum {
  readonly slots: Champ<string, WeakSlot>
  /** The writers whose slots wait to be sent. */
  readonly news: Champ<string, true>
  /** No slot expires or is dropped before this time. */
  readonly changeMs: number
  /** The time of this node's next heartbeat. */
  readonly repeatMs: number
}

/** The state of a peer, until it restarts or disconnects. */
export interface WeakPeer {
  readonly life: SyncSession
  /** The number of its last message. */
  readonly heard: number
  /** The writers that the peer is connected to, whose values are not forwarded to it. */
  readonly spared: ReadonlySet<string>
  /** The writers whose values this node has asked the peer not to forward. */
  readonly told: ReadonlySet<string>
}

export interface WeakState {
  readonly fields: readonly WeakTimes[]
  /** One for each field. */
  readonly data: readonly WeakDatum[]
  readonly peers: Champ<string, WeakPeer>
  /** The first `lostMs` of all slots. */
  readonly lostMs: number
  /** The disconnected peers, and the time at which a heartbeat is sent to them through other nodes. */
  readonly missing: ReadonlySet<string>
  readonly missingMs: number
  /** The number of the last message sent to any peer. */
  readonly number: number
  /** The times of the last and the next batch of updates. */
  readonly sentMs: number
  readonly sendMs: number
  /** The time at which the timer fires. */
  readonly wakeMs: number
}

/** The time of an event that is not scheduled. */
export const never: number = Number.POSITIVE_INFINITY

export function emptyDatum(): WeakDatum {
  return { slots: emptyChamp(), news: emptyChamp(), changeMs: never, repeatMs: never }
}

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

export function weakWith(state: WeakState, parts: Partial<WeakState>): WeakState {
  const { fields, data, peers, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs } = state
  return Object.assign({ fields, data, peers, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs }, parts)
}

export function datumWith(state: WeakState, at: number, parts: Partial<WeakDatum>): WeakState {
  const { slots, news, changeMs, repeatMs } = state.data[at] as WeakDatum
  const datum = Object.assign({ slots, news, changeMs, repeatMs }, parts)
  return weakWith(state, { data: state.data.map((other, i) => (i === at ? datum : other)) })
}

export function peerWith(state: WeakState, name: string, peer: WeakPeer, parts: Partial<WeakPeer> = {}): WeakState {
  const { life, heard, spared, told } = peer
  return weakWith(state, { peers: champSet(state.peers, name, Object.assign({ life, heard, spared, told }, parts)) })
}

/** Stores a slot, and marks it to be sent. */
export function slotWith(state: WeakState, at: number, expireMs: number, writer: string, slot: WeakSlot): WeakState {
  const { slots, news, changeMs } = state.data[at] as WeakDatum
  return datumWith(state, at, {
    slots: champSet(slots, writer, slot),
    news: champSet(news, writer, true),
    changeMs: Math.min(changeMs, changeOf(slot, expireMs)),
  })
}

export function isLater(a: SaidOrder, b: SaidOrder): boolean {
  return a.stamp === b.stamp ? a.beat > b.beat : a.stamp > b.stamp
}

/** Returns the time at which a value expires, or a tombstone is dropped. */
function changeOf({ content, untilMs }: WeakSlot, expireMs: number): number {
  return content === undefined ? untilMs + expireMs : untilMs
}

/** Ages all slots by `ms`. A value that this node keeps alive does not expire, but its heartbeat is due earlier. */
export function datumOlderBy({ slots, news, changeMs, repeatMs }: WeakDatum, ms: number): WeakDatum {
  let older = slots
  champEach(slots, (slot, writer) => {
    older = champSet(older, writer, { ...slot, untilMs: slot.untilMs - ms })
  })
  return { slots: older, news, changeMs: changeMs - ms, repeatMs: repeatMs - ms }
}

/** Turns expired values into tombstones, and drops old tombstones. */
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

export interface WithWeak {
  weak: WeakState
}

export type WeakContext = StepContext & WithWeak

export interface ShownSlot {
  readonly writer: string
  readonly stamp: number
  readonly content: Json
}

/** The visible values, sorted by writer, and the time at which the first of them expires. */
export interface Shown {
  readonly slots: readonly ShownSlot[]
  readonly untilMs: number
}

/** Filters by the reader's time, so expired values are hidden even if the timer is late. O(n log n) for n writers. */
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

/** Returns the latest value of all writers, or `initial` if there is none. The last writer name breaks ties. O(n). */
export function latestOf(slots: readonly ShownSlot[], initial: unknown): unknown {
  const [first, ...others] = slots
  if (first === undefined) return initial
  return others.reduce((last, slot) => (slot.stamp >= last.stamp ? slot : last), first).content
}

/** Returns this node's value, if the running instance wrote it. */
export function saidBy({ self, weak }: Pick<NodeState, 'self'> & WithWeak, at: number): Json | undefined {
  const own = champGet((weak.data[at] as WeakDatum).slots, self)
  return own?.from === self ? own.content : undefined
}
