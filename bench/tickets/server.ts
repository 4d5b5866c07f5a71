/** The process that serves the shop. It sends its port, and then answers each message with its usage. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ClassicLevel } from 'classic-level'
import { postgresRelay } from 'meldkit/engine/postgres'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import pg from 'pg'
import { actions, type Setup, schema, type Usage } from './shop'

export async function serve({ folder, postgres, room: name, sold }: Setup): Promise<void> {
  const http = createServer().listen(0, '127.0.0.1')
  await once(http, 'listening')
  const { port } = http.address() as AddressInfo
  let diskBytes = 0
  const level = folder === undefined ? undefined : new ClassicLevel<string, Uint8Array>(folder)
  level?.on('write', (changes: readonly { key: string; value?: Uint8Array }[]) => {
    for (const { key, value } of changes) diskBytes += key.length + (value?.length ?? 0)
  })
  const server = await rooms(schema, {
    server: http,
    ...(level
      ? { storage: () => levelStorage(level) }
      : { engine: postgresRelay(new pg.Pool({ connectionString: postgres })), address: `ws://127.0.0.1:${port}` }),
    actions,
    // Buyers can read the seats, but not the orders.
    authorize: ({ name: id }) => ({ user: { id }, read: ['seats'], strong: ['seats'], actions: ['buy'] }),
  })
  const room = await server.open(name)
  await room.seats.change(
    seats => {
      for (let i = 0; i < sold; i++) seats.set(`old ${i}`, { by: `user ${i}`, order: randomUUID() })
    },
    { deadline: '60s' },
  )
  process.on('disconnect', () => process.exit())
  process.on('message', async () => {
    const { user, system } = process.cpuUsage()
    const before = diskBytes
    const seats = await room.seats.read({ deadline: '60s' })
    diskBytes = before
    globalThis.gc?.()
    const heapBytes = process.memoryUsage().heapUsed
    const usage: Usage = {
      diskBytes,
      cpuMs: (user + system) / 1000 - ownMs,
      heapBytes,
      sold: seats.kind === 'ok' ? seats.value.size : 0,
    }
    const after = process.cpuUsage()
    ownMs += (after.user + after.system - user - system) / 1000
    process.send?.(usage)
  })
  /** The time that measuring has taken. */
  let ownMs = 0
  process.send?.(port)
}
