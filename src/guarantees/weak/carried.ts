/**
 * A carried field is a weak field that only peers declare. It is kept and forwarded like a declared one, and dropped
 * with its last slot. Messages include a field's timing for peers that lack it. Carried fields follow the declared ones
 * in the state.
 */

import { memoByIdentity } from '../../core/base/memo'
import { type KnownVersion, versionOfPeer } from '../../node/schema/state'
import type { FieldTiming, WeakNews } from './codec'
import { ageField, emptyField, updateWeak, type WeakContext, type WeakState, type WeakTimes } from './state'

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

/** Adds or updates a carried field, unless there are too many. Of two timings, whichever delivers more is used. */
export function carryField(context: WeakContext, name: string, sent: FieldTiming | undefined): void {
  const { fields, data } = context.weak
  const at = fields.findIndex(field => field.name === name)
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
