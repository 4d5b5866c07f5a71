// One user's editor with undo in each library. The author listens on a socket, and the reader connects to it.

import { once } from 'node:events'
import type { Server } from 'node:http'
import type { Plugin } from 'prosemirror-state'
import { WebSocket, WebSocketServer } from 'ws'

/** Returns the editor's plugins. `link` is the author's server, or its address for the reader. */
type Peer = (link: Server | string) => Promise<Plugin[]>

export const peers: Record<string, Peer> = {
  async Meldkit(link) {
    const { causal, richDocument } = await import('meldkit')
    const { proseMirror } = await import('meldkit/editor/prosemirror')
    const { memoryStorage } = await import('meldkit/storage/memory')
    const { open } = await import('meldkit/store')
    const { webSocket } = await import('meldkit/transport/websocket')
    const { webSocketServer } = await import('meldkit/transport/websocket-server')
    const connection =
      typeof link === 'string'
        ? { peers: [webSocket(link, { WebSocket })] }
        : { peers: [webSocketServer({ server: link })], authorize: () => true }
    const store = await open({ page: causal(richDocument()) }, { storage: memoryStorage(), ...connection })
    if (typeof link === 'string') await store.synced()
    return [proseMirror(store.page) as unknown as Plugin]
  },
  async Yjs(link) {
    const { applyUpdate, Doc } = await import('yjs')
    const { ySyncPlugin, yUndoPlugin } = await import('y-prosemirror')
    const doc = new Doc()
    const connect = (socket: WebSocket): WebSocket => {
      doc.on('update', (bytes, origin) => origin === socket || socket.send(bytes))
      return socket.on('message', bytes => applyUpdate(doc, bytes as Buffer, socket))
    }
    if (typeof link === 'string') await once(connect(new WebSocket(link)), 'open')
    else new WebSocketServer({ server: link }).on('connection', connect)
    return [ySyncPlugin(doc.getXmlFragment('page')), yUndoPlugin()]
  },
}
