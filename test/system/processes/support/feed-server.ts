// A process that keeps rooms in PostgreSQL and feeds its tables: `feed-server.ts URL`. It sends its port to its parent.

import { postgresRelay } from 'meldkit/engine/postgres'
import { rooms } from 'meldkit/rooms'
import pg from 'pg'
import { schema, sqlFeed } from '../../../../examples/sql/feed'

const pool = new pg.Pool({ connectionString: process.argv[2] }).on('error', () => {})
const feed = sqlFeed(pool)
/** The parent names the moment of the next batch at which this process dies. */
let dies: unknown
const dieAt = (moment: string) => dies === moment && process.kill(process.pid, 'SIGKILL')
const server = await rooms(schema, {
  port: 0,
  host: '127.0.0.1',
  engine: postgresRelay(pool),
  onError() {},
  feeds: {
    sql: {
      ...feed,
      async apply(batch) {
        dieAt('before')
        await feed.apply(batch)
        dieAt('after')
      },
    },
  },
})
process.on('disconnect', () => process.exit())
process.on('message', moment => {
  dies = moment
  process.send?.('ready')
})
process.send?.(server.address()?.port)
