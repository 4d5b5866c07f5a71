/** Finds the differences between two persistent maps, and skips the nodes that they share. */
import { type AnyChamp, type Champ, champEach, childAt, dataLength } from './champ'
import type { Scalar } from './key'

type Visit = (key: Scalar, a: unknown, b: unknown) => void

/**
 * Calls `visit` for each key whose values differ. O(d log n) for d differences if the maps share structure.
 *
 * Values are compared like the keys of a `Map`.
 *
 * @example
 * ```ts
 * import { champOf, champSet, eachDifference } from 'meldkit/collections'
 *
 * const before = champOf([['tea', 1], ['jam', 2]])
 * const changes: unknown[] = []
 * eachDifference(before, champSet(before, 'jam', 3), (key, a, b) => changes.push([key, a, b]))
 * changes // => [['jam', 2, 3]]
 * ```
 */
export function eachDifference<Key extends Scalar, Value>(
  a: Champ<Key, Value>,
  b: Champ<Key, Value>,
  visit: (key: Key, a: Value | undefined, b: Value | undefined) => void,
): void {
  compareNodes(a, b, 0, visit as Visit)
}

function compareNodes(a: AnyChamp, b: AnyChamp, level: number, visit: Visit): void {
  // Unlike `===`, `Object.is` recognizes identical objects without loading them from memory.
  if (Object.is(a, b)) return
  if (b.size === 0) champEach(a, (ours, key) => visit(key, ours, undefined))
  else if (a.size === 0) champEach(b, (theirs, key) => visit(key, undefined, theirs))
  else if (a.dataMap === b.dataMap && a.nodeMap === b.nodeMap) compareAlike(a, b, level, visit)
  else compareSlots(a, b, level, visit)
}

function compareSlots(a: AnyChamp, b: AnyChamp, level: number, visit: Visit): void {
  let i = 0
  let j = 0
  let childA = dataLength(a)
  let childB = dataLength(b)
  for (let bits = a.dataMap | a.nodeMap | b.dataMap | b.nodeMap; bits !== 0; bits &= bits - 1) {
    const bit = bits & -bits
    if ((a.nodeMap | b.nodeMap) & bit) {
      const inA = a.nodeMap & bit ? a.slots[childA++] : childAt(a, bit, level)
      const inB = b.nodeMap & bit ? b.slots[childB++] : childAt(b, bit, level)
      compareNodes(inA as AnyChamp, inB as AnyChamp, level + 1, visit)
    } else compareEntries(a, a.dataMap & bit ? i : -1, b, b.dataMap & bit ? j : -1, visit)
    if (a.dataMap & bit) i += 2
    if (b.dataMap & bit) j += 2
  }
}

/** Fast path for two nodes with equal bitmaps. */
function compareAlike(a: AnyChamp, b: AnyChamp, level: number, visit: Visit): void {
  const data = dataLength(a)
  for (let i = 0; i < data; i += 2) compareEntries(a, i, b, i, visit)
  for (let i = data; i < a.slots.length; i++)
    if (!Object.is(a.slots[i], b.slots[i]))
      compareNodes(a.slots[i] as AnyChamp, b.slots[i] as AnyChamp, level + 1, visit)
}

/** Compares the entries at two slot indexes. -1 means that there is no entry. */
function compareEntries(a: AnyChamp, i: number, b: AnyChamp, j: number, visit: Visit): void {
  // Reading the index -1 would make all reads here slow.
  const keyA = (i >= 0 && a.slots[i]) as Scalar
  const keyB = (j >= 0 && b.slots[j]) as Scalar
  if (i >= 0 && j >= 0 && isSame(keyA, keyB)) {
    if (!isSame(a.slots[i + 1], b.slots[j + 1])) visit(keyA, a.slots[i + 1], b.slots[j + 1])
    return
  }
  if (i >= 0) visit(keyA, a.slots[i + 1], undefined)
  if (j >= 0) visit(keyB, undefined, b.slots[j + 1])
}

const isSame = (a: unknown, b: unknown): boolean => Object.is(a, b) || a === b
