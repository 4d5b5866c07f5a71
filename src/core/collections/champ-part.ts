/**
 * Parts of a persistent map: entries by their place in hash order, and the node that a prefix of the hash leads to.
 */
import { type AnyChamp, type Champ, champNode, childAt, dataLength, emptyChamp } from './champ'
import type { Scalar } from './key'

/** The entries from place `from` to before `upTo` in hash order, as a map that shares its nodes. O(log n). */
export function champSlice<Key extends Scalar, Value>(
  map: Champ<Key, Value>,
  from: number,
  upTo: number,
): Champ<Key, Value> {
  return sliceOf(map, from, upTo) as Champ<Key, Value>
}

/** The node of the entries whose hashes begin with `prefix`, five bits a step; empty if there are none. */
export function champUnder(map: AnyChamp, prefix: readonly number[]): AnyChamp {
  return prefix.reduce((node, digit, level) => childAt(node, 1 << digit, level), map)
}

/** Only nodes on the two borders are made anew. */
function sliceOf(node: AnyChamp, from: number, upTo: number): AnyChamp {
  if (from <= 0 && upTo >= node.size) return node
  if (upTo <= 0 || from >= node.size) return emptyChamp()
  const { dataMap, slots } = node
  const pairs: unknown[] = []
  const nodes: AnyChamp[] = []
  let [data, sub] = [0, 0]
  let [dataAt, nodeAt] = [0, dataLength(node)]
  // Entries of a node have their places before those below it.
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
    // A lone entry stands in the node itself: that is the canonical form.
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
