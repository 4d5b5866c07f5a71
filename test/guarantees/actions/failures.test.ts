// The application learns of each queued call that did not succeed.

import type { Rejection } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { A1, callsTo, queue, type World, withShop } from './shop'
import { openTab } from './tabs'

const taken = { reason: 'Taken', data: [], call: { action: 'buy', args: A1, outcome: 'failed' } }
const deaf = { onRejected: undefined as never }

/** Leaves purchases of one seat in the storage, and starts the server. */
async function queueOffline(shop: World, count = 2): Promise<void> {
  const ann = await shop.client('ann')
  for (let i = 0; i < count; i++) void callsTo(ann).buy(A1, queue)
  await shop.wait(ann.close())
  await shop.server()
}

/** Opens the store for a while, and returns what it reports. */
async function listen(shop: World): Promise<Rejection[]> {
  const reported: Rejection[] = []
  const ann = await shop.client('ann', { onRejected: each => void reported.push(each) })
  await shop.pass(500)
  await shop.wait(ann.close())
  return reported
}

test(
  'a failure after a reload is reported once',
  slow,
  withShop(async shop => {
    await queueOffline(shop)
    expect([await listen(shop), await listen(shop)]).toMatchObject([[taken], []])
    expect([...shop.storageOf('ann').records().keys()].filter(key => key.startsWith('open-calls/'))).toEqual([])
  }),
)

test.each([
  ['waits for the next one', false, [taken]],
  ['is done once a promise has it', true, []],
])(
  'a failure without a listener %s',
  withShop(async (shop, _, asks, expected) => {
    await queueOffline(shop)
    const ann = await shop.client('ann', deaf)
    if (asks) for (const { operation } of callsTo(ann).pending) void callsTo(ann).outcome(operation)
    await shop.pass(500)
    await shop.wait(ann.close())
    shop.hub.cut('ann', 'server')
    expect([await listen(shop), await listen(shop)]).toMatchObject([expected, []])
  }),
)

test(
  'a call that has expired is reported as unknown',
  withShop(async shop => {
    await queueOffline(shop, 1)
    shop.jumpMs = 31 * 24 * 60 * 60 * 1000
    expect(await listen(shop)).toMatchObject([
      { reason: expect.stringMatching('30 days'), call: { outcome: 'unknown' } },
    ])
  }),
)

test(
  'each tab learns of a failure once, by its promise or its listener, also after a takeover',
  withShop(async shop => {
    await shop.server()
    const reported: string[] = []
    const first = await openTab(shop, 'first', { onRejected: () => void reported.push('first') })
    const second = await openTab(shop, 'second', { onRejected: () => void reported.push('second') })
    await shop.pass(200)
    for (const tab of [first, second]) reported.push((await shop.wait(callsTo(tab).buy(A1, queue))).kind)
    await shop.wait(callsTo(first).buy(A1, queue))
    await shop.pass(200)
    await shop.wait(first.close())
    await shop.pass(500)
    expect(reported.sort()).toEqual(['failed', 'first', 'ok', 'second'])
  }),
)

test(
  'the last 1,000 unreported failures outlast later results',
  { tags: ['slow'] },
  withShop(async shop => {
    await queueOffline(shop, 1010)
    const ann = await shop.client('ann', deaf)
    await shop.pass(500)
    for (let i = 0; i < 20; i++) await shop.wait(callsTo(ann).who())
    await shop.wait(ann.close())
    expect(await listen(shop)).toHaveLength(1000)
  }),
)
