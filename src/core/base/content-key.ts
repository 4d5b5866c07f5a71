/**
 * Identifies and orders values of any type by their content, so that replicas agree on two values under one version.
 *
 * A value and its copy must have the same key, also after JSON. So the key ignores classes, the order of properties and
 * properties that are undefined, and uses `toJSON` where there is one.
 */

import { hasMethod, isObject } from './objects'

/** Returns a text that is the same for values with the same content. O(size of the value), plus sorting. */
export function contentKey(original: unknown, parents: readonly unknown[] = []): string {
  if (parents.includes(original)) return `^${parents.indexOf(original)}`
  // Bytes, maps and sets are compared by their items, even if they have a `toJSON`.
  const hasJson = isObject(original) && !(Symbol.iterator in original) && hasMethod(original, 'toJSON')
  const value = hasJson ? (original as { toJSON(): unknown }).toJSON() : original
  if (typeof value === 'string') return JSON.stringify(value)
  if (!isObject(value)) return typeof value === 'bigint' ? `${value}n` : String(value)
  if (ArrayBuffer.isView(value)) return `<${new Uint8Array(value.buffer, value.byteOffset, value.byteLength)}>`
  const path = [...parents, original]
  const keyOf = (part: unknown): string => contentKey(part, path)
  const kind = Object.prototype.toString.call(value)
  if (kind === '[object ArrayBuffer]') return keyOf(new Uint8Array(value as ArrayBuffer))
  if (Symbol.iterator in value) {
    const items = Array.from(value as Iterable<unknown>, keyOf)
    // The order of a map or set depends on how it was built.
    return hasMethod(value, 'has') ? `(${items.sort()})` : `[${items}]`
  }
  const fields = Object.entries(value).flatMap(([name, part]) =>
    part === undefined ? [] : `${keyOf(name)}:${keyOf(part)}`,
  )
  // A regular expression or an error shows its content only as text.
  return `${kind === '[object Object]' ? '' : keyOf(String(value))}{${fields.sort()}}`
}
