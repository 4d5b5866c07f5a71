/** The commands of a process that acts as a page: it stores a large table, or reloads and edits it. */
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { keyOf, rowOf } from '../mixed/rows'
import { addRows, centsOf, editRow, reached, schema } from '../mixed/schema'
import { pause, until } from '../shared/clock'
import type { Figures } from '../shared/figures'
import { meteredSocket } from '../shared/metered-socket'
import { cpuMs, mainThreadMs } from '../shared/process-usage'
import { countingStorage, type Records } from './counting-storage'

const rowsPerChange = 1000

/** Returns the records of a client that has synced a room with this many rows. */
async function store(count: number): Promise<Records> {
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', storage: () => countingStorage() })
  const room = await server.open('big')
  for (let first = 0; first < count; first += rowsPerChange)
    await reached(addRows(room, first, Math.min(rowsPerChange, count - first)), 'saved')
  const records: Records = new Map()
  const { transport } = meteredSocket(`ws://127.0.0.1:${server.address()?.port}/big`)
  const client = await open(schema, { storage: countingStorage(records), peers: [transport] })
  await until('the first sync', () => client.rows.value.size === count)
  await client.close()
  return records
}

/** Resolves when the process has used at most 10 ms in a second, as while a user reads the page. */
async function idle(): Promise<void> {
  for (let beforeMs = Number.NEGATIVE_INFINITY; cpuMs() - beforeMs > 10; await pause(1000)) beforeMs = cpuMs()
}

/** Returns the main thread's time for the first edit after opening these records. */
async function reload(records: Records, count: number): Promise<Figures> {
  const page = await open(schema, { storage: countingStorage(records) })
  await idle()
  const [key, cents] = [keyOf(0), rowOf(0).cents + 1]
  const beforeMs = mainThreadMs()
  const receipt = editRow(page, key, cents)
  // This includes the work that the edit has queued. Linux also updates a thread's time when it sleeps.
  await pause(5)
  const firstEditMs = mainThreadMs() - beforeMs
  await reached(receipt, 'saved')
  if (page.rows.value.size !== count || centsOf(page, key) !== cents)
    throw new Error('The page lacks rows or the edit.')
  return { firstEditMs }
}

export const reloadActions = { store, reload }
