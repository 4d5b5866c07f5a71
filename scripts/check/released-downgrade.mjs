// A released version opens storages with records that it does not know, and today's version then opens them again.
// Part of `node scripts/check/released.mjs`.

import { deepStrictEqual } from 'node:assert'
import { WebSocket } from 'ws'
import { z } from 'zod'
import { deadline, eventually, ok } from './released-support.mjs'

const newRecords = [
  ['ann', 'stale/'],
  ['shop', 'returned/'],
  ['till', 'actions/received/'],
]

/** Starts a room server and one client of the version `m`. */
async function start(m, storage) {
  const schema = { notes: m.eventual(m.lwwMap()), sold: m.strong(m.pnCounter()) }
  const actions = m.actionsOf(schema)({
    order: m.action(z.number(), ({ later }, args) => later({ room: 'till', action: 'sell', args })),
    sell: m.action(z.number(), ({ edit }, count) => edit.sold.increment(count)),
  })
  const rules = m.rulesOf(schema, { notes: { read: () => true } })
  const authorize = () => ({ user: 'ann', write: true, actions: ['order'] })
  const server = await m.rooms(schema, { host: '127.0.0.1', port: 0, storage, actions, rules, authorize })
  const peers = [m.webSocket(`ws://127.0.0.1:${server.address().port}/shop`, { WebSocket })]
  const ann = await m.open(schema, { replica: 'ann', storage: storage('ann'), peers })
  const [shop, till] = [await server.open('shop'), await server.open('till')]
  return { ann, shop, till, close: () => ann.close().then(server.close) }
}

/** Both arguments hold the exports of a version. Throws if data is lost or doubled. */
export async function checkDowngrade(released, current) {
  const disks = new Map()
  const storage = name => disks.set(name, disks.get(name) ?? current.memoryStorage(name)).get(name)
  const write = async ({ notes }, key, value) =>
    ok(await notes.change(all => all.set(key, value)).reached('majority', deadline))

  // The room loses two writes of a note. The client returns only the second, so the server keeps a record of that.
  const first = await start(current, storage)
  for (const value of [1, 2]) await write(first.ann, 'lost', value)
  await first.close()
  disks.delete('shop')

  const lacks = ([name, prefix]) => ![...storage(name).records().keys()].some(key => key.startsWith(prefix))
  let orders = 0
  for (const [day, m] of [current, released, current].entries()) {
    const { ann, shop, till, close } = await start(m, storage)
    await write(ann, `day ${day}`, day)
    // A room saves the acknowledgement of a follow-up only with a later one.
    do {
      ok(await m.callsOf(ann).order(1, deadline))
      orders++
      await eventually(async () => deepStrictEqual(ok(await till.sold.read(deadline)), orders))
    } while (newRecords.some(lacks) && orders < 100)
    deepStrictEqual([ann.notes.value.size, shop.notes.value.size], [day + 2, day + 2])
    await close()
    deepStrictEqual(newRecords.filter(lacks), [])
  }
}
