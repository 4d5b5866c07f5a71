/** Yjs with the client of y-websocket and the server that its documentation names. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { join } from 'node:path'
import { WebSocket, WebSocketServer } from 'ws'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'
import { keyOf, type Place, type Replica, type StoreLibrary } from './peer'

export const room = 'room'

/** The part of y-leveldb that the adapter uses. The server's types omit it. */
interface Stored {
  readonly getYDoc: (name: string) => Promise<Y.Doc>
  readonly destroy: () => Promise<void>
}

/** A number for each client, since Yjs has no counter. */
export function counterOf(doc: Y.Doc) {
  const counts = doc.getMap<number>('counter')
  const own = String(doc.clientID)
  return {
    increment: (): void => void counts.set(own, (counts.get(own) ?? 0) + 1),
    count() {
      let sum = 0
      for (const count of counts.values()) sum += count
      return sum
    },
    onCount: (listener: () => void): void => counts.observe(listener),
  }
}

function replicaOf(doc: Y.Doc, close: () => Promise<void>): Replica {
  const { increment, count, onCount } = counterOf(doc)
  const rows = doc.getMap<number>('rows')
  return {
    key: room,
    increment(times) {
      for (let i = 0; i < times; i++) increment()
    },
    incrementAtOnce(times) {
      doc.transact(() => {
        for (let i = 0; i < times; i++) increment()
      })
    },
    count,
    onCount,
    fill(n) {
      doc.transact(() => {
        for (let i = 0; i < n; i++) rows.set(keyOf(i), i)
      })
    },
    put: (key, value) => void rows.set(key, value),
    size: () => rows.size,
    get: key => rows.get(key),
    entries: () => rows.entries(),
    onMap: listener => rows.observe(listener),
    snapshotBytes: () => Y.encodeStateAsUpdate(doc).length,
    close,
  }
}

export const alone: StoreLibrary['alone'] = async () => replicaOf(new Y.Doc(), async () => {})

export const serve: StoreLibrary['serve'] = async (server, place) => {
  const { doc, close } = await serveDoc(server, place)
  return replicaOf(doc, close)
}

/** The document of a server, with everything that its folder has. */
export async function serveDoc(server: Server, { folder }: Place) {
  // Read when the module is loaded.
  if (folder !== undefined) process.env.YPERSISTENCE = folder
  const { setupWSConnection, getYDoc, getPersistence } = await import('@y/websocket-server/utils')
  const wss = new WebSocketServer({ server })
  wss.on('connection', (socket, request) => setupWSConnection(socket, request))
  const doc = getYDoc(room)
  // Loading has no completion event. A second read queues behind the first, so wait for that.
  const persistence = (getPersistence() as { readonly provider: Stored } | null)?.provider
  await persistence?.getYDoc(room)
  const close = async (): Promise<void> => {
    await persistence?.getYDoc(room)
    await persistence?.destroy()
  }
  return { doc: doc as Y.Doc, close }
}

export const connect: StoreLibrary['connect'] = async (url, key, { folder }) => {
  const doc = new Y.Doc()
  const file = folder === undefined ? undefined : join(folder, 'doc.yjs')
  if (file !== undefined && existsSync(file)) Y.applyUpdate(doc, readFileSync(file))
  const provider = new WebsocketProvider(url, key, doc, { WebSocketPolyfill: WebSocket as never, disableBc: true })
  return replicaOf(doc, async () => {
    provider.destroy()
    if (file !== undefined) writeFileSync(file, Y.encodeStateAsUpdate(doc))
  })
}
