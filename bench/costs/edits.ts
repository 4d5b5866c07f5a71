/** Counts what an edit causes at its author, the room server and a reader. All three have a storage. */
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { keyOf } from '../mixed/rows'
import { addRows, centsOf, editRow, reached, rules, schema, typeLetter } from '../mixed/schema'
import { nowMs, pause, until } from '../shared/clock'
import type { Figures } from '../shared/figures'
import { meteredSocket } from '../shared/metered-socket'
import { countingStorage } from './counting-storage'

export type EditKind = 'keystroke' | 'row'

const rowCount = 1000
/** 25 edits a second. */
const gapMs = 40
/** The first edits introduce the writer, and cost more. */
const uncounted = 4

const editedKey = (i: number): string => keyOf((i * 7919) % rowCount)

async function countEdits(kind: EditKind, count: number): Promise<Figures> {
  const disks = { author: countingStorage(), server: countingStorage(), reader: countingStorage() }
  const server = await rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    storage: () => disks.server,
    authorize: () => ({ write: true, user: { id: 'ann' } }),
    rules,
  })
  addRows(await server.open('a'), 0, rowCount)
  const url = `ws://127.0.0.1:${server.address()?.port}/a`
  const { transport, meter } = meteredSocket(url)
  const author = await open(schema, { storage: disks.author, peers: [transport] })
  const reader = await open(schema, { storage: disks.reader, peers: [meteredSocket(url).transport] })
  await until('the first sync', () => [author, reader].every(({ rows }) => rows.value.size === rowCount))

  const edit = (i: number) =>
    reached(kind === 'row' ? editRow(author, editedKey(i), i) : typeLetter(author), 'majority')
  const all = Array.from({ length: uncounted + count }, (_, i) => i)
  for (const i of all.slice(0, uncounted)) await edit(i)
  await pause(2000)

  for (const disk of Object.values(disks)) disk.writes = 0
  const [startMs, startBytes] = [nowMs(), meter.sent + meter.received]
  for (const i of all.slice(uncounted)) await Promise.all([edit(i), pause(gapMs)])
  const figures = {
    authorWrites: disks.author.writes / count,
    serverWrites: disks.server.writes / count,
    readerWritesPerSecond: (1000 * disks.reader.writes) / (nowMs() - startMs),
    authorBytes: (meter.sent + meter.received - startBytes) / count,
  }

  await until('the reader to have all edits', () =>
    kind === 'row'
      ? all.slice(-rowCount).every(i => centsOf(reader, editedKey(i)) === i)
      : reader.notes.value.length === all.length,
  )
  return figures
}

export const editActions = { countEdits }
