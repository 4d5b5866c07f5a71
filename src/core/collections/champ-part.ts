/** Selects parts of a persistent map. */

import { type AnyChamp, type Champ, childAt, dataLength, emptyChamp } from './champ'
import { canonicalNode } from './champ-join'
import type { Scalar } from './key'

/**
 * Returns the entries with indexes in `[from, upTo)`, in hash order, as a map that shares nodes with the original.
 * O(log n).
 */
export function champSlice<Key extends Scalar, Value>(
  map: Champ<Key, Value>,
  from: number,
  upTo: number,
): Champ<Key, Value> {
  if (from <= 0 && upTo >= map.size) return map
  if (upTo <= 0 || from >= map.size) return emptyChamp()
  const slots = map.slots.slice()
  const data = dataLength(map)
  // A node's own entries come before those of its sub-nodes.
  let index = 0
  for (; 2 * index < data; index++) if (index < from || index >= upTo) slots[2 * index + 1] = undefined
  for (let i = data; i < slots.length; i++) {
    const child = slots[i] as AnyChamp
    slots[i] = champSlice(child, from - index, upTo - index)
    index += child.size
  }
  return canonicalNode(map, slots) as Champ<Key, Value>
}

/** Returns the possibly empty node of the entries whose hashes start with `prefix`, in digits of five bits. */
export function champUnder(map: AnyChamp, prefix: readonly number[]): AnyChamp {
  return prefix.reduce((node, digit, level) => childAt(node, 1 << digit, level), map)
}
