/**
 * Reads and writes maps by replica id: rows ascending strictly by id.
 */
import type { ReplicaId } from '../clock/replica-id'
import { type ReplicaMap, sortedReplicaMap } from '../clock/replica-map'
import type { Reader, Writer } from './format'

export function writeReplicaMap<Value>(
  writer: Writer,
  map: ReplicaMap<Value>,
  write: (value: Value, id: ReplicaId) => void,
): void {
  const { ids, values } = map
  writer.beginList(ids.length)
  for (let i = 0; i < ids.length; i++) {
    writer.beginTuple()
    writer.id(ids[i] as ReplicaId)
    write(values[i] as Value, ids[i] as ReplicaId)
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
