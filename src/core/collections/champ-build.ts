/**
 * Bulk operations on a persistent map: building it from many entries, and visiting it in key order.
 *
 * A build creates each node once with its final arrays. Inserting entries one by one would rewrite it many times.
 */

import { type AnyChamp, blankSlots, type Champ, champEach, champNode, champSingle, emptyChamp, popcount } from './champ'
import { compareKeys, hashKey, type Scalar } from './key'

/** Calls `visit` for each entry, in key order. O(n log n), and three times as fast as `sortedEntries` for strings. */
export function eachSorted<Key extends Scalar, Value>(
  map: Champ<Key, Value>,
  visit: (value: Value, key: Key) => void,
): void {
  const { size } = map
  if (size < 2) {
    champEach(map, visit)
    return
  }
  const slots = new Array<unknown>(2 * size)
  const order = new Uint32Array(size)
  let count = 0
  champEach(map, (value, key) => {
    order[count / 2] = count
    slots[count++] = key
    slots[count++] = value
  })
  sortByKey(order, slots as Scalar[], 0)
  for (let i = 0; i < size; i++) {
    // Sorted entries are scattered in memory, so this loop prefetches the next 64. It writes to a slot that was already
    // consumed, or the engine would remove the loop.
    if (i % 64 === 63)
      for (let next = i; next < i + 64 && next < size; next++) {
        const at = order[next] as number
        order[0] =
          typeof slots[at] === 'string' && typeof (slots[at + 1] as readonly unknown[] | null)?.[0] === 'object' ? 1 : 0
      }
    const at = order[i] as number
    visit(slots[at + 1] as Value, slots[at] as Key)
  }
}

/**
 * Sorts indices into `keys` by their keys, which agree before the code unit `at`.
 *
 * Comparing reads each string many times, and most reads miss the processor's cache. So a few code units of each key
 * are packed into a number, the numbers are sorted, and only keys that agree in them are read again.
 */
function sortByKey(order: Uint32Array, keys: readonly Scalar[], at: number): void {
  const { length } = order
  if (length < 16 || at >= packedMax) {
    order.sort((a, b) => compareKeys(keys[a] as Scalar, keys[b] as Scalar))
    return
  }
  // Pack only as many code units as fit into a safe integer (53 bits) together with the key's position.
  const start = firstDifference(order, keys, at)
  const end = start + Math.floor((21 + Math.clz32(length)) / 7)
  const unsorted = order.slice()
  const ranks = ranksOf(order, keys, start, end).sort()
  for (let j = 0; j < length; ) {
    const from = j
    const units = Math.floor((ranks[j] as number) / length)
    for (; j < length && (ranks[j] as number) < (units + 1) * length; j++)
      order[j] = unsorted[(ranks[j] as number) - units * length] as number
    // After the end of a key or a non-ASCII code unit, fall back on comparisons.
    if (j > from + 1) sortByKey(order.subarray(from, j), keys, (units % 128) % 127 === 0 ? packedMax : end)
  }
}

/** Keys with a common prefix of this length are sorted by comparison. */
const packedMax = 100

/** Returns where the common prefix of the keys ends, which is at `at` or later. */
function firstDifference(order: Uint32Array, keys: readonly Scalar[], at: number): number {
  const first = keys[order[0] as number]
  if (typeof first !== 'string') return at
  let end = first.length
  for (let j = 1; j < order.length && end > at; j++) {
    const key = keys[order[j] as number]
    let i = at
    if (typeof key === 'string') while (i < end && key.charCodeAt(i) === first.charCodeAt(i)) i++
    end = i
  }
  return end
}

/** Returns for each key a number made of its code units from `at` up to `end`, 7 bits each, and of its position. */
function ranksOf(order: Uint32Array, keys: readonly Scalar[], at: number, end: number): Float64Array {
  const ranks = new Float64Array(order.length)
  for (let j = 0; j < order.length; j++) {
    const key = keys[order[j] as number]
    let units = 0
    if (typeof key === 'string')
      for (let i = at, unit = 0; i < end; i++) {
        // Code units from 127 on get the same rank, so the following ones must be ignored.
        if (unit < 127) unit = i < key.length ? Math.min(key.charCodeAt(i), 127) : 0
        units = units * 128 + unit
      }
    ranks[j] = units * order.length + j
  }
  return ranks
}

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
