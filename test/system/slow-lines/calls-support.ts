// Members and a client on slow connections, in virtual time.

import { eventual, lwwMap, quorum, register, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, rulesOf, type StoreOptions, type Transport } from 'meldkit/store'
import { z } from 'zod'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import type { VirtualTime } from '../../support/virtual-time'

const majority = { read: 'majority', write: 'majority' } as const
const schema = {
  notes: eventual(lwwMap<string>()),
  strongMap: strong(lwwMap<string>()),
  ruledMap: strong(lwwMap<string>()),
  quorumMap: quorum(lwwMap<string>(), majority),
  strongValue: strong(register('')),
  quorumValue: quorum(register(''), majority),
  seats: strong(lwwMap<string>()),
}
const rules = rulesOf(schema, { ruledMap: { read: ({ row }) => row !== 'hidden' } })
export const actions = actionsOf(schema)({
  echo: action(z.string(), (_, text) => text),
  note: action(z.string(), ({ edit }, text) => void edit.notes.set('last', text)),
})

export const maps = ['strongMap', 'ruledMap', 'quorumMap'] as const
export const rowCount = 600
/** A connection needs 15 s for this, which is longer than any timeout. */
export const dataBytes = 150_000
const bytesPerMs = 10

export async function slowGroup(time: VirtualTime, members = ['a'], latencyMs = 0) {
  const group = virtualGroup(time)
  const { hub, random, openStore } = group
  const frames: Uint8Array[] = []
  const text = (length: number) => Array.from({ length }, () => (random() >>> 27).toString(32)).join('')

  const slowed = (transport: Transport): Transport => ({
    ...transport,
    start: host =>
      transport.start({
        ...host,
        connected(connection) {
          let freeAtMs = 0
          function send(frame: Uint8Array): void {
            const copy = frame.slice()
            frames.push(copy)
            freeAtMs = Math.max(freeAtMs, time.now()) + copy.length / bytesPerMs
            setTimeout(() => connection.send(copy), freeAtMs + latencyMs - time.now())
          }
          return host.connected({ ...connection, send })
        },
      }),
  })

  const start = (replica: string, peers: readonly Transport[], options: object) =>
    openStore(schema, { replica, storage: memoryStorage(), peers: peers.map(slowed), ...options } as StoreOptions)
  const served = { actions, rules, authorize: () => ({ user: 'kim', strong: true, write: true, actions: true }) }
  await preload()
  const stores = []
  for (const name of members)
    stores.push(
      await start(name, [hub.transport(name), hub.server(name)], { members, ...(members.length === 1 && served) }),
    )
  const client = await start(
    'kim',
    members.map(name => hub.client('kim', name)),
    {},
  )
  const server = stores[0]!
  await time.pass(2000)

  return {
    ...group,
    ...{ stores, server, client, text, frames },
    /** Returns the bytes on all connections, in units of `dataBytes`. */
    copies: () => frames.reduce((sum, { length }) => sum + length, 0) / dataBytes,
    async fill(name: (typeof maps)[number]): Promise<void> {
      const rows = Array.from({ length: rowCount }, () => text(dataBytes / rowCount - 12))
      await time.wait<unknown>(
        server[name].change(map => {
          for (const [at, row] of rows.entries()) map.set(`k${at}`, row)
        }),
      )
      await time.pass(6000)
      frames.length = 0
    },
    breakLine(): void {
      hub.cut('kim', 'a')
      hub.heal('kim', 'a')
    },
  }
}

export type SlowGroup = Awaited<ReturnType<typeof slowGroup>>
