/**
 * Splits a large state into fragments and assembles them. Each fragment is encoded or decoded in a few milliseconds.
 *
 * The head carries the causal context, and each fragment some entries. Fragments may arrive twice and in any order.
 */

import { type CausalContext, emptyContext, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { type ByteWriter, quickWriter } from '../../../codec/byte-writer'
import { seal, unseal } from '../../../codec/envelope'
import { DecodeError, type Limits, type MemoryLimits, sizeMaxDefault } from '../../../codec/format'
import { heapSize } from '../../../core/base/heap-size'
import { memoByIdentity } from '../../../core/base/memo'
import type { AnyChamp } from '../../../core/collections/champ'
import { champSlice } from '../../../core/collections/champ-join'
import { decode, encode } from '../../../replica/encode'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt, State } from '../../../types/contract'
import { namedForm } from '../../../types/named-fields'
import { fingerprintOf, shapeOf } from '../../../types/shape'
import { bytesOf, noBytes } from '../core/item-size'
import { leafFieldsOf, withLeafField } from '../core/leaf-fields'
import type { Estimate, MessageOf } from '../core/sync-message'
import type { Assembly, Fragment, Fragments, PartialFragment } from '../core/transfer-state'
import { shareMeter } from './estimate'

// The bytes of a long fragment are split into chunks, so that a single large value does not block other messages.
//
// The first chunk is sent alone, because the connection replaces it with the whole fragment for earlier releases. The
// rest follow when the peer reports progress. Chunks are used on reliable connections only.

export type Chunk = MessageOf<'part'> & Estimate

export function chunkOf(fragment: Fragment, from: number, chunkBytes: number): Chunk {
  const { bytes } = fragment
  // With many writers the head is as long as a chunk, so only the first chunk has it.
  const head = from === 0 ? fragment.head : undefined
  return {
    ...fragment,
    kind: 'part',
    head,
    from,
    size: bytes.length,
    bytes: bytes.subarray(from, from + chunkBytes),
    whole: bytes,
    bytesAfter: (fragment.bytesAfter ?? 0) + Math.max(0, bytes.length - from - chunkBytes),
  }
}

/**
 * Appends a chunk, or ignores it if it is out of order. Allocates at most twice the bytes received.
 *
 * @throws DecodeError when the whole would be too large.
 */
export function withChunk(known: PartialFragment | undefined, chunk: Chunk, limits: MemoryLimits): PartialFragment {
  const { number, size, from, bytes } = chunk
  const sizeMax = limits.sizeMax ?? sizeMaxDefault
  if (size > sizeMax) throw new DecodeError('limit', 0, `at most ${sizeMax} bytes`, size)
  limits.memory?.take(size)
  const before = known?.number === number && known.size === size ? known : { number, size, had: 0, bytes: noBytes }
  const had = from + bytes.length
  if (from !== before.had || bytes.length === 0 || had > size) return before
  let room = before.bytes
  if (had > room.length) {
    room = new Uint8Array(Math.min(size, Math.max(had, 2 * room.length)))
    room.set(before.bytes)
  }
  room.set(bytes, from)
  return { number, size, had, bytes: room }
}

/** The size limit of a fragment, unless a single entry is larger. */
const bytesMax = 64 * 1024
/** About 3 ms of work. Smaller fragments compress worse, and take a third more bytes than the unsplit state. */
const entriesMax = 2500
const entriesFirst = 200
/** A text or list with at most this many entries is not split, because it compresses better whole. */
const wholeMax = 500
/** A sequence that splits poorly (`isTangled`) stays whole up to this size. A message holds 16 MiB. */
const tangledBytesMax = 14 * 1024 * 1024
/** The maximum number of fragments in one transfer. */
const fragmentsMax = 0x10000

export function fragmentsOf<T extends AnyCrdt>(type: T, version: Delta<T>): Fragments<T> {
  return { type, version, leaf: 0, entry: 0, within: undefined, entries: entriesFirst, bytes: 0, share: 0 }
}

const meterIn = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity(({ state }: Delta<AnyCrdt>) => shareMeter(type, state)),
)

/** Estimates the bytes of the remaining fragments. Deleted text has no share, so that may be 0 for a while. */
export function bytesLeft({ bytes, share }: Fragments<AnyCrdt>): number {
  return share === 0 ? bytes : Math.max(1, Math.round(bytes / share - bytes))
}

/** Encodes a version's causal context, without its state. */
export function encodeHead<T extends AnyCrdt>(type: T, version: Delta<T>): Uint8Array {
  return encode(type, deltaOf<T>({ ...version, state: type.bottom as State<T> }))
}

/** Returns the next fragment, and the cursor after it unless it was the last. O(fragment). */
export function nextFragment<T extends AnyCrdt>(
  fragments: Fragments<T>,
): readonly [bytes: Uint8Array, rest: Fragments<T> | undefined] {
  const { type, entries } = fragments
  const { subset, rest } = cut(fragments)
  const resized = (cursor: Fragments<T>, count: number) => ({ ...cursor, entries: Math.max(1, Math.floor(count)) })
  // Shrink a far too large subset without encoding it. A character takes two bytes of memory, and an entry more.
  const size = entries === 1 ? 0 : heapSize(subset)
  if (size > 16 * bytesMax) return nextFragment(resized(fragments, (4 * entries * bytesMax) / size))
  const bytes = encodeState(type, subset)
  // Aim at half the limit, so that most fragments are encoded only once.
  const fitting = (entries * bytesMax) / (2 * bytes.length)
  if (bytes.length > bytesMax && entries > 1) return nextFragment(resized(fragments, fitting))
  if (rest === undefined) return [bytes, undefined]
  const share = rest.share + meterIn(type)(rest.version)(subset)
  return [
    bytes,
    resized({ ...rest, bytes: rest.bytes + bytes.length, share }, Math.min(entriesMax, 2 * entries, fitting)),
  ]
}

