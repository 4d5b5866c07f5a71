// DNS-style records that every server can read and write locally.

import { eventual, lwwMap } from 'meldkit'
import type { Store } from 'meldkit/store'
import { becomes } from './crowd'

export const schema = { records: eventual(lwwMap<string>()) }
export type Zone = Store<typeof schema>

export const point = (zone: Zone, name: string, address: string) =>
  zone.records.change(records => records.set(name, address))

/** Each server writes its own name and one shared name. Returns the problems found. */
export async function crowd(zones: readonly Zone[], rounds: number): Promise<readonly string[]> {
  for (let round = 1; round <= rounds; round++) {
    for (const [at, zone] of zones.entries()) {
      point(zone, `host-${at}`, `192.0.2.${round % 256}`)
      point(zone, 'www', `198.51.100.${(at + round) % 256}`)
    }
    await new Promise(resolve => setImmediate(resolve))
  }
  const shown = ({ records }: Zone) => JSON.stringify([...records.value].sort())
  const isEqual = await becomes(
    () => new Set(zones.map(shown)).size === 1 && zones[0]?.records.value.size === zones.length + 1,
  )
  if (!isEqual) return [`the servers differ: ${zones.map(shown).join(' ')}`]
  const own = zones.map((_, at) => zones[0]?.records.value.get(`host-${at}`))
  return own.every(address => address === `192.0.2.${rounds % 256}`) ? [] : [`a last write is lost: ${own}`]
}
