// The option `canApply` of a room server.

import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test } from 'vitest'
import { two } from './members'
import { deadline, items, schema, sellOne, until } from './support'

test('canApply receives the room, and filters eventual and strong changes', async () => {
  const app = await testRooms(schema, {
    canApply: ({ value }, { room, store }) => room === 'a' && store.cart.value.size === 0 && value.cart?.size === 1,
  })
  onTestFinished(() => app.close())
  const clients = await Promise.all(['a', 'b'].map(room => app.client(room, { onRejected() {} })))
  for (const item of ['milk', 'tea']) {
    for (const { cart } of clients) cart.change(edit => edit.add(item))
    await app.settle()
  }
  expect(clients.map(({ cart }) => [...cart.value])).toEqual([['milk'], []])
  expect(await clients[0]!.stock.update(sellOne)).toMatchObject({ reason: expect.stringContaining('canApply') })
  await expect(testRooms(schema, { canApply: true as never })).rejects.toThrow('canApply must be a function')
})

test('it applies to the clients of any process, and not to their server.open', { tags: ['slow'] }, async () => {
  const [one, other] = await two({ canApply: () => false })
  await one.join('a')
  const ann = await other.join('a')
  expect((await ann.cart.change(cart => cart.add('tea')).reached('accepted', deadline)).kind).toBe('failed')
  const room = await other.server.open('a')
  room.cart.change(cart => cart.add('milk'))
  await until(() => items(ann).join() === 'milk')
  await room.close()
})
