/** Yjs with y-websocket. */
import { WebSocketServer } from 'ws'
import type * as Y from 'yjs'
import { connectDoc } from '../load/y-websocket'
import type { LineLibrary, Replica } from './peer'

function replicaOf(doc: Y.Doc): Replica {
  const rows = doc.getMap<Uint8Array>('rows')
  return {
    write: entries =>
      doc.transact(() => {
        for (const [key, value] of entries) rows.set(key, value)
      }),
    get: key => rows.get(key),
    size: () => rows.size,
    close: () => doc.destroy(),
  }
}

export const serve: LineLibrary['serve'] = async (server, room) => {
  const { setupWSConnection, getYDoc } = await import('@y/websocket-server/utils')
  new WebSocketServer({ server }).on('connection', (socket, request) => setupWSConnection(socket, request))
  return replicaOf(getYDoc(room))
}

export const connect: LineLibrary['connect'] = async (url, room) => {
  const { doc, provider } = connectDoc(url, room)
  return { ...replicaOf(doc), isSettled: () => provider.synced, close: () => [provider.destroy(), doc.destroy()] }
}
