// Actions between one server and its clients, in virtual time. `rooms.test.ts` has rooms, and `races.test.ts` random
// faults.

import { randomBytes } from 'node:crypto'
import type { OperationId, Outcome } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { action, actionsOf, callsOf, open, rulesOf } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { callsCode } from '../../../src/guarantees/runtimes'
import { storeContexts } from '../../../src/runtime/context'
import { internal, slow } from '../../support/depth'
import { A1, actions, callsTo, contentOf, empty, holdMs, oneSale, queue, schema, type World, withShop } from './shop'

const day = 24 * 60 * 60 * 1000
const failure = (reason: string | RegExp) => ({ kind: 'failed', reason: expect.stringMatching(reason) })
const doubt = (reason: string | RegExp) => ({ kind: 'unknown', reason: expect.stringMatching(reason) })
const operationOf = (outcome: Outcome<unknown>) => (outcome as { operation: OperationId }).operation
const keysOf = (shop: World, name: string, prefix: string) =>
  [...shop.storageOf(name).records().keys()].filter(key => key.startsWith(prefix))

async function connected(shop: World) {
  const [server, ann] = [await shop.server(), await shop.client('ann')]
  await shop.pass(100)
  return { server, ann, calls: callsTo(ann) }
}

describe('a call', () => {
  test(
    'changes strong, eventual and causal fields, which the caller has when it gets the result',
    slow,
    withShop(async shop => {
      const { server, ann, calls } = await connected(shop)
      const sales = ['A1', 'A2', 'A3'].map(seat =>
        calls.buy({ seat }).then(sale => [sale, [...ann.orders.value].includes(`ann ${seat}`)]),
      )
      expect(await shop.wait(Promise.all(sales))).toEqual(
        [1, 2, 3].map(number => [{ kind: 'ok', value: { number } }, true]),
      )
      const all = ['ann A1', 'ann A2', 'ann A3']
      for (const store of [server, ann])
        expect(await contentOf(shop, store)).toEqual({ seats: all, sold: 3, revenue: 30, orders: all })
    }),
  )

  test(
    'that throws changes nothing, even in a batch with other calls',
    slow,
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      const outcomes = await shop.wait(Promise.all([calls.buy(A1), calls.buy(A1), calls.hold(A1)]))
      expect(outcomes).toEqual([{ kind: 'ok', value: { number: 1 } }, failure(/^Taken$/), failure(/^Taken$/)])
      await shop.pass(2 * holdMs)
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )

  test(
    "gets the user and the server's time, and the output of its schema",
    withShop(async shop => {
      await shop.server()
      const ann = await shop.client('ann', { clock: { ...shop.clock, wallMs: () => shop.clock.wallMs() - day } })
      const who = await shop.wait(callsTo(ann).who())
      expect(who).toEqual({
        kind: 'ok',
        value: { user: 'ann', now: expect.closeTo(shop.clock.wallMs(), -2), room: null },
      })
      expect(await shop.wait(callsTo(ann).restock())).toEqual({ kind: 'ok', value: undefined })
      expect(await shop.wait(ann.stock.read())).toMatchObject({ value: 1 })
    }),
  )

  test('has the types of its action', async () => {
    const calls = callsTo(await open(schema, { actions }))
    expectTypeOf(calls.buy).parameter(0).toEqualTypeOf<{ seat: string }>()
    expectTypeOf(calls.buy).returns.resolves.toEqualTypeOf<Outcome<{ number: number }>>()
    expectTypeOf(calls.restock).parameter(0).toEqualTypeOf<number | undefined>()
    expectTypeOf(calls).not.toHaveProperty('sell')
    for (const call of calls.pending) if (call.action === 'note') expectTypeOf(call.args).toEqualTypeOf<string>()
    expect(await calls.who()).toMatchObject({ kind: 'ok', value: { user: null } })
  })

  test(
    'runs after the earlier changes of its caller, even a rejected one',
    slow,
    withShop(async shop => {
      await shop.server({ rules: rulesOf(schema, { cart: ({ after }) => !after.has('gin') }) })
      const ann = await shop.client('ann')
      await shop.pass(100)
      for (const item of ['tea', 'gin', 'jam']) ann.cart.change(cart => cart.set(item, 1))
      expect(await shop.wait(callsTo(ann).checkout())).toEqual({ kind: 'ok', value: ['jam', 'tea'] })
    }),
  )

  test(
    'is pending until it has a result',
    withShop(async shop => {
      const { ann, calls } = await connected(shop)
      const seen: string[][] = []
      calls.subscribe(pending => seen.push(pending.map(({ action }) => action)))
      const sale = calls.buy(A1)
      expect(calls.pending).toEqual([
        { operation: expect.any(String), action: 'buy', args: A1, timeMs: shop.clock.wallMs() },
      ])
      expect(callsTo(ann).pending).toBe(calls.pending)
      const { operation } = calls.pending[0]!
      expect(await shop.wait(calls.outcome(operation))).toEqual(await sale)
      expect(seen).toEqual([['buy'], []])
    }),
  )

  test(
    'by the server itself can name a user, and that of a client cannot',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      expect(await shop.wait(calls.buy(A1, { user: { id: 'bob' } }))).toEqual(failure('Only the server'))
      expect(await shop.wait(callsTo(server).buy(A1, { user: { id: 'ann' } }))).toMatchObject({ kind: 'ok' })
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )

  test(
    'runs in order among more calls than the window holds, which leave one record',
    { tags: ['slow'] },
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      const texts = Array.from({ length: 600 }, (_, i) => String(i))
      const outcomes = await shop.wait(Promise.all(texts.map(text => calls.note(text))))
      expect(outcomes.filter(({ kind }) => kind !== 'ok')).toEqual([])
      expect([...server.orders.value]).toEqual(texts.map(text => `ann ${text}`))
      await shop.pass(2000)
      await shop.wait(server.close())
      expect(keysOf(shop, 'server', 'actions/')).toEqual([expect.stringMatching(/^actions\/caller\//)])
    }),
  )
})

test(
  'closing a store waits for the results of the calls that it has sent',
  withShop(async shop => {
    const { ann, calls } = await connected(shop)
    const sale = calls.buy(A1)
    await shop.wait(ann.close())
    expect(await sale).toMatchObject({ kind: 'ok' })
    await expect(calls.buy(A1)).rejects.toThrow('closed')
  }),
)

test('a call that would make a strong field too large fails alone', { tags: ['slow'] }, async () => {
  const large = actionsOf(schema)({
    put: action(z.tuple([z.string(), z.number()]), ({ edit }, [seat, length]) => {
      edit.revenue.increment()
      edit.seats.set(seat, { by: randomBytes(length).toString('base64'), until: 0 })
    }),
  })
  const store = await open(schema, { actions: large })
  const { put } = callsOf<typeof large>(store)
  const outcomes = await Promise.all([put(['A', 1]), put(['B', 13_000_000]), put(['C', 1])])
  expect(outcomes).toMatchObject([{ kind: 'ok' }, failure('seats'), { kind: 'ok' }])
  expect([store.revenue.value, await store.seats.read()]).toMatchObject([2, { value: { size: 2 } }])
  await store.close()
})

describe('permissions', () => {
  test.each([
    [{ write: true, strong: true }, false],
    [{ actions: ['hold'] }, false],
    [{ actions: false }, false],
    [{ actions: ['buy'], read: ['cart'] }, true],
  ])(
    '%j allow buy: %s',
    slow,
    withShop(async (shop, permissions, isAllowed) => {
      shop.authorize = id => ({ user: { id }, ...permissions })
      const { server, calls } = await connected(shop)
      expect(await shop.wait(calls.buy(A1))).toMatchObject(
        isAllowed ? { kind: 'ok' } : failure('no permission to call "buy"'),
      )
      expect(await contentOf(shop, server)).toEqual(isAllowed ? oneSale : empty)
    }),
  )

  test(
    'full access includes actions, and permit takes them away',
    withShop(async shop => {
      shop.authorize = () => true
      const { server, calls } = await connected(shop)
      expect(await shop.wait(calls.restock())).toMatchObject({ kind: 'ok' })
      const [peer = ''] = Object.keys(server.status().peers)
      expect(() => server.permit(peer, { actions: ['by'] })).toThrow('actions cannot list "by". It accepts buy, hold')
      expect(() => server.permit(peer, { actions: 'buy' as never })).toThrow('actions must be true or an array')
      server.permit(peer, { write: true })
      expect(await shop.wait(calls.restock())).toEqual(failure('no permission'))
    }),
  )

  test(
    'a peer that can call nothing leaves no records',
    withShop(async shop => {
      shop.authorize = () => ({})
      const { calls } = await connected(shop)
      expect(await shop.wait(calls.buy(A1))).toEqual(failure('no permission'))
      expect(keysOf(shop, 'server', 'actions/')).toEqual([])
    }),
  )

  test.each([
    ['another user', { user: { id: 'bob' }, actions: true }, doubt('result is hidden')],
    ['a shorter read list', { user: { id: 'ann' }, actions: true, read: ['cart'] }, doubt('result is hidden')],
    ['a lost permission', { user: { id: 'ann' } }, doubt('result is hidden')],
    ['a new role', { user: { id: 'ann', role: 'admin' }, actions: true }, { kind: 'ok', value: { number: 1 } }],
  ])(
    'a result that was lost in transit, and %s',
    slow,
    withShop(async (shop, _, permissions, expected) => {
      const { server, calls } = await connected(shop)
      const sale = await withLostResult(shop, () => calls.buy(A1))
      shop.authorize = () => permissions
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(sale.outcome)).toMatchObject(expected)
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )
})

/** Lets the server run and save a call of ann, who is disconnected before the result arrives. */
async function withLostResult<T>(shop: World, call: () => Promise<T>) {
  shop.storageOf('server').hold()
  const outcome = call()
  await shop.pass(50)
  shop.hub.cut('ann', 'server')
  shop.storageOf('server').release()
  await shop.pass(50)
  return { outcome }
}

describe('mistakes', () => {
  const odd = actionsOf(schema)({
    slow: action(z.undefined(), async ({ edit }) => edit.revenue.increment()),
    mapped: action(z.undefined(), ({ edit }) => [edit.revenue.increment(), new Map()][1]),
    large: action(z.undefined(), ({ edit }) => [edit.revenue.increment(), 'x'.repeat(300_000)][1]),
    voted: action(z.undefined(), ({ edit }) => (edit as never as { motd: unknown }).motd),
    checked: action(
      z.string().refine(async () => true),
      () => 1,
    ),
    text: action(z.undefined(), () => {
      throw 'Sold out \ud800'
    }),
  })

  test.each([
    ['slow', 'Actions must be synchronous', 1],
    ['mapped', 'The result of mapped.*a Map', 0],
    ['large', 'at most 262144 bytes', 0],
    ['voted', 'cannot use the quorum field motd', 0],
    ['checked', 'Use a synchronous schema', 1],
    ['text', '^Sold out \ufffd$', 0],
    ['missing', 'The server has no action "missing"', 0],
  ])(
    'the action %s fails: %s',
    withShop(async (shop, name, reason, errors) => {
      const server = await shop.server({ actions: odd })
      const calls = callsOf(await shop.client('ann'))
      expect(await shop.wait(calls[name]!(name === 'checked' ? 'a' : undefined))).toEqual(failure(reason))
      expect(server.revenue.value).toBe(0)
      expect(shop.errors.splice(0)).toHaveLength(errors)
    }),
  )

  test(
    'wrong arguments and options are named',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      expect(await shop.wait(calls.buy({ seat: 1 as never }))).toEqual(failure('arguments of buy are invalid. seat: '))
      await expect(calls.buy({ seat: new Map() as never })).rejects.toThrow(/buy.*a Map/)
      await expect(calls.note('x'.repeat(300_000))).rejects.toThrow('at most 262144')
      await expect(calls.buy(A1, { otherwise: 'wait' as never })).rejects.toThrow('otherwise must be')
      await expect(calls.outcome('ann/1' as never)).rejects.toThrow('expected the operation of a call')
      expect(await calls.buy(A1, { signal: AbortSignal.abort() })).toEqual(failure('aborted'))
      expect(await contentOf(shop, server)).toEqual(empty)
    }),
  )

  test.each([
    [{ action: 'relase' }, 'no action "relase"'],
    [{ action: 'release', args: {} }, 'arguments of release are invalid'],
    [{ action: 'restock', at: 120_000 }, 'at must be milliseconds since 1970'],
    [{ action: 'restock', after: 1 }, 'expected an object with action'],
    [{ action: 'restock', room: 'fest' }, 'needs a server of rooms'],
    [{ action: 'restock', orElse: { action: 'note' } }, 'arguments of note are invalid'],
  ])(
    'later(%j) fails the call',
    withShop(async (shop, followUp, reason) => {
      const { server, calls } = await connected(shop)
      expect(await shop.wait(calls.plan([{ action: 'note', args: 'first' }, followUp]))).toEqual(failure(reason))
      expect(await contentOf(shop, server)).toEqual(empty)
    }),
  )

  test('wrong declarations throw', () => {
    expect(() => action((() => 1) as never, () => 1)).toThrow('expected a Standard Schema')
    expect(() => action(z.any(), undefined as never)).toThrow('expected a function')
    expect(() => actionsOf(schema)({ buy: (() => 1) as never })).toThrow('buy must come from action')
    expect(() => actionsOf(schema)({ pending: action(z.any(), () => 1) })).toThrow('"pending" is reserved')
    expect(() => callsOf({} as never)).toThrow('expected an open store')
  })

  test(
    'open rejects actions anywhere but at a sole member',
    withShop(async shop => {
      await expect(shop.server({ members: ['server', 'other'] })).rejects.toThrow('need a sole member')
      await expect(shop.server({ members: [] })).rejects.toThrow('need a sole member')
      await expect(shop.client('ann', { actions })).rejects.toThrow('run on the server')
      await expect(open(schema, { actions, engine: { strong: memoryEngine().strong() } })).rejects.toThrow(
        'engine.strong',
      )
      await expect(open(schema, { actions: actions.byName as never })).rejects.toThrow('must come from actionsOf')
    }),
  )

  test(
    'a server without actions reports that, and never reports an earlier sale as failed',
    withShop(async shop => {
      const plain = await shop.server({ actions: undefined as never })
      const calls = callsTo(await shop.client('ann'))
      expect(await shop.wait(calls.buy(A1))).toEqual(failure('The server has no actions'))
      expect(await shop.wait(callsTo(plain).buy(A1))).toEqual(failure('has no actions'))
      await shop.wait(plain.close())
      await shop.server()
      await shop.pass(2000)
      const sale = await withLostResult(shop, () => calls.buy(A1))
      shop.crash('server')
      await shop.server({ actions: undefined as never })
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(sale.outcome)).toMatchObject(doubt('The server has no actions'))
    }),
  )
})

