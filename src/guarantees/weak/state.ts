/**
 * The weak data of a node: one slot per writer and field, and the forwarding state of each peer.
 *
 * Nothing is stored on disk. An expired slot stays as a tombstone for one more expiry period, and is then dropped.
 */

import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import { getOrAdd } from '../../core/base/objects'
import {
  type Champ,
  champDelete,
  champEach,
  champGet,
  champSet,
  emptyChamp,
  sortedEntries,
} from '../../core/collections/champ'
import { knowsTransfers } from '../../protocol/base/traffic'
import { nowMs } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { type KnownVersion, versionOfPeer } from '../../protocol/state/schema-state'
import type { SyncSession } from '../../protocol/sync/core/sync-message'
import { connectionOf } from '../membership/operations'
import type { FieldTiming, WeakNews, WireSlot } from './codec'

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
export interface SlotVersion {
  readonly stamp: number
  readonly beat: number
}

/** The latest known value of one writer in one field. */
export interface WeakSlot extends SlotVersion {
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
  readonly origin?: Origin | undefined
  readonly isPrivate?: boolean | undefined
  /**
   * True for a repeated value from a tab or port, until that is reminded. It is shown until then, even after `untilMs`:
   * if both pages are hidden, no timer is on time.
   */
  readonly awaitsReminder?: boolean | undefined
}

/** The message in which a slot has arrived. */
export interface Origin {
  readonly session: SyncSession
  readonly number: number
  /** Identifies the sender's instance, user and permissions at that time. */
  readonly access: string | undefined
}

/** A writer whose value has just travelled as a datagram. */
interface Moving {
  /** The time at which the value rests, unless it changes again. */
  readonly restMs: number
  /** The number of the period in which it was sent, and whether it was also sent in order. */
  readonly period: number
  readonly isOrdered: boolean
}

/** The state of one peer in a field with a read rule. */
export interface ReaderView {
  /** The values for which the rule runs as `own`. */
  readonly own: readonly (Json | undefined)[]
  /** The writers whose entries it has been sent. */
  readonly shown: ReadonlySet<string>
}

export interface FieldState {
  readonly slots: Champ<string, WeakSlot>
  /** The writers whose slots wait to be sent. A `change` replaces a value that peers show. */
  readonly news: Champ<string, 'change' | 'other'>
  readonly moving: Champ<string, Moving>
  /** No moving writer rests before this time. */
  readonly restMs: number
  /** No slot expires or is dropped before this time. */
  readonly changeMs: number
  /** The time of this node's next heartbeat. */
  readonly repeatMs: number
  /** No peer is reminded of an overdue heartbeat before this time. */
  readonly remindMs: number
}

/** The state of a peer, until it restarts or disconnects. */
export interface WeakPeer {
  /** Its latest known session, or 0. A weak message can bring that before the sync handshake does. */
  readonly life: SyncSession
  /** Its session in the last sync handshake. */
  readonly synced: SyncSession | undefined
  /** This node's session when it last sent the peer all slots. */
  readonly own: SyncSession
  /** The number of its last message. */
  readonly heard: number
  /** The writers that the peer is connected to, whose values are not forwarded to it. */
  readonly spared: ReadonlySet<string>
  /** The writers whose values this node has asked the peer not to forward. */
  readonly muted: ReadonlySet<string>
  /** True once it was sent a datagram. */
  readonly hadDatagrams?: boolean | undefined
  /** True if it was sent the private slots, because it syncs through this node. */
  readonly isDownstream?: boolean | undefined
}

/** The slots that wait for a full connection, longest first. It names them, so a newer value takes no more room. */
export type Backlog = ReadonlyMap<string, readonly [field: string, writer: string]>

