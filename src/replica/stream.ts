/**
 * Encodes deltas compactly over one connection, using state that both ends keep.
 *
 * Each delta that is sent or received produces the next {@link DeltaStream}. Ids are sent once. A writer's next change
 * omits its header, which follows from the previous change. The connection must provide order, delivery and checksums.
 */

import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, emptyReplicaMap, getOf, type ReplicaMap, setOf } from '../clocks/replica-map'
import { type ByteReader, readerLender } from '../codec/byte-reader'
import { byteWriter } from '../codec/byte-writer'
import { fromCaller } from '../codec/caller-stack'
import { checkInput } from '../codec/envelope'
import type { Limits } from '../codec/format'
import type { AnyCrdt, State } from '../types/contract'
import { type EditCodec, readEdit, writeEditBytes } from '../types/sequences/text/edit-bytes'
import type { EditDelta } from '../types/sequences/text/edit-delta'
import { fingerprintOf } from '../types/shape'
import type { Mark } from './chain'
import { usable } from './copies'
import { readDelta, refuseCarried, writeDelta } from './encode'
import { changeAfter, type NextChange, nextChangeOf, readNextChange, writeNextChange } from './next-change'
import type { Delta } from './replica'

/** The immutable state that each end of a delta stream keeps. */
export interface DeltaStream {
  /** The replica ids sent so far, in order of first use. */
  readonly ids: readonly ReplicaId[]
  /** The newest change of each writer on this stream. */
  readonly marks: ReplicaMap<Mark>
  /** True after the first message, which identifies the data type. */
  readonly isOpen: boolean
  /** A reusable scratch buffer. */
  readonly buffer: Uint8Array | undefined
}

const magic = 0x53
const streamVersion = 1

/**
 * Creates the initial state for one end of a delta stream, which needs fewer bytes per delta than `encode`.
 *
 * The connection must be ordered and reliable. Start new streams at both ends after a reconnect.
 *
 * @example
 * ```ts
 * import { change, decodeNext, deltaStream, encodeNext, replica, text, view } from 'meldkit'
 *
 * const Note = text()
 * const [, delta] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const [bytes] = encodeNext(Note, deltaStream(), delta)
 * view(Note, decodeNext(Note, deltaStream(), bytes)[0]) // => 'tea'
 * ```
 *
 * @remarks
 * It sends each id once and omits the checksum and predictable headers. Pasted text is compressed quickly, so a long
 * paste takes up to 30 % more bytes than with `encode`.
 *
 * @see docs/deltas-and-sync.md#send-fewer-bytes
 */
export function deltaStream(): DeltaStream {
  return { ids: [], marks: emptyReplicaMap(), isOpen: false, buffer: undefined }
}

// O(delta). The first message has the type's header. A known writer's next change costs one or two bytes plus its
// content.
/**
 * Encodes a delta as the next message of a stream. Returns the bytes and the stream to use for the next call.
 *
 * It costs time in proportion to the delta.
 *
 * @example
 * ```ts
 * import { change, deltaStream, encodeNext, replica, text } from 'meldkit'
 *
 * const Note = text()
 * const [one, first] = change(Note, replica(Note, 'alice'), note => note.insert(0, 't'))
 * const [, second] = change(Note, one, note => note.insert(1, 'e'))
 * const [opening, stream] = encodeNext(Note, deltaStream(), first)
 * encodeNext(Note, stream, second)[0].length < opening.length // => true
 * ```
 */
export function encodeNext<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  delta: Delta<T>,
): readonly [bytes: Uint8Array, next: DeltaStream] {
  const own = usable(type, delta)
  const next = nextOf(type, stream, own)
  const bytes = next && editBytes(type, stream, next, own.state)
  return bytes ? [bytes, after(stream, stream.ids, delta, stream.buffer)] : encodeAny(type, stream, own, next)
}

/** Fast path for one edit of a text, by one of the first 127 writers of the stream. */
function editBytes(
  type: AnyCrdt,
  { ids }: DeltaStream,
  { id, before, mark }: NextChange,
  state: EditDelta,
): Uint8Array | undefined {
  if ((type.write as EditCodec).editDelta === undefined || state.writer !== id || state.deletions === undefined)
    return undefined
  let writerIndex = 0
  while (writerIndex < 0x7f && ids[writerIndex] !== id) writerIndex++
  return writerIndex < 0x7f ? writeEditBytes(writerIndex + 1, before, mark, state) : undefined
}

