// Single cases of exceptions inside a store. exceptions.test.ts searches for more.

import type { StorageSession } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { storeContexts } from '../../src/runtime/context'
import { NotLoadedError } from '../../src/runtime/lazy'
import { A1, callsTo, contentOf, holdMs, oneSale, queue, type Shop, withShop } from '../guarantees/actions/shop'
import { slow } from '../support/depth'

const contextOf = (store: Shop) => storeContexts.get(store.status)!
const bug = new TypeError('a secret bug')

/** Makes each step of a store throw, until `repair` is called. */
function breakSteps(store: Shop, error: Error = bug) {
  const step = vi.spyOn(contextOf(store), 'random').mockImplementation(() => {
    throw error
  })
  return { count: () => step.mock.calls.length, repair: () => step.mockRestore() }
}

test.each([
  ['throws', 'server'],
  ['throws', 'client'],
  ['lacks code', 'server'],
  ['lacks code', 'client'],
])(
  'if each step %s on the %s, calls end, and a queued one is applied once after the repair',
  slow,
  withShop(async (shop, how: string, side: string) => {
    const server = await shop.server()
    const client = await shop.client('ann')
    await shop.pass(100)
    const calls = [callsTo(client).buy(A1, queue), client.seats.read({ deadline: '1h' })]
    await shop.pass(0)
    let isOnline = false
    const missing = new NotLoadedError('rows', () => (isOnline ? Promise.resolve() : Promise.reject(bug)))
    const { repair } = breakSteps(side === 'server' ? server : client, how === 'throws' ? bug : missing)
    const elapsed = shop.stopwatch()
    const outcomes = await shop.wait(Promise.all(calls))
    const reason = expect.stringContaining('had an internal error')
    expect(outcomes).toMatchObject([
      { kind: 'unknown', reason },
      { kind: 'failed', reason },
    ])
    expect(elapsed()).toBeLessThan(10_000)
    expect(JSON.stringify(outcomes).includes('secret')).toBe(side === 'client')
    isOnline = true
    repair()
    await shop.pass(31_000)
    expect(await contentOf(shop, client)).toEqual(oneSale)
    expect(new Set(shop.errors.splice(0))).toEqual(new Set([bug]))
  }),
)

test(
  'a timer whose step throws is repeated with backoff, so its follow-up still runs',
  withShop(async shop => {
    const server = await shop.server()
    await shop.wait(callsTo(server).hold(A1, { user: { id: 'ann' } }))
    await shop.pass(holdMs - 100)
    const { count, repair } = breakSteps(server)
    await shop.pass(120_000)
    expect(count()).toBeLessThan(30)
    repair()
    await shop.pass(30_000)
    expect([...shop.storageOf('server').records().keys()].join()).not.toContain('actions/later/')
    expect(new Set(shop.errors.splice(0))).toEqual(new Set([bug]))
  }),
)

test(
  'a call that is queued offline outlasts one exception',
  withShop(async shop => {
    const client = await shop.client('ann')
    const buying = callsTo(client).buy(A1, queue)
    await shop.pass(100)
    contextOf(client).fault(bug)
    await shop.pass(60_000)
    await shop.server()
    expect([(await shop.wait(buying)).kind, shop.errors.splice(0)]).toEqual(['ok', [bug]])
  }),
)

test(
  'a client that claims an internal error limits no call of its server',
  withShop(async shop => {
    const server = await shop.server()
    const client = await shop.client('ann')
    await shop.pass(100)
    contextOf(client).currentNode().peers.links.to('server')!.close('an internal error')
    await shop.pass(100)
    expect(contextOf(server).waiters.lastFault).toBeUndefined()
  }),
)

test(
  'close ends if a storage throws instead of rejecting',
  withShop(async shop => {
    const session = (await shop.storageOf('server').open()) as StorageSession
    const write = vi.fn(session.write)
    const server = await shop.server({ storage: { label: 'rude', open: async () => ({ ...session, write }) } })
    await shop.pass(100)
    write.mockImplementation(() => {
      throw bug
    })
    server.revenue.change(revenue => revenue.increment())
    await shop.wait(server.close())
    expect(shop.errors.splice(0).join()).toContain('closed before a change was saved')
  }),
)
