/**
 * Finds the row that each item of a next array comes from, so that carried fields stay with their rows.
 */

import { textOf } from '../../../core/codec/plain'
import { mayCarry } from '../../carried'
import type { AnyCrdt, KeyOf } from '../../contract'
import { hiddenIn, sourceOf } from '../../view-source'
import { replacements } from '../myers'
import type { Items } from './list-view'

/**
 * Returns the item of `now` for each item of `next`, or undefined where there is none.
 *
 * Without carried fields, editing one row into another gives the right value. With them it does not, so copies without a key are matched by content.
 */
export function originsOf(child: AnyCrdt, now: Items, next: Items, keyOf: KeyOf): Items | undefined {
  const known = keyOf.origins?.(now, next)
  const hasNoKey = (item: unknown): boolean => typeof item === 'object' && item !== null && keyOf(item) === undefined
  if (!mayCarry(child)) return known
  const rows = new Set(now)
  const origins = next.map((item, j) => known?.[j] ?? (rows.has(item) ? item : undefined))
  const taken = new Set(origins)
  const free = now.filter(item => !taken.has(item) && hasNoKey(item))
  if (hiddenIn(free).length === 0) return known
  const open = next.flatMap((item, j) => (origins[j] === undefined && hasNoKey(item) ? [j] : []))
  const areViews = open.every(j => sourceOf(next[j]) !== undefined)
  const contentOf = (item: unknown): unknown => {
    try {
      return textOf(areViews ? withHidden(item) : item)
    } catch {
      // Not JSON: the type of the row refuses it, with the path.
      return item
    }
  }
  for (const [i, j] of equalPairs(
    free.map(contentOf),
    open.map(j => contentOf(next[j])),
  ))
    origins[open[j] as number] = free[i]
  return origins
}

function withHidden(view: unknown): unknown {
  return [view, hiddenIn(view).map(({ name, type, state }) => [name, withHidden(type.view(state))])]
}

/** Pairs the indices of equal items: first those that keep their order, then those that moved. */
function equalPairs(old: Items, next: Items): readonly (readonly [old: number, next: number])[] {
  const pairs: [number, number][] = []
  const removed = new Map<unknown, number[]>()
  const added: number[] = []
  let [i, j] = [0, 0]
  for (const edit of replacements(old.length, next.length, (a, b) => old[a] === next[b])) {
    while (i < edit.at) pairs.push([i++, j++])
    for (; i < edit.at + edit.removed; i++) {
      if (!removed.has(old[i])) removed.set(old[i], [])
      removed.get(old[i])?.push(i)
    }
    while (j < edit.to) added.push(j++)
  }
  while (i < old.length) pairs.push([i++, j++])
  for (const to of added) {
    const from = removed.get(next[to])?.shift()
    if (from !== undefined) pairs.push([from, to])
  }
  return pairs
}