export interface WeakState {
  readonly fields: readonly WeakTimes[]
  /** One for each field. */
  readonly data: readonly FieldState[]
  readonly peers: Champ<string, WeakPeer>
  readonly backlogs: Champ<string, Backlog>
  /** By peer and field. */
  readonly views: Champ<string, ReadonlyMap<string, ReaderView>>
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
export const never: number = Infinity

function emptyField(): FieldState {
  return {
    slots: emptyChamp(),
    news: emptyChamp(),
    moving: emptyChamp(),
    restMs: never,
    changeMs: never,
    repeatMs: never,
    remindMs: never,
  }
}

export const emptyWeak = /* @__PURE__ */ memoByIdentity((fields: readonly WeakTimes[]): WeakState => {
  return {
    fields,
    data: fields.map(emptyField),
    peers: emptyChamp(),
    backlogs: emptyChamp(),
    views: emptyChamp(),
    lostMs: never,
    missing: new Set(),
    missingMs: never,
    number: 0,
    sentMs: -Infinity,
    sendMs: never,
    wakeMs: never,
  }
})

/** Updates the state. Its properties are listed so that all states share one hidden class. */
export function updateWeak(context: WithWeak, changes: Partial<WeakState>): void {
  const { fields, data, peers, backlogs, views, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs } =
    context.weak
  context.weak = Object.assign(
    { fields, data, peers, backlogs, views, lostMs, missing, missingMs, number, sentMs, sendMs, wakeMs },
    changes,
  )
}

export const fieldAt = ({ weak }: WithWeak, at: number): FieldState => weak.data[at] as FieldState

export const timingAt = ({ weak }: WithWeak, at: number): WeakTimes => weak.fields[at] as WeakTimes

export const slotOf = (node: WithWeak, at: number, writer: string): WeakSlot | undefined =>
  champGet(fieldAt(node, at).slots, writer)

export const ownSlot = (node: OfNode, at: number): WeakSlot | undefined => slotOf(node, at, node.self)

export const peerOf = ({ weak }: WithWeak, name: string): WeakPeer | undefined => champGet(weak.peers, name)

/** Returns the position of a field, or -1. */
export const indexOf = ({ weak }: WithWeak, field: string): number =>
  weak.fields.findIndex(({ name }) => name === field)

/** Returns true if weak messages can pass the sync handshakes on the connection to a peer. It then has level 6. */
export const hasLanes = (context: WeakContext, peer: string): boolean => knowsTransfers(connectionOf(context, peer))

export function updateField(context: WithWeak, at: number, changes: Partial<FieldState>): void {
  const { slots, news, moving, restMs, changeMs, repeatMs, remindMs } = fieldAt(context, at)
  const next = Object.assign({ slots, news, moving, restMs, changeMs, repeatMs, remindMs }, changes)
  updateWeak(context, { data: context.weak.data.map((other, i) => (i === at ? next : other)) })
}

export function updatePeer(context: WithWeak, name: string, peer: WeakPeer, changes?: Partial<WeakPeer>): void {
  const { life, synced, own, heard, spared, muted, hadDatagrams, isDownstream } = peer
  const next = Object.assign({ life, synced, own, heard, spared, muted, hadDatagrams, isDownstream }, changes)
  updateWeak(context, { peers: champSet(context.weak.peers, name, next) })
}

/** Stores a slot without sending it to peers. */
export function keepSlot(context: WithWeak, at: number, writer: string, slot: WeakSlot): void {
  updateField(context, at, { slots: champSet(fieldAt(context, at).slots, writer, slot) })
}

/**
 * Stores a slot, and schedules it to be sent within `delayMs`. By default, it waits for the field's batching interval.
 */
export function shareSlot(context: WeakContext, at: number, writer: string, slot: WeakSlot, delayMs?: number): void {
  const { slots, news, changeMs, remindMs } = fieldAt(context, at)
  const { expireMs, gatherMs } = timingAt(context, at)
  const now = nowMs(context)
  const sendMs = delayMs === undefined ? Math.max(now, context.weak.sentMs + gatherMs) : now + delayMs
  const before = champGet(slots, writer)
  const isChange = before?.content !== undefined && before.stamp !== slot.stamp
  updateField(context, at, {
    slots: champSet(slots, writer, slot),
    news: champSet(news, writer, isChange ? 'change' : 'other'),
    changeMs: Math.min(changeMs, changeOf(slot, expireMs)),
    remindMs: Math.min(remindMs, reminderOf(context, at, slot)),
  })
  if (sendMs < context.weak.sendMs) updateWeak(context, { sendMs })
}

/** Returns the time from which the heartbeat of a slot is overdue. Servers have exact timers, and need no reminder. */
export function reminderOf(context: WeakContext, at: number, { content, untilMs, from }: WeakSlot): number {
  const { isRepeated, expireMs } = timingAt(context, at)
  const isAwaited = isRepeated && content !== undefined && connectionOf(context, from)?.role !== 'server'
  return isAwaited ? untilMs - Math.floor(expireMs / 2) : never
}

export function isLater(a: SlotVersion, b: SlotVersion): boolean {
  return a.stamp === b.stamp ? a.beat > b.beat : a.stamp > b.stamp
}

/**
 * Returns the heartbeat counter of a removal on behalf of a writer. A writer that is still alive notices, and
 * republishes. If a hostile one has used the largest counter, its value expires instead.
 */
export const overtaking = ({ beat }: SlotVersion): number => Math.min(beat + 0x100000, Number.MAX_SAFE_INTEGER)

export function toWireSlot(writer: string, slot: WeakSlot, expireMs: number, now: number): WireSlot {
  const { stamp, beat, content, untilMs, isPrivate } = slot
  const ageMs = untilMs === never ? 0 : Math.max(0, now + expireMs - untilMs)
  return isPrivate ? { writer, stamp, beat, ageMs, content, isPrivate } : { writer, stamp, beat, ageMs, content }
}

/** A slot to send, and the peer that it came from. */
export interface Update {
  readonly datum: string
  readonly slot: WireSlot
  readonly from: string
  /** Set if a datagram may carry it. With `isOrdered`, it also travels in order. */
  readonly datagram?: { readonly bytes: number; readonly isOrdered: boolean }
}

/** Returns the update with a writer's current slot, or none. */
export function updateOf(node: OfNode, at: number, writer: string, now: number): readonly Update[] {
  const slot = slotOf(node, at, writer)
  const { name, expireMs } = timingAt(node, at)
  // A node does not forward copies of its own old values, because peers would treat them as current.
  if (slot === undefined || (writer === node.self && slot.from !== writer)) return []
  return [{ datum: name, slot: toWireSlot(writer, slot, expireMs, now), from: slot.from }]
}

export function newsOf(updates: readonly Omit<Update, 'from'>[]): readonly WeakNews[] {
  const data = new Map<string, WireSlot[]>()
  for (const { datum, slot } of updates) getOrAdd(data, datum, () => []).push(slot)
  return Array.from(data, ([datum, slots]) => ({ datum, slots }))
}

/** Returns the time at which a value expires, or a tombstone is dropped. */
function changeOf({ content, untilMs }: WeakSlot, expireMs: number): number {
  return content === undefined ? untilMs + expireMs : untilMs
}

/** Ages all slots by `ms`. A value that this node keeps alive does not expire, but its heartbeat is due earlier. */
export function ageField(context: WithWeak, at: number, ms: number): void {
  const { slots, changeMs, repeatMs, remindMs } = fieldAt(context, at)
  let older = slots
  champEach(slots, (slot, writer) => {
    older = champSet(older, writer, { ...slot, untilMs: slot.untilMs - ms })
  })
  updateField(context, at, { slots: older, changeMs: changeMs - ms, repeatMs: repeatMs - ms, remindMs: remindMs - ms })
}

/** Turns expired values into tombstones, and drops old tombstones. */
export function expireSlots(context: WeakContext, at: number): void {
  const field = fieldAt(context, at)
  const { expireMs } = timingAt(context, at)
  const now = nowMs(context)
  if (now < field.changeMs) return
  let { slots } = field
  let changeMs = never
  champEach(field.slots, (slot, writer) => {
    const { stamp, beat, untilMs, from, isPrivate } = slot
    const left = untilMs > now ? slot : { stamp, beat, content: undefined, untilMs, from, isPrivate }
    if (changeOf(left, expireMs) <= now) {
      slots = champDelete(slots, writer)
      return
    }
    if (slot.content !== left.content) slots = champSet(slots, writer, left)
    changeMs = Math.min(changeMs, changeOf(left, expireMs))
  })
  updateField(context, at, { slots, changeMs })
  // A reader's own value may have expired, which changes what it can read.
  if (slots !== field.slots && context.weak.views.size > 0) updateWeak(context, { sendMs: now })
}

export interface WithWeak {
  weak: WeakState
}

export type OfNode = Pick<NodeState, 'self'> & WithWeak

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
export function shownOf(field: FieldState, now: number): Shown {
  const slots: ShownSlot[] = []
  let first = never
  for (const [writer, slot] of sortedEntries(field.slots)) {
    const { stamp, content } = slot
    const untilMs = slot.awaitsReminder ? never : slot.untilMs
    if (content === undefined || untilMs <= now) continue
    slots.push({ writer, stamp, content })
    first = Math.min(first, untilMs)
  }
  return { slots, untilMs: first }
}

/** Returns the latest value of all writers, or `initial` if there is none. The last writer name breaks ties. O(n). */
export function latestOf(slots: readonly ShownSlot[], initial: unknown): unknown {
  return slots.length === 0 ? initial : slots.reduce((last, slot) => (slot.stamp >= last.stamp ? slot : last)).content
}

/** Returns this node's value, if the running instance wrote it. */
export function ownValue(node: OfNode, at: number): Json | undefined {
  const own = ownSlot(node, at)
  return own?.from === node.self ? own.content : undefined
}

// A carried field is a weak field that only peers declare. It is kept and forwarded like a declared one, and dropped
// with its last slot. Messages include a field's timing for peers that lack it. Carried fields follow the declared ones
// in the state.

const fieldsMax = 64
/** For all carried fields together. */
const slotsMax = 4096
const expireMsMax = 3_600_000
/**
 * Release 4cafbd4 sends no timing. Its values are forwarded at once and never withdrawn; readers expire them by their
 * age.
 */
const assumed = { expireMs: 60_000, gatherMs: 0, repeatDelayMs: 0, isRepeated: false }

/** Returns how long a heartbeat may be delayed, so that several are forwarded in one message. */
export function repeatDelayOf({ expireMs, repeatDelayMs = Math.floor(expireMs / 12) }: WeakTimes): number {
  return repeatDelayMs
}

/**
 * Adds or updates a carried field, unless there are too many. If peers disagree, the longest expiry and the shortest
 * delays win.
 */
export function carryField(context: WeakContext, name: string, sent: FieldTiming | undefined): void {
  const { fields, data } = context.weak
  const at = indexOf(context, name)
  const known = fields[at]
  if (known !== undefined && sent === undefined) return
  const timing = { name, ...(sent ?? assumed), writersMax: slotsMax, isCarried: true }
  const before = known ?? timing
  const field: WeakTimes = {
    ...timing,
    expireMs: Math.min(Math.max(timing.expireMs, before.expireMs), expireMsMax),
    gatherMs: Math.min(timing.gatherMs, before.gatherMs),
    repeatDelayMs: Math.min(timing.repeatDelayMs, repeatDelayOf(before)),
    isRepeated: timing.isRepeated && before.isRepeated,
  }
  if (known !== undefined) {
    updateWeak(context, { fields: fields.map(other => (other === known ? field : other)) })
    // A slot's age is derived from `untilMs` and `expireMs`, and must not change with the timing.
    const ms = known.expireMs - field.expireMs
    if (ms !== 0) ageField(context, at, ms)
  } else if (fields.filter(({ isCarried }) => isCarried).length < fieldsMax)
    updateWeak(context, { fields: [...fields, field], data: [...data, emptyField()] })
}

/** Returns the number of slots in all carried fields. */
export function carriedSlots({ fields, data }: WeakState): number {
  return data.reduce((sum, { slots }, at) => sum + (fields[at]?.isCarried ? slots.size : 0), 0)
}

/** Forgets the carried fields that have no slot left. */
export function dropEmptyFields(context: WeakContext): void {
  const { fields, data } = context.weak
  const isKept = (_: unknown, at: number): boolean => !fields[at]?.isCarried || data[at]?.slots.size !== 0
  if (!fields.every(isKept)) updateWeak(context, { fields: fields.filter(isKept), data: data.filter(isKept) })
}

const weakNamesOf = /* @__PURE__ */ memoByIdentity(
  ({ description }: KnownVersion): ReadonlySet<string> =>
    new Set(description.fields.flatMap(([name, , home]) => (home.startsWith('weak/') ? [name] : []))),
)

/** Returns the timings of the updated fields that a peer lacks. A peer that announced no schema could not read them. */
export function timingsFor(context: WeakContext, peer: string, news: readonly WeakNews[]): readonly FieldTiming[] {
  const version = versionOfPeer(context, peer)
  if (version === undefined) return []
  const declared = weakNamesOf(version)
  return context.weak.fields
    .filter(({ name }) => !declared.has(name) && news.some(({ datum }) => datum === name))
    .map(field => {
      const { name, expireMs, gatherMs, isRepeated } = field
      return { name, expireMs, gatherMs, repeatDelayMs: repeatDelayOf(field), isRepeated }
    })
}
