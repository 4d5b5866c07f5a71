/**
 * Writes nothing but how much would be written, before anything is packed: what a change is measured by.
 *
 * Text and values count with their bytes, everything else with one byte, so it costs a fraction of writing.
 */
import { withPrototype } from '../core/base/prototype'
import type { Writer } from './format'
import { utf8Length } from './value-writer'

/** A writer of sizes. */
export interface SizeWriter extends Writer {
  /** The bytes so far, to within some bytes for each part. */
  size(): number
}

interface Fields {
  bytes: number
}

/** Makes a writer that has counted nothing. */
export function sizeWriter(): SizeWriter {
  return new SizeRecord(0) as unknown as SizeWriter
}

const methods: SizeWriter & ThisType<SizeWriter & Fields> = {
  anyOrder: true,
  uint() {
    this.bytes++
  },
  after() {
    this.bytes++
  },
  stamp() {
    this.bytes++
  },
  id() {
    this.bytes++
  },
  dot() {
    this.bytes++
  },
  value(of) {
    this.bytes += sizeOfValue(of)
  },
  optional(of) {
    this.bytes += sizeOfValue(of)
  },
  key(of) {
    this.bytes += sizeOfValue(of)
  },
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
  beginList() {
    this.bytes++
  },
  beginTuple: () => undefined,
  end: () => undefined,
  dots(entries, _, write) {
    for (const entry of entries) {
      this.bytes++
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

/** The bytes of a canonical value, about. */
export function sizeOfValue(of: unknown): number {
  if (typeof of === 'string') return 1 + utf8Length(of)
  if (typeof of !== 'object' || of === null) return 1
  if (Array.isArray(of)) return of.reduce((sum: number, item) => sum + sizeOfValue(item), 1)
  if (of instanceof Uint8Array) return 1 + of.length
  return Object.entries(of).reduce((sum, [name, item]) => sum + sizeOfValue(name) + sizeOfValue(item), 1)
}
