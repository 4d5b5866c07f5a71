/** Yjs with Hocuspocus, `onLoadDocument` and `onStoreDocument`. */
import { Hocuspocus } from '@hocuspocus/server'
import { WebSocketServer } from 'ws'
import * as Y from 'yjs'
import { connectDoc } from '../load/hocuspocus'
import { fill } from '../load/yjs'
import type { RoomLibrary } from './peer'

export const serve: RoomLibrary['serve'] = async (server, saved) => {
  const hocuspocus = new Hocuspocus({
    quiet: true,
    debounce: 500,
    async onLoadDocument({ document, documentName }) {
      const bytes = saved.get(documentName)
      if (bytes !== undefined) return Y.applyUpdate(document, bytes)
      fill(document, { letters: 0, rows: 1 })
      // It stores only what has changed after loading.
      saved.set(documentName, Y.encodeStateAsUpdate(document))
    },
    onStoreDocument: async ({ document, documentName }) => saved.set(documentName, Y.encodeStateAsUpdate(document)),
  })
  new WebSocketServer({ server }).on('connection', (socket, request) => hocuspocus.handleConnection(socket, request))
  return () => hocuspocus.getDocumentsCount()
}

export const connect: RoomLibrary['connect'] = async (url, name) => {
  const { document, provider, websocketProvider } = connectDoc(url, name)
  return { size: () => document.getMap('rows').size, close: () => [provider.destroy(), websocketProvider.destroy()] }
}
