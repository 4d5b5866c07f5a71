/**
 * A stream of deltas over one connection: each as few bytes, because both ends remember what went before.
 *
 * Both ends hold a {@link DeltaStream}, a value, which each delta that is sent or received leads to the next of. Ids are named
 * once; the next change of a writer says only how many dots it takes and what it does, since its place in the chain of
 * that writer follows. Left out: loss and order, which the connection has to keep, and checksums, which it has as well.
 */

import type { ReplicaId } from '../core/clock/replica-id'
import { countReplicas, emptyReplicaMap, getOf, type ReplicaMap, setOf } from '../core/clock/replica-map'
import { byteReader } from '../core/codec/byte-reader'
import { byteWriter } from '../core/codec/byte-writer'
import { DecodeError } from '../core/codec/decode-error'
import { type Limits, sizeMaxDefault } from '../core/codec/format'
import type { AnyCrdt } from '../types/contract'
import { fingerprintOf } from '../types/shape'
import type { Mark } from './chain'
import { readDelta, refuseCarried, writeDelta } from './encode'
import { type NextChange, nextChangeOf, readNextChange, writeNextChange } from './next-change'
import type { Delta } from './replica'

/** What both ends of a stream remember: a value. */
export interface DeltaStream {
  /** The ids named so far, by first use. */
  readonly ids: readonly ReplicaId[]
  /** The newest change of each writer that went through. */
  readonly marks: ReplicaMap<Mark>
  /** Whether the first message, which says of what type the deltas are, is still to come. */
  readonly isOpen: boolean
  /** Room to write in; what it holds means nothing. */
  readonly buffer: Uint8Array | undefined
}

const magic = 0x53
const streamVersion = 1

/**
 * The start of a stream, for either end.
 *
 * @example
 * ```ts
 * import { change, decodeNext, deltaStream, encodeNext, merge, replica, text, view } from 'meldkit'
 *
 * const Note = text()
 * let [alice, bob] = [replica(Note, 'alice'), replica(Note, 'bob')]
 * let [out, into] = [deltaStream(), deltaStream()]
 * for (const letter of 'tea') {
 *   const [next, delta] = change(Note, alice, note => note.insert(note.length, letter))
 *   const [bytes, sent] = encodeNext(Note, out, delta)
 *   const [received, read] = decodeNext(Note, into, bytes)
 *   bob = merge(Note, bob, received)
 *   alice = next
 *   out = sent
 *   into = read
 * }
 * view(Note, bob) // => 'tea'
 * ```
 */
export function deltaStream(): DeltaStream {
  return { ids: [], marks: emptyReplicaMap(), isOpen: false, buffer: undefined }
}

/**
 * The bytes of a delta as the next message of a stream, and the stream after it. The first has the header of the type.
 *
 * The next change of a writer that went through before costs a byte or two besides what it does. Cost: O(delta).
 */
export function encodeNext<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  delta: Delta<T>,
): readonly [bytes: Uint8Array, next: DeltaStream] {
  const writer = byteWriter(stream.ids, stream.buffer)
  if (!stream.isOpen) {
    writer.uint(magic)
    writer.uint(streamVersion)
    writer.uint(fingerprintOf(type))
  }
  const next = nextOf(type, stream, delta)
  if (next === undefined) {
    writer.uint(0)
    writeDelta(type, writer, delta)
  } else {
    writer.uint(stream.ids.indexOf(next.id) + 1)
    writeNextChange(type, writer, next, delta.state)
  }
  refuseCarried(writer)
  return [writer.copy(), after(stream, writer.ids(), delta, writer.buffer())]
}

/** Whether a delta is the next change of a writer of the stream, so that the other end can tell its header. */
function nextOf(type: AnyCrdt, stream: DeltaStream, delta: Delta<AnyCrdt>): NextChange | undefined {
  const known = countReplicas(delta.seen) === 1 && getOf(stream.marks, delta.seen.ids[0] as ReplicaId)
  const next = known ? nextChangeOf(type, delta) : undefined
  if (!known || next === undefined) return undefined
  return next.before.counter === known.counter && next.before.hash === known.hash ? next : undefined
}

function after(
  stream: DeltaStream,
  ids: readonly ReplicaId[],
  { chains }: Delta<AnyCrdt>,
  buffer: Uint8Array | undefined,
): DeltaStream {
  let { marks } = stream
  chains.ids.forEach((id, i) => {
    const last = chains.values[i]?.at(-1)
    if (last !== undefined && last.counter > (getOf(marks, id)?.counter ?? 0)) marks = setOf(marks, id, last)
  })
  return { ids, marks, isOpen: true, buffer }
}

/**
 * The delta of the next message of a stream, and the stream after it.
 *
 * @param limits what to refuse beyond malformed input, see {@link Limits}.
 * @throws DecodeError as `decode`, without checksums; the stream is as it was, and the connection should be opened anew.
 */
export function decodeNext<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  bytes: Uint8Array,
  limits: Limits = {},
): readonly [delta: Delta<T>, next: DeltaStream] {
  if (!(bytes instanceof Uint8Array)) throw new DecodeError('malformed', 0, 'a Uint8Array', bytes)
  const sizeMax = limits.sizeMax ?? sizeMaxDefault
  if (bytes.length > sizeMax) throw new DecodeError('limit', 0, `at most ${sizeMax} bytes`, bytes.length)
  const reader = byteReader(bytes, 0, bytes.length, limits, stream.ids)
  if (!stream.isOpen) {
    const [letter, version] = [reader.uint(), reader.uint()]
    if (letter !== magic) reader.refuse(`the first byte ${magic} of a stream`, letter)
    if (version !== streamVersion) reader.refuse(`stream version ${streamVersion}`, version, 'version')
    const came = reader.uint()
    if (came !== fingerprintOf(type)) reader.refuse(`deltas of the type ${type.tag}`, came, 'type')
  }
  const place = reader.uint() - 1
  const delta = place < 0 ? readDelta(type, reader) : readNext(type, stream, place, reader)
  if (reader.offset() < bytes.length) reader.refuse('the end', `${bytes.length - reader.offset()} more bytes`)
  return [delta, after(stream, reader.ids(), delta, undefined)]
}

function readNext<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  place: number,
  reader: ReturnType<typeof byteReader>,
): Delta<T> {
  const id = stream.ids[place]
  const before = id === undefined ? undefined : getOf(stream.marks, id)
  if (id === undefined || before === undefined) return reader.refuse('a writer already seen on this stream', place)
  return readNextChange(type, reader, id, before)
}