test(
  'a client with full access may call every action',
  withShop(async shop => {
    await shop.server({ authorize: () => true })
    expect(await shop.wait(callsTo(await shop.client('ann')).note('1'))).toMatchObject({ kind: 'ok' })
  }),
)

describe('without a connection', () => {
  test(
    'to a server of this release, a call fails at once and a queued one waits',
    internal,
    withShop(async shop => {
      const ann = await shop.client('ann')
      const { inbound } = storeContexts.get(ann.status)!.currentNode().shell
      inbound.push({ kind: 'connected', peer: 'old', role: 'server', hasOutbox: false })
      const waited = shop.stopwatch()
      expect(await shop.wait(callsTo(ann).buy(A1, { deadline: '1m' }))).toEqual(failure('without actions. Update it'))
      expect(waited()).toBe(0)
      expect(await shop.wait(callsTo(ann).buy(A1, { ...queue, deadline: 10 }))).toMatchObject(
        doubt('Update it.*queued'),
      )
    }),
  )

  test(
    'yet, a call waits for a handshake with a round trip of 2 s',
    withShop(async shop => {
      shop.hub.setDelay(1000)
      const server = await shop.server()
      expect(await shop.wait(callsTo(await shop.client('ann')).buy(A1))).toMatchObject({ kind: 'ok' })
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )

  test(
    'a call fails, and never runs',
    withShop(async shop => {
      const calls = callsTo(await shop.client('ann'))
      for (const options of [{}, { deadline: 100 }])
        expect(await shop.wait(calls.buy(A1, options))).toEqual(failure('^Not connected'))
      expect(calls.pending).toEqual([])
      const server = await shop.server()
      await shop.pass(5000)
      expect(await contentOf(shop, server)).toEqual(empty)
    }),
  )

  test(
    'a call that was sent is unknown at its deadline, and does not start after it',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      shop.hub.stall('ann', 'server')
      const sale = await shop.wait(calls.buy(A1, { deadline: 100 }))
      expect(sale).toMatchObject(doubt('Timed out'))
      shop.hub.cut('ann', 'server')
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(calls.outcome(operationOf(sale)))).toEqual(failure('did not reach the server'))
      expect(await contentOf(shop, server)).toEqual(empty)
    }),
  )

  test.each(['outcome', 'retry'])(
    'an unknown call that has run is found after a reload, by its %s',
    slow,
    withShop(async (shop, how) => {
      const { server, calls } = await connected(shop)
      const { outcome } = await withLostResult(shop, () => calls.buy(A1))
      const operation = operationOf(await shop.wait(outcome))
      shop.crash('ann')
      shop.hub.heal('ann', 'server')
      const again = callsTo(await shop.client('ann'))
      const found = how === 'retry' ? again.buy(A1, { operation }) : again.outcome(operation)
      expect(await shop.wait(found)).toEqual({ kind: 'ok', value: { number: 1 } })
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )

  test(
    'a queued call survives reloads with the changes before it, and so does its result',
    withShop(async shop => {
      const ann = await shop.client('ann')
      ann.cart.change(cart => cart.set('tea', 1))
      const waiting = await shop.wait(callsTo(ann).checkout(undefined, { ...queue, deadline: 100 }))
      expect(waiting).toMatchObject(doubt('^Not connected.*stays queued'))
      shop.crash('ann')
      expect(callsTo(await shop.client('ann')).pending).toMatchObject([{ operation: operationOf(waiting) }])
      await shop.server()
      await shop.pass(5000)
      shop.crash('ann')
      shop.crash('server')
      const calls = callsTo(await shop.client('ann'))
      expect(await shop.wait(calls.outcome(operationOf(waiting)))).toEqual({ kind: 'ok', value: ['tea'] })
      expect(calls.pending).toEqual([])
    }),
  )

  test(
    'a queued call is never saved without the changes before it',
    withShop(async shop => {
      const ann = await shop.client('ann')
      ann.cart.change(cart => cart.set('tea', 1))
      void callsTo(ann).checkout(undefined, queue)
      await shop.pass(0)
      expect(keysOf(shop, 'ann', 'calls/')).toEqual([])
      await shop.wait(ann.close())
      expect(keysOf(shop, 'ann', 'calls/')).toHaveLength(1)
    }),
  )

  test.each([
    [29, 'ok'],
    [31, 'unknown'],
  ])(
    'a call that was queued for %d days is %s',
    withShop(async (shop, days, kind) => {
      const sale = callsTo(await shop.client('ann')).buy(A1, queue)
      shop.jumpMs = days * day
      const server = await shop.server()
      expect(await shop.wait(sale)).toMatchObject({ kind })
      expect(server.revenue.value).toBe(kind === 'ok' ? 10 : 0)
    }),
  )

  test(
    'a forgotten call does not run again when the clock is set back',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      const { outcome } = await withLostResult(shop, () => calls.restock(1, queue))
      shop.jumpMs = 31 * day
      await shop.wait(callsTo(server).who())
      expect(keysOf(shop, 'server', 'actions/result/')).toHaveLength(1)
      shop.crash('server')
      shop.jumpMs = 0
      const next = await shop.server()
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(outcome)).toMatchObject(doubt('older than 30 days'))
      expect(await shop.wait(next.stock.read())).toMatchObject({ value: 1 })
    }),
  )
})

