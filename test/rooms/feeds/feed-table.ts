// A copy of rooms in memory, with the rules of a SQL transaction.

import type { Feed, FeedBatch } from 'meldkit/rooms'

type Batch = Omit<FeedBatch<unknown>, 'rows'> & { rows: readonly { field: string; key: unknown; value: unknown }[] }

export function feedTable<S>(fields: readonly (keyof S & string)[]) {
  const positions = new Map<string, string>()
  const rooms = new Map<string, Map<string, unknown>>()
  const batches: Batch[] = []
  /** `before` and `after` run around the transaction, and may throw or wait. */
  const faults = { before: (): unknown => undefined, after: (): unknown => undefined }
  const feed: Feed<S> = {
    fields,
    position: room => positions.get(room),
    async apply(given) {
      const batch = given as unknown as Batch
      const { room, from, to, isWhole, rows } = batch
      await faults.before()
      if (positions.get(room) !== from) throw new Error('the position has moved')
      const table = (!isWhole && rooms.get(room)) || new Map<string, unknown>()
      for (const { field, key, value } of rows) {
        if (value === undefined) table.delete(`${field}/${key}`)
        else table.set(`${field}/${key}`, value)
      }
      rooms.set(room, table)
      positions.set(room, to)
      batches.push(batch)
      await faults.after()
    },
  }
  return { feed, faults, batches, positions, rowsOf: (room: string) => Object.fromEntries(rooms.get(room) ?? []) }
}
