/** Selects parts of a persistent map. */
import { type AnyChamp, type Champ, champNode, childAt, dataLength, emptyChamp } from './champ'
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
  return sliceOf(map, from, upTo) as Champ<Key, Value>
}

/** Returns the possibly empty node of the entries whose hashes start with `prefix`, in digits of five bits. */
export function champUnder(map: AnyChamp, prefix: readonly number[]): AnyChamp {
  return prefix.reduce((node, digit, level) => childAt(node, 1 << digit, level), map)
}

/** Rebuilds only the nodes at both ends of the range. */
function sliceOf(node: AnyChamp, from: number, upTo: number): AnyChamp {
  if (from <= 0 && upTo >= node.size) return node
  if (upTo <= 0 || from >= node.size) return emptyChamp()
  const { dataMap, slots } = node
  const pairs: unknown[] = []
  const nodes: AnyChamp[] = []
  let [data, sub] = [0, 0]
  let [dataAt, nodeAt] = [0, dataLength(node)]
  // A node's own entries come before those of its sub-nodes.
  let place = nodeAt / 2
  let size = 0
  for (let bits = dataMap | node.nodeMap; bits !== 0; bits &= bits - 1) {
    const bit = bits & -bits
    if (dataMap & bit) {
      if (dataAt / 2 >= from && dataAt / 2 < upTo) {
        pairs.push(slots[dataAt], slots[dataAt + 1])
        data |= bit
        size++
      }
      dataAt += 2
      continue
    }
    const below = slots[nodeAt++] as AnyChamp
    const part = sliceOf(below, from - place, upTo - place)
    place += below.size
    size += part.size
    // Canonical form: a sub-node with a single entry is inlined.
    if (part.size === 1) {
      pairs.push(part.slots[0], part.slots[1])
      data |= bit
    } else if (part.size > 1) {
      nodes.push(part)
      sub |= bit
    }
  }
  return champNode(data, sub, [...pairs, ...nodes], size, null)
}
