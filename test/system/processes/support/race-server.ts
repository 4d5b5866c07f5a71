// A process that serves the shop of the race: `race-server.ts level FOLDER` or `race-server.ts postgres ADDRESS`.

import { join } from 'node:path'
import { rooms } from 'meldkit/rooms'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import type { Permissions } from 'meldkit/store'
import { requestIdOf } from '../../servers/support/relays'
import { actions, schema } from './race-shop'

const [kind, where = ''] = process.argv.slice(2)
process.on('disconnect', () => process.exit())

const roles: Record<string, Permissions> = {
  buyer: { read: ['seats'], actions: true },
  clerk: { actions: true },
  direct: { strong: true, write: ['orders'] },
}

const server = await rooms(schema, {
  ...{ port: 0, host: '127.0.0.1', actions },
  ...(kind === 'level'
    ? { storage: room => classicLevelStorage(join(where, room)) }
    : { engine: requestIdOf('postgres', where) }),
  authorize: ({ credentials }) => roles[credentials] ?? false,
  onError: error => process.send?.({ error: `${error}` }),
})
process.on('message', () => process.send?.({ hasRoom: server.openRooms().includes('hall') }))
process.send?.({ port: server.address()?.port })
