/**
 * Estimates the memory of an immutable value. Parts that it shares with other values count in full.
 *
 * The sizes of large parts are cached by identity, so after a change only new parts are visited. Arrays that versions
 * share only grow at their end, so their cached size is extended.
 */

/** If an instance has this property, only its value is measured. The other properties are derived from it. */
export const heapPart: unique symbol = /* @__PURE__ */ Symbol('part')

interface Counted {
  /** For an array, the number of items that were counted. */
  readonly length: number
  readonly bytes: number
}

const known = /* @__PURE__ */ new WeakMap<object, Counted>()
/** Measuring smaller parts again is cheaper than caching them. */
const rememberedMin = 512
const listMin = 8

const objectBytes = 16
const slotBytes = 8
/** Short strings are mostly keys and names, with one byte per character. Longer ones count two. */
const shortText = 64

/** Returns the estimated bytes. O(uncached parts). */
export function heapSize(of: unknown): number {
  if (typeof of === 'string') return objectBytes + of.length * (of.length > shortText ? 2 : 1)
  if (typeof of !== 'object' || of === null) return 0
  if (ArrayBuffer.isView(of)) return objectBytes + of.byteLength
  return Array.isArray(of) ? sizeOfList(of) : sizeOfObject(of as Fields)
}

type Fields = Readonly<Record<string | typeof heapPart, unknown>>

function sizeOfList(of: readonly unknown[]): number {
  const { length } = of
  const before = length < listMin ? undefined : known.get(of)
  let bytes = before?.bytes ?? 2 * objectBytes
  const from = before?.length ?? 0
  for (let i = from; i < length; i++) bytes += slotBytes + heapSize(of[i])
  if (length >= listMin && from < length && bytes >= rememberedMin) known.set(of, { length, bytes })
  return bytes
}

function sizeOfObject(of: Fields): number {
  const isNode = hasClass(of)
  const before = isNode ? known.get(of) : undefined
  if (before !== undefined) return before.bytes
  if (isNode && heapPart in of) return heapSize(of[heapPart])
  let bytes = objectBytes
  for (const name in of) {
    bytes += slotBytes
    if (!isNode || !isLink(name)) bytes += heapSize(of[name])
  }
  if (isNode && bytes >= rememberedMin) known.set(of, { length: 0, bytes })
  return bytes
}

/**
 * Returns true for a class instance, such as a tree node, and false for a plain object of any realm.
 */
export function hasClass(of: object): boolean {
  const prototype = Object.getPrototypeOf(of) as object | null
  return prototype !== null && Object.getPrototypeOf(prototype) !== null
}

/** Returns true for the properties of a sequence that point to a neighbor or to data that is counted elsewhere. */
export function isLink(name: string): boolean {
  return name === 'run' || name === 'parent' || name === 'jump'
}
