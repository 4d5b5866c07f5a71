/** Meldkit: `rooms` with rules, on LevelDB or PostgreSQL. Clients have no storage. */
import { ClassicLevel } from 'classic-level'
import { rooms } from 'meldkit/rooms'
import { levelStorage } from 'meldkit/storage/abstract-level'
import { open, type Receipt } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import { type Confirm, type MixedLibrary, rowsPerRoom } from './peer'
import { addRows, centsOf, editRow, reached, rules, schema, typeLetter } from './schema'

function onLevel(folder: string) {
  const db = new ClassicLevel(folder)
  let batches = 0
  db.on('write', () => batches++)
  return { options: { storage: (room: string) => levelStorage(db.sublevel(room)) }, served: { batches: () => batches } }
}

async function onPostgres(connectionString: string) {
  const [{ default: pg }, { postgresRelay }] = await Promise.all([import('pg'), import('meldkit/engine/postgres')])
  return { options: { engine: postgresRelay(new pg.Pool({ connectionString })) }, served: {} }
}

const printed = new Set<string>()

/** An overloaded database fails the writes of all rooms alike, and they are retried. */
function printOnce(error: unknown): void {
  if (!printed.has(String(error))) console.error(String(error))
  printed.add(String(error))
}

export const serve: MixedLibrary['serve'] = async (server, _names, database) => {
  const { options, served } = 'folder' in database ? onLevel(database.folder) : await onPostgres(database.postgres)
  await rooms(schema, {
    ...options,
    server,
    connectionsMax: 10_000,
    authorize: ({ credentials }) => ({ write: true, user: { id: credentials } }),
    rules,
    onError: printOnce,
    onOpen: ({ store }) => void addRows(store, 0, rowsPerRoom),
  })
  return served
}

const confirmOf =
  (receipt: Receipt): Confirm =>
  () =>
    reached(receipt, 'majority')

export const connect: MixedLibrary['connect'] = async (url, name, user) => {
  const peers = [webSocket(`${url}/${name}`, { WebSocket: WebSocket as never })]
  const store = await open(schema, { credentials: user, peers })
  const { notes, rows } = store
  return {
    length: () => notes.value.length,
    size: () => rows.value.size,
    cents: key => centsOf(store, key),
    type: () => confirmOf(typeLetter(store)),
    edit: (key, cents) => confirmOf(editRow(store, key, cents)),
    onText: listener => void notes.subscribe(listener),
    onRows: listener => void rows.subscribe(listener),
  }
}
