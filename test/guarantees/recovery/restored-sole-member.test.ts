// A sole member that restarts with older data, and the clients that detect it.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { Permissions, Storage, StoreOptions } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import {
  encodeReport,
  instancesMax,
  noWrites,
  recoveryCodec,
  reportRecord,
} from '../../../src/guarantees/recovery/report'
import { witnessedRecord } from '../../../src/guarantees/recovery/witnesses'
import { encodeMessage } from '../../../src/protocol/wire/wire'
import { type FullStore, type Stores, withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'

let warnings: string[] = []
beforeEach(() => {
  warnings = []
  vi.spyOn(console, 'warn').mockImplementation(text => void warnings.push(text))
})
afterEach(() => vi.restoreAllMocks())

async function storageWith(records: ReadonlyMap<string, Uint8Array>): Promise<MemoryStorage> {
  const storage = memoryStorage()
  const session = await storage.open()
  if (!('write' in session)) throw new Error('A new storage is held.')
  await session.write([...records].map(([key, value]) => ({ key, value })))
  await session.close()
  return storage
}

const deadline = '3s'
const changes = {
  'a strong register': (store: FullStore) => store.stock.update(sold => sold + 1, { deadline }),
  'a strong set': (store: FullStore) => store.seats.change((edit, { size }) => edit.add(`${size}`), { deadline }),
  'a quorum register': (store: FullStore) => store.motd.write(7, { deadline }),
  'a quorum counter': (store: FullStore) => store.votes.change(votes => votes.increment(), { deadline }),
}

/** A server that has sold once, and a copy of its storage from then. */
async function shop(stores: Stores, permissions: Record<string, Permissions> = {}) {
  let server: FullStore | undefined
  async function start(storage: Storage | undefined): Promise<FullStore> {
    if (server !== undefined) await stores.wait(server.close())
    server = await stores.open('server', {
      members: ['server'],
      peers: [stores.hub.server('server')],
      authorize: (_, { name }) => permissions[name] ?? { strong: true },
      ...(storage && { storage }),
    })
    await stores.pass(200)
    return server
  }
  async function join(name: string, options: StoreOptions = {}): Promise<FullStore> {
    const client = await stores.open(name, { peers: [stores.hub.client(name, 'server')], ...options })
    await stores.pass(100)
    return client
  }
  const sell = async (store: FullStore) => (await stores.wait(changes['a strong register'](store))).kind
  const disk = memoryStorage()
  await sell(await start(disk))
  const backup = new Map(disk.records())
  return {
    ...{ start, join, sell, disk, backup },
    server: () => server as FullStore,
    restore: async () => start(await storageWith(backup)),
    isStopped: () => 'server' in (server as FullStore).status().recovering,
    away: (name: string) => stores.hub.cut(name, 'server'),
    async back(name: string) {
      stores.hub.heal(name, 'server')
      await stores.pass(200)
    },
  }
}

describe('a restored sole member stops', slow, () => {
  test.each(Object.entries(changes))(
    'when a client has changed %s since, and goes on after acceptLoss',
    withStores(async (stores, _, change) => {
      const { join, restore } = await shop(stores)
      const ann = await join('ann')
      expect((await stores.wait<{ kind: string }>(change(ann))).kind).toBe('ok')
      const server = await restore()
      expect(server.status().recovering.server).toMatch(/The client "ann" has seen a later change.*acceptLoss/)
      const bob = await join('bob')
      for (const store of [ann, bob, server])
        for (const each of Object.values(changes))
          expect(await stores.wait<unknown>(each(store))).toMatchObject({
            kind: 'failed',
            reason: expect.stringContaining('"server" has lost data'),
          })
      expect((await stores.wait(bob.stock.read({ deadline }))).kind).toBe('failed')

      await server.members.acceptLoss()
      await stores.pass(100)
      expect([server, ann, bob].map(store => store.status().recovering)).toEqual([{}, {}, {}])
      expect(await stores.wait(bob.stock.read({ deadline }))).toMatchObject({ value: 1 })
      expect((await stores.wait<{ kind: string }>(change(ann))).kind).toBe('ok')
    }),
  )

  test.each<[string, (store: FullStore) => unknown]>([
    ['read a strong field', store => store.stock.read()],
    ['read a quorum field', store => store.motd.read()],
    ['subscribed', () => {}],
  ])(
    'when a client has only %s',
    withStores(async (stores, how, look) => {
      const { join, restore, sell, server, isStopped } = await shop(stores)
      const ann = await join('ann')
      const unsubscribe = how === 'subscribed' ? ann.stock.subscribe(() => {}) : () => {}
      await stores.pass(2000)
      await sell(server())
      look(ann)
      await stores.pass(500)
      unsubscribe()
      await restore()
      expect(isStopped()).toBe(true)
    }),
  )

  test.each(['was closed at once', 'crashed', 'took over the storage of another tab'])(
    'when that client %s',
    withStores(async (stores, how) => {
      const { join, restore, sell, isStopped } = await shop(stores)
      let storage = memoryStorage()
      const first = await join('ann', { storage })
      const isTab = how.includes('tab')
      await sell(isTab ? await join('tab', { storage }) : first)
      if (how === 'crashed') {
        await stores.pass(60)
        storage = await storageWith(storage.records())
      }
      await stores.wait(first.close())
      await stores.pass(100)
      await restore()
      if (!isTab) await join('ann', { storage })
      expect(isStopped()).toBe(true)
    }),
  )

  test(
    'before the queued operation of that client runs',
    withStores(async stores => {
      const { join, restore, away, back, server } = await shop(stores)
      const ann = await join('ann')
      await stores.wait(ann.orders.update(count => count + 1))
      away('ann')
      await restore()
      const queued = ann.orders.update(count => count + 1, { deadline })
      await back('ann')
      expect((await stores.wait(queued)).kind).not.toBe('ok')
      await server().members.acceptLoss()
      expect(await stores.wait(server().orders.read())).toMatchObject({ value: 0 })
    }),
  )

  test(
    'although it has restarted and written more than the client knows',
    withStores(async stores => {
      const { join, start, backup, sell, away, back, isStopped } = await shop(stores)
      await sell(await join('ann'))
      away('ann')
      const storage = await storageWith(backup)
      for (let i = 0; i < instancesMax; i++) expect(await sell(await start(storage))).toBe('ok')
      await back('ann')
      expect(isStopped()).toBe(true)
    }),
  )

  test(
    'with an empty storage, and stays stopped after a restart without the client',
    withStores(async stores => {
      const { join, start, sell, away } = await shop(stores)
      await sell(await join('ann'))
      const storage = memoryStorage()
      await start(storage)
      away('ann')
      expect(await sell(await start(await storageWith(storage.records())))).toBe('failed')
    }),
  )

  test(
    'again if it is restored again after acceptLoss',
    withStores(async stores => {
      const { join, restore, sell, isStopped } = await shop(stores)
      const ann = await join('ann')
      for (const _ of [1, 2, 3]) {
        expect(await sell(ann)).toBe('ok')
        const server = await restore()
        expect(isStopped()).toBe(true)
        await server.members.acceptLoss()
      }
    }),
  )

  test(
    'for a client that may change only one field',
    withStores(async stores => {
      const { join, restore, sell, isStopped } = await shop(stores, { ann: { read: ['stock'], strong: ['stock'] } })
      await sell(await join('ann'))
      await restore()
      expect(isStopped()).toBe(true)
    }),
  )
})

describe('a sole member does not stop', () => {
  test(
    'after a crash in the middle of a write',
    withStores(async stores => {
      const { join, start, sell, disk, away, back } = await shop(stores)
      const ann = await join('ann')
      const unsubscribe = ann.stock.subscribe(() => {})
      await sell(ann)
      disk.hold()
      await stores.wait(ann.stock.update(sold => sold + 1, { deadline: 100 }))
      const killed = await storageWith(disk.records())
      away('ann')
      disk.release()
      await start(killed)
      await back('ann')
      expect([await sell(ann), warnings]).toEqual(['ok', []])
      unsubscribe()
    }),
  )

  test(
    'if only reads were lost',
    withStores(async stores => {
      const { join, restore, sell, disk, backup } = await shop(stores)
      const ann = await join('ann')
      await stores.wait(Promise.all([ann.stock.read(), ann.seats.read(), ann.motd.read()]))
      expect(disk.records().get(reportRecord)).toEqual(backup.get(reportRecord))
      await restore()
      expect(await sell(ann)).toBe('ok')
    }),
  )

  test.each(['after the first client', 'before any client'])(
    'for clients of any lost history that return after acceptLoss, called %s',
    slow,
    withStores(async (stores, when) => {
      const { join, start, backup, restore, sell, away, back } = await shop(stores)
      const names = ['ann', 'bob', 'eve']
      for (const name of names) {
        if (name === 'eve') await (await restore()).members.acceptLoss()
        const client = await join(name)
        for (const _ of names) await sell(client)
        away(name)
      }
      const storage = await storageWith(backup)
      const server = await start(storage)
      if (when === 'after the first client') await back('ann')
      await server.members.acceptLoss()
      const again = await start(storage)
      for (const name of names) await back(name)
      expect(await sell(again)).toBe('ok')
    }),
  )

  test(
    'for a client that may only read or write other data',
    withStores(async stores => {
      const { join, restore, sell, server } = await shop(stores, { ann: { write: true } })
      const ann = await join('ann')
      await sell(server())
      expect(await stores.wait(ann.stock.read())).toMatchObject({ value: 2 })
      expect([await sell(await restore()), warnings]).toEqual(['ok', []])
    }),
  )

  test(
    'if it has no storage',
    slow,
    withStores(async stores => {
      const { join, start, sell } = await shop(stores)
      const ann = await join('ann')
      for (const _ of [1, 2]) {
        expect(await sell(ann)).toBe('ok')
        await start(undefined)
      }
      expect([await sell(ann), warnings]).toEqual(['ok', []])
    }),
  )

  test(
    'for a client whose record is damaged',
    withStores(async stores => {
      const { join, sell } = await shop(stores)
      const storage = await storageWith(new Map([[witnessedRecord, new Uint8Array(20)]]))
      expect([await sell(await join('ann', { storage })), warnings]).toEqual(['ok', []])
    }),
  )
})

test(
  'a member can go on counting after a client has returned the largest number',
  withStores(async stores => {
    const { join, sell, server } = await shop(stores)
    const marks = new Map([['server', { life: 1, count: Number.MAX_SAFE_INTEGER }]])
    const record = encodeReport({ history: noWrites, marks, loss: undefined })
    const ann = await join('ann', { storage: await storageWith(new Map([[witnessedRecord, record]])) })
    await server().members.acceptLoss()
    expect([await sell(ann), await sell(ann)]).toEqual(['ok', 'ok'])
  }),
)

test('a sale costs a client at most 40 bytes more, and the disk at most 151', () => {
  const last = { life: 2 ** 51, count: Date.UTC(2040) * 100 }
  const report = (count: number) => {
    return { history: { floor: last.count, lives: Array(count).fill(last) }, marks: new Map(), loss: undefined }
  }
  const message = { to: 'recovery', kind: 'update', ...report(1) } as const
  expect(encodeMessage(message, () => recoveryCodec).length).toBeLessThanOrEqual(40)
  expect(reportRecord.length + encodeReport(report(instancesMax)).length).toBeLessThanOrEqual(151)
})