describe('tabs', () => {
  async function twoTabs(shop: World) {
    const tab = (name: string) =>
      shop.client(name, {
        credentials: 'ann',
        storage: shop.storageOf('ann'),
        peers: [shop.hub.client(name, 'server'), broadcastChannel(`actions ${expect.getState().currentTestName}`)],
      })
    const [first, second] = [await tab('first'), await tab('second')]
    expect(second.status().storage.kind).toBe('waiting')
    return { first, second, tab }
  }

  /** Channels take real time. */
  async function until(shop: World, holds: () => boolean) {
    for (let tries = 0; tries < 2000 && !holds(); tries++) await shop.pass(5)
    expect(holds()).toBe(true)
  }

  test.each(['closes', 'stays'])(
    'a call that a tab without the storage has queued runs once, behind its changes, if that tab %s',
    slow,
    withShop(async (shop, what) => {
      const { first, second } = await twoTabs(shop)
      second.cart.change(cart => cart.set('tea', 1))
      const own = [callsTo(second).checkout(undefined, queue), callsTo(second).buy(A1, queue)]
      await until(shop, () => keysOf(shop, 'ann', 'calls/').length === 2)
      const kept = callsTo(first).pending.map(({ operation }) => callsTo(first).outcome(operation))
      if (what === 'closes') await shop.wait(second.close())
      const server = await shop.server()
      for (const outcomes of what === 'closes' ? [kept] : [kept, own])
        expect(await shop.wait(Promise.all(outcomes))).toMatchObject([{ value: ['tea'] }, { value: { number: 1 } }])
      expect(await contentOf(shop, server)).toEqual(oneSale)
    }),
  )

  test(
    'a tab that takes over the storage sends the calls of both, and a third tab finds their results',
    slow,
    withShop(async shop => {
      const { first, second, tab } = await twoTabs(shop)
      const left = await shop.wait(callsTo(first).buy(A1, { ...queue, deadline: 10 }))
      const own = callsTo(second).restock(5, queue)
      await shop.wait(first.close())
      await until(shop, () => callsTo(second).pending.length === 2)
      const server = await shop.server()
      expect(await shop.wait(own)).toMatchObject({ kind: 'ok' })
      await shop.pass(2000)
      expect(await contentOf(shop, server)).toEqual(oneSale)
      expect(await shop.wait(server.stock.read())).toMatchObject({ value: 5 })
      await shop.wait(server.close())
      let found: unknown
      void callsTo(await tab('third'))
        .outcome(operationOf(left), { deadline: '1m' })
        .then(outcome => (found = outcome))
      await until(shop, () => found !== undefined)
      expect(found).toEqual({ kind: 'ok', value: { number: 1 } })
    }),
  )

  test(
    'a peer that is no tab gets no calls',
    withShop(async shop => {
      const peer = (name: string) =>
        shop.client(name, { storage: shop.storageOf('ann'), peers: [shop.hub.transport(name)] })
      const [first, second] = [await peer('first'), await peer('second')]
      await shop.wait(callsTo(second).buy(A1, { ...queue, deadline: 1000 }))
      expect(Object.keys(first.status().peers)).toHaveLength(1)
      expect(callsTo(first).pending).toEqual([])
    }),
  )
})

