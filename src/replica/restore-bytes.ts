/**
 * Restores the bytes that `JSON.stringify` wrote as objects, so that `reconcile` can import exported JSON.
 */
import { fromBase64Url } from '../codec/base64url'
import { bytesLookalikes, isPlainObject, valueDepthMax, valueSizeMax } from '../codec/value'

type Fields = Readonly<Record<string, unknown>>

/**
 * Replaces `{ $bytes }` and `{ type: 'Buffer', data }` with bytes, at any depth. Unchanged parts keep their identity.
 *
 * Such an object stays an object if it was read from a replica, or if `now` holds one at the same path.
 */
export function restoreBytes(next: unknown, now?: unknown): unknown {
  if (typeof next !== 'object') return next
  // Cycles and oversized values end the search. `checkValue` rejects them afterwards.
  let left = valueSizeMax
  const visit = (value: unknown, known: unknown, depth: number): unknown => {
    const isArray = Array.isArray(value)
    if (depth > valueDepthMax) left = -1
    if (value === known || !(isArray || isPlainObject(value)) || left-- < 0) return value
    const isStored = bytesLookalikes.has(value as object) || bytesLookalikes.has(known as object)
    const bytes = isArray || isStored ? undefined : bytesOf(value as Fields)
    if (bytes !== undefined) return bytes
    let copy: object | undefined
    for (const key of isArray ? value.keys() : Object.keys(value as Fields)) {
      const part = (value as Fields)[key]
      const restored = typeof part === 'object' ? visit(part, (known as Fields | undefined)?.[key], depth + 1) : part
      if (Object.is(restored, part)) continue
      // The copy has each key as its own property, so assigning `__proto__` is safe.
      copy ??= isArray ? [...value] : { ...(value as Fields) }
      ;(copy as Record<string, unknown>)[key] = restored
    }
    return copy ?? value
  }
  return visit(next, now, 0)
}

function bytesOf(record: Fields): Uint8Array | undefined {
  const { $bytes, type, data } = record
  if (typeof $bytes === 'string' && Object.keys(record).length === 1) return fromBase64Url($bytes)
  const isBuffer = type === 'Buffer' && Array.isArray(data) && Object.keys(record).length === 2
  return isBuffer && data.every(byte => typeof byte === 'number' && byte === (byte & 255))
    ? Uint8Array.from(data)
    : undefined
}
