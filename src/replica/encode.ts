/**
 * Encodes replicas and deltas as canonical bytes. For JSON, see `json.ts`.
 *
 * Replicas with the same changes encode to the same bytes, regardless of merge order and replica id.
 * docs/internals/codec.md describes the layout.
 */

import { type CausalContext, subtractContexts } from '../clocks/causal-context'
import type { ReplicaId } from '../clocks/replica-id'
import { mapReplicas, type ReplicaMap } from '../clocks/replica-map'
import { type ByteWriter, byteWriter, quickWriter } from '../codec/byte-writer'
import { fromCaller } from '../codec/caller-stack'
import { seal, unseal } from '../codec/envelope'
import { type Ahead, checkStamp, type Limits, type Reader, type Writer } from '../codec/format'
import { readReplicaMap, readRuns, writeReplicaMap, writeRuns } from '../codec/replica-map'
import { InvariantError } from '../core/base/error'
import type { AnyCrdt, Schemas, State } from '../types/contract'
import { fingerprintOf, shapeOf } from '../types/shape'
import { latestStamp, type Mark, noMark, replacementStamp, retain } from './chain'
import { type Delta, makeDelta } from './replica'

/** Encodes a replica or delta as bytes. */
export function encode<T extends AnyCrdt>(type: T, delta: Delta<T>): Uint8Array {
  return encodeWith(byteWriter, type, delta)
}

/** Like `encode`, with faster and weaker compression, for callers that must not block the thread. */
export function encodeQuickly<T extends AnyCrdt>(type: T, delta: Delta<T>): Uint8Array {
  return encodeWith(quickWriter, type, delta)
}

function encodeWith<T extends AnyCrdt>(newWriter: () => ByteWriter, type: T, delta: Delta<T>): Uint8Array {
  const writer = newWriter()
  writeDelta(type, writer, delta)
  if (writer.needsForm) return encodeWith(newWriter, writer.needsForm(type as never) as T, delta)
  return seal(writer.done(), fingerprintOf(type), writer.version())
}

/**
 * Decodes bytes from `encode` into a delta. Merge the result, or pass it to `replica` or `resume` to edit it.
 *
 * @param limits Limits for untrusted input, see {@link Limits}.
 * @throws DecodeError if the bytes are invalid, hold another type or exceed a limit. See {@link DecodeCode}.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, decode, encode, replica, view } from 'meldkit'
 *
 * const Tags = addWinsSet<string>()
 * const [, delta] = change(Tags, replica(Tags, 'alice'), tags => tags.add('tea'))
 * view(Tags, decode(Tags, encode(Tags, delta))) // => ['tea']
 * ```
 *
 * @see docs/verbs.md#save-and-restore
 */
export function decode<T extends AnyCrdt>(type: T, bytes: Uint8Array, limits: Limits = {}): Delta<T> {
  try {
    return unseal(
      bytes,
      fingerprintOf(type),
      shapeOf(type),
      limits,
      reader => readDelta(type, reader),
      fingerprint => {
        const other = (limits.schemas as Schemas | undefined)?.().typeReader(type, fingerprint)
        return other && (reader => readDelta(other as T, reader))
      },
    )
  } catch (error) {
    throw fromCaller(error, decode)
  }
}

interface WriterHistory {
  readonly runs: readonly number[]
  readonly marks: readonly Mark[]
}

/** Writes the body of a message. */
export function writeDelta<T extends AnyCrdt>(type: T, writer: Writer, delta: Delta<T>): void {
  const { ids, values } = delta.seen
  const chains = delta.chains.values
  ids.forEach((id, i) => {
    const end = (values[i] as readonly number[]).at(-1)
    if (chains[i]?.at(-1)?.counter !== end)
      throw new InvariantError(
        'argument',
        `Cannot encode this version: no change of ${id} is known to end at dot ${end}. ` +
          'If it came from at(), encode the original version.',
      )
  })
  const past: ReplicaMap<WriterHistory> = {
    ids,
    values: values.map((runs, i) => ({ runs, marks: chains[i] ?? [] })),
  }
  writer.uint(delta.names ? 1 : 0)
  writeReplicaMap(writer, past, (_, { runs, marks }) => {
    writeRuns(writer, runs)
    let last = noMark
    writer.list(marks, mark =>
      writer.tuple(() => {
        // The format needs ascending timestamps. A merge can break that order if a server has replaced some of them.
        const stamp = mark.stamp > last.stamp ? mark.stamp : replacementStamp(last.stamp + 1)
        writer.after(last.counter, mark.counter)
        writer.uint(mark.hash)
        writer.after(last.stamp, stamp)
        last = stamp === mark.stamp ? mark : { ...mark, stamp }
      }),
    )
  })
  type.write(writer, delta.state)
}

/** Reads what `writeDelta` writes. */
export function readDelta<T extends AnyCrdt>(
  type: T,
  reader: Reader & Ahead & { expect(seen: CausalContext, names: boolean): void },
): Delta<T> {
  const names = reader.uint()
  if (names > 1) reader.refuse('0 for a state or 1 for a delta that names all its dots', names)
  const past = readReplicaMap(reader, id => readPast(reader, id))
  const seen = mapReplicas(past, ({ runs }) => runs)
  const chains = mapReplicas(past, ({ marks }) => marks)
  reader.expect(seen, names === 1)
  const state = type.read(reader) as State<T>
  return makeDelta<T>(names === 1, seen, subtractContexts(reader.ahead(), seen), chains, latestStamp(chains), state)
}

function readPast(reader: Reader, id: ReplicaId): WriterHistory {
  const runs = readRuns(reader)
  let last = noMark
  const marks = reader.list(() =>
    reader.tuple(() => {
      const mark: Mark = { counter: reader.after(last.counter), hash: reader.uint(), stamp: reader.after(last.stamp) }
      if (mark.counter <= last.counter || mark.stamp <= last.stamp)
        reader.refuse('marks with ascending counters and stamps', mark.counter)
      checkStamp(reader, mark.stamp)
      last = mark
      return mark
    }),
  )
  // Fast path: most writers have one range of write ids, with a single hash checkpoint (`chain.ts`) at its end.
  if (runs.length === 2 && marks.length === 1 && last.counter === runs[1]) return { runs, marks }
  const ends = new Set(marks.map(mark => mark.counter))
  if (retain(id, marks, runs).length !== marks.length || runs.some((to, i) => i % 2 === 1 && !ends.has(to))) {
    reader.refuse('a mark at the end of each run, and no extra marks', marks.length)
  }
  return { runs, marks }
}

/** Throws if the state had fields of another schema version, which this output format cannot represent. */
export function refuseCarried({ needsForm }: Writer): void {
  if (needsForm) throw new InvariantError('schema', 'This data has fields of another schema version. Use encode().')
}
