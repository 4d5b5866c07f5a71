/**
 * Builds a persistent map from many entries at once, or from a range of another map.
 *
 * Each node is created once with its final arrays. Inserting entries one by one would rewrite it many times.
 */
import { type AnyChamp, blankSlots, type Champ, champNode, champSingle, emptyChamp, popcount } from './champ'
import { hashKey, type Scalar } from './key'

/** The state of one build. Entries are identified by their index. */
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

/** Creates the map from `keys[i]` to `values[i]`. O(n), and about three times as fast as inserting. */
export function champFrom<Key extends Scalar, Value>(
  keys: readonly Key[],
  values: readonly Value[],
): Champ<Key, Value> {
  return buildChamp(keys, index => values[index] as Value)
}

/**
 * Like `champFrom`, but creates the values in hash order, which improves memory locality. If a key repeats, the last
 * wins.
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
    // Duplicates of a key become adjacent, at the latest on the level where no other key shares their slot.
    const isRepeated = head >= 0 && hashes[head] === hash && keys[head] === keys[entry]
    links[entry] = isRepeated ? (links[head] as number) : head
    heads[32 * level + part] = isRepeated ? Math.max(head, entry) : entry
    taken |= bit
    entry = next
  }
  return taken
}

/** Builds the node for the linked list that starts at `first`. Its hashes agree on all higher levels. */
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
