// @module-tag slow

import { expect, test, vi } from 'vitest'
import { connect, gate, refusalOf, serve, table, until } from './support'

test('large rooms that clients open together cannot all pass the check for free memory', async () => {
  const names = [...'abc']
  const { hooks } = table()
  const earlier = await serve(hooks)
  for (const name of names) (await earlier.server.open(name)).cart.change(cart => cart.add('x'.repeat(1e6)))
  await earlier.server.close()

  const asked = new Set<string>()
  const allAsked = gate()
  async function load(name: string) {
    if (asked.add(name).size === names.length) allAsked.open()
    await allAsked.opened
    return hooks.load(name)
  }
  const onOpen = vi.fn()
  const { url } = await serve({ ...hooks, load, onOpen, budget: { memoryBytesMax: 1.9e6 }, onError() {} })
  const clients = await Promise.all(names.map(name => connect(`${url}/${name}`)))
  await until(() => clients.every(client => refusalOf(client) !== undefined || client.cart.value.size > 0))
  expect(onOpen).toHaveBeenCalledTimes(1)
})
