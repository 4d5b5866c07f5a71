/** Yjs with the client of y-websocket and the server that its documentation names. */
import { WebSocket, WebSocketServer } from 'ws'
import { Awareness } from 'y-protocols/awareness'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'
import type { LoadLibrary } from './peer'
import { clientOf, fill } from './yjs'

export const serve: LoadLibrary['serve'] = async (server, names, content) => {
  const { setupWSConnection, getYDoc } = await import('@y/websocket-server/utils')
  new WebSocketServer({ server }).on('connection', (socket, request) => setupWSConnection(socket, request))
  for (const name of names) fill(getYDoc(name), content)
}

// Each provider listens for the end of the process.
process.setMaxListeners(0)

export const connect: LoadLibrary['connect'] = async (url, name) => clientOf(connectDoc(url, name).doc)

/** A document that is connected without awareness. */
export function connectDoc(url: string, name: string, socket: unknown = WebSocket) {
  const doc = new Y.Doc()
  const awareness = new Awareness(doc)
  awareness.setLocalState(null)
  const options = { WebSocketPolyfill: socket as never, disableBc: true, awareness }
  const provider = new WebsocketProvider(url, name, doc, options)
  // Without awareness, an idle client receives nothing and would reconnect every 30 s.
  clearInterval(provider._checkInterval)
  return { doc, provider }
}
