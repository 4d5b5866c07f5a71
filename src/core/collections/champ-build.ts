/**
 * Building a persistent map from many entries at once, from the bottom up.
 *
 * Every node is made once, with its final arrays, where inserting one by one changes each of them many times.
 */
import { type AnyChamp, blankSlots, type Champ, champNode, champSingle, emptyChamp, popcount } from './champ'
import { hashKey, type Scalar } from './key'

/** What is being built. Entries are known by their index. */
interface Build {
  readonly keys: readonly Scalar[]
  readonly valueAt: (index: number) => unknown
  /** The hash of each entry at the level being built. */
  readonly hashes: Int32Array
  /** The entries of a node form a linked list, which ends with -1. At first all are in that of the root. */
  readonly links: Int32Array
  /** At `32 * level + part`: the first entry of the list for that slot of the node being built. */
  readonly heads: number[]
}

/** The map of `keys[i]` to `values[i]`. O(n), about a third of inserting them. */
export function champFrom<Key extends Scalar, Value>(
  keys: readonly Key[],
  values: readonly Value[],
): Champ<Key, Value> {
  return buildChamp(keys, index => values[index] as Value)
}

/**
 * The same with values that are made in the map's order, so that they lie in memory as a walk meets them. Of equal keys
 * the last counts.
 */
export function buildChamp<Key extends Scalar, Value>(
  keys: readonly Key[],
  valueAt: (index: number) => Value,
): Champ<Key, Value> {
  const { length } = keys
  if (length < 2) return length === 0 ? emptyChamp() : champSingle(keys[0] as Key, valueAt(0))
  const hashes = new Int32Array(length)
  const links = hashes.map((_, entry) => entry - 1)
  return buildNode({ keys, valueAt, hashes, links, heads: [] }, length - 1, 0) as Champ<Key, Value>
}

/** Distributes the list from `first` over the slots of a node, and returns the bits of those slots. */
function distribute({ keys, hashes, links, heads }: Build, first: number, level: number): number {
  let taken = 0
  for (let entry = first; entry >= 0; ) {
    if (level % 7 === 0) hashes[entry] = hashKey(keys[entry] as Scalar, level / 7)
    const hash = hashes[entry] as number
    const part = (hash >>> ((level % 7) * 5)) & 31
    const bit = 1 << part
    const next = links[entry] as number
    const head = taken & bit ? (heads[32 * level + part] as number) : -1
    // Equal keys meet at the latest where no other key shares their slot.
    const isRepeated = head >= 0 && hashes[head] === hash && keys[head] === keys[entry]
    links[entry] = isRepeated ? (links[head] as number) : head
    heads[32 * level + part] = isRepeated ? Math.max(head, entry) : entry
    taken |= bit
    entry = next
  }
  return taken
}

/** The node of the entries in the list from `first`, whose hashes agree above `level`. */
function buildNode(build: Build, first: number, level: number): AnyChamp {
  const { keys, valueAt, links, heads } = build
  const headAt = (bit: number): number => heads[32 * level + 31 - Math.clz32(bit)] as number
  let taken = distribute(build, first, level)
  let nodeMap = 0
  for (let bits = taken; bits !== 0; bits &= bits - 1) if (links[headAt(bits & -bits)] !== -1) nodeMap |= bits & -bits
  const dataMap = taken & ~nodeMap
  let dataAt = 0
  let size = popcount(dataMap)
  let nodeAt = 2 * size
  const slots = blankSlots(nodeAt + popcount(nodeMap))
  for (; taken !== 0; taken &= taken - 1) {
    const bit = taken & -taken
    const entry = headAt(bit)
    if (nodeMap & bit) {
      const child = buildNode(build, entry, level + 1)
      slots[nodeAt++] = child
      size += child.size
    } else {
      slots[dataAt++] = keys[entry]
      slots[dataAt++] = valueAt(entry)
    }
  }
  return champNode(dataMap, nodeMap, slots, size, null)
}
