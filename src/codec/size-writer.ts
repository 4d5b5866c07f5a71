/**
 * Writers that inspect a state without encoding it: they estimate its size, collect its ids, or detect pure removals.
 *
 * The size is that before compression. Text and values count their bytes, and everything else counts one byte, which is
 * much cheaper than encoding.
 */
import { withPrototype } from '../core/base/prototype'
import type { Writer } from './format'
import { utf8Length } from './value-writer'

export interface SizeWriter extends Writer {
  /** Returns the size so far, accurate to a few bytes per part. */
  size(): number
}

interface Fields {
  bytes: number
}

export function sizeWriter(): SizeWriter {
  return new SizeRecord(0) as unknown as SizeWriter
}

function countByte(this: unknown): void {
  ;(this as Fields).bytes++
}

function countValue(this: unknown, value: unknown): void {
  ;(this as Fields).bytes += sizeOfValue(value)
}

const methods: SizeWriter & ThisType<SizeWriter & Fields> = {
  anyOrder: true,
  uint: countByte,
  after: countByte,
  stamp: countByte,
  id: countByte,
  dot: countByte,
  value: countValue,
  optional: countValue,
  key: countValue,
  list(items, write) {
    this.bytes++
    items.forEach(write)
  },
  numbers(numbers) {
    this.bytes += numbers.length
  },
  text(of) {
    this.bytes += utf8Length(of)
  },
  gone: () => undefined,
  tuple: write => write(),
  beginList: countByte,
  beginTuple: () => undefined,
  end: () => undefined,
  dots(entries, _, write) {
    for (const entry of entries) {
      this.id(entry.id)
      if (entry.stamp >= 0) write(entry, this)
    }
  },
  size() {
    return this.bytes
  },
}

const SizeRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(public bytes: number) {}
  },
  methods,
)

/** Estimates the encoded size of a stored value, in bytes. */
export function sizeOfValue(of: unknown): number {
  if (typeof of === 'string') return 1 + utf8Length(of)
  if (typeof of !== 'object' || of === null) return 1
  if (Array.isArray(of)) return of.reduce((sum: number, item) => sum + sizeOfValue(item), 1)
  if (of instanceof Uint8Array) return 1 + of.length
  return Object.entries(of).reduce((sum, [name, item]) => sum + sizeOfValue(name) + sizeOfValue(item), 1)
}