/**
 * Returns a state with only the next entries, and the position after them. An unsplittable field counts as one entry.
 */
function cut<T extends AnyCrdt>(
  cursor: Fragments<T>,
): { readonly subset: unknown; readonly rest: Fragments<T> | undefined } {
  const { type, version } = cursor
  const leaves = leafFieldsOf(type, version.state)
  let subset: unknown = type.bottom
  let { leaf, entry, within, entries: left } = cursor
  while (leaf < leaves.length && left > 0) {
    const here = leaves[leaf] as (typeof leaves)[number]
    const { type: of, get } = here
    const whole = get(version.state)
    const cutting = of.cutting
    if (of.isKeyed) {
      const upTo = Math.min(entry + left, (whole as AnyChamp).size)
      if (upTo > entry) subset = withLeafField(subset, here, champSlice(whole as AnyChamp, entry, upTo))
      left -= upTo - entry
      entry = upTo
      if (entry < (whole as AnyChamp).size) break
    } else if (
      cutting !== undefined &&
      cutting.size(whole) > wholeMax &&
      !(cutting.isTangled(whole) && bytesOf(of, whole) <= tangledBytesMax)
    ) {
      const [some, next] = cutting.next(whole, within, left)
      subset = withLeafField(subset, here, some)
      within = next
      left = 0
      if (within !== undefined) break
    } else {
      subset = withLeafField(subset, here, whole)
      if (whole !== of.bottom) left--
    }
    leaf++
    entry = 0
  }
  return { subset, rest: leaf < leaves.length ? { ...cursor, leaf, entry, within } : undefined }
}

/** Wraps the written bytes in an envelope with the type's fingerprint and a checksum. */
export function sealFor(type: AnyCrdt, writer: ByteWriter): Uint8Array {
  return seal(writer.done(), fingerprintOf(type), writer.version())
}

export function unsealFor<Body>(
  type: AnyCrdt,
  bytes: Uint8Array,
  limits: Limits,
  read: Parameters<typeof unseal<Body>>[4],
): Body {
  return unseal(bytes, fingerprintOf(type), shapeOf(type), limits, read)
}

/** Encodes a state without its causal context, which the head carries. */
export function encodeState(type: AnyCrdt, state: unknown): Uint8Array {
  const writer = quickWriter()
  type.write(writer, state)
  if (writer.needsForm) return encodeState(namedForm(type), state)
  return sealFor(type, writer)
}

/**
 * Decodes the result of `encodeState`. Also returns the dots (change ids) that it removes but that `seen` lacks. Throws
 * like `decode`.
 */
export function decodeState<T extends AnyCrdt>(
  type: T,
  bytes: Uint8Array,
  seen: CausalContext,
  limits: Limits = {},
): { readonly state: State<T>; readonly ahead: CausalContext } {
  return unsealFor(type, bytes, limits, reader => {
    reader.expect(seen, false)
    const state = type.read(reader) as State<T>
    return { state, ahead: reader.ahead() }
  })
}

/** Starts an assembly from its head. Throws like `decode`. */
export function assemblyOf<T extends AnyCrdt>(type: T, head: Uint8Array, limits: Limits = {}): Assembly<T> {
  return { type, version: decode(type, head, limits), have: new Set(), count: undefined }
}

/**
 * Adds a fragment, numbered from 0. Returns the same assembly for a duplicate. O(fragment).
 *
 * @throws DecodeError as `decode`, and nothing was applied.
 */
export function withFragment<T extends AnyCrdt>(
  assembly: Assembly<T>,
  number: number,
  isLast: boolean,
  bytes: Uint8Array,
  limits: Limits = {},
): Assembly<T> {
  if (assembly.have.has(number)) return assembly
  if (!(number < fragmentsMax)) throw new DecodeError('limit', 0, `at most ${fragmentsMax} fragments`, number)
  const { type, version } = assembly
  const { seen } = version
  const { state: subset, ahead } = decodeState(type, bytes, seen, limits)
  // Fragments hold different keys. With empty contexts, the join is a union that removes nothing.
  const state = type.join(version.state, subset, emptyContext(), emptyContext(), null) as State<T>
  const removed = subtractContexts(joinContexts(version.ahead, ahead), seen)
  return {
    type,
    version: deltaOf<T>({ ...version, ahead: removed, state }),
    have: new Set(assembly.have).add(number),
    count: isLast ? number + 1 : assembly.count,
  }
}

/** Returns the number of fragments before the first missing one. */
export function fragmentsHad({ have }: Assembly<AnyCrdt>): number {
  let count = 0
  while (have.has(count)) count++
  return count
}

/** Returns the version once all fragments have arrived. */
export function assembled<T extends AnyCrdt>(assembly: Assembly<T>): Delta<T> | undefined {
  return fragmentsHad(assembly) === assembly.count ? assembly.version : undefined
}
