/** Converts views to canonical plain data, so that they can be compared, printed and recorded. */
import { copyBytes, isBytes } from './byte-values'
import { isDate } from './date-values'
import { recordOf } from './value'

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
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(plainOf)
  if (isBytes(value)) return copyBytes(value)
  if (isDate(value)) return value
  if (isMap(value)) return ofEntries(Array.from(value, ([key, item]) => [plainOf(key), plainOf(item)] as const))
  if (isSet(value)) return Array.from(value, plainOf).sort(byText)
  if ('toJSON' in value && typeof value.toJSON === 'function') return plainOf(value.toJSON())
  return ofEntries(Object.entries(value).map(([key, item]) => [key, plainOf(item)] as const))
}

/** Returns the same string for equal values. */
export function textOf(value: unknown): string {
  return JSON.stringify(plainOf(value)) ?? String(value)
}

function ofEntries(entries: readonly (readonly [unknown, unknown])[]): unknown {
  const sorted = [...entries].sort((a, b) => byText(a[0], b[0]))
  if (!sorted.every(([key]) => typeof key === 'string')) return sorted
  return recordOf(
    sorted.map(([key]) => key as string),
    sorted.map(([, item]) => item),
  )
}

function byText(a: unknown, b: unknown): number {
  const textA = JSON.stringify(a) ?? ''
  const textB = JSON.stringify(b) ?? ''
  return textA < textB ? -1 : textA > textB ? 1 : 0
}

// Views of maps and sets are not instances of Map and Set, so they are recognized by their methods.
function isMap(value: object): value is ReadonlyMap<unknown, unknown> {
  return isSet(value) && 'get' in value && typeof value.get === 'function'
}

function isSet(value: object): value is ReadonlySet<unknown> {
  return Symbol.iterator in value && 'size' in value && 'has' in value && typeof value.has === 'function'
}
