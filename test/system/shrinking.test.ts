// Strong and quorum maps, loaded rows, streams and folders all shrink after one large deletion.

import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventual, lwwMap, quorum, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { rooms } from 'meldkit/rooms'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type RelayEngine, type StoreOptions } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { bytesIn, deleting, filling } from '../protocol/storage/support/bloat'
import { socketTo, urlOf } from '../rooms/support'
import { slow } from '../support/depth'
import { inWorld } from '../support/world/world'

const Rows = lwwMap<string>()
const schema = { rows: eventual(Rows) }

test.each([
  ['strong', { rows: strong(Rows) }],
  ['quorum', { rows: quorum(Rows) as never }],
])('a %s map shrinks on all members, and on a device that subscribes', slow, (_, schema) =>
  inWorld({}, async w => {
    const [members, channel] = [['a', 'b', 'c'], w.channel()]
    const disks = [w.disk(), w.disk(), w.disk(), w.disk()]
    const start = () =>
      Promise.all(
        [...members, 'device'].map((replica, at) =>
          w.open(schema, { replica, members, peers: [channel], disk: disks[at]! }),
        ),
      )
    const stores = await start()
    stores[3]!.rows.subscribe(() => {})
    for (const recipe of [filling(0, 20), deleting(1, 20)]) {
      expect(await w.wait(stores[0]!.rows.change(recipe))).toMatchObject({ kind: 'ok' })
      await w.pass(2000)
    }
    expect(disks.map(({ records }) => Math.round(bytesIn(records) / 10_000))).toEqual([1, 1, 1, 1])
    for (const store of stores) w.crash(store)
    const [, second] = await start()
    expect(await w.wait(second!.rows.read())).toMatchObject({ value: { size: 1 } })
  }),
)

test('the rows that a device has loaded on demand, and the bytes for save, shrink', slow, () =>
  inWorld({}, async w => {
    const [at, bucket, disk] = [w.address(), w.disk(), w.disk()]
    await w.rooms(schema, { at, bucket })
    const device = await w.open(schema, { peers: [at.line()], disk, onDemand: ['rows'] })
    device.rows.rows({}).subscribe(() => {})
    const sizes = []
    for (const recipe of [filling(0, 20), deleting(1, 20)]) {
      device.rows.change(recipe)
      await w.pass(10_000)
      sizes.push([bucket, disk].map(({ records }) => Math.round(bytesIn(records) / 10_000)))
    }
    expect(sizes).toEqual([
      [20, 20],
      [1, 1],
    ])
  }),
)

async function opened(options: StoreOptions) {
  const store = await open(schema, options)
  onTestFinished(() => store.close())
  return store
}

/** Returns a relay engine, and the bytes that it must keep: a snapshot, and the messages since the one before. */
function measured(engine: RelayEngine): readonly [RelayEngine, () => number] {
  const streams = new Map<string, { sizes: number[]; upTo: number; from: number; snapshot: number }>()
  const of = (name: string) =>
    streams.get(name) ?? streams.set(name, { sizes: [], upTo: 0, from: 0, snapshot: 0 }).get(name)!
  const publish: RelayEngine['publish'] = (name, message, ...rest) => {
    of(name).sizes.push(message.length)
    return engine.publish(name, message, ...rest)
  }
  const saveSnapshot: RelayEngine['saveSnapshot'] = (name, snapshot, deadline) => {
    Object.assign(of(name), { from: of(name).upTo, upTo: Number(snapshot.upTo), snapshot: snapshot.bytes.length })
    return engine.saveSnapshot(name, snapshot, deadline)
  }
  const kept = () => [...streams.values()].flatMap(({ sizes, from, snapshot }) => [snapshot, ...sizes.slice(from)])
  return [{ ...engine, publish, saveSnapshot }, () => kept().reduce((a, b) => a + b, 0)]
}

test('the stream of a store with a relay engine shrinks', slow, async () => {
  const server = memoryEngine()
  const [relay, bytes] = measured(server.relay())
  const store = await opened({ engine: { relay } })
  store.rows.change(filling(0, 60))
  await expect.poll(bytes, { timeout: 20_000 }).toBeGreaterThan(400_000)
  store.rows.change(deleting(1, 60))
  await expect.poll(bytes, { timeout: 20_000 }).toBeLessThan(20_000)
  const later = await opened({ engine: { relay: server.relay() } })
  await expect.poll(() => [...later.rows.value.keys()], { timeout: 20_000 }).toEqual(['row 0'])
})

test('the stream of a room in an engine shrinks', slow, async () => {
  const [engine, bytes] = measured(memoryEngine().relay())
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', engine })
  onTestFinished(() => server.close())
  const client = await opened({ peers: [socketTo(`${urlOf(server)}/room`)] })
  client.rows.change(filling(0, 60))
  await expect.poll(bytes, { timeout: 20_000 }).toBeGreaterThan(400_000)
  client.rows.change(deleting(1, 60))
  await expect.poll(bytes, { timeout: 20_000 }).toBeLessThan(20_000)
})

test.each([
  ['in the same run', false],
  ['after a restart', true],
])('a folder shrinks after a deletion %s', slow, async (_, isRestarted) => {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-shrinking-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const start = () => open(schema, { storage: classicLevelStorage(folder), replica: 'main', members: ['main'] })
  let store = await start()
  await store.rows.change(filling(0, 100)).reached('saved')
  if (isRestarted) store = await store.close().then(start)
  store.rows.change(deleting(1, 100))
  await store.close()
  expect(readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)).toBeLessThan(30_000)
  const reopened = await start()
  onTestFinished(() => reopened.close())
  expect([[...reopened.rows.value.keys()], reopened.status().damaged]).toEqual([['row 0'], []])
})
