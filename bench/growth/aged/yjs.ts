/** Yjs with y-websocket and its server. Garbage collection is on, and the stored form is one snapshot. */
import { WebSocketServer } from 'ws'
import * as Y from 'yjs'
import { connectDoc } from '../../load/y-websocket'
import { pause } from '../../shared/clock'
import { type AgedLibrary, keyOf, replacingVisits, rowCount, type Stored, titleOf, visitsOf } from './peer'

const tasksOf = (doc: Y.Doc) => doc.getMap<Y.Map<string | number>>('tasks')
const storedOf = (doc: Y.Doc): Stored => new Map([['', Y.encodeStateAsUpdate(doc)]])

const usedIds = new Set<number>()

/** Runs one visit under a new client id. Among 200,000 random ones, some would be equal. */
function visit(doc: Y.Doc, work: () => void): void {
  do doc.clientID = Math.floor(Math.random() * 2 ** 32)
  while (usedIds.has(doc.clientID))
  usedIds.add(doc.clientID)
  doc.transact(work)
}

function setRow(doc: Y.Doc, key: string, title: string, at: number): void {
  const row = tasksOf(doc).get(key) ?? tasksOf(doc).set(key, new Y.Map())
  row.set('title', title)
  row.set('at', at)
}

export const edited: AgedLibrary['edited'] = async writers => {
  const updates = visitsOf(writers).map(visits => {
    const doc = new Y.Doc()
    for (const { number, rows } of visits)
      visit(doc, () => {
        for (const row of rows) setRow(doc, keyOf(row), titleOf(row), number)
      })
    return Y.encodeStateAsUpdate(doc)
  })
  const all = new Y.Doc()
  all.transact(() => {
    for (const update of updates) Y.applyUpdate(all, update)
  })
  return storedOf(all)
}

export const replaced: AgedLibrary['replaced'] = async () => {
  const doc = new Y.Doc()
  for (let round = replacingVisits - 1; round >= 0; round--)
    visit(doc, () => {
      tasksOf(doc).clear()
      for (let row = 0; row < rowCount; row++) setRow(doc, keyOf(row, round), titleOf(round * rowCount + row), row)
    })
  return storedOf(doc)
}

export const serve: AgedLibrary['serve'] = async server => {
  const { setupWSConnection, getYDoc } = await import('@y/websocket-server/utils')
  new WebSocketServer({ server }).on('connection', (socket, request) => setupWSConnection(socket, request))
  return {
    async open(room, stored) {
      for (const update of stored.values()) Y.applyUpdate(getYDoc(room), update)
    },
    written: room => String(tasksOf(getYDoc(room)).get(keyOf(0))?.get('title')),
  }
}

export const connect: AgedLibrary['connect'] = async (url, room, { WebSocket }) => {
  const { doc, provider } = connectDoc(url, room, WebSocket)
  return {
    size: () => tasksOf(doc).size,
    async synced() {
      while (!provider.synced) await pause(20)
    },
    write: title => void tasksOf(doc).get(keyOf(0))?.set('title', title),
  }
}