describe('the storage of the server', () => {
  test(
    'holds a call before anybody sees it, and a crash until then runs it once more',
    slow,
    withShop(async shop => {
      const { server, ann, calls } = await connected(shop)
      const seen: unknown[] = []
      for (const store of [server, ann]) {
        store.sold.subscribe(({ value }) => value && seen.push(value))
        store.seats.subscribe(({ value }) => value?.size && seen.push(value))
      }
      await shop.pass(100)
      shop.storageOf('server').hold()
      const sale = calls.buy(A1)
      await shop.pass(1000)
      expect([server.revenue.value, ann.revenue.value, ann.orders.value.length, seen, calls.pending.length]).toEqual([
        0,
        0,
        0,
        [],
        1,
      ])
      shop.crash('server')
      shop.storageOf('server').release()
      const next = await shop.server()
      expect(await shop.wait(sale)).toEqual({ kind: 'ok', value: { number: 1 } })
      for (const store of [next, ann]) expect(await contentOf(shop, store)).toEqual(oneSale)
    }),
  )

  test(
    'fails and recovers without splitting or doubling a call',
    slow,
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      shop.storageOf('server').failWith(new Error('The disk is full.'))
      const sales = Promise.all([calls.buy(A1), callsTo(server).restock()])
      await shop.pass(1000)
      expect(server.revenue.value).toBe(0)
      shop.storageOf('server').failWith(undefined)
      expect(await shop.wait(sales)).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
      expect(await contentOf(shop, server)).toEqual(oneSale)
      expect(await shop.wait(server.stock.read())).toMatchObject({ value: 1 })
    }),
  )

  test(
    'saves an action together with the changes that it has seen, while their own write is in flight',
    withShop(async shop => {
      const { server } = await connected(shop)
      shop.storageOf('server').hold()
      for (const text of ['first', 'second']) {
        server.orders.change(orders => orders.push(text))
        await shop.pass(5)
      }
      const note = callsTo(server).note('third', { user: { id: 'ann' } })
      await shop.pass(5)
      const last = server.orders.change(orders => orders.insert(0, 'beside'))
      shop.storageOf('server').release()
      await shop.wait(Promise.all([note, last.reached('saved')]))
      shop.crash('server')
      shop.crash('ann')
      expect([...(await shop.server()).orders.value]).toEqual(['beside', 'first', 'second', 'ann third'])
    }),
  )

  test(
    'with a damaged result never runs its call again',
    withShop(async shop => {
      const { calls } = await connected(shop)
      const { outcome } = await withLostResult(shop, () => calls.note('once'))
      shop.crash('server')
      shop.storageOf('server').damage(keysOf(shop, 'server', 'actions/result/')[0]!)
      const server = await shop.server()
      shop.hub.heal('ann', 'server')
      expect(await shop.wait(outcome)).toMatchObject({ kind: 'unknown' })
      expect([...server.orders.value]).toEqual(['ann once'])
    }),
  )

  test(
    'that has lost data fails calls until acceptLoss, while queued ones and follow-ups wait in order',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      await shop.wait(calls.hold({ seat: 'B1' }))
      await server.members.catchUp()
      const queued = calls.buy(A1, queue)
      expect(await shop.wait(calls.restock())).toEqual(failure('has stopped running actions'))
      await shop.pass(2 * holdMs)
      expect([...server.orders.value]).toEqual([])
      await server.members.acceptLoss()
      expect(await shop.wait(Promise.all([queued, calls.note('next')]))).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
      expect([...server.orders.value]).toEqual(['ann released B1', 'ann A1', 'ann next'])
    }),
  )

  test(
    'takes no more calls than its memory allows, and still runs its follow-ups',
    slow,
    withShop(async shop => {
      const server = await shop.server({ limits: { storeBytesMax: 50_000 } })
      const calls = callsTo(await shop.client('ann'))
      const plan = () => shop.wait(calls.plan([{ action: 'restock', at: shop.clock.wallMs() + holdMs, args: 1 }]))
      let planned = 0
      while (planned < 1000 && (await plan()).kind === 'ok') planned++
      expect(await plan()).toEqual(failure('limits.storeBytesMax'))
      await shop.pass(holdMs + 1000)
      expect(await shop.wait(server.stock.read())).toMatchObject({ value: planned })
      expect(await plan()).toMatchObject({ kind: 'ok' })
    }),
  )
})

