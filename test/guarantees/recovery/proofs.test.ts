// A server signs the write counters (marks) that it sends, so that clients limited to actions cannot fake a data loss.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { Connection } from 'meldkit/store'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { secretRecord, sipHash } from '../../../src/guarantees/recovery/proofs'
import { decodeReport, encodeReport, type Mark, noWrites, recoveryCodec } from '../../../src/guarantees/recovery/report'
import { encodeMessage } from '../../../src/protocol/wire/wire'
import { slow } from '../../support/depth'
import { alterations, markIn, storageWith, witnessOf } from '../actions/marks'
import { callsTo, type Shop, type World, withShop } from '../actions/shop'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const isStopped = (server: Shop) => 'server' in server.status().recovering
const secretIn = (storage: MemoryStorage) => Buffer.from(storage.records().get(secretRecord)!.subarray(-16))

/** Lets a new client buy a seat, and returns the mark that it keeps. */
async function buy(shop: World, seat: string, storage = memoryStorage()): Promise<Mark> {
  shop.authorize = id => ({ user: { id }, actions: ['buy'], strong: id === 'admin' })
  const client = await shop.client(`buyer-${seat}`, { storage })
  expect(await shop.wait(callsTo(client).buy({ seat }, { deadline: '3s' }))).toMatchObject({ kind: 'ok' })
  await shop.wait(client.close())
  return markIn(storage)
}

async function returnMark(shop: World, mark: Mark, name = 'ann'): Promise<void> {
  const client = await shop.client(name, { storage: await witnessOf(mark) })
  await shop.pass(200)
  await shop.wait(client.close())
}

test.each(['store.backup', 'a copy of the records'])(
  'a server restored from %s of its first start stops for a real mark, and for no altered one',
  slow,
  withShop(async (shop, how) => {
    const first = await shop.server()
    await shop.pass(10)
    const storage = await storageWith(how === 'store.backup' ? [] : shop.storageOf('server').records())
    if (how === 'store.backup') await first.backup(storage)
    const mark = await buy(shop, 'A1')
    await shop.wait(first.close())
    const server = await shop.server({ storage })
    for (const altered of alterations(mark)) await returnMark(shop, altered)
    expect(isStopped(server)).toBe(false)
    await buy(shop, 'A2')
    await returnMark(shop, mark)
    expect(isStopped(server)).toBe(true)
    await server.members.acceptLoss()
    await returnMark(shop, mark)
    expect(isStopped(server)).toBe(false)
  }),
)

test(
  'a client with the permission strong needs no proof, except for a mark of the running instance',
  withShop(async shop => {
    const server = await shop.server()
    const { life, count } = await buy(shop, 'A1')
    await returnMark(shop, { life, count: count + 1 }, 'admin')
    expect(isStopped(server)).toBe(false)
    await returnMark(shop, { life: life + 1, count }, 'admin')
    expect(isStopped(server)).toBe(true)
  }),
)

test(
  'a real mark of the running instance stops a process that was restored from a memory snapshot',
  slow,
  withShop(async shop => {
    // Equal clocks and random numbers give both servers the same start, as a snapshot of the memory does.
    function start() {
      const sinceMs = shop.clock.monotonicMs()
      const clock = { ...shop.clock, monotonicMs: () => shop.clock.monotonicMs() - sinceMs }
      return shop.server({ clock, random: () => 7e8, storage: memoryStorage() })
    }
    const first = await start()
    const [early, late] = [await buy(shop, 'A1'), await buy(shop, 'A2')]
    await shop.wait(first.close())
    const server = await start()
    expect(await buy(shop, 'A1')).toEqual(early)
    await returnMark(shop, late)
    expect(isStopped(server)).toBe(true)
  }),
)

test.each(['missing', 'damaged'])(
  'a server whose secret is %s draws another one, and keeps that',
  slow,
  withShop(async (shop, how) => {
    const first = await shop.server()
    await buy(shop, 'A1')
    await shop.wait(first.close())
    const records = new Map(shop.storageOf('server').records())
    if (how === 'damaged') records.set(secretRecord, new Uint8Array(22))
    else records.delete(secretRecord)
    const storage = await storageWith(records)
    const second = await shop.server({ storage, onError() {} })
    await shop.pass(10)
    const copy = await storageWith(storage.records())
    const mark = await buy(shop, 'A2')
    await shop.wait(second.close())
    expect(secretIn(storage)).not.toEqual(secretIn(shop.storageOf('server')))
    const server = await shop.server({ storage: copy })
    await returnMark(shop, mark)
    expect(isStopped(server)).toBe(true)
  }),
)

test(
  'the secret is in no frame and no export',
  slow,
  withShop(async shop => {
    const transport = shop.hub.server('server')
    const frames: Uint8Array[] = []
    const recording = (connection: Connection): Connection => ({
      ...connection,
      send(frame) {
        frames.push(frame.slice())
        return connection.send(frame)
      },
    })
    const start: typeof transport.start = host =>
      transport.start({ ...host, connected: connection => host.connected(recording(connection)) })
    const server = await shop.server({ peers: [{ ...transport, start }] })
    await buy(shop, 'A1')
    expect(frames.length).toBeGreaterThan(0)
    expect(Buffer.concat([...frames, server.export()]).includes(secretIn(shop.storageOf('server')))).toBe(false)
  }),
)

test(
  'a server without actions has no secret',
  withShop(async shop => {
    const server = await shop.server({ actions: undefined as never })
    await shop.wait(server.stock.update(left => left + 1))
    expect(shop.storageOf('server').records().has(secretRecord)).toBe(false)
  }),
)

test('a proof costs 8 bytes, and a record keeps marks with and without one', () => {
  const [bare, proven] = [
    { life: 5, count: 9 },
    { life: 5, count: 9, proof: 2 ** 52 },
  ]
  const sizeOf = (mark: Mark) => {
    const report = { history: { floor: 0, lives: [mark] }, marks: new Map(), loss: undefined }
    const message = { to: 'recovery', kind: 'update', ...report } as const
    return encodeMessage(message, () => recoveryCodec).length
  }
  expect(sizeOf(proven) - sizeOf(bare)).toBe(8)
  const report = { history: noWrites, marks: new Map(Object.entries({ bare, proven })), loss: 'older' } as const
  expect(decodeReport(encodeReport(report))).toStrictEqual(report)
})

// The key and the message count up from 0. The vector for 15 bytes is from the paper, the rest from the reference code.
test.each([
  [0, 0x726fdb47dd0e0e31n],
  [1, 0x74f839c593dc67fdn],
  [7, 0xab0200f58b01d137n],
  [8, 0x93f5f5799a932462n],
  [15, 0xa129ca6149be45e5n],
  [63, 0x958a324ceb064572n],
])('SipHash-2-4 matches the published vector for %i bytes', (length, hash) => {
  const counting = (length: number) => Uint8Array.from({ length }, (_, i) => i)
  expect(sipHash(counting(16), counting(length))).toBe(hash)
})
