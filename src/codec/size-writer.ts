/**
 * Writers that inspect a state without encoding it: they estimate its size, collect its ids, or detect pure removals.
 *
 * The size is that before compression. Text and values count their bytes, and everything else counts one byte, which is
 * much cheaper than encoding.
 */

import type { ReplicaId } from '../clocks/replica-id'
import { withPrototype } from '../core/base/objects'
import { isBytes } from './byte-values'
import type { Writer } from './format'
import { utf8Length } from './utf8'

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
  if (isBytes(of)) return 1 + of.length
  return Object.entries(of).reduce((sum, [name, item]) => sum + sizeOfValue(name) + sizeOfValue(item), 1)
}

/** Adds the writers that a state names to `ids`, and returns that. Keys such as `3@alice` count too. */
export function addWriters<State>(
  ids: Set<ReplicaId>,
  type: { write(writer: Writer, state: State): void },
  state: State,
): Set<ReplicaId> {
  const add = (id: ReplicaId): void => void ids.add(id)
  const skip = (): void => undefined
  const collector: Writer = Object.assign(sizeWriter(), {
    id: add,
    dot: add,
    gone: add,
    text: skip,
    value: skip,
    optional: skip,
    numbers: skip,
    key(of: unknown) {
      if (typeof of === 'string' && of.includes('@')) ids.add(of.slice(of.indexOf('@') + 1) as ReplicaId)
    },
  })
  type.write(collector, state)
  return ids
}

/** The number that a tree writes for a move to the trash. */
const trash = 1

/**
 * Returns true if a delta certainly only removes data. A store that is full still accepts those.
 *
 * Removals are tombstones, deleted elements, and writes without content: a delete in an `lwwMap`, `false` in a
 * `removeWinsSet`, or a move to a tree's trash.
 */
export function removesOnly(write: (writer: Writer) => void): boolean {
  let adds = false
  /** Undefined outside a live entry. Inside one, true once it has written any payload. */
  let hasPayload: boolean | undefined
  const notePayload = (isRemoval: boolean): void => {
    if (!isRemoval || hasPayload === undefined) adds = true
    hasPayload = true
  }
  const writer: Writer = Object.assign(sizeWriter(), {
    value: (of: unknown) => notePayload(of === false),
    optional: (of: unknown) => notePayload(of === undefined),
    text: (of: string) => {
      if (of.length > 0) adds = true
    },
    uint: (of: number) => {
      if (hasPayload !== undefined) notePayload(hasPayload || of === trash)
    },
    // A sequence that inserts elements starts with a list of their writers. A struct lists its fields as pairs.
    list: <Item>(items: readonly Item[], each: (item: Item, index: number) => void) => {
      if (items.length > 0 && !Array.isArray(items[0])) adds = true
      else items.forEach(each)
    },
    dot: () => {
      adds = true
    },
    dots<Entry extends { readonly stamp: number }>(
      entries: readonly Entry[],
      _: boolean,
      each: (entry: Entry, to: Writer) => void,
    ) {
      for (const entry of entries) {
        if (entry.stamp < 0) continue
        const outer = hasPayload
        hasPayload = false
        each(entry, writer)
        if (!hasPayload) adds = true
        hasPayload = outer
      }
    },
  })
  write(writer)
  return !adds
}