test(
  'a backup of a store has its results and follow-ups, and nothing of a call that is not saved',
  slow,
  withShop(async shop => {
    const { server, calls } = await connected(shop)
    const late = { action: 'note', args: 'late', at: shop.clock.wallMs() + 5000 }
    const { outcome } = await withLostResult(shop, () => calls.plan([late]))
    const bob = callsTo(await shop.client('bob'))
    shop.storageOf('server').hold()
    const unsaved = bob.plan([late])
    await shop.pass(100)
    await server.backup(shop.storageOf('copy'))
    shop.crash('server')
    const restored = await shop.server({ storage: shop.storageOf('copy') })
    shop.hub.heal('ann', 'server')
    expect(await shop.wait(Promise.all([outcome, unsaved]))).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    await shop.pass(5000)
    expect([restored.revenue.value, [...restored.orders.value]]).toEqual([2, ['ann late', 'bob late']])
  }),
)

describe('a follow-up', () => {
  test.each([0, holdMs / 2, 2 * holdMs])(
    'runs once, at its time and with its user, if the server is down for %d ms',
    slow,
    withShop(async (shop, downMs) => {
      const { calls } = await connected(shop)
      await shop.wait(calls.hold(A1))
      shop.crash('server')
      await shop.pass(downMs)
      const server = await shop.server()
      await shop.pass(Math.max(0, holdMs - downMs - 100))
      if (downMs < holdMs) expect(await contentOf(shop, server)).toMatchObject({ seats: ['ann A1'] })
      await shop.pass(200)
      shop.crash('server')
      expect(await contentOf(shop, await shop.server())).toEqual({ ...empty, orders: ['ann released A1'] })
      expect(keysOf(shop, 'server', 'actions/later/')).toEqual([])
    }),
  )

  test(
    'runs in the order of its time, and one that throws runs its orElse or goes to onError',
    withShop(async shop => {
      const { server, calls } = await connected(shop)
      const note = (args: string, afterMs = 0) => ({ action: 'note', args, at: shop.clock.wallMs() + afterMs })
      const buy = { action: 'buy', args: A1 }
      await shop.wait(
        calls.plan([note('c', 2000), note('b', 1000), buy, { ...buy, orElse: { action: 'note', args: 'a' } }, buy]),
      )
      await shop.pass(3000)
      expect([...server.orders.value]).toEqual(['ann A1', 'ann a', 'ann b', 'ann c'])
      expect(shop.errors.splice(0)).toEqual([new Error('Actions: the follow-up buy has failed. Taken')])
    }),
  )
})

