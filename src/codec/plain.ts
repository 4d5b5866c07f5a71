/** Converts views to canonical plain data, so that they can be compared, printed and recorded. */
import { hasMethod, isObject } from '../core/base/objects'
import { copyBytes, isBytes } from './byte-values'
import { isDate, recordFrom } from './value'

/**
 * Converts a view to plain, sorted JSON, for example to compare it in a test.
 *
 * Maps with string keys become objects, other maps become arrays of pairs, and sets become arrays. Bytes and dates
 * stay. Native and replicated maps are both accepted.
 *
 * @example
 * ```ts
 * import { plainOf } from 'meldkit/laws'
 *
 * plainOf(new Map([['tags', new Set(['b', 'a'])]])) // => { tags: ['a', 'b'] }
 * ```
 */
export function plainOf(value: unknown): unknown {
  if (!isObject(value)) return value
  if (Array.isArray(value)) return value.map(plainOf)
  if (isBytes(value)) return copyBytes(value)
  if (isDate(value)) return value
  if (Symbol.iterator in value && 'size' in value && hasMethod(value, 'has')) {
    const items = value as Iterable<never>
    return hasMethod(value, 'get') ? ofEntries(items) : Array.from(items, plainOf).sort(byText)
  }
  return hasMethod(value, 'toJSON')
    ? plainOf((value as { toJSON(): unknown }).toJSON())
    : ofEntries(Object.entries(value))
}

/** Returns the same string for equal values. */
export function textOf(value: unknown): string {
  return JSON.stringify(plainOf(value)) ?? String(value)
}

function ofEntries(entries: Iterable<readonly [unknown, unknown]>): unknown {
  const pairs = Array.from(entries, ([key, item]) => [plainOf(key), plainOf(item)] as const)
  pairs.sort((a, b) => byText(a[0], b[0]))
  return pairs.every(([key]) => typeof key === 'string') ? recordFrom(pairs) : pairs
}

function byText(a: unknown, b: unknown): number {
  const textA = JSON.stringify(a) ?? ''
  const textB = JSON.stringify(b) ?? ''
  return textA < textB ? -1 : textA > textB ? 1 : 0
}
