/**
 * What is shown of a weak datum at a time.
 *
 * Who reads brings the time: a timer that is late, as in a tab that sleeps, shows nothing for too long.
 */

import type { Json } from '../codec/value'
import { champGet, sortedEntries } from '../collections/champ'
import type { NodeState } from './node-state'
import type { WithWeak } from './weak-state'
import { never, type WeakDatum } from './weak-state'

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

/** What a datum shows at a time. O(n log n) for n writers. */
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