test(
  'calls, reads and updates of one register take turns, and none is lost',
  { tags: ['slow'] },
  withShop(async shop => {
    const { server, calls } = await connected(shop)
    const [bob, cat] = [await shop.client('bob'), await shop.client('cat')]
    const counts = [0, 0, 0, 0, 0, 0]
    const endMs = shop.now() + 300
    const add = (count: number) => count + 1
    const works = [
      calls.restock,
      calls.restock,
      () => bob.stock.update(add),
      () => cat.stock.update(add),
      () => server.stock.update(add),
      bob.stock.read,
    ]
    const slowDisk = async () => {
      while (shop.now() < endMs) {
        shop.storageOf('server').hold()
        await new Promise(resolve => setTimeout(resolve, 3))
        shop.storageOf('server').release()
      }
    }
    const repeat = async (work: () => Promise<Outcome<unknown>>, i: number) => {
      while (shop.now() < endMs) {
        expect(await work()).toMatchObject({ kind: 'ok' })
        counts[i]!++
        await new Promise(resolve => setTimeout(resolve, i === 4 ? 20 : 0))
      }
    }
    await shop.wait(Promise.all([slowDisk(), ...works.map(repeat)]))
    expect(Math.min(...counts)).toBeGreaterThan(3)
    expect(await shop.wait(server.stock.read())).toMatchObject({ value: counts.slice(0, 5).reduce((a, b) => a + b) })
  }),
)

