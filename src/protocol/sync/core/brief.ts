/**
 * A compact encoding of a single change, for a peer that has the writer's previous change.
 *
 * A peer without that change cannot decode it. It reports that, or else does not acknowledge. The retry carries the
 * full encoding.
 */

import { hasSeen } from '../../../clocks/causal-context'
import type { ReplicaId } from '../../../clocks/replica-id'
import { getOf } from '../../../clocks/replica-map'
import { type ByteReader, readerLender } from '../../../codec/byte-reader'
import { byteWriter } from '../../../codec/byte-writer'
import type { Limits } from '../../../codec/format'
import { findLast } from '../../../core/collections/arrays'
import { type Mark, replacementStamp } from '../../../replica/chain'
import { nextChangeOf, readNextChange, writeNextChange } from '../../../replica/next-change'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt, Schemas } from '../../../types/contract'

/** The compact encoding of one change. The writer's id is separate, so that a connection sends it only once. */
export interface Brief {
  readonly writer: ReplicaId
  readonly bytes: Uint8Array
}

/** Seven bits of a change's hash, to detect a different change with the same counter. */
const checkOf = ({ hash }: Mark): number => hash & 0x7f

/** The encoding is relative to the previous timestamp, so that must not be one which a server may have corrected. */
const mayBeReplaced = ({ stamp }: Mark): boolean => replacementStamp(stamp) === stamp

/** Returns the compact encoding, or undefined if the delta is not a single change that follows an earlier one. */
export function briefOf(type: AnyCrdt, delta: Delta<AnyCrdt>): Brief | undefined {
  const next = nextChangeOf(type, delta)
  if (next === undefined || mayBeReplaced(next.before)) return undefined
  const { id, before } = next
  const writer = byteWriter([id])
  writer.uint(before.counter)
  writer.uint(checkOf(before))
  writeNextChange(type, writer, next, delta.state)
  return writer.needsForm ? undefined : { writer: id, bytes: writer.copy() }
}

/**
 * Decodes a compact change. Returns only its dots (change ids) if the replica has it already, and undefined if the
 * replica lacks the previous change.
 *
 * @throws DecodeError when it is malformed.
 */
export function deltaOfBrief<T extends AnyCrdt>(
  type: T,
  { seen, chains }: Delta<T>,
  { writer, bytes }: Brief,
  limits: Limits,
): Delta<T> | Pick<Delta<T>, 'seen'> | undefined {
  return lend(bytes, 0, bytes.length, limits, [writer], reader => {
    const counter = reader.uint()
    const check = reader.uint()
    if (hasSeen(seen, writer, counter + 1)) {
      const upTo = counter + reader.uint()
      // A replica has each change completely or not at all.
      return hasSeen(seen, writer, upTo) ? { seen: { ids: [writer], values: [[counter + 1, upTo]] } } : undefined
    }
    const before = findLast(getOf(chains, writer) ?? [], mark => mark.counter === counter)
    if (before === undefined || checkOf(before) !== check || mayBeReplaced(before)) return undefined
    const delta = readNextChange(type, reader, writer, before)
    expectEnd(reader, bytes)
    return delta
  })
}

/** Corrects the hash of a compact change from another schema, by reading it once more with the sender's types. */
export function withWritersHash<T extends AnyCrdt>(
  delta: Delta<T>,
  replica: Delta<T>,
  brief: Brief,
  limits: Limits,
): Delta<T> | undefined {
  const type = (limits.schemas as Schemas)().writerType()
  if (type === undefined) return undefined
  const { chains } = deltaOfBrief<AnyCrdt>(type, replica, brief, { ...limits, schemas: undefined }) as Delta<AnyCrdt>
  return deltaOf({ ...delta, chains })
}

/** Returns the offset of the state in a compact change. It follows four varints, which differ with every change. */
export function stateStart(bytes: Uint8Array): number {
  let at = 0
  for (let numbers = 0; numbers < 4 && at < bytes.length; at++) if ((bytes[at] as number) < 0x80) numbers++
  return at
}

export function expectEnd(reader: ByteReader, bytes: Uint8Array): void {
  const left = bytes.length - reader.offset()
  if (left > 0) reader.refuse('the end', `${left} more bytes`)
}

const lend = /* @__PURE__ */ readerLender()
