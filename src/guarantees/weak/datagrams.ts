/**
 * Chooses the updates that travel as datagrams, which may be lost, doubled or reordered.
 *
 * A datagram only changes an entry that its receiver shows. Entries appear and disappear in order, and the value of a
 * moving writer is repeated in order: regularly, and once it rests.
 */

import { utf8Length } from '../../codec/utf8'
import { memoByIdentity } from '../../core/base/memo'
import { champDelete, champEach, champGet, champSet } from '../../core/collections/champ'
import { datagramBytesMax } from '../../protocol/base/traffic'
import { nowMs } from '../../protocol/kernel/effects'
import { contentBytes, type WeakNews } from './codec'
import {
  fieldAt,
  indexOf,
  never,
  newsOf,
  timingAt,
  type Update,
  updateField,
  updateOf,
  type WeakContext,
} from './state'

/** A value rests once it has not changed for this long. */
const restMsMax = 250
/** A moving value also travels in order once per period, in case its receiver does not show it. */
const periodMsMax = 1000
/** The most bytes of a datagram besides its fields, of a field besides its name, and of a slot besides its texts. */
const headBytes = 48
const fieldBytes = 6
const slotBytes = 30
const roomBytes = datagramBytesMax - headBytes
/** A longer burst would always lose the same writers at its end. The ordered connection has backpressure for it. */
const burstMax = 24

/** Marks the updates that may travel as datagrams, and schedules their repetition. */
export function markDatagrams(context: WeakContext, updates: readonly Update[]): readonly Update[] {
  const now = nowMs(context)
  return updates.map(update => {
    const { writer, content } = update.slot
    const at = indexOf(context, update.datum)
    const { news, moving, restMs } = fieldAt(context, at)
    const last = champGet(moving, writer)
    const isChange = content !== undefined && champGet(news, writer) === 'change'
    const bytes = isChange ? slotBytes + utf8Length(writer) + contentBytes(content) : never
    if (bytes + fieldBytes + utf8Length(update.datum) > roomBytes) {
      if (last !== undefined) updateField(context, at, { moving: champDelete(moving, writer) })
      return update
    }
    // Even if all datagrams are lost, the entry must not expire.
    const safeMs = Math.ceil(timingAt(context, at).expireMs / 4)
    const period = Math.floor(now / Math.min(periodMsMax, safeMs))
    const next = { period, restMs: now + Math.min(restMsMax, safeMs), isOrdered: period !== last?.period }
    updateField(context, at, { moving: champSet(moving, writer, next), restMs: Math.min(restMs, next.restMs) })
    return { ...update, datagram: { bytes, isOrdered: next.isOrdered } }
  })
}

/** Forgets the writers that rest by `untilMs`. Returns those of their values that only a datagram has carried. */
export function takeRested(context: WeakContext, untilMs: number): readonly Update[] {
  const rested: Update[] = []
  context.weak.data.forEach((field, at) => {
    if (field.restMs > untilMs) return
    let { moving } = field
    let firstMs = never
    champEach(field.moving, ({ restMs, isOrdered }, writer) => {
      if (restMs > untilMs) firstMs = Math.min(firstMs, restMs)
      else {
        moving = champDelete(moving, writer)
        if (!isOrdered) rested.push(...updateOf(context, at, writer, nowMs(context)))
      }
    })
    updateField(context, at, { moving, restMs: firstMs })
  })
  return rested
}

interface Packed {
  readonly ordered: readonly WeakNews[]
  readonly datagrams: readonly (readonly WeakNews[])[]
}

/** Memoized, so a list that goes to many peers is packed and encoded once. */
export const pack: (updates: readonly Update[]) => Packed = /* @__PURE__ */ memoByIdentity(
  (updates: readonly Update[]): Packed => {
    const groups: Update[][] = []
    let freeBytes = 0
    for (const update of updates) {
      if (update.datagram === undefined) continue
      const { bytes } = update.datagram
      const withField = bytes + fieldBytes + utf8Length(update.datum)
      const group = groups.at(-1)
      freeBytes -= group?.at(-1)?.datum === update.datum ? bytes : withField
      if (group !== undefined && freeBytes >= 0) group.push(update)
      else {
        groups.push([update])
        freeBytes = roomBytes - withField
      }
    }
    if (groups.length > burstMax) return { ordered: newsOf(updates), datagrams: [] }
    const ordered = updates.filter(({ datagram }) => datagram?.isOrdered !== false)
    return { ordered: newsOf(ordered), datagrams: groups.map(newsOf) }
  },
)