test('an action that exceeds a limit or throws a plain value fails with that cause, and changes nothing', async () => {
  let lateCall = () => {}
  const own = actionsOf(schema)({
    grow: action(z.number(), ({ edit }, length) => edit.cart.set('x'.repeat(length), 1)),
    raise: action(z.any(), ({ edit, later }, thrown) => {
      lateCall = () => later({ action: 'raise' })
      expect(Reflect.get(edit, 'missing')).toBeUndefined()
      throw thrown
    }),
  })
  const store = await open(schema, { actions: own, connections: { messageBytesMax: 1000 } })
  const { grow, raise } = callsOf<typeof own>(store)
  expect(await Promise.all([grow(2000), grow(1), raise('Sold out'), raise(7)])).toMatchObject([
    failure('cart'),
    { kind: 'ok' },
    failure(/^Sold out$/),
    failure(/^7$/),
  ])
  expect([...store.cart.value.keys()]).toEqual(['x'])
  expect(lateCall).toThrow(/after the action raise had ended/)
  await store.close()
})

test(
  'a server limits the memory growth of clients but not its own, and accepts follow-ups from no client',
  withShop(async shop => {
    const rules = { ...rulesOf(schema, {}), checkGrowth: (bytes: number) => (bytes > 0 ? 'No memory' : undefined) }
    const [own, calls] = [callsTo(await shop.server({ rules })), callsTo(await shop.client('ann'))]
    const followUp = { operation: '~a.1/1' as OperationId }
    const outcomes = [own.note('a'), calls.who(), calls.note('a'), calls.hold(A1), calls.who(undefined, followUp)]
    expect(await shop.wait(Promise.all(outcomes))).toMatchObject([
      { kind: 'ok' },
      { kind: 'ok' },
      failure('No memory'),
      failure('No memory'),
      failure('Only the server'),
    ])
  }),
)

