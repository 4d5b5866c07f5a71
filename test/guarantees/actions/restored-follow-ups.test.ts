// After any restore or copy, a customer has a seat or a refund. No follow-up runs twice in another room.
// @module-tag slow

import { eventual, pnCounter } from 'meldkit'
import { action, actionsOf, callsOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { operationId } from '../../../src/core/base/outcome'
import * as ids from '../../../src/guarantees/actions/follow-up-ids'
import { callerOf, encodeRecord } from '../../../src/guarantees/actions/messages'
import { number } from '../../../src/protocol/wire/formats'
import { decodeBackup, encodeBackup } from '../../../src/rooms/records'

const schema = { sold: eventual(pnCounter()), refunded: eventual(pnCounter()) }
/** `via` lists the rooms that pass an order on, with null for the same room. `stamp` is replaced by the time. */
const Order = z.object({
  via: z.array(z.string().nullable()).default([]),
  isTaken: z.boolean().default(false),
  stamp: z.number().default(0),
  count: z.number().default(1),
})
const actions = actionsOf(schema)({
  order: action(Order, ({ later, now }, order) => {
    const [room, ...via] = order.via
    const next = { args: { ...order, via, stamp: order.stamp && now }, at: now + 2000 }
    if (room !== undefined) later({ ...next, action: 'order', ...(room !== null && { room }) })
    else
      for (let i = 0; i < order.count; i++)
        later({ ...next, room: 'jazz', action: 'sell', orElse: { action: 'refund', args: order } })
  }),
  sell: action(Order, ({ edit }, { isTaken }) => {
    if (isTaken) throw new Error('Taken'.padEnd(1000))
    edit.sold.increment()
  }),
  refund: action(Order, ({ edit }) => edit.refunded.increment()),
})
const unknown = [expect.stringMatching(/sell in the room jazz has an unknown outcome.* Compare the two rooms/)]

async function shop() {
  const errors: string[] = []
  const limits = { storeBytesMax: 320_000 }
  const app = await testRooms(schema, { actions, limits, onError: error => errors.push(String(error)) })
  onTestFinished(() => app.close())
  const settle = () => app.advance('20s')
  /** Returns a backup in which the follow-up is still open. */
  async function order(room: string, args: z.input<typeof Order> = {}, options = {}) {
    const store = await app.server.open(room)
    expect(await callsOf<typeof actions>(store).order(args, options)).toMatchObject({ kind: 'ok' })
    await store.close()
    return app.server.backup(room)
  }
  async function read(room: string, field: keyof typeof schema) {
    const store = await app.server.open(room)
    const { value } = store[field]
    await store.close()
    return value
  }
  async function books(room: string) {
    await settle()
    return { sold: await read('jazz', 'sold'), refunded: await read(room, 'refunded'), errors }
  }
  /** The call afterwards makes the target forget what has expired. */
  async function stopFor(days: number) {
    await app.server.close()
    await app.advance(days * 86_400_000)
    await app.restart()
    await order('jazz', { count: 0 })
  }
  return { app, order, settle, books, stopFor }
}

describe.each([
  { name: 'ann', days: 0 },
  { name: 'ann-in-may', days: 35 },
])('a backup that is restored as $name after $days days', ({ name, days }) => {
  test.each([
    [{ count: 2 }, { sold: 2, refunded: 0, errors: [] }],
    [{ isTaken: true }, { sold: 0, refunded: 1, errors: [] }],
    [{ via: [null, null] }, { sold: 1, refunded: 0, errors: [] }],
    [
      { via: [null], stamp: 1 },
      { sold: 1, refunded: 0, errors: unknown },
    ],
    [
      { via: [null], stamp: 1, isTaken: true },
      { sold: 0, refunded: 1, errors: [] },
    ],
  ])('ends the order %j as the first time', async (args, expected) => {
    const { app, order, settle, books, stopFor } = await shop()
    const backup = await order('ann', args)
    await settle()
    await stopFor(days)
    await app.server.restore(name, backup)
    expect(await books(name)).toEqual(expected)
  })
})

test.each([false, true])('a room and its copy share the result of a chain (taken: %s)', async isTaken => {
  const { app, order, books } = await shop()
  await order('ann', { via: [null], isTaken })
  await app.server.copy('ann', 'copy')
  for (const room of ['ann', 'copy'])
    expect(await books(room)).toEqual({ sold: Number(!isTaken), refunded: Number(isTaken), errors: [] })
})

test.each(['agent', 'jazz'])('a restored target %s runs an old follow-up again, for one sale', async target => {
  const { app, order, settle, books, stopFor } = await shop()
  const before = await order(target, { count: 0 })
  const backup = await order('ann', { via: [target] })
  await settle()
  await stopFor(35)
  await app.server.restore(target, before)
  await app.server.restore('ann', backup)
  expect(await books('ann')).toEqual({ sold: 1, refunded: 0, errors: [] })
})

test('a call that a restored room runs again sells once, and its id in another room sells again', async () => {
  const { app, order, settle, books } = await shop()
  const options = { operation: operationId(callerOf('ann', 4e12), 1) }
  const backup = await order('ann', { count: 0 })
  await order('ann', {}, options)
  await settle()
  await app.server.restore('ann', backup)
  for (const room of ['ann', 'bob']) await order(room, {}, options)
  expect(await books('ann')).toEqual({ sold: 2, refunded: 0, errors: [] })
})

test.each([{}, { via: [null, null] }])('a busy target refuses the forgotten order %j', async args => {
  const { app, order, settle, books, stopFor } = await shop()
  const backup = await order('ann', args)
  await settle()
  await order('bob', { count: 12, isTaken: true })
  await settle()
  // This one has never run, so it must run however late it is.
  await order('bob')
  await stopFor(35)
  await stopFor(0)
  await app.server.restore('ann', backup)
  expect(await books('ann')).toEqual({ sold: 2, refunded: 0, errors: unknown })
})

test.each([
  ['acknowledged', {}, 0],
  ['forgotten', {}, 35],
  ['scheduled under another id', { via: [null] }, 0],
])('a follow-up that release b8cbf21 has %s does not run again', async (_, args, days) => {
  const { app, order, settle, books, stopFor } = await shop()
  const spy = vi.spyOn(ids, 'childIds').mockReturnValue(({ atMs }) => operationId(callerOf('~q89lng-0', atMs), 1))
  onTestFinished(() => spy.mockRestore())
  const backup = await order('ann', args)
  await settle()
  spy.mockRestore()
  const jazz = decodeBackup(await app.server.backup('jazz'))
  const room = new Map([...jazz.room].filter(([key]) => !key.startsWith('actions/')))
  for (const key of days === 0 ? jazz.room.keys() : [])
    if (key.startsWith('actions/result/')) room.set(`actions/caller/${key.split('/')[2]}`, encodeRecord(number, 1))
  await app.server.restore('jazz', encodeBackup({ ...jazz, room }))
  await stopFor(days)
  await app.server.restore('ann', backup)
  expect(await books('ann')).toEqual({ sold: 1, refunded: 0, errors: unknown })
})
