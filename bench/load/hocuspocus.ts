/** Yjs with the server and the client of Hocuspocus. */
import { HocuspocusProvider, HocuspocusProviderWebsocket } from '@hocuspocus/provider'
import { Hocuspocus } from '@hocuspocus/server'
import { WebSocket, WebSocketServer } from 'ws'
import * as Y from 'yjs'
import type { LoadLibrary } from './peer'
import { clientOf, fill } from './yjs'

export const serve: LoadLibrary['serve'] = async (server, names, content) => {
  const hocuspocus = new Hocuspocus({
    quiet: true,
    onLoadDocument: async ({ document }) => fill(document, content),
  })
  new WebSocketServer({ server }).on('connection', (socket, request) => hocuspocus.handleConnection(socket, request))
  // Load the documents before the first client connects, as the other servers do.
  for (const name of names) await hocuspocus.openDirectConnection(name)
}

export const connect: LoadLibrary['connect'] = async (url, name) => clientOf(connectDoc(url, name).document)

/** A document that is connected without awareness. */
export function connectDoc(url: string, name: string) {
  const document = new Y.Doc()
  // Without awareness, an idle client receives nothing and would reconnect every 30 s.
  const messageReconnectTimeout = 1e9
  const websocketProvider = new HocuspocusProviderWebsocket({
    url,
    WebSocketPolyfill: WebSocket,
    messageReconnectTimeout,
  })
  const provider = new HocuspocusProvider({ websocketProvider, name, document, awareness: null })
  provider.attach()
  return { document, provider, websocketProvider }
}
