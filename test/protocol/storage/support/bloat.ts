// Content that does not compress, and storages that show their size.

import { memoryStorage } from 'meldkit/storage/memory'

type Records = ReadonlyMap<string, Uint8Array>

export function noise(seed: number, length: number): string {
  const characters = Buffer.alloc(length)
  for (let at = 0, x = seed + 1; at < length; at++) {
    x = (Math.imul(x, 1_664_525) + 1_013_904_223) >>> 0
    characters[at] = 48 + (x >>> 26)
  }
  return characters.toString('latin1')
}

export const bytesIn = (records: Records): number => [...records.values()].reduce((sum, { length }) => sum + length, 0)

/** Returns a new storage with these records. */
export async function storageWith(records: Records): Promise<ReturnType<typeof memoryStorage>> {
  const storage = memoryStorage()
  const session = await storage.open()
  if (!('records' in session)) throw new Error('A new storage is locked.')
  await session.write(Array.from(records, ([key, value]) => ({ key, value })))
  await session.close()
  return storage
}

interface Rows {
  readonly set: (key: string, value: string) => unknown
  readonly delete: (key: string) => unknown
}

/** Returns the recipe that writes the rows `from` to `to`, without the last. */
export const filling =
  (from: number, to: number, length = 10_000) =>
  (rows: Rows): void => {
    for (let at = from; at < to; at++) rows.set(`row ${at}`, noise(at, length))
  }

export const deleting =
  (from: number, to: number) =>
  (rows: Rows): void => {
    for (let at = from; at < to; at++) rows.delete(`row ${at}`)
  }
