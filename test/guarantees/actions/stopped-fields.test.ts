// Actions while a client without a proof has stopped one field.

import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { witnessOf } from './marks'
import { A1, actions, callsTo, queue, schema, type World, withShop } from './shop'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const mistaken = () => witnessOf({ life: 1, count: 3e15 })
const authorize = (id: string) => ({ user: { id }, actions: id !== 'eve', strong: id === 'eve' && ['stock' as const] })
const stopped = { kind: 'failed', reason: expect.stringContaining('have stopped: stock.') }

async function stopStock(shop: World, options = {}) {
  shop.authorize = authorize
  const server = await shop.server(options)
  await shop.client('eve', { storage: await mistaken() })
  await shop.pass(200)
  return { server, ann: await shop.client('ann') }
}

test(
  'only calls that use the field fail, and queued ones wait in their order',
  withShop(async shop => {
    const { server, ann } = await stopStock(shop)
    expect(await shop.wait(callsTo(ann).restock(1))).toMatchObject(stopped)
    const queued = Promise.all([callsTo(ann).restock(5, queue), callsTo(ann).note('restocked', queue)])
    await shop.pass(1000)
    expect(await shop.wait(callsTo(await shop.client('bob')).buy(A1, queue))).toMatchObject({ kind: 'ok' })
    await shop.pass(60_000)
    expect([...server.orders.value]).toEqual(['bob A1'])
    await server.members.acceptLoss()
    expect(await shop.wait(queued)).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    expect(await shop.wait(server.stock.read())).toMatchObject({ value: 5 })
  }),
)

test(
  'an action fails even if it catches the error',
  withShop(async shop => {
    const catching = actionsOf(schema)({
      sell: action(z.undefined(), ({ edit }) => {
        try {
          edit.stock.set(0)
        } catch {
          edit.revenue.increment()
        }
      }),
    })
    const { server, ann } = await stopStock(shop, { actions: catching })
    expect(await shop.wait(callsOf<typeof catching>(ann).sell(undefined))).toMatchObject(stopped)
    expect(server.revenue.value).toBe(0)
  }),
)

test('follow-ups that use the field run once after acceptLoss, and the rest at once', { tags: 'slow' }, async () => {
  const disks = new Map<string, ReturnType<typeof memoryStorage>>()
  const storage = (room: string) => disks.set(room, disks.get(room) ?? memoryStorage()).get(room)!
  const app = await testRooms(schema, { actions, storage, authorize: ({ credentials }) => authorize(credentials) })
  onTestFinished(() => app.close())
  const ann = await app.client('a', { credentials: 'ann' })
  const bob = await app.client('b', { credentials: 'bob' })
  for (const client of [ann, bob]) await callsTo(client).buy(A1)
  await app.client('a', { credentials: 'eve', storage: await mistaken() })
  await callsTo(ann).plan([
    { action: 'restock', args: 1, orElse: { action: 'note', args: 'failed' } },
    { action: 'buy', args: A1, orElse: { action: 'restock', args: 10 } },
    { action: 'buy', args: A1, room: 'b', orElse: { action: 'restock', args: 100 } },
    { action: 'note', args: 'planned' },
  ])
  await callsTo(bob).plan([{ action: 'restock', args: 1000, room: 'a' }])
  await app.advance('1m')
  expect([...ann.orders.value]).toEqual(['ann A1', 'ann planned'])
  const room = await app.server.open('a')
  expect(Object.keys(room.status().recovering)).toEqual(['server'])
  await room.members.acceptLoss()
  await app.advance('1m')
  expect(await room.stock.read()).toMatchObject({ value: 1111 })
})
