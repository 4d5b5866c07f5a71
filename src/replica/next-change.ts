/**
 * A compact encoding of a writer's next change: its content, and the increase of its counter and timestamp.
 *
 * The receiver derives the header and the chain hash from the previous change. Callers such as `stream.ts` must agree
 * on which change that is.
 */

import { rangeContext, subtractContexts } from '../clocks/causal-context'
import { counterMax } from '../clocks/dot'
import { stampMax } from '../clocks/hlc'
import type { ReplicaId } from '../clocks/replica-id'
import { countReplicas, getOf, mapOfOne } from '../clocks/replica-map'
import type { ByteReader } from '../codec/byte-reader'
import type { ByteWriter } from '../codec/byte-writer'
import { checkStamp } from '../codec/format'
import { hashChange } from '../codec/hash-writer'
import type { AnyCrdt, State } from '../types/contract'
import type { Mark } from './chain'
import { type Delta, makeDelta } from './replica'

/** A single change that follows another one of its writer. */
export interface NextChange {
  readonly id: ReplicaId
  readonly before: Mark
  readonly mark: Mark
}

/** Returns undefined unless the delta is exactly one change, and not its writer's first. */
export function nextChangeOf(type: AnyCrdt, delta: Delta<AnyCrdt>): NextChange | undefined {
  const { names, seen, chains, state } = delta
  if (!names || countReplicas(seen) !== 1) return undefined
  const id = seen.ids[0] as ReplicaId
  const marks = chains.values[0]
  if (marks?.length !== 2) return undefined
  const before = marks[0] as Mark
  const mark = marks[1] as Mark
  const runs = seen.values[0] as readonly number[]
  const isNext =
    runs.length === 2 && runs[0] === before.counter + 1 && runs[1] === mark.counter && mark.stamp > before.stamp
  // The hash differs if the delta is a merge of several changes.
  return isNext && hashChange(type, before.hash, mark.counter, mark.stamp, state).hash() === mark.hash
    ? { id, before, mark }
    : undefined
}

/** Writes a change. The reader knows its writer and the change before it. */
export function writeNextChange(type: AnyCrdt, writer: ByteWriter, { id, before, mark }: NextChange, state: unknown) {
  writer.uint(mark.counter - before.counter)
  writer.uint(mark.stamp - before.stamp)
  writer.at(id, before.counter)
  type.write(writer, state)
}

/** Reads a change that follows `before`. Throws `DecodeError`. */
export function readNextChange<T extends AnyCrdt>(type: T, reader: ByteReader, id: ReplicaId, before: Mark): Delta<T> {
  const counter = before.counter + reader.uint()
  const stamp = before.stamp + reader.uint()
  if (counter <= before.counter || counter > counterMax || stamp <= before.stamp || stamp > stampMax)
    reader.refuse('the next change of a writer', counter)
  checkStamp(reader, stamp)
  reader.expect(rangeContext(id, before.counter + 1, counter), true)
  reader.at(id, before.counter)
  return changeAfter(type, id, before, counter, stamp, type.read(reader) as State<T>)
}

/** Makes the delta of the change that follows `before`. */
export function changeAfter<T extends AnyCrdt>(
  type: T,
  id: ReplicaId,
  before: Mark,
  counter: number,
  stamp: number,
  state: State<T>,
): Delta<T> {
  const seen = rangeContext(id, before.counter + 1, counter)
  const hasher = hashChange(type, before.hash, counter, stamp, state)
  const ahead = hasher.ahead()
  const own = getOf(ahead, id)
  // Most changes remove nothing that they wrote themselves.
  const isApart = own === undefined || (own[own.length - 1] as number) <= before.counter
  const mark: Mark = { counter, hash: hasher.hash(), stamp }
  const chains = mapOfOne(seen.ids, [before, mark])
  return makeDelta<T>(true, seen, isApart ? ahead : subtractContexts(ahead, seen), chains, stamp, state)
}
