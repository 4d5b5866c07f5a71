/**
 * Building a persistent map from many entries at once, from the bottom up.
 *
 * Every node is made once, with its final arrays, where inserting one by one changes each of them many times. Left out:
 * keys that repeat, see `champOf`.
 */
import { type AnyChamp, blankSlots, type Champ, champNode, champSingle, emptyChamp, popcount } from './champ'
import { hashKey, type Scalar } from './key'

/** What is being built. Entries are known by their index. */
interface Build {
  readonly keys: readonly Scalar[]
  readonly values: readonly unknown[]
  /** The hash of each entry at the level being built. */
  readonly hashes: Int32Array
  /** The entries of a node form a linked list, which ends with -1. At first all are in that of the root. */
  readonly links: Int32Array
  /** At `32 * level + part`: the first entry of the list for that slot of the node being built. */
  readonly heads: number[]
}

/** The map of `keys[i]` to `values[i]`; the keys all differ. O(n), about a third of inserting them. */
export function champFrom<Key extends Scalar, Value>(
  keys: readonly Key[],
  values: readonly Value[],
): Champ<Key, Value> {
  const { length } = keys
  if (length < 2) return length === 0 ? emptyChamp() : champSingle(keys[0] as Key, values[0] as Value)
  const hashes = new Int32Array(length)
  const links = hashes.map((_, entry) => entry - 1)
  return buildNode({ keys, values, hashes, links, heads: [] }, length - 1, 0) as Champ<Key, Value>
}

/** The node of the entries in the list from `first`, whose hashes agree above `level`. */
function buildNode(build: Build, first: number, level: number): AnyChamp {
  const { keys, values, hashes, links, heads } = build
  let taken = 0
  let nodeMap = 0
  let size = 0
  for (let entry = first; entry >= 0; size++) {
    if (level % 7 === 0) hashes[entry] = hashKey(keys[entry] as Scalar, level / 7)
    const part = ((hashes[entry] as number) >>> ((level % 7) * 5)) & 31
    const bit = 1 << part
    const next = links[entry] as number
    links[entry] = taken & bit ? (heads[32 * level + part] as number) : -1
    heads[32 * level + part] = entry
    nodeMap |= taken & bit
    taken |= bit
    entry = next
  }
  const dataMap = taken & ~nodeMap
  let dataAt = 0
  let nodeAt = 2 * popcount(dataMap)
  const slots = blankSlots(nodeAt + popcount(nodeMap))
  for (; taken !== 0; taken &= taken - 1) {
    const bit = taken & -taken
    const entry = heads[32 * level + 31 - Math.clz32(bit)] as number
    if (nodeMap & bit) slots[nodeAt++] = buildNode(build, entry, level + 1)
    else {
      slots[dataAt++] = keys[entry]
      slots[dataAt++] = values[entry]
    }
  }
  return champNode(dataMap, nodeMap, slots, size, null)
}
