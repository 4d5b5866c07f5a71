/** A read-only Map for views. */
import { recordFrom } from './value'

/** Creates a frozen native Map that `JSON.stringify` writes as an object. */
export function frozenMap<Key extends string, Value>(
  entries: Iterable<readonly [Key, Value]>,
): ReadonlyMap<Key, Value> {
  // `toJSON` is not enumerable, so the result deep-equals an ordinary Map.
  return Object.freeze(Object.defineProperty(new Map(entries), 'toJSON', toJson))
}

const toJson: PropertyDescriptor & ThisType<ReadonlyMap<string, unknown>> = {
  value() {
    return recordFrom(this)
  },
}
