// Rooms that go back in time, on each kind of storage.

import { memoryEngine } from 'meldkit/engine/memory'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { RelayEngine } from 'meldkit/store'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { slow } from '../support/depth'
import {
  type Client,
  deadline,
  hurried,
  join,
  type Options,
  revisionTable,
  sellOne,
  serve,
  table,
  until,
} from './support'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const sell = (client: Client) => client.stock.update(sellOne, deadline)
const stopped = { reason: expect.stringContaining('has lost data') }

/** Expects one report of the room `a`, and its entry in the status. */
async function expectStop({ server, errors }: Awaited<ReturnType<typeof serve>>): Promise<void> {
  await until(() => errors.length > 0)
  expect(errors.splice(0).map(String)).toEqual([expect.stringContaining('the room "a" has stopped')])
  expect(server.status().stoppedRooms).toMatchObject([{ room: 'a', ...stopped }])
}

/** Waits until a client has a new connection after `work`. */
async function reconnected(client: Client, work: () => Promise<unknown>): Promise<void> {
  let wasAway = false
  const isConnected = () => client.status().peers.server?.isConnected === true
  const unsubscribe = client.subscribeStatus(() => {
    wasAway ||= !isConnected()
  })
  await work()
  await until(() => wasAway && isConnected())
  unsubscribe()
}

/** A client of the room `a` that follows its server to the next one. */
async function moving(options: Options) {
  let served = await serve(options)
  const ann = await join(() => `${served.url}/a`)
  const restart = (next: () => Options | Promise<Options>) =>
    reconnected(ann, async () => {
      await served.server.close()
      served = await serve(await next())
    })
  return { ann, restart, expectStop: () => expectStop(served) }
}

function storages(): Options {
  const all = new Map<string, MemoryStorage>()
  return { storage: room => all.get(room) ?? (all.set(room, memoryStorage()).get(room) as MemoryStorage) }
}

const backends: [string, () => Options][] = [
  ['memory', () => ({})],
  ['storages', storages],
  ['save', () => revisionTable().hooks],
  ['an engine', () => ({ engine: memoryEngine().relay() })],
]

test.each(backends)('a room in %s stops after restore, until the loss is accepted', slow, async (_, options) => {
  const served = await serve(options())
  const { server, join } = served
  const [ann, storage] = [await join('a'), memoryStorage()]
  await sell(ann)
  const backup = await server.backup('a')
  await reconnected(ann, () => server.restore('a', backup))
  expect(await sell(ann)).toMatchObject({ value: 8 })
  const bob = await join('a', { storage })
  await sell(bob)
  await bob.close()

  await reconnected(ann, () => server.restore('a', backup))
  expect(await sell(ann)).toMatchObject(stopped)
  await expectStop(served)
  const room = await server.open('a')
  await room.members.acceptLoss()
  await room.close()
  expect(server.status().stoppedRooms).toEqual([])
  expect(await sell(await join('a', { storage }))).toMatchObject({ value: 8 })
})

test.each(backends)('a room in %s that is deleted and created again does not stop', slow, async (_, options) => {
  const { server, join } = await serve(options())
  const ann = await join('a')
  await sell(ann)
  await server.delete('a')
  const bob = await join('a')
  await until(() => ann.status().isRefusedForGood)
  expect(await sell(bob)).toMatchObject({ value: 9 })
})

test('a room stops when load returns older bytes', slow, async () => {
  const { rows, hooks } = table()
  const { ann, restart, expectStop } = await moving(hooks)
  await sell(ann)
  const older = rows.get('a') as Uint8Array
  await sell(ann)
  await restart(() => {
    rows.set('a', older)
    return hooks
  })
  expect(await sell(ann)).toMatchObject(stopped)
  await expectStop()
})

test('a room stops on an older dump of its engine', slow, async () => {
  const relay = memoryEngine().relay()
  const sent: Parameters<RelayEngine['publish']>[] = []
  const publish: RelayEngine['publish'] = (...args) => relay.publish(...args).finally(() => sent.push(args))
  const { ann, restart, expectStop } = await moving({ engine: { ...relay, publish } })
  await sell(ann)
  const dump = [...sent]
  await sell(ann)
  await restart(async () => {
    const engine = memoryEngine().relay()
    for (const args of dump) if (!args[0].includes('~')) await engine.publish(...args)
    // The dump names an owner that no longer answers.
    return { engine, clock: hurried(500) }
  })
  expect(await sell(ann)).toMatchObject(stopped)
  await expectStop()
})

test('a server that keeps its rooms in memory starts them again without a stop', slow, async () => {
  const { ann, restart } = await moving({})
  for (const _ of [1, 2, 3]) {
    expect(await sell(ann)).toMatchObject({ value: 9 })
    await restart(() => ({}))
  }
})

test('a client that moves between two processes with save does not stop the one that is behind', async () => {
  const { hooks } = revisionTable()
  const [old, next] = [await serve({ ...hooks, saveAfter: 0 }), await serve(hooks)]
  const storage = memoryStorage()
  const ann = await old.join('a', { storage })
  await sell(ann)
  await next.join('a')
  await sell(ann)
  await ann.close()
  expect(await sell(await next.join('a', { storage }))).toMatchObject({ value: 7 })
  expect(console.warn).not.toHaveBeenCalled()
})

test('reads cause no call of save', async () => {
  const { hooks } = table()
  const save = vi.fn(hooks.save)
  const { join } = await serve({ ...hooks, save, saveAfter: 0 })
  await sell(await join('a'))
  const bob = await join('a')
  save.mockClear()
  for (const _ of [1, 2, 3]) await Promise.all([bob.stock.read(deadline), bob.motd.read(deadline)])
  expect(save).not.toHaveBeenCalled()
})
