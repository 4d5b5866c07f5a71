/**
 * Measures and scans states, finds items too large for any message, and limits the memory of decoding.
 *
 * Maps, structs, texts and lists are split into fragments, so only an item that cannot be split can be too large.
 */

import {
  DecodeError,
  type DotWithStamp,
  type FreeHeap,
  type Limits,
  type Memory,
  type MemoryLimits,
  type Writer,
} from '../../../codec/format'
import { sizeWriter } from '../../../codec/size-writer'
import { explained, show } from '../../../core/base/error'
import { heapSize } from '../../../core/base/heap-size'
import { withPrototype } from '../../../core/base/objects'
import { type AnyChamp, champEntries, champSet, emptyChamp } from '../../../core/collections/champ'
import type { AnyCrdt, Schemas } from '../../../types/contract'
import { eachLeaf } from './leaf-fields'

/** The memory available for decoding a message. A larger message is refused before its memory is allocated. */
export interface Room {
  readonly bytes: number
  /** The name of the option that sets the limit, for error messages. */
  readonly option: string
}

/** Leaves the bound to `Limits.heap`. */
export const anyRoom: Room = { bytes: Infinity, option: '' }

interface Limited {
  readonly limits: Limits
  readonly room?: Room | undefined
  readonly schemas?: Schemas | undefined
}

/** The limits for one message. */
export function limitsOf({ limits, room, schemas }: Limited): MemoryLimits {
  if (room === undefined && schemas === undefined) return limits
  const { sizeMax, depthMax, stampMax } = limits
  return { sizeMax, depthMax, stampMax, schemas, memory: room && memoryIn(room, limits.heap) } as MemoryLimits
}

function memoryIn({ bytes, option }: Room, heap: FreeHeap | undefined): Memory {
  return new MemoryRecord(bytes, option, heap) as unknown as Memory
}

/** The heap is first checked once a message has taken this much, and then after each step. */
const uncheckedBytes = 4096
const heapStepBytes = 32 * 1024

interface Taken extends Room {
  readonly heap: FreeHeap | undefined
  taken: number
  checkAt: number
  name: string | undefined
}

function checkHeap({ heap, name }: Taken, bytes: number): void {
  if (heap?.fits(bytes) === false) refuseMemory(name, "fit into the server's free memory")
}

function refuseMemory(field: string | undefined, expected: string): never {
  throw new DecodeError('limit', 0, `${field === undefined ? 'the change' : show(field)} to ${expected}`, 'more')
}

const methods: Memory & ThisType<Taken> = {
  take(more) {
    this.taken += more
    if (this.taken > this.bytes) refuseMemory(this.name, `take at most ${this.bytes} bytes of memory (${this.option})`)
    if (this.taken < this.checkAt) return
    this.checkAt = this.taken + heapStepBytes
    // Checking, merging and saving a change may take as much again as decoding it.
    checkHeap(this, this.taken + more)
  },
  copy(bytes) {
    // A validator also runs on its own output.
    if (bytes > heapStepBytes && this.heap?.hasValidators) checkHeap(this, this.taken + 2 * bytes)
  },
  field(name) {
    this.name = name
  },
}

const MemoryRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly bytes: number,
      readonly option: string,
      readonly heap: FreeHeap | undefined,
      public taken = 0,
      public checkAt = uncheckedBytes,
      public name: string | undefined = undefined,
    ) {}
  },
  methods,
)

/** All releases accept messages of 16 MiB. This leaves room for headers. */
export const messageBytesDefault = 16 * 1024 * 1024 - 64 * 1024

export const noBytes: Uint8Array = /* @__PURE__ */ new Uint8Array(0)

/** The initial number of entries in each measured subset of a text or list. */
const entriesMax = 2500

