// Members that restart with less data than they had acknowledged.

import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StoreOptions } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { lostWrites } from '../../../src/core/base/protocol'
import { type FullStore, members, type Stores, withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'

let warnings: string[] = []
beforeEach(() => {
  warnings = []
  vi.spyOn(console, 'warn').mockImplementation(text => void warnings.push(text))
})
afterEach(() => vi.restoreAllMocks())

type Records = ReadonlyMap<string, Uint8Array>

async function storageWith(records: Records) {
  const storage = memoryStorage()
  const session = await storage.open()
  if (!('write' in session)) throw new Error('A new storage is held.')
  await session.write([...records].map(([key, value]) => ({ key, value })))
  await session.close()
  return storage
}

const deadline = '3s'
const set = async (stores: Stores, store: FullStore, value: number) => {
  expect((await stores.wait(store.stock.update(() => value, { deadline }))).kind).toBe('ok')
  expect((await stores.wait(store.motd.write(value, { deadline }))).kind).toBe('ok')
}
/** The strong and the quorum value; undefined where the read fails. */
const read = async (stores: Stores, store: FullStore) => {
  const outcomes = await stores.wait(Promise.all([store.stock.read({ deadline }), store.motd.read({ deadline })]))
  return outcomes.map(outcome => (outcome.kind === 'ok' ? outcome.value : undefined))
}
const recovering = (store: FullStore) => Object.keys(store.status().recovering)

/** All members have 9. Then a and b agree on 4 without c, and a is closed. */
async function afterFour(stores: Stores) {
  const disks = { a: memoryStorage(), b: memoryStorage(), c: memoryStorage() }
  const [a, b, c] = await stores.openMembers(name => ({ storage: disks[name as 'a'] }))
  await set(stores, a, 9)
  await stores.pass(100)
  const older = new Map(disks.a.records())
  const backup = memoryStorage()
  await a.backup(backup)
  for (const name of ['a', 'b']) stores.hub.cut('c', name)
  await set(stores, a, 4)
  await stores.pass(100)
  await stores.wait(a.close())
  const reopen = (storage: Storage | undefined, name = 'a', options: StoreOptions = {}) =>
    stores.open(name, { members, ...(storage && { storage }), ...options })
  return { b, c, disks, older, backup, reopen }
}

type Scene = Awaited<ReturnType<typeof afterFour>>
const damaged = (key: string) => async (scene: Scene) => {
  scene.disks.a.damage(key)
  return scene.disks.a
}

/** Losses that only b can detect. */
const silent = {
  'an older copy': ({ older }: Scene) => storageWith(older),
  'an empty storage': async () => memoryStorage(),
  'no storage': async () => undefined,
  'a copy of another member': ({ disks }: Scene) => storageWith(disks.c.records()),
}
/** Losses that the storage shows. */
const evident = {
  'a backup': async ({ backup }: Scene) => backup,
  'a truncated log': ({ older }: Scene) => storageWith(new Map(older).set(lostWrites, new Uint8Array())),
  'a damaged register': damaged('strong/stock'),
  'a damaged quorum copy': damaged('quorum/motd'),
  'damaged numbers': damaged('recovery/report'),
}

test.each(Object.entries({ ...silent, ...evident }))(
  'a member with %s does not vote until it has caught up',
  slow,
  withStores(async (stores, _, storageOf) => {
    const scene = await afterFour(stores)
    const { b, c, reopen } = scene
    const a = await reopen(await storageOf(scene))
    await stores.pass(100)
    expect([recovering(a), recovering(b)]).toEqual([['a'], ['a']])
    expect(warnings[0]).toMatch(/^Store "a": The member "a" has lost data/)
    stores.hub.cut('a', 'b')
    stores.hub.heal('a', 'c')
    await stores.pass(5000)
    for (const store of [a, c]) expect(await read(stores, store)).toEqual([undefined, undefined])
    expect(await stores.wait(c.stock.read({ deadline }))).toHaveProperty(
      'reason',
      expect.stringMatching(/"a" has lost/),
    )

    stores.hub.heal('a', 'b')
    await stores.pass(10_000)
    expect([a, b, c].flatMap(recovering)).toEqual([])
    expect(warnings).toContain('Store "a": It has caught up, and votes again.')
    await stores.wait(b.close())
    expect(await read(stores, c)).toEqual([4, 4])
    await set(stores, a, 3)
  }),
)

test.each(Object.entries(evident))(
  'a member with %s knows it without any other member, also after another restart',
  slow,
  withStores(async (stores, _, storageOf) => {
    const scene = await afterFour(stores)
    const storage = await storageOf(scene)
    stores.hub.cut('a', 'b')
    await stores.wait((await scene.reopen(storage)).close())
    stores.hub.heal('a', 'c')
    const a = await scene.reopen(storage)
    await stores.pass(5000)
    expect(await read(stores, a)).toEqual([undefined, undefined])
  }),
)

describe('a restored member', () => {
  test(
    'waits for the handshakes before its first vote',
    withStores(async stores => {
      const { older, reopen } = await afterFour(stores)
      stores.hub.cut('a', 'b')
      stores.hub.heal('a', 'c')
      const a = await reopen(await storageWith(older))
      const values = read({ ...stores, wait: promise => promise }, a)
      await stores.pass(200)
      stores.hub.heal('a', 'b')
      for (const value of await stores.wait(values)) expect(value ?? 4).toBe(4)
    }),
  )

  test(
    'is detected by a restarted member that learned its write counter from a third one',
    slow,
    withStores(async stores => {
      const { b, c, disks, older, reopen } = await afterFour(stores)
      stores.hub.heal('c', 'b')
      await stores.pass(5000)
      await stores.wait(Promise.all([b.close(), c.close()]))
      stores.hub.heal('a', 'c')
      const [a] = [await reopen(await storageWith(older)), await reopen(disks.c, 'c')]
      expect(await read(stores, a)).toEqual([undefined, undefined])
    }),
  )

  test(
    'is detected although its write counter has passed the one that its peers remember',
    slow,
    withStores(async stores => {
      const { older, reopen } = await afterFour(stores)
      const storage = await storageWith(older)
      stores.hub.cut('a', 'b')
      const alone = await reopen(storage)
      for (let i = 0; i < 5; i++) await read(stores, alone)
      await stores.wait(alone.close())
      stores.hub.heal('a', 'b')
      const a = await reopen(storage)
      await stores.pass(100)
      expect(recovering(a)).toEqual(['a'])
    }),
  )

  test(
    'that no peer can detect is stopped by catchUp',
    slow,
    withStores(async stores => {
      const { older, reopen } = await afterFour(stores)
      stores.hub.cut('a', 'b')
      stores.hub.heal('a', 'c')
      const a = await reopen(await storageWith(older))
      await a.members.catchUp()
      expect(await read(stores, a)).toEqual([undefined, undefined])
      stores.hub.heal('a', 'b')
      await stores.pass(10_000)
      expect([recovering(a), await read(stores, a)]).toEqual([[], [4, 4]])
    }),
  )
})

test(
  'a member that was killed in the middle of a write has lost nothing, and votes while another is away',
  slow,
  withStores(async stores => {
    const { disks, reopen } = await afterFour(stores)
    const a = await reopen(disks.a)
    await set(stores, a, 3)
    disks.a.hold()
    await stores.wait(a.stock.update(() => 3, { deadline: 100 }))
    const killed = await storageWith(disks.a.records())
    disks.a.release()
    stores.hub.cut('a', 'b')
    await stores.wait(a.close())
    stores.hub.heal('a', 'b')
    expect(await read(stores, await reopen(killed))).toEqual([3, 3])
    expect(warnings).toEqual([])
  }),
)

test(
  'a clone and its original stop voting until one of them disconnects',
  slow,
  withStores(async stores => {
    const disk = memoryStorage()
    const [a] = await stores.openMembers(name => ({ storage: name === 'a' ? disk : memoryStorage() }))
    await set(stores, a, 9)
    stores.hub.cut('a', 'c')
    for (const name of ['a', 'b']) stores.hub.cut('clone', name)
    await stores.pass(100)
    const peers = [stores.hub.transport('clone')]
    const clone = await stores.open('a', { members, peers, storage: await storageWith(disk.records()) })
    await stores.pass(1000)
    expect([recovering(a), recovering(clone)]).toEqual([['a'], ['a']])
    await stores.wait(clone.close())
    stores.hub.heal('a', 'c')
    await stores.pass(10_000)
    expect([recovering(a), await read(stores, a)]).toEqual([[], [9, 9]])
  }),
)

test(
  'two of three members that lost data wait for acceptLoss, and then keep what the third one has',
  slow,
  withStores(async stores => {
    const [a, b, c] = await stores.openMembers()
    await set(stores, c, 4)
    await stores.pass(100)
    await stores.wait(Promise.all([a.close(), b.close()]))
    const again = [await stores.open('a', { members }), await stores.open('b', { members })] as const
    await stores.pass(10_000)
    expect([recovering(c), await read(stores, c)]).toEqual([
      ['a', 'b'],
      [undefined, undefined],
    ])
    await again[0].members.acceptLoss()
    await stores.pass(10_000)
    expect([recovering(c), await read(stores, again[1])]).toEqual([[], [4, 4]])
  }),
)

test(
  'a single member with a truncated log waits for acceptLoss',
  withStores(async stores => {
    const storage = await storageWith(new Map([[lostWrites, new Uint8Array()]]))
    const a = await stores.open('a', { members: ['a'], storage })
    expect([a.status().damaged, await read(stores, a)]).toEqual([[lostWrites], [undefined, undefined]])
    await a.members.acceptLoss()
    await set(stores, a, 1)
    await stores.wait(a.close())
    expect(await read(stores, await stores.open('a', { members: ['a'], storage }))).toEqual([1, 1])
  }),
)

test(
  'a client with a truncated log has no vote to lose',
  withStores(async stores => {
    await stores.openMembers()
    const page = await stores.open('page', { storage: await storageWith(new Map([[lostWrites, new Uint8Array()]])) })
    expect([await read(stores, page), recovering(page), warnings]).toEqual([[0, 0], [], []])
  }),
)

test(
  'on slow links, a member with an older copy waits for its witness before it votes',
  slow,
  withStores(async stores => {
    const { c, older, reopen } = await afterFour(stores)
    stores.hub.setDelay(400)
    stores.hub.cut('a', 'b')
    stores.hub.heal('a', 'c')
    await reopen(await storageWith(older))
    const stock = c.stock.read({ deadline: '1m' })
    await stores.pass(2000)
    stores.hub.heal('a', 'b')
    expect(await stores.wait(stock)).not.toMatchObject({ value: 9 })
    stores.hub.setDelay(1)
    await stores.pass(1000)
  }),
)