test(
  'the outcome of a call that was never made is unknown, online and offline',
  withShop(async shop => {
    const { calls } = await connected(shop)
    const operation = `ann.${shop.clock.wallMs().toString(36)}/1` as OperationId
    expect(await shop.wait(calls.outcome(operation))).toMatchObject(doubt('has no result'))
    shop.hub.cut('ann', 'server')
    expect(await shop.wait(calls.outcome(operation, { deadline: 50 }))).toMatchObject(doubt('Not connected'))
  }),
)

test(
  'calls fail while their code cannot load, and keep their order while it loads',
  internal,
  withShop(async shop => {
    const { calls, ann } = await connected(shop)
    const [isLoaded, load] = [vi.spyOn(callsCode, 'isLoaded').mockReturnValue(false), vi.spyOn(callsCode, 'load')]
    onTestFinished(() => void vi.restoreAllMocks())
    load.mockRejectedValueOnce(new Error('offline'))
    expect(await calls.note('0')).toMatchObject(failure('offline'))
    const first = calls.note('1')
    isLoaded.mockRestore()
    await shop.wait(Promise.all([first, calls.note('2')]))
    expect([...ann.orders.value]).toEqual(['ann 1', 'ann 2'])
    void calls.note('3')
    expect(calls.pending).toHaveLength(1)
  }),
)
