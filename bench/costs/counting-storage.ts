/** A storage in memory that counts its writes. */
import type { Storage } from 'meldkit/store'

export type Records = Map<string, Uint8Array>

export function countingStorage(records: Records = new Map()): Storage & { writes: number } {
  const storage: Storage & { writes: number } = {
    label: 'counting',
    writes: 0,
    open: async () => ({
      records: new Map(records),
      damaged: [],
      async write(changes) {
        storage.writes++
        for (const { key, value } of changes)
          if (value === undefined) records.delete(key)
          else records.set(key, value)
      },
      async close() {},
    }),
  }
  return storage
}
