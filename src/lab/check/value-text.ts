/** Canonical text of values. */

import { isBytes, jsonOfBytes } from '../../codec/byte-values'
import { isDate } from '../../codec/date-values'
import { isObject } from './collections'

/** Returns JSON that is equal only for equal values, whatever the order of their keys. Also accepts `undefined`. */
export function valueText(value: unknown): string {
  return JSON.stringify(sorted(value)) ?? String(value)
}

export function sameValue(a: unknown, b: unknown): boolean {
  return a === b || (typeof a === 'object' && typeof b === 'object' && valueText(a) === valueText(b))
}

function sorted(value: unknown): unknown {
  if (!isObject(value)) return value
  if (Array.isArray(value)) return value.map(sorted)
  if (isBytes(value)) return jsonOfBytes(value)
  // A date becomes a string, as in a serialized history.
  if (isDate(value)) return value
  // A list of pairs: a record would put keys that look like numbers first and could not hold `__proto__`.
  const pairs = Object.keys(value)
    .sort()
    .map(key => [key, sorted(value[key])])
  return { record: pairs }
}
