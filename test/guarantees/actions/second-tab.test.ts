// A tab without the storage has the same guarantees for its calls as the first one.

import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { A1, callsTo, queue, withShop } from './shop'
import { openTab } from './tabs'

test.each([
  ['slow', 500],
  ['very slow', 3000],
  ['cut', 0],
])(
  'a queued call is ok only with its edits, if the socket of its tab is %s',
  slow,
  withShop(async (shop, how, ms) => {
    let lagMs = 0
    await shop.server()
    await openTab(shop, 'first')
    const second = await openTab(shop, 'second', {}, () => lagMs)
    await shop.pass(2000)
    lagMs = ms
    if (how === 'cut') shop.hub.cut('second', 'server')
    const sale = callsTo(second).buy(A1, queue)
    const shown = sale.then(({ kind }) => [kind, second.revenue.value, [...second.orders.value]])
    expect(await shop.wait(shown)).toEqual(['ok', 10, ['ann A1']])
  }),
)

test(
  'each tab shows that the server cannot run calls, until it can',
  withShop(async shop => {
    const before = await shop.server()
    shop.hub.cut('second', 'server')
    const first = await openTab(shop, 'first')
    const second = await openTab(shop, 'second')
    const pauses = () => [first, second].map(tab => tab.status().server.callsPaused)
    await shop.wait(callsTo(first).buy(A1))
    await shop.wait(before.close())
    const without = await shop.server({ actions: undefined as never })
    const noted = callsTo(second).note('later', queue)
    await shop.pass(2000)
    expect(pauses()).toEqual(Array(2).fill(expect.stringContaining('has no actions')))
    await shop.wait(without.close())
    await shop.server()
    expect([(await shop.wait(noted)).kind, ...pauses()]).toEqual(['ok', undefined, undefined])
  }),
)
