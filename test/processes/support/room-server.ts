// A process that serves rooms over an engine: `room-server.ts KIND ADDRESS`. It sends its port to its parent.

import { natsRelay } from 'meldkit/engine/nats'
import { postgresRelay } from 'meldkit/engine/postgres'
import { redisRelay } from 'meldkit/engine/redis'
import { rooms } from 'meldkit/rooms'
import pg from 'pg'
import { schema } from '../../rooms/schema'

const [kind, address = ''] = process.argv.slice(2)
const engine =
  kind === 'redis'
    ? redisRelay(`redis://${address}`)
    : kind === 'nats'
      ? natsRelay({ servers: [address], replicas: 1 })
      : postgresRelay(new pg.Pool({ connectionString: `postgres://postgres@${address}/postgres` }))
const server = await rooms(schema, { port: 0, host: '127.0.0.1', engine, onError() {} })
process.on('disconnect', () => process.exit())
process.on('message', () => process.send?.(server.openRooms()))
process.send?.(server.address()?.port)
