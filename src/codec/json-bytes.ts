/**
 * Represents bytes in JSON as `{ "$bytes": "AAEC" }`, and dates as `{ "$bytes": { "date": 0 } }`.
 *
 * Dates reuse the key, because reserving another one would change the meaning of stored data. An application's object
 * of the same shape is escaped with one more `$`. JSON without any bytes or dates is not escaped.
 */
import { isObject } from '../core/base/objects'
import { fromBase64Url, isBytes, jsonOfBytes } from './byte-values'
import { frozenDate, isDate, recordOf } from './value'

/** Matches the reserved key and its escaped forms. */
const mark = /^\$+bytes$/

/** Returns true if a value holds bytes or a date, which JSON lacks. */
export function holdsBytes(of: unknown): boolean {
  if (!isObject(of)) return false
  return Array.isArray(of) ? of.some(holdsBytes) : isBytes(of) || isDate(of) || Object.values(of).some(holdsBytes)
}

/** Returns true if a value holds a date. */
export function holdsDate(of: unknown): boolean {
  return isObject(of) && !isBytes(of) && (isDate(of) || Object.values(of).some(holdsDate))
}

/** Replaces bytes and dates with their JSON form. */
export function withoutBytes(of: unknown): unknown {
  if (isDate(of)) return { $bytes: { date: +of } }
  return isBytes(of) ? jsonOfBytes(of) : mapped(of, withoutBytes, key => `$${key}`)
}

/** The inverse of `withoutBytes`. Calls `fail` for an invalid `$bytes`. */
export function withBytes(json: unknown, fail: (got: unknown) => never): unknown {
  const of = json as { readonly $bytes?: unknown }
  return isMarked(json) && Object.hasOwn(of, '$bytes')
    ? (typeof of.$bytes === 'string' ? fromBase64Url(of.$bytes) : dateIn(Object(of.$bytes))) || fail(of.$bytes)
    : mapped(
        json,
        part => withBytes(part, fail),
        key => key.slice(1),
      )
}

function dateIn({ date: time, ...rest }: { readonly date?: number }): Date | undefined {
  const date = typeof time === 'number' && Object.keys(rest).length === 0 ? frozenDate(time) : undefined
  // Rejects a time that is fractional or out of range: `Date` would not preserve it.
  return date?.getTime() === time ? date : undefined
}

function mapped(of: unknown, map: (part: unknown) => unknown, rename: (key: string) => string): unknown {
  if (!isObject(of)) return of
  if (Array.isArray(of)) return of.map(map)
  const keys = Object.keys(of)
  return recordOf(isMarked(of) ? keys.map(rename) : keys, Object.values(of).map(map))
}

function isMarked(of: unknown): boolean {
  if (!isObject(of) || Array.isArray(of)) return false
  const keys = Object.keys(of)
  return keys.length === 1 && mark.test(keys[0] as string)
}
