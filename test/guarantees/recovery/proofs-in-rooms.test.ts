// In rooms, a client that may only call actions can prove that its server was restored from a backup (see
// `test/guarantees/actions/marks.ts`).
// @module-tag slow

import { memoryEngine } from 'meldkit/engine/memory'
import { type RoomServerOptions, rooms } from 'meldkit/rooms'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { secretRecord } from '../../../src/guarantees/recovery/proofs'
import { decodeRoom } from '../../../src/rooms/records'
import { deadline, revisionTable, socketTo, table, urlOf } from '../../rooms/support'
import { alterations, markIn, witnessOf } from '../actions/marks'
import { actions, callsTo, schema, type User } from '../actions/shop'

beforeEach(() => {
  for (const level of ['warn', 'error'] as const) vi.spyOn(console, level).mockImplementation(() => {})
})
afterEach(() => vi.restoreAllMocks())

type Options = RoomServerOptions<typeof schema, User>

async function serve(options: Options) {
  const authorize = () => ({ user: { id: 'ann' }, actions: ['restock'] })
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', actions, authorize, ...options })
  onTestFinished(() => server.close())
  /** Calls an action as a new client with this storage. */
  async function call(room: string, storage: MemoryStorage) {
    const store = await open(schema, { peers: [socketTo(`${urlOf(server)}/${room}`)], storage })
    await store.synced(deadline)
    return callsTo(store).restock(1, deadline).finally(store.close)
  }
  return { server, call }
}

test.each<[string, () => Options]>([
  ['memory', () => ({})],
  ['save', () => revisionTable().hooks],
  ['an engine', () => ({ engine: memoryEngine().relay() })],
])('a room in %s stops for a real mark, but for no altered one and none of its copy', async (_, options) => {
  const { server, call } = await serve(options())
  await (await server.open('a')).close()
  const backup = await server.backup('a')
  await server.copy('a', 'b')
  const [ann, bob] = [memoryStorage(), memoryStorage()]
  await Promise.all([call('a', ann), call('b', bob)])
  await server.restore('a', backup)
  for (const mark of [...alterations(markIn(ann)), markIn(bob)])
    expect(await call('a', await witnessOf(mark))).toMatchObject({ kind: 'ok' })
  expect(await call('a', await witnessOf(markIn(ann)))).toMatchObject({ reason: expect.stringContaining('lost data') })
})

test('the secret of a new room costs no call of save', async () => {
  async function savesOf(options: Options) {
    const { rows, hooks } = table()
    const save = vi.fn(hooks.save)
    for (const _ of [1, 2]) {
      const { server } = await serve({ ...hooks, save, authorize: () => true, ...options })
      await (await server.open('a')).stock.read(deadline)
      await server.close()
    }
    return [save.mock.calls.filter(([room]) => room === 'a').length, decodeRoom(rows.get('a')!).has(secretRecord)]
  }
  const [count] = await savesOf({ actions: undefined as never })
  expect(await savesOf({})).toEqual([count, true])
})
