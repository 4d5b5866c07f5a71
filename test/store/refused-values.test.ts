// The error for an invalid value names the field and the path within the value.
// @module-tag slow

import { eventual, lwwMap, presence, quorum, register, session, strong, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import { closedAfterEach } from './support'

const schema = {
  customers: eventual(lwwMap<never>()),
  orders: session(lwwMap<never>()),
  here: weak(presence<never>()),
  leader: strong(register(null as never)),
  prices: strong(lwwMap<never>()),
  limit: quorum(register(null as never)),
}
const bad = { owner: { phone: undefined } } as never
const opened = closedAfterEach()

test('the message begins with the name of the field, whatever its guarantee', async () => {
  const shop = await open(schema, { replica: 'till-1', members: ['till-1'] })
  opened.push(shop)
  const expected = (name: string) =>
    expect.objectContaining({ code: 'value', message: errorOf(name), stack: errorOf(name) })
  const errorOf = (name: string) => expect.stringContaining(`${name}: Cannot save undefined in \`owner.phone\`. Leave`)
  const before = shop.value
  expect(() => shop.customers.change(edit => edit.set('c1', bad))).toThrow(expected('customers'))
  expect(() => shop.orders.change(edit => edit.set('c1', bad))).toThrow(expected('orders'))
  expect(() => shop.here.change(edit => edit.set(bad))).toThrow(expected('here'))
  await expect(shop.leader.update(() => bad)).rejects.toThrow(expected('leader'))
  await expect(shop.update(['leader'], () => ({ leader: bad }))).rejects.toThrow(expected('leader'))
  await expect(shop.prices.change(edit => edit.set('tea', bad))).rejects.toThrow(expected('prices'))
  await expect(shop.limit.write(bad)).rejects.toThrow(expected('limit'))
  expect(() => shop.transaction('eventual', edit => edit.customers.set('c1', bad))).toThrow(expected('customers'))
  await expect(shop.prices.change(() => bad)).rejects.toThrow(expected('The result of prices.change'))
  expect(shop.value).toBe(before)
})
