// Reads and writes a client's mark: the latest write counter that it has seen of its server, which reveals a restored
// backup.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { decodeReport, encodeReport, type Mark, noWrites } from '../../../src/guarantees/recovery/report'
import { witnessedRecord } from '../../../src/guarantees/recovery/witnesses'

export async function storageWith(records: Iterable<readonly [string, Uint8Array]>): Promise<MemoryStorage> {
  const storage = memoryStorage()
  const session = await storage.open()
  if (!('write' in session)) throw new Error('A new storage is held.')
  await session.write(Array.from(records, ([key, value]) => ({ key, value })))
  await session.close()
  return storage
}

export const markIn = (storage: MemoryStorage): Mark =>
  decodeReport(storage.records().get(witnessedRecord)!).marks.get('server')!

/** Returns the storage of a client that returns this mark. */
export function witnessOf(mark: Mark): Promise<MemoryStorage> {
  const marks = new Map([['server', mark]])
  return storageWith([[witnessedRecord, encodeReport({ history: noWrites, marks, loss: undefined })]])
}

/** Returns marks that the server has not made. */
export const alterations = ({ life, count, proof = 0 }: Mark): Mark[] => [
  { life, count },
  { life, count, proof: proof + 1 },
  { life, count: count + 1, proof },
  { life: life + 1, count, proof },
  { life: 1, count: Number.MAX_SAFE_INTEGER, proof: 1 },
]