/** Returns an error message if a change has an item that is too large to send. O(change). */
export function itemProblem(type: AnyCrdt, state: unknown, bytesMax = messageBytesDefault): string | undefined {
  if (bytesOf(type, state) <= bytesMax) return undefined
  let problem: string | undefined
  const check = (bytes: number, ...path: unknown[]): void => {
    if (bytes > bytesMax) problem ??= tooLarge(path.map(show).join(' in '), bytes, bytesMax)
  }
  eachLeaf(type, state, (of, leaf, name) => {
    if (problem || leaf === of.bottom) return
    if (!of.isKeyed) check(longestItem(of, leaf, bytesMax), name)
    else
      for (const [key, value] of champEntries(leaf as AnyChamp))
        check(bytesOf(of, champSet(emptyChamp(), key, value)), key, name)
  })
  return problem
}

/**
 * Returns the size of an unsplittable state. For an oversized text or list, returns the size of its first oversized
 * element, or 0.
 */
function longestItem(type: AnyCrdt, state: unknown, bytesMax: number): number {
  const cutting = type.cutting
  const whole = bytesOf(type, state)
  if (cutting === undefined || whole <= bytesMax) return whole
  for (let at: unknown, most = entriesMax; ; ) {
    const [subset, next] = cutting.next(state, at, most)
    const bytes = bytesOf(type, subset)
    if (bytes > bytesMax) {
      if (most === 1) return bytes
      most >>= 1
    } else if (next === undefined) return 0
    else at = next
  }
}

/** Returns the error message for an oversized item. */
export function tooLarge(what: string, bytes: number, bytesMax = messageBytesDefault): string {
  return explained(
    'too-large',
    `${what} has ${bytes} bytes, and other stores accept at most ${bytesMax} in one piece. Nothing was changed. ` +
      'Split it into several entries, or keep a large file elsewhere and store its URL.',
  )
}

/** Caches the last small state, because each change is measured twice. */
const last: { state: unknown; type: AnyCrdt | undefined; bytes: number } = {
  state: undefined,
  type: undefined,
  bytes: 0,
}
/** Larger states are cached weakly, so that the cache does not keep them in memory. */
const lastBytesMax = 1024
const long = /* @__PURE__ */ new WeakMap<object, { readonly type: AnyCrdt; readonly bytes: number }>()

/** Returns the approximate encoded size of a state, before compression. */
export function bytesOf(type: AnyCrdt, state: unknown): number {
  if (last.state === state && last.type === type) return last.bytes
  const known = long.get(state as object)
  if (known?.type === type) return known.bytes
  const writer = sizeWriter()
  type.write(writer, state)
  const bytes = writer.size()
  if (bytes <= lastBytesMax) {
    last.state = state
    last.type = type
    last.bytes = bytes
  } else if (typeof state === 'object' && state !== null) long.set(state, { type, bytes })
  return bytes
}

/**
 * Returns a writer that only walks a state. It calls `hooks`, and `visit` for each entry that has a dot (the id of a
 * write).
 */
export function scanningWriter(
  hooks: Partial<Writer>,
  visit: (entry: DotWithStamp, isStamped: boolean) => void,
): Writer {
  const dots: Writer['dots'] = (entries, isStamped, write) => {
    for (const entry of entries) {
      visit(entry, isStamped)
      // A tombstone has a negative timestamp and no value.
      if (entry.stamp >= 0) write(entry, writer)
    }
  }
  const writer: Writer = Object.assign(sizeWriter(), hooks, { dots })
  return writer
}

/** A peer decodes this many entries, or this much memory, in about 15 ms. */
const longEntries = 10_000
const memoryMax = 2 * 1024 * 1024

/** Returns true if a state should travel in fragments. O(state) once. */
export function isLong(type: AnyCrdt, state: unknown): boolean {
  return isLarge(type, state, longEntries) || heapSize(state) > memoryMax
}

/** Returns true if a state has more than `most` entries, counting maps, texts and lists. */
export function isLarge(type: AnyCrdt, state: unknown, most: number): boolean {
  let entries = 0
  eachLeaf(type, state, (of, leaf) => {
    entries += of.isKeyed ? (leaf as AnyChamp).size : (of.cutting?.size(leaf) ?? 0)
  })
  return entries > most
}
