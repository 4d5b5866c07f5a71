// The reports and the status of stopped rooms. `restored.test.ts` covers each kind of storage.

import { eventual, pnCounter } from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, type StorageSession } from 'meldkit/store'
import { type TestRooms, testRooms } from 'meldkit/testing'
import { beforeEach, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { lostWrites } from '../../src/core/base/protocol'
import { membersOf, membersRecord } from '../../src/protocol/base/members'
import { encodeMembers } from '../../src/protocol/wire/members-codec'
import { slow } from '../support/depth'
import { actions, schema, silence } from './testing/support'

type App = TestRooms<typeof schema>
type Options = NonNullable<Parameters<typeof testRooms<typeof schema>>[1]>

beforeEach(() => void silence())

const allFields = ['motd', 'seats', 'stock']
const stopsOf = (app: App) => app.server.status().stoppedRooms.map(({ room, fields }) => [room, [...fields].sort()])

async function start(options: Options = {}) {
  const reports: string[] = []
  const disks = new Map<string, MemoryStorage>()
  const app = await testRooms(schema, {
    storage: room => disks.set(room, disks.get(room) ?? memoryStorage()).get(room) as MemoryStorage,
    onError: (error, room) => void reports.push(`${room}: ${(error as Error).message}`),
    ...options,
  })
  return { app, reports, disks }
}

/** Restores the room `jazz` to the time before a sale that a client has seen. */
async function loseSale(app: App, credentials = 'ann') {
  const client = await app.client('jazz', { credentials })
  await client.stock.update(left => left - 1)
  const backup = await app.server.backup('jazz')
  await client.stock.update(left => left - 1)
  await app.server.restore('jazz', backup)
  await app.advance('10s')
  return client
}

async function acceptLoss(app: App): Promise<void> {
  const room = await app.server.open('jazz')
  await room.members.acceptLoss()
  await room.close()
  await app.settle()
}

test('each stop is reported once, and is listed until the loss is accepted', async () => {
  const { app, reports } = await start()
  await using _ = app
  await app.client('opera')
  for (const count of [1, 2]) {
    const ann = await loseSale(app)
    for (let i = 0; i < 5; i++) expect((await ann.stock.update(left => left - 1)).kind).not.toBe('ok')
    await app.client('jazz')
    expect(reports).toEqual(Array(count).fill(expect.stringMatching(/^jazz: .*"jazz" has stopped .*acceptLoss/)))
    expect([stopsOf(app), app.server.status().isReady]).toEqual([[['jazz', allFields]], true])
    await acceptLoss(app)
    expect(stopsOf(app)).toEqual([])
  }
})

test('a closed room is not listed, and only a new server reports it again', async () => {
  const { app, reports } = await start()
  await using _ = app
  await (await loseSale(app)).close()
  await app.advance('1m')
  expect(stopsOf(app)).toEqual([])
  await app.client('jazz')
  expect([stopsOf(app), reports.length]).toEqual([[['jazz', allFields]], 1])
  await app.restart()
  expect([stopsOf(app), reports.length]).toEqual([[['jazz', allFields]], 2])
})

test('a waiting follow-up that keeps reopening a stopped room causes no further reports', slow, async () => {
  const onOpen = vi.fn()
  const { app, reports } = await start({ actions, onOpen })
  await using _ = app
  const bob = await app.client('jazz')
  await callsOf<typeof actions>(bob).hold('A1')
  await bob.close()
  await (await loseSale(app)).close()
  await app.advance('10m')
  expect([onOpen.mock.calls.length > 10, reports.length]).toEqual([true, 1])
})

test('a stop of some fields names them, and is reported again when it covers more', async () => {
  const { app, reports } = await start({
    authorize: ({ credentials }) => ({ strong: credentials === 'ann' ? ['stock'] : true }),
  })
  await using _ = app
  const bob = await app.client('jazz', { credentials: 'bob' })
  const ann = await app.client('jazz', { credentials: 'ann' })
  await ann.stock.update(left => left - 1)
  const backup = await app.server.backup('jazz')
  for (const client of [ann, bob]) await client.stock.update(left => left - 1)
  await app.offline(bob)
  await app.server.restore('jazz', backup)
  await app.advance('10s')
  expect([stopsOf(app), reports.length]).toEqual([[['jazz', ['stock']]], 1])
  await app.online(bob)
  expect([stopsOf(app), reports.length]).toEqual([[['jazz', allFields]], 2])
})

const damageAll = (prefix: string) => (disk: MemoryStorage) => {
  for (const key of disk.records().keys()) if (key.startsWith(prefix)) disk.damage(key)
}

const withRecord = (key: string, value: Uint8Array) => async (disk: MemoryStorage) => {
  const session = (await disk.open()) as StorageSession
  await session.write([{ key, value }])
  await session.close()
}

test.each([
  ['a damaged strong record', damageAll('strong/stock'), ['stock']],
  ['a damaged quorum record', damageAll('quorum/motd'), ['motd']],
  ['a storage that has lost writes', withRecord(lostWrites, new Uint8Array()), allFields],
])('%s is reported when the room opens', async (_, damage, fields) => {
  const { app, reports, disks } = await start()
  await using __ = app
  const ann = await app.client('jazz')
  await Promise.all([ann.stock.update(() => 9), ann.motd.write('Hello')])
  await ann.close()
  await app.advance('1m')
  await damage(disks.get('jazz') as MemoryStorage)
  await app.client('jazz')
  expect([stopsOf(app), reports]).toEqual([[['jazz', fields]], [expect.stringMatching(/^jazz: .*damaged/)]])
  await acceptLoss(app)
  expect(stopsOf(app)).toEqual([])
})

test.each([
  ['other members', encodeMembers(membersOf(2, ['server', 'absent'])), '"absent"'],
  ['a damaged list of members', Uint8Array.of(1, 2, 3), 'members is damaged'],
])('a room with %s is reported', async (_, record, reason) => {
  const { app, reports, disks } = await start()
  await using __ = app
  disks.set('jazz', memoryStorage())
  await withRecord(membersRecord, record)(disks.get('jazz') as MemoryStorage)
  const sale = (await app.client('jazz')).stock.update(() => 8, { deadline: '2s' })
  await app.advance('3s')
  expect((await sale).kind).not.toBe('ok')
  expect([stopsOf(app), reports]).toEqual([[['jazz', allFields]], [expect.stringContaining(reason)]])
})

test('a room with actions and no strong fields is not stopped', async () => {
  const fields = { likes: eventual(pnCounter()) }
  const own = actionsOf(fields)({ like: action(z.number(), ({ edit }, by) => edit.likes.increment(by)) })
  await using app = await testRooms(fields, { actions: own })
  await app.client('jazz')
  expect(app.server.status().stoppedRooms).toEqual([])
})

test('the report does not fail a test that has no onError', async () => {
  await using app = await testRooms(schema)
  await loseSale(app)
  expect(stopsOf(app)).toEqual([['jazz', allFields]])
})

test('status lists the largest open rooms on request', slow, async () => {
  await using app = await testRooms(schema)
  for (const [room, length] of Object.entries({ small: 1, large: 200_000, medium: 50_000 }))
    (await app.client(room)).note.change(note => note.insert(0, 'x'.repeat(length)))
  await app.server.versions('large').save('Draft')
  await app.settle()
  const largest = (largestRooms?: number) => app.server.status({ largestRooms }).largestRooms
  expect(largest(2).map(({ room }) => room)).toEqual(['large', 'medium'])
  expect(largest(1)[0]?.memoryBytes).toBeGreaterThan(200_000)
  expect([largest(Infinity).length, largest(0), largest()]).toEqual([3, [], []])
  expect(() => largest(-1)).toThrow('largestRooms must be a whole number of at least 0, got -1.')
})
