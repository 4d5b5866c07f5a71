/** Yjs with y-websocket, and the LevelDB persistence that its server includes. */
import { WebSocketServer } from 'ws'
import * as Y from 'yjs'
import { connectDoc } from '../load/y-websocket'
import { type MixedLibrary, rowsPerRoom } from './peer'
import { keyOf, rowOf } from './rows'

export const serve: MixedLibrary['serve'] = async (server, names, database) => {
  if (!('folder' in database)) throw new Error('y-websocket stores its rooms in a folder.')
  // Read when the module is loaded.
  process.env.YPERSISTENCE = database.folder
  const { setupWSConnection, getYDoc } = await import('@y/websocket-server/utils')
  new WebSocketServer({ server }).on('connection', (socket, request) => setupWSConnection(socket, request))
  for (const name of names) {
    const doc = getYDoc(name)
    doc.transact(() => {
      for (let i = 0; i < rowsPerRoom; i++) doc.getMap('rows').set(keyOf(i), new Y.Map(Object.entries(rowOf(i))))
    })
  }
  return {}
}

export const connect: MixedLibrary['connect'] = async (url, name) => {
  const { doc } = connectDoc(url, name)
  const notes = doc.getText('notes')
  const rows = doc.getMap<Y.Map<number>>('rows')
  return {
    length: () => notes.length,
    size: () => rows.size,
    cents: key => rows.get(key)?.get('cents'),
    type: () => void notes.insert(notes.length, 'x'),
    edit: (key, cents) => void rows.get(key)?.set('cents', cents),
    onText: listener => notes.observe(listener),
    onRows: listener => rows.observeDeep(listener),
  }
}
