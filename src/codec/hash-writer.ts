/**
 * A `Writer` that computes a hash instead of bytes, for fork detection (`replica/chain.ts`). It also collects
 * tombstones.
 *
 * It receives the same calls as the other writers, so equal states have equal hashes on every platform.
 */

import { type CausalContext, type CollectedDots, collectDot, contextOfDots } from '../clocks/causal-context'
import { withPrototype } from '../core/base/objects'
import { mix } from '../core/collections/key'
import { isBytes } from './byte-values'
import { type Ahead, goneStamp, type Writer } from './format'

export interface HashWriter extends Writer, Ahead {
  /** Returns the hash as a 42-bit integer. */
  hash(): number
  /** Returns the full 64-bit hash in two halves. */
  lanes(): { readonly low: number; readonly high: number }
}

/** The state of a writer. Its methods are on a prototype, because every change creates a writer. */
interface Lanes {
  low: number
  high: number
  removed: CollectedDots
}

/** Makes a writer that starts from an earlier hash. */
export function hashWriter(start: number): HashWriter {
  return new LanesRecord(start | 0, (start / 0x100000000) | 0) as unknown as HashWriter
}

/** Hashes a change: its predecessor's hash, its last dot (write id), its timestamp and its delta. */
export function hashChange<S>(
  type: { write(writer: Writer, state: S): void },
  before: number,
  counter: number,
  stamp: number,
  state: S,
): HashWriter {
  const writer = hashWriter(before)
  writer.uint(counter)
  writer.uint(stamp)
  type.write(writer, state)
  return writer
}

/** Returns the dots of a state's tombstones: removals whose writes have not arrived yet. O(state). */
export function aheadIn<S>(type: { write(writer: Writer, state: S): void }, state: S): CausalContext {
  const writer = hashWriter(0)
  type.write(writer, state)
  return writer.ahead()
}

const methods: HashWriter & ThisType<HashWriter & Lanes> = {
  anyOrder: true,
  uint(n) {
    word(this, n)
    if (n > 0xffffffff) word(this, n / 0x100000000)
  },
  after(_, n) {
    this.uint(n)
  },
  stamp(n) {
    this.uint(n)
  },
  id(of) {
    text(this, of)
  },
  dot(id, counter, gone) {
    text(this, id)
    this.uint(counter)
    if (!gone) return
    word(this, -1)
    this.removed = collectDot(this.removed, id, counter)
  },
  value(of) {
    if (typeof of === 'string') text(this, of)
    else if (Number.isSafeInteger(of)) {
      word(this, -3)
      word(this, of as number)
      word(this, Math.floor((of as number) / 0x100000000))
    } else if (isBytes(of)) {
      word(this, -5)
      word(this, of.length)
      for (let i = 0; i < of.length; i++) word(this, of[i] as number)
    } else {
      // Stored values have sorted keys, so their JSON is canonical. The tag distinguishes it from a string.
      word(this, -2)
      text(this, JSON.stringify(of))
    }
  },
  optional(of) {
    if (of === undefined) word(this, -4)
    else this.value(of)
  },
  key(of) {
    this.value(of)
  },
  list(items, write) {
    word(this, items.length)
    items.forEach(write)
  },
  numbers(numbers) {
    word(this, numbers.length)
    for (const n of numbers) this.uint(n)
  },
  text(of) {
    text(this, of)
  },
  gone(id, from, to) {
    this.removed = collectDot(this.removed, id, from, to)
  },
  tuple: write => write(),
  beginList(length) {
    word(this, length)
  },
  beginTuple: () => undefined,
  end: () => undefined,
  dots(entries, stamped, write) {
    word(this, entries.length)
    for (const entry of entries) {
      const isGone = entry.stamp === goneStamp
      this.dot(entry.id, entry.counter, isGone)
      if (isGone) continue
      if (stamped) this.uint(entry.stamp)
      write(entry, this)
    }
  },
  ahead() {
    return contextOfDots(this.removed)
  },
  hash() {
    return (mix(this.high) & 0x3ff) * 0x100000000 + (mix(this.low) >>> 0)
  },
  lanes() {
    return { low: mix(this.low) >>> 0, high: mix(this.high) >>> 0 }
  },
}

const LanesRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      public low: number,
      public high: number,
      public removed: CollectedDots = undefined,
    ) {}
  },
  methods,
)

/** The two 32-bit accumulators of cyrb53 (bryc, public domain): one multiplication each for 32 bits of input. */
function word(lanes: Lanes, bits: number): void {
  lanes.low = Math.imul(lanes.low ^ bits, 0x9e3779b1) ^ (lanes.low >>> 15)
  lanes.high = Math.imul(lanes.high ^ bits, 0x5f356495) ^ (lanes.high >>> 13)
}

function text(lanes: Lanes, of: string): void {
  word(lanes, of.length)
  for (let i = 0; i < of.length; i++) word(lanes, of.charCodeAt(i))
}

/** Returns the hash of a state's encoding, without producing its bytes. */
export function hashOfState<State>(type: { write(writer: Writer, state: State): void }, state: State): number {
  const writer = hashWriter(0)
  type.write(writer, state)
  return writer.hash()
}
