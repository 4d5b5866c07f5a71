// A client without a proof stops only the fields that it may change.

import { lwwMap, pnCounter, quorum, register, strong } from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type Store } from 'meldkit/store'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import {
  decodeReport,
  encodeReport,
  reportRecord,
  stopRecord,
  withWrite,
} from '../../../src/guarantees/recovery/report'
import { type Stores, withStores } from '../../store/virtual-stores'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { storageWith, witnessOf } from '../actions/marks'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const schema = {
  seats: strong(lwwMap<number>()),
  poll: strong(register(0)),
  stock: strong(register(0), { group: 'shop' }),
  orders: strong(lwwMap<number>(), { group: 'shop' }),
  motd: quorum(register(0)),
  votes: quorum(pnCounter()),
}
type Shop = Store<typeof schema>
type Name = keyof typeof schema
const names = Object.keys(schema) as Name[]
const groupOf = (name: Name): Name[] => (name === 'stock' || name === 'orders' ? ['stock', 'orders'] : [name])
const soon = { deadline: '3s' } as const

function change(store: Shop, name: Name): Promise<{ readonly kind: string; readonly reason?: string }> {
  if (name === 'motd') return store.motd.write(7, soon)
  if (name === 'votes') return store.votes.change(votes => votes.increment(), soon)
  if (name === 'seats' || name === 'orders')
    return store[name].change(map => map.set('a', (map.get('a') ?? 0) + 1), soon)
  return store[name].update(count => count + 1, soon)
}

/** A client that is named after a field may change only that one, and its group. */
function withShop<Args extends unknown[]>(run: (shop: ReturnType<typeof shopIn>, ...args: Args) => Promise<void>) {
  return withStores(async (stores, ...args: Args) => {
    const shop = shopIn(stores)
    await run(shop, ...args).finally(shop.closeAll)
  })
}

function shopIn({ clock, hub, wait, pass }: Stores) {
  const opened: Shop[] = []
  async function add(opening: Promise<Shop>): Promise<Shop> {
    const store = await opening
    opened.push(store)
    await pass(200)
    return store
  }
  async function closeAll(): Promise<void> {
    for (const store of opened.splice(0).reverse()) await wait(store.close())
  }
  const join = (replica: string, storage = memoryStorage()) =>
    add(open(schema, { replica, clock, storage, peers: [hub.client(replica, 'server')] }))
  return {
    pass,
    wait,
    join,
    closeAll,
    async start(storage: MemoryStorage) {
      await closeAll()
      return add(
        open(schema, {
          replica: 'server',
          members: ['server'],
          clock,
          storage,
          peers: [hub.server('server')],
          onError() {},
          authorize: (_, { name }) => ({ strong: name in schema ? groupOf(name as Name) : true }),
        }),
      )
    },
    joinMistaken: async (name: Name) => join(name, await witnessOf({ life: 1, count: 3e15 })),
    /** Tries to change every field. */
    async stoppedFor(store: Shop): Promise<Name[]> {
      const stopped: Name[] = []
      for (const name of names) {
        const outcome = await wait(change(store, name))
        if (outcome.kind === 'ok') continue
        expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringContaining('has lost data') })
        stopped.push(name)
      }
      return stopped
    },
  }
}

test.each(names)(
  'a client that may change %s stops only that field or group, across restarts and until acceptLoss',
  { tags: 'slow' },
  withShop(async ({ start, join, joinMistaken, stoppedFor, pass }, name) => {
    const disk = memoryStorage()
    const first = await start(disk)
    expect(await stoppedFor(first)).toEqual([])
    await joinMistaken(name)
    expect(first.status().recovering.server).toMatch(naming(`stopped: ${groupOf(name).length > 1 ? 'shop' : name}.`))
    expect(console.warn).toHaveBeenCalledOnce()
    for (const store of [await join('ann'), first]) expect(await stoppedFor(store)).toEqual(groupOf(name))

    const second = await start(disk)
    const bob = await join('bob')
    for (const store of [bob, second]) expect(await stoppedFor(store)).toEqual(groupOf(name))
    await second.members.acceptLoss()
    await pass(100)
    expect([second.status().recovering, bob.status().recovering]).toEqual([{}, {}])
    expect(await stoppedFor(bob)).toEqual([])

    const third = await start(disk)
    await joinMistaken(name)
    expect(await stoppedFor(third)).toEqual([])
  }),
)

test.each<[string, Name[]]>([
  ['seats', ['seats', 'poll']],
  ['admin', names],
])(
  'a false number does not hide the loss of a sale that the client %s made during the stop',
  withShop(async ({ start, join, joinMistaken, stoppedFor, wait }, buyer, stopped) => {
    const disk = memoryStorage()
    await start(disk)
    await joinMistaken('poll')
    const backup = await storageWith(disk.records())
    const device = memoryStorage()
    const client = await join(buyer, device)
    expect(await wait(change(client, 'seats'))).toMatchObject({ kind: 'ok' })
    expect(client.status().recovering).toEqual({})
    await start(backup)
    await join(buyer, device)
    expect(await stoppedFor(await start(backup))).toEqual(stopped)
  }),
)

test(
  'a client stops its field after each restore of an old backup, but not on the latest data',
  withShop(async ({ start, join, wait }) => {
    const disk = memoryStorage()
    const device = memoryStorage()
    await wait(change(await start(disk), 'seats'))
    const backup = new Map(disk.records())
    await wait(change(await join('seats', device), 'seats'))
    const kinds: string[] = []
    for (const storage of [await storageWith(backup), await storageWith(backup), disk]) {
      await start(storage)
      kinds.push((await wait(change(await join('seats', device), 'seats'))).kind)
    }
    expect(kinds).toEqual(['failed', 'failed', 'ok'])
  }),
)

test.each(['missing', 'damaged', 'older than the report'])(
  'all fields stop if the list of stopped fields is %s',
  slow,
  withShop(async ({ start, joinMistaken, stoppedFor }, how) => {
    const disk = memoryStorage()
    await start(disk)
    await joinMistaken('poll')
    const records = new Map(disk.records())
    const report = decodeReport(records.get(reportRecord)!)
    if (how === 'missing') records.delete(stopRecord)
    else if (how === 'damaged') records.set(stopRecord, new Uint8Array(9))
    else records.set(reportRecord, encodeReport({ ...report, history: withWrite(report.history, 5) }))
    expect(await stoppedFor(await start(await storageWith(records)))).toEqual(names)
  }),
)

test(
  'a server with a stopped field takes no new member',
  slow,
  withShop(async ({ start, join, joinMistaken, stoppedFor, wait }) => {
    const server = await start(memoryStorage())
    await joinMistaken('poll')
    await join('other')
    expect(await wait(server.members.add(['other'], soon))).toMatchObject({ kind: 'failed' })
    expect(await stoppedFor(server)).toEqual(['poll'])
  }),
)

test(
  'a damaged field stays unusable when another one stops',
  withShop(async ({ start, joinMistaken, wait }) => {
    const disk = memoryStorage()
    await wait(change(await start(disk), 'poll'))
    const damaged = await storageWith(disk.records())
    damaged.damage('strong/poll')
    const server = await start(damaged)
    await joinMistaken('seats')
    expect(await wait(change(server, 'poll'))).toMatchObject({ kind: 'failed' })
  }),
)
