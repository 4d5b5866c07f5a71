/** A room whose write rule takes 1 ms for each row, and a client that has worked offline. */
import { eventual, lwwMap } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, rulesOf, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import type { Served, Side } from './scenario'

const schema = { notes: eventual(lwwMap<string>()) }

/** With `readsMap`, the rule reads the map that it guards. */
export async function serveRuled(readsMap = false): Promise<Served> {
  let calls = 0
  const rules = rulesOf(schema, {
    notes: {
      write(change) {
        calls++
        for (const endMs = performance.now() + 1; performance.now() < endMs; );
        return change.after !== 'forbidden' && (!readsMap || change.value.notes.size < 1e6)
      },
    },
  })
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    rules,
    authorize: ({ name }) => ({ user: name, write: true }),
  })
  await server.open('notes')
  return { port: server.address()!.port, ruleCalls: () => calls }
}

/** Runs `work` offline. The measured work is to reconnect, until the server has `rows` rows and nothing is pending. */
export async function afterOffline(
  url: string,
  rows: number,
  work: (store: Store<typeof schema>) => void,
): Promise<Side> {
  const options = { storage: memoryStorage(), replica: 'ann', onRejected() {} }
  const peers = () => [webSocket(`${url}/notes`, { WebSocket })]
  const online = await open(schema, { ...options, peers: peers() })
  await online.synced({ deadline: '1m' })
  await online.close()
  const offline = await open(schema, options)
  work(offline)
  await offline.close()
  return {
    async run() {
      const store = await open(schema, { ...options, peers: peers() })
      do await store.synced({ deadline: '1s' })
      while (store.status().server.pending > 0)
      if (store.notes.value.size !== rows) throw new Error(`Expected ${rows} rows, got ${store.notes.value.size}.`)
    },
  }
}
