// A server with the webhook recipe: `webhook-server.ts DATABASE_URL RECEIVER_URL`. It sends its port to its parent.

import { rooms } from 'meldkit/rooms'
import { connect } from '../../../../examples/recipes/postgres-table'
import { schema, webhook } from '../../../../examples/recipes/webhook'
import { hooks } from '../../../../examples/sql/hooks'

const pool = connect(process.argv[2]!)
const feeds = { orders: webhook(pool, process.argv[3]!, 'secret') }
const server = await rooms(schema, { port: 0, host: '127.0.0.1', ...hooks(pool), saveAfter: 0, feeds, onError() {} })
process.on('disconnect', () => process.exit())
process.send?.(server.address()?.port)
