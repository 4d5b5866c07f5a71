/**
 * Reads and writes maps by replica id, such as causal contexts: rows ascending strictly by id.
 */

import type { CausalContext, Runs } from '../clocks/causal-context'
import { counterMax } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { type ReplicaMap, sortedReplicaMap } from '../clocks/replica-map'
import type { VersionVector } from '../clocks/version-vector'
import type { Reader, Writer } from './format'

export function writeReplicaMap<Value>(
  writer: Writer,
  map: ReplicaMap<Value>,
  write: (writer: Writer, value: Value, id: ReplicaId) => void,
): void {
  const { ids, values } = map
  writer.beginList(ids.length)
  for (let i = 0; i < ids.length; i++) {
    writer.beginTuple()
    writer.id(ids[i] as ReplicaId)
    write(writer, values[i] as Value, ids[i] as ReplicaId)
    writer.end()
  }
  writer.end()
}

export function readReplicaMap<Value>(reader: Reader, read: (id: ReplicaId) => Value): ReplicaMap<Value> {
  const ids: ReplicaId[] = []
  const values = reader.list(i =>
    reader.tuple(() => {
      const id = reader.id()
      if (i > 0 && id <= (ids[i - 1] as ReplicaId)) reader.refuse('replica ids in ascending order', id)
      ids.push(id)
      return read(id)
    }),
  )
  return sortedReplicaMap(ids, values)
}

export function writeVector(writer: Writer, vector: VersionVector): void {
  writeReplicaMap(writer, vector, (_, counter) => writer.uint(counter))
}

export function readVector(reader: Reader): VersionVector {
  return readReplicaMap(reader, () => {
    const counter = reader.uint()
    if (counter === 0 || counter > counterMax) reader.refuse('a counter from 1 to 2^50 - 1', counter)
    return counter
  })
}

export function writeContext(writer: Writer, context: CausalContext): void {
  writeReplicaMap(writer, context, writeRuns)
}

export function readContext(reader: Reader): CausalContext {
  return readReplicaMap(reader, () => readRuns(reader))
}

/**
 * Writes runs (ranges of write counters). They ascend and never touch, so it stores only gaps and lengths, which are
 * small numbers.
 */
export function writeRuns(writer: Writer, runs: Runs): void {
  writer.list(runs, (end, i) => writer.after(runs[i - 1] ?? 0, end))
}

export function readRuns(reader: Reader): Runs {
  let end = 0
  const runs = reader.list(i => {
    const next = reader.after(end)
    // A run starts at 1 or leaves a gap, and holds at least one counter.
    const least = end + (i % 2 === 1 ? 0 : i === 0 ? 1 : 2)
    if (next < least || next > counterMax)
      reader.refuse('runs of dots that ascend, do not touch, and end by 2^50 - 1', next)
    end = next
    return next
  })
  if (runs.length === 0 || runs.length % 2 === 1) reader.refuse('at least one run, each with two ends', runs.length)
  return runs
}
