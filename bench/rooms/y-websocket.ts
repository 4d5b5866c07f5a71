/** Yjs with y-websocket and `setPersistence`. */
import { WebSocketServer } from 'ws'
import * as Y from 'yjs'
import { connectDoc } from '../load/y-websocket'
import { fill } from '../load/yjs'
import type { RoomLibrary } from './peer'

export const serve: RoomLibrary['serve'] = async (server, saved) => {
  const { setupWSConnection, setPersistence, docs } = await import('@y/websocket-server/utils')
  setPersistence({
    provider: null,
    bindState(name: string, doc: Y.Doc) {
      const bytes = saved.get(name)
      if (bytes === undefined) fill(doc, { letters: 0, rows: 1 })
      else Y.applyUpdate(doc, bytes)
    },
    writeState: async (name: string, doc: Y.Doc) => saved.set(name, Y.encodeStateAsUpdate(doc)),
  })
  new WebSocketServer({ server }).on('connection', (socket, request) => setupWSConnection(socket, request))
  return () => docs.size
}

export const connect: RoomLibrary['connect'] = async (url, name) => {
  const { doc, provider } = connectDoc(url, name)
  return { size: () => doc.getMap('rows').size, close: () => [provider.destroy(), doc.destroy()] }
}
