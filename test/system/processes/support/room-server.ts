// A process that serves rooms over an engine: `room-server.ts KIND ADDRESS [workers]`. It sends its port to its parent.

import cluster from 'node:cluster'
import { once } from 'node:events'
import { rooms } from 'meldkit/rooms'
import { schema } from '../../../rooms/schema'
import { type EngineKind, requestIdOf } from '../../servers/support/relays'

const [kind, address = '', mode] = process.argv.slice(2)
process.on('disconnect', () => process.exit())

if (mode === 'workers' && cluster.isPrimary) {
  // Three workers share one port. The parent gets their answers as a list.
  const workers = [0, 1, 2].map(() => cluster.fork())
  const answers = () => Promise.all(workers.map(async worker => (await once(worker, 'message'))[0]))
  const [port] = await answers()
  process.on('message', async () => {
    for (const worker of workers) worker.send('status')
    process.send?.(await answers())
  })
  process.send?.(port)
} else {
  const errors: string[] = []
  const engine = requestIdOf(kind as EngineKind, address)
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', engine, onError: error => errors.push(`${error}`) })
  process.on('message', () => process.send?.({ ...server.status(), errors }))
  process.send?.(server.address()?.port)
}
