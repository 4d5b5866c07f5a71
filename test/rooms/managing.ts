// A scenario of managing rooms, which every kind of storage and engine must pass.

import { memoryStorage } from 'meldkit/storage/memory'
import { expect } from 'vitest'
import { connect, deadline, items, refusalOf, sellOne, type serve, until } from './support'

type Served = Pick<Awaited<ReturnType<typeof serve>>, 'server' | 'url' | 'join'>

/** `admin` manages the rooms whose clients connect to `serving`. They may be one server. */
export async function manageRooms(serving: Served, { server: admin }: Served): Promise<void> {
  const contentOf = async (room: string) => {
    const client = await serving.join(room)
    const [stock, motd] = [await client.stock.read(deadline), await client.motd.read(deadline)]
    await client.close()
    const versions = (await admin.versions(room).list()).map(({ name }) => name)
    return [items(client), stock.kind === 'ok' && stock.value, motd.kind === 'ok' && motd.value, versions]
  }
  const whole = [['private'], 9, 'hello', ['Draft']]
  const [online, offline] = [memoryStorage(), memoryStorage()]
  const [ann, away] = [await serving.join('a', { storage: online }), await serving.join('a', { storage: offline })]
  await ann.stock.update(sellOne, deadline)
  await ann.motd.write('hello', deadline)
  await ann.cart.change(cart => cart.add('private')).reached('majority', deadline)
  await until(() => away.cart.value.size === 1)
  await away.close()
  await admin.versions('a').save('Draft')

  // A backup and a copy of an open room.
  const backup = await admin.backup('a')
  await admin.copy('a', 'b')
  await expect(admin.copy('a', 'b')).rejects.toThrow('exists already')
  await expect(admin.backup('none')).rejects.toThrow('there is no room "none"')
  expect(ann.status().peers.server).toMatchObject({ isConnected: true, ended: undefined })
  expect([await admin.list(), await contentOf('b')]).toEqual([['a', 'b'], whole])

  // Its clients do not bring a deleted room back.
  await admin.delete('a')
  await until(() => ann.status().isRefusedForGood)
  expect([refusalOf(ann), await admin.list()]).toEqual(['the room was deleted', ['b']])

  // Nor do they enter the next room of that name.
  const next = memoryStorage()
  const bob = await serving.join('a', { storage: next, store: 'a' })
  await bob.cart.change(cart => cart.add('fresh')).reached('majority', deadline)
  await bob.close()
  const back = await connect(`${serving.url}/a`, { storage: offline })
  await until(() => back.status().isRefusedForGood)
  await back.close()
  await (await serving.join('a', { storage: next, store: 'a' })).close()
  expect([await admin.list(), await contentOf('a')]).toEqual([
    ['a', 'b'],
    [['fresh'], 10, '', []],
  ])

  // A restore undoes the deletion, also for those clients.
  await admin.restore('a', backup)
  expect(await contentOf('a')).toEqual(whole)
  await serving.join('a', { storage: offline })

  // Under another name, it keeps out the clients of the room that it replaces.
  const eve = await serving.join('c')
  await eve.cart.change(cart => cart.add('of c')).reached('majority', deadline)
  await admin.restore('c', backup)
  await until(() => eve.status().isRefusedForGood)
  expect(await contentOf('c')).toEqual(whole)
}
