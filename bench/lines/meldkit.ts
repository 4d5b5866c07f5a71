/** A room server and its client, with the default options. */
import { eventual, lwwMap, register, strong } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import type { LineLibrary, Replica } from './peer'

const schema = { rows: eventual(lwwMap<Uint8Array>()), stock: strong(register(1000)) }

const replicaOf = ({ rows }: Pick<Store<typeof schema>, 'rows'>): Omit<Replica, 'close'> => ({
  write: entries =>
    rows.change(edit => {
      for (const [key, value] of entries) edit.set(key, value)
    }),
  get: key => rows.value.get(key),
  size: () => rows.value.size,
})

export const serve: LineLibrary['serve'] = async (server, room) => {
  const all = await rooms(schema, { server })
  return { ...replicaOf(await all.open(room)), close: () => all.close() }
}

export const connect: LineLibrary['connect'] = async (url, room) => {
  const store = await open(schema, { storage: memoryStorage(), peers: [webSocket(`${url}/${room}`, { WebSocket })] })
  let isSynced = false
  void store.synced({ deadline: '1h' }).then(({ kind }) => {
    isSynced = kind === 'ok'
  })
  return {
    ...replicaOf(store),
    isSettled: () => isSynced && store.status().server.pending === 0,
    buy: async () => (await store.stock.update(left => left - 1)).kind === 'ok',
    close: () => store.close(),
  }
}
