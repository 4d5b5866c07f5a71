// A scenario of purging a room, which every kind of storage and engine must pass.

import { expect } from 'vitest'
import { deadline, items, sellOne, type serve, until } from '../../support'
import { secretOf, secretsIn, withoutCompression } from './secrets'

type Served = Pick<Awaited<ReturnType<typeof serve>>, 'server' | 'join'>

/**
 * `admin` purges the room whose clients connect to `serving`. They may be one server.
 *
 * @param stored resolves to all bytes that the backend holds.
 */
export async function purgeRoom(
  serving: Served,
  { server: admin }: Served,
  stored: () => Promise<Uint8Array> | Uint8Array = () => admin.backup('p'),
): Promise<void> {
  withoutCompression()
  const ann = await serving.join('p')
  await ann.stock.update(sellOne, deadline)
  await ann.motd.write(secretOf(1), deadline)
  await ann.motd.write('hello', deadline)
  await ann.cart.change(cart => cart.add(secretOf(2))).reached('majority', deadline)
  await ann.note.change(note => note.insert(0, `Hi ${secretOf(3)}`)).reached('majority', deadline)
  await admin.versions('p').save('Draft')
  expect(secretsIn(await stored())).toEqual(expect.arrayContaining([2, 3]))

  // The store that deletes stays open, and has not waited for its changes.
  const room = await admin.open('p')
  room.cart.change(cart => cart.delete(secretOf(2)))
  room.note.change(note => note.delete(3, secretOf(3).length))
  expect(await admin.purge('p')).toEqual({ skipped: [] })
  expect([secretsIn(await stored()), await admin.versions('p').list()]).toEqual([[], []])

  await room.cart.change(cart => cart.add('server')).reached('majority', deadline)
  await ann.cart.change(cart => cart.add('client')).reached('majority', deadline)
  await until(() => ann.cart.value.size === 2 && room.cart.value.size === 2 && ann.note.value === 'Hi ')
  expect(await ann.stock.update(sellOne, deadline)).toMatchObject({ kind: 'ok', value: 8 })
  await room.close()
  const bob = await serving.join('p')
  expect([items(bob), await bob.motd.read(deadline)]).toMatchObject([
    ['client', 'server'],
    { kind: 'ok', value: 'hello' },
  ])
  expect([ann.export(), bob.export(), await stored()].flatMap(secretsIn)).toEqual([])
}
