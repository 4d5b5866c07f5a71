/**
 * How many bytes of memory an immutable value takes, about: what it shares with other values counts in full.
 *
 * Large parts are remembered by identity, as in `memo.ts`, so after a change only what is new is counted. Lists that
 * versions share only grow at their end: then the new items are added.
 */

/** The property of an object, whose other ones are computed from it, that is counted for it. */
export const heapPart: unique symbol = /* @__PURE__ */ Symbol('part')

interface Counted {
  /** Of a list, how many of its items were counted. */
  readonly length: number
  readonly bytes: number
}

const known = /* @__PURE__ */ new WeakMap<object, Counted>()
/** Smaller parts are counted again, which takes less time and memory than to remember them. */
const rememberedMin = 512
const listMin = 8

const objectBytes = 16
const slotBytes = 8
/** Most short texts are keys and names, with one byte for each letter. */
const shortText = 64

/** The bytes of a value in memory. A text of more than 64 letters counts two bytes for each. O(what is new). */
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
 * Whether it is a node of a persistent tree. Users' values and single writes are plain objects, also those of another
 * realm.
 */
export function hasClass(of: object): boolean {
  const prototype = Object.getPrototypeOf(of) as object | null
  return prototype !== null && Object.getPrototypeOf(prototype) !== null
}

/** Whether a property leads to a neighbour, or to what is counted elsewhere: the runs of sequences. */
export function isLink(name: string): boolean {
  return name === 'run' || name === 'parent' || name === 'jump'
}
