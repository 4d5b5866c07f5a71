/**
 * What a draft changed in one map or set: found by walking the collection before and after side by side.
 */
import type { Scalar } from '../core/collections/key'
import type { Collection } from './draft-base'

/** The keys, or elements, in which two collections differ. */
export interface CollectionChange {
  readonly keys: readonly Scalar[]
  /** Whether both hold the same keys in the same order. */
  readonly sameKeys: boolean
}

/**
 * Compares by identity. O(n), and hardly a key is hashed where the order is the same, as it is after overwriting and removing.
 */
export function compareCollections(before: Collection, after: Collection): CollectionChange {
  const valueIn = (key: unknown): unknown => (after instanceof Map ? after.get(key) : key)
  // Engines spread a collection in one go, while each step of an iterator makes objects: four times as fast.
  const ours = [...before.keys()]
  const theirs = [...after.keys()]
  const ourValues = [...before.values()]
  const theirValues = [...after.values()]
  const changed: unknown[] = []
  let at = 0
  for (let i = 0; i < ours.length; i++) {
    const key = ours[i]
    // What is not at its place was removed, or removed and set again, which moves it to the end.
    const isHere = at < theirs.length && theirs[at] === key
    if (isHere ? theirValues[at] !== ourValues[i] : !after.has(key) || valueIn(key) !== ourValues[i]) changed.push(key)
    if (isHere) at++
  }
  const sameKeys = at === theirs.length && at === ours.length
  for (; at < theirs.length; at++) if (!before.has(theirs[at])) changed.push(theirs[at])
  return { keys: changed as Scalar[], sameKeys }
}
