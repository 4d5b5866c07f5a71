/**
 * The set methods of ES2025, for views and drafts. The native ones only read native storage, and older engines lack
 * them. As in the standard, they visit the smaller set where they can, and return native sets.
 */

import { show } from './error'
import { hasMethod } from './objects'

/** The argument of a set method, such as a set or a map. */
interface SetLike {
  readonly size: number
  has(element: unknown): boolean
  keys(): Iterator<unknown>
}

export const setMethods: object & ThisType<ReadonlySet<unknown>> = {
  union(other: SetLike) {
    checkedSize(other)
    return new Set([...this, ...keysOf(other)])
  },
  intersection(other: SetLike) {
    if (this.size <= checkedSize(other)) return new Set([...this].filter(element => other.has(element)))
    return new Set([...keysOf(other)].filter(element => this.has(element)))
  },
  difference(other: SetLike) {
    if (this.size <= checkedSize(other)) return new Set([...this].filter(element => !other.has(element)))
    const result = new Set(this)
    for (const element of keysOf(other)) result.delete(element)
    return result
  },
  symmetricDifference(other: SetLike) {
    checkedSize(other)
    const result = new Set(this)
    for (const element of keysOf(other)) {
      if (this.has(element)) result.delete(element)
      else result.add(element)
    }
    return result
  },
  isSubsetOf(other: SetLike) {
    return this.size <= checkedSize(other) && every(this, element => other.has(element))
  },
  isSupersetOf(other: SetLike) {
    return this.size >= checkedSize(other) && every(keysOf(other), element => this.has(element))
  },
  isDisjointFrom(other: SetLike) {
    if (this.size <= checkedSize(other)) return every(this, element => !other.has(element))
    return every(keysOf(other), element => !this.has(element))
  },
}

function checkedSize(other: SetLike): number {
  const size = Math.trunc(other?.size)
  if (size >= 0 && hasMethod(other, 'has') && hasMethod(other, 'keys')) return size
  throw new (size < 0 ? RangeError : TypeError)(`Expected a set or a map, got ${show(other)}. Use new Set(items).`)
}

const keysOf = (other: SetLike): Iterable<unknown> => ({ [Symbol.iterator]: () => other.keys() })

function every(elements: Iterable<unknown>, test: (element: unknown) => boolean): boolean {
  for (const element of elements) if (!test(element)) return false
  return true
}
