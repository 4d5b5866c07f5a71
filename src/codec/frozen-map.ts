/**
 * A true Map that is shown, not edited, and that `JSON.stringify` writes as an object.
 */
import { recordOf } from './value'

/** The frozen Map of some entries. */
export function frozenMap<Key extends string, Value>(
  entries: Iterable<readonly [Key, Value]>,
): ReadonlyMap<Key, Value> {
  // Not enumerable, so that it is equal to a Map without it.
  return Object.freeze(Object.defineProperty(new Map(entries), 'toJSON', toJson))
}

const toJson: PropertyDescriptor & ThisType<ReadonlyMap<string, unknown>> = {
  value() {
    return recordOf([...this.keys()], [...this.values()])
  },
}
