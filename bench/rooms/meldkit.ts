/** Meldkit: `rooms` with `load` and `save`. */
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import { schema } from '../load/meldkit'
import type { RoomLibrary } from './peer'

export const serve: RoomLibrary['serve'] = async (server, saved) => {
  const { openRooms } = await rooms(schema, {
    server,
    connectionsMax: 20_000,
    idle: 0,
    saveAfter: 500,
    load: room => saved.get(room),
    save: (room, bytes) => saved.set(room, bytes),
    onOpen: ({ room, store }) => saved.has(room) || store.rows.change(rows => rows.set('key0', 0)),
  })
  return () => openRooms().length
}

export const connect: RoomLibrary['connect'] = async (url, name) => {
  const store = await open(schema, { peers: [webSocket(`${url}/${name}`, { WebSocket: WebSocket as never })] })
  return { size: () => store.rows.value.size, close: () => store.close() }
}
