/** Estimates the cost of a guard or a rule without a clock, so that the same seed always runs the same search. */

import { isPlainObject } from '../../../codec/value'
import { isObject } from '../../check/collections'
import { sizeOf } from './features'
import type { ByField } from './model'

/**
 * Returns how many items `work` reads from the values that it has passed through `meter`. The metered values are only
 * stand-ins, so the result of `work` must not be used. If it throws, the cost counts as infinite.
 */
export function itemsRead(work: (meter: (values: ByField) => ByField) => unknown): number {
  let count = 0

  function metered(value: unknown): unknown {
    if (!isObject(value)) return value
    if (Symbol.iterator in value)
      return new Proxy(Array.isArray(value) ? [] : {}, { get: (_, key) => read(value, key) })
    if (!isPlainObject(value)) return value
    const entries = Object.entries(value)
    // A record with this many properties is a collection, whose edits copy it.
    if (entries.length > 50) count += entries.length
    return Object.fromEntries(entries.map(([name, item]) => [name, metered(item)]))
  }

  function read(collection: object, key: string | symbol): unknown {
    const member: unknown = Reflect.get(collection, key)
    if (typeof key === 'string' && /^\d/.test(key)) count++
    if (typeof member !== 'function') return metered(member)
    if (key === 'get' || key === 'has' || key === 'at') return (at: unknown) => metered(member.call(collection, at))
    count += sizeOf(collection) ?? 0
    return member.bind(collection)
  }

  try {
    work(values => metered(values) as ByField)
    return count
  } catch {
    return Infinity
  }
}