function encodeAny(
  type: AnyCrdt,
  stream: DeltaStream,
  delta: Delta<AnyCrdt>,
  next: NextChange | undefined,
): readonly [Uint8Array, DeltaStream] {
  // Thorough compression of a paste would take longer than hundreds of keystrokes. Only a snapshot is worth it.
  const writer = byteWriter(stream.ids, stream.buffer, 0, delta.names)
  if (!stream.isOpen) {
    writer.uint(magic)
    writer.uint(streamVersion)
    writer.uint(fingerprintOf(type))
  }
  if (next === undefined) {
    writer.uint(0)
    writeDelta(type, writer, delta)
  } else {
    writer.id(next.id)
    writeNextChange(type, writer, next, delta.state)
  }
  refuseCarried(writer)
  return [writer.copy(), after(stream, writer.ids(), delta, writer.buffer())]
}

/**
 * Returns the change if it directly follows its writer's last one on this stream, so that the header can be omitted.
 */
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
  for (let i = 0; i < chains.ids.length; i++) {
    const id = chains.ids[i] as ReplicaId
    const known = chains.values[i] as readonly Mark[]
    const last = known[known.length - 1]
    if (last !== undefined && last.counter > (getOf(marks, id)?.counter ?? 0)) marks = setOf(marks, id, last)
  }
  return { ids, marks, isOpen: true, buffer }
}

/**
 * Decodes the next message of a stream. Returns the delta and the stream to use for the next call.
 *
 * It costs time in proportion to the delta.
 *
 * @param limits Limits for untrusted input, see {@link Limits}.
 * @throws DecodeError like `decode`, but there is no checksum. Reconnect and start a new stream.
 *
 * @example
 * ```ts
 * import { change, decodeNext, deltaStream, encodeNext, replica, text, view } from 'meldkit'
 *
 * const Note = text()
 * const [, delta] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea'))
 * const [bytes] = encodeNext(Note, deltaStream(), delta)
 * const [received] = decodeNext(Note, deltaStream(), bytes)
 * view(Note, received) // => 'tea'
 * ```
 */
export function decodeNext<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  bytes: Uint8Array,
  limits: Limits = noLimits,
): readonly [delta: Delta<T>, next: DeltaStream] {
  try {
    checkInput(bytes, limits)
    const edit = nextEdit(type, stream, bytes, limits)
    return edit ? [edit, after(stream, stream.ids, edit, undefined)] : decodeAny(type, stream, bytes, limits)
  } catch (error) {
    throw fromCaller(error, decodeNext)
  }
}

/** Fast path for one edit of a text, by one of the first 127 writers of the stream. */
function nextEdit<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  bytes: Uint8Array,
  limits: Limits,
): Delta<T> | undefined {
  const { editDelta } = type.read as EditCodec
  const writerIndex = bytes[0] as number
  const id =
    editDelta && stream.isOpen && writerIndex > 0 && writerIndex < 0x80 ? stream.ids[writerIndex - 1] : undefined
  const before = id && getOf(stream.marks, id)
  const edit = before && editDelta && readEdit(editDelta, bytes, stream.ids, id, before)
  if (!edit || edit.stamp > (limits.stampMax ?? edit.stamp)) return undefined
  return changeAfter(type, id, before, edit.counter, edit.stamp, edit.state as State<T>)
}

function decodeAny<T extends AnyCrdt>(
  type: T,
  stream: DeltaStream,
  bytes: Uint8Array,
  limits: Limits,
): readonly [Delta<T>, DeltaStream] {
  return lend(bytes, 0, bytes.length, limits, stream.ids, reader => {
    if (!stream.isOpen) readHeader(type, reader)
    const writerIndex = reader.uint() - 1
    const delta = writerIndex < 0 ? readDelta(type, reader) : readNext(type, stream, writerIndex, reader)
    if (reader.offset() < bytes.length) reader.refuse('the end', `${bytes.length - reader.offset()} more bytes`)
    return [delta, after(stream, reader.ids(), delta, undefined)]
  })
}

const noLimits: Limits = {}
const lend = /* @__PURE__ */ readerLender()

function readHeader(type: AnyCrdt, reader: ByteReader): void {
  const firstByte = reader.uint()
  const version = reader.uint()
  if (firstByte !== magic) reader.refuse(`the first byte ${magic} of a stream`, firstByte)
  if (version !== streamVersion) reader.refuse(`stream version ${streamVersion}`, version, 'version')
  const fingerprint = reader.uint()
  if (fingerprint !== fingerprintOf(type)) reader.refuse(`deltas of the type ${type.tag}`, fingerprint, 'type')
}

function readNext<T extends AnyCrdt>(type: T, stream: DeltaStream, writerIndex: number, reader: ByteReader): Delta<T> {
  const id = stream.ids[writerIndex]
  const before = id === undefined ? undefined : getOf(stream.marks, id)
  if (id === undefined || before === undefined)
    return reader.refuse('a writer already seen on this stream', writerIndex)
  return readNextChange(type, reader, id, before)
}
