// A server with actions and keyed strong data that is restored from an older copy.

import { memoryStorage } from 'meldkit/storage/memory'
import { callsOf, open } from 'meldkit/store'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { type actions, callsTo, queue, type Shop, schema, type World, withShop } from './shop'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const deadline = '3s'
const stopped = { kind: 'failed', reason: expect.stringContaining('"server" has lost data') }
const take = (store: Shop, seat: string, by: string) =>
  store.seats.change(seats => seats.set(seat, { by, until: 0 }), { deadline })

/** Starts a server and sells one seat. `restore` replaces it by a copy from then. */
async function withBackup(shop: World) {
  const server = await shop.server()
  await shop.wait(take(server, 'A0', 'first'))
  const records = [...shop.storageOf('server').records()].map(([key, value]) => ({ key, value }))
  async function restore(): Promise<Shop> {
    await shop.wait(server.close())
    const storage = memoryStorage()
    const session = await storage.open()
    if (!('write' in session)) throw new Error('A new storage is held.')
    await session.write(records).then(() => session.close())
    const restored = await shop.server({ storage })
    await shop.pass(200)
    return restored
  }
  return { server, restore }
}

test.each([
  ['the whole schema', schema],
  ['no strong field', { cart: schema.cart }],
])(
  'a client with %s that may only call an action stops it, also after a reload',
  withShop(async (shop, _, own) => {
    shop.authorize = id => ({ user: { id }, actions: ['buy'] })
    const { restore } = await withBackup(shop)
    const options = { clock: shop.clock, storage: memoryStorage(), credentials: 'ann', onRefused() {} }
    const join = () => open(own, { ...options, peers: [shop.hub.client('ann', 'server')] })
    const first = await join()
    expect(await shop.wait(callsOf<typeof actions>(first).buy({ seat: 'A1' }))).toMatchObject({ kind: 'ok' })
    await shop.wait(first.close())
    const [server, ann] = [await restore(), await join()]
    const calls = callsOf<typeof actions>(ann)
    expect(await shop.wait(calls.buy({ seat: 'A1' }, { deadline }))).toMatchObject(stopped)
    const queued = calls.buy({ seat: 'A2' }, queue)
    await shop.pass(1000)
    expect(calls.pending).toHaveLength(1)
    await server.members.acceptLoss()
    expect(await shop.wait(queued)).toMatchObject({ kind: 'ok', value: { number: 1 } })
    await shop.wait(ann.close())
  }),
)

test.each(['changed', 'subscribed to'])(
  'a client that has %s a strong map stops it, and shows the restored rows after acceptLoss',
  slow,
  withShop(async (shop, how) => {
    const { server, restore } = await withBackup(shop)
    const ann = await shop.client('ann')
    const unsubscribe = how === 'changed' ? () => {} : ann.seats.subscribe(() => {})
    await shop.pass(2000)
    await shop.wait<unknown>(
      how === 'changed' ? take(ann, 'A1', 'lost') : callsTo(server).buy({ seat: 'A1' }, { user: { id: 'lost' } }),
    )
    await shop.pass(500)
    const restored = await restore()
    for (const store of [ann, restored]) expect(await shop.wait(take(store, 'A1', 'again'))).toMatchObject(stopped)
    expect(await shop.wait(ann.seats.read({ deadline }))).toMatchObject(stopped)
    await restored.members.acceptLoss()
    await shop.wait(take(restored, 'A2', 'next'))
    await shop.pass(6000)
    const shown = how === 'changed' ? await shop.wait(ann.seats.read()) : ann.seats.value
    expect('value' in shown && [...(shown.value?.keys() ?? [])].sort()).toEqual(['A0', 'A2'])
    unsubscribe()
  }),
)

test(
  'a viewer with an empty list of actions does not stop it, and follows it back',
  slow,
  withShop(async shop => {
    shop.authorize = id => ({ user: { id }, write: true, actions: [] })
    const { server, restore } = await withBackup(shop)
    const ann = await shop.client('ann')
    const unsubscribe = ann.seats.subscribe(() => {})
    await shop.wait(take(server, 'A1', 'lost'))
    await shop.pass(2000)
    expect(ann.seats.value.value?.size).toBe(2)
    shop.hub.cut('ann', 'server')
    const restored = await restore()
    await shop.wait(take(restored, 'A2', 'next'))
    shop.hub.heal('ann', 'server')
    await shop.pass(6000)
    expect([restored.status().recovering, [...(ann.seats.value.value?.keys() ?? [])].sort()]).toEqual([
      {},
      ['A0', 'A2'],
    ])
    unsubscribe()
  }),
)
