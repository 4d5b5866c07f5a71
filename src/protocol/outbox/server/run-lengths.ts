/**
 * Chooses how many submitted changes a server checks at once, by predicting the next rejection. A run that ends before
 * it needs one check. A run that includes it wastes the rebasing of its later entries.
 */

import type { AnyCrdt } from '../../../types/contract'
import type { Entry } from '../../state/entry'

export interface RunLengths {
  /** Returns the position after the entries to check as one, from `at` on. */
  readonly endOf: (at: number) => number
  /** Records that the entries from `from` up to `to` are accepted. */
  readonly accepted: (from: number, to: number) => void
  readonly voided: (at: number) => void
}

export function runLengths({ children }: AnyCrdt, entries: readonly Entry[]): RunLengths {
  // A hash of the fields that each entry touches.
  const kinds = entries.map(({ delta: { state } }) =>
    children.reduce((hash, [, { bottom }], at) => (state[at] === bottom ? hash : (31 * hash + at + 1) | 0), 0),
  )
  // True for a set of fields whose entries have all been rejected, as after the loss of a permission.
  const isSuspect = new Map<number | undefined, boolean>()
  const surprises: number[] = []
  return {
    endOf(at) {
      const endMax = Math.min(entries.length, at + lengthAfter(surprises, at))
      let end = at
      while (end < endMax && !isSuspect.get(kinds[end])) end++
      return Math.max(end, at + 1)
    },
    accepted(from, to) {
      for (let at = from; at < to; at++) isSuspect.set(kinds[at], false)
    },
    voided(at) {
      if (!isSuspect.get(kinds[at])) surprises.push(at)
      if (!isSuspect.has(kinds[at])) isSuspect.set(kinds[at], true)
    },
  }
}

/** Returns the length of a run from `at` on, given the positions of earlier rejections. */
function lengthAfter(voids: readonly number[], at: number): number {
  const last = voids.at(-1) ?? -1
  const second = voids.at(-2) ?? -1
  const third = voids.at(-3)
  // A loop that makes one forbidden change in each pass will probably go on doing so.
  const expected = third !== undefined && last - second === second - third ? 2 * last - second : -1
  if (expected >= at) return Math.max(1, expected - at)
  // Half of the mean gap balances checks against wasted rebasing. After a long gap, the runs double.
  return Math.max(1, Math.ceil((0.5 * Math.max(0, last)) / Math.max(1, voids.length)), at - last - 1)
}
