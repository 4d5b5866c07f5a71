// A storage writes the records of one step together or not at all. The simulator's disk has only single records.
// So each write is one record: its key lists the changed keys, and its value is the whole storage.

import type { ProtocolEffect } from 'meldkit'

export interface Snapshot {
  readonly number: number
  readonly records: ReadonlyMap<string, Uint8Array>
}

export type Persist = Extract<ProtocolEffect<never, never, Uint8Array>, { kind: 'persist' }>

export const emptySnapshot: Snapshot = { number: 0, records: new Map() }

export const latestIn = (stored: ReadonlyMap<string, Snapshot>): Snapshot =>
  [...stored.values()].reduce((latest, each) => (each.number > latest.number ? each : latest), emptySnapshot)

/** Returns the keys of all records in torn writes. */
export const damagedIn = (torn: readonly string[]): readonly string[] => [
  ...new Set(torn.flatMap(key => key.split('\n'))),
]

/** Returns one write for all writes of a step. There must be at least one. */
export function atomicWrite(before: Snapshot, writes: readonly Persist[]) {
  const records = new Map(before.records)
  for (const { key, value } of writes) {
    if (value === undefined) records.delete(key)
    else records.set(key, value)
  }
  const key = writes.map(({ key }) => key).join('\n')
  return { kind: 'persist', token: writes.at(-1)!.token, key, value: { number: before.number + 1, records } } as const
}
