// The methods that the handle of each guarantee has, and those that it must lack.

import { describe, expectTypeOf, test } from 'vitest'
import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  type LwwMap,
  lwwMap,
  lwwRegister,
  type Outcome,
  pnCounter,
  presence,
  quorum,
  type ReceiptState,
  register,
  type SessionToken,
  session,
  strong,
  struct,
  text,
  weak,
} from '../../../src/index'
import type {
  Applied,
  BoundedHandle,
  Fresh,
  LiveValue,
  LocalHandle,
  LocalRows,
  QuorumHandle,
  QuorumRegisterHandle,
  Receipt,
  SessionHandle,
  SessionReceipt,
  Store,
  StrongHandle,
  StrongRegisterHandle,
  TooStale,
  WeakHandle,
} from '../../../src/store/index'

interface Point {
  readonly x: number
  readonly y: number
}

const schema = {
  where: weak(presence<{ readonly x: number; readonly y: number }>(), { expire: '10s' }),
  signal: weak(lwwRegister<'stop' | 'go'>('go')),
  cart: eventual(addWinsSet<string>()),
  notes: causal(text()),
  profile: session(lwwMap<string>()),
  price: bounded(lwwRegister(0), { staleness: '5s' }),
  rates: bounded(lwwMap<number>(), { staleness: '5s', over: 'causal', otherwise: 'serve' }),
  motd: quorum(register('')),
  tags: quorum(addWinsSet<string>()),
  stock: strong(register(10)),
  queue: strong(struct({ names: addWinsSet<string>(), served: pnCounter() })),
}
declare const shop: Store<typeof schema>

test('a handle has the name of its guarantee', () => {
  expectTypeOf(shop.signal).toEqualTypeOf<WeakHandle<(typeof schema)['signal']['type']>>()
  expectTypeOf(shop.cart).toEqualTypeOf<LocalHandle<(typeof schema)['cart']['type'], 'eventual'>>()
  expectTypeOf(shop.notes).toEqualTypeOf<LocalHandle<(typeof schema)['notes']['type'], 'causal'>>()
  expectTypeOf(shop.profile).toEqualTypeOf<SessionHandle<(typeof schema)['profile']['type']>>()
  expectTypeOf(shop.price).toEqualTypeOf<BoundedHandle<(typeof schema)['price']['type'], 'fail'>>()
  expectTypeOf(shop.motd).toEqualTypeOf<QuorumRegisterHandle<string>>()
  expectTypeOf(shop.tags).toEqualTypeOf<QuorumHandle<(typeof schema)['tags']['type']>>()
  expectTypeOf(shop.stock).toEqualTypeOf<StrongRegisterHandle<number>>()
  expectTypeOf(shop.queue).toEqualTypeOf<StrongHandle<(typeof schema)['queue']['type']>>()
})

describe('weak', () => {
  test('shows the value of each store by its name', () => {
    expectTypeOf(shop.where.value).toEqualTypeOf<ReadonlyMap<string, Point>>()
    expectTypeOf(shop.signal.value).toExtend<'stop' | 'go'>()
    expectTypeOf(shop.where.change(where => where.set({ x: 0, y: 0 }))).toEqualTypeOf<Applied>()
    shop.where.change(where => where.leave())
    shop.where.subscribe(where => expectTypeOf(where.get('ann')).toEqualTypeOf<Point | undefined>())
  })

  test('offers no delivery guarantee', () => {
    // @ts-expect-error: weak writes have no receipt
    shop.where.change(where => where.leave()).reached
    // @ts-expect-error: there are no members to query
    shop.where.read
    // @ts-expect-error: not a point
    shop.where.change(where => where.set({ x: 0 }))
    // @ts-expect-error: a store sets only its own value
    shop.where.change(where => where.evict(0))
    // @ts-expect-error: no such signal
    shop.signal.change(signal => signal.set('wait'))
  })
})

describe('eventual and causal', () => {
  test('are read synchronously, and a change returns a receipt', () => {
    expectTypeOf(shop.cart.value).toEqualTypeOf<ReadonlySet<string>>()
    expectTypeOf(shop.notes.value).toEqualTypeOf<string>()
    const receipt = shop.cart.change(cart => cart.add('milk'))
    expectTypeOf(receipt).toEqualTypeOf<Receipt>()
    expectTypeOf(receipt.reached('majority', { deadline: '5s' })).toEqualTypeOf<Promise<Outcome<ReceiptState>>>()
    expectTypeOf(shop.cart.subscribe(() => undefined)).toEqualTypeOf<() => void>()
    shop.notes.why(['a'])
  })

  test('lack the methods of stronger guarantees', () => {
    // @ts-expect-error: the value is local, so there is no remote read
    shop.cart.read
    // @ts-expect-error: a mutator, not a value
    shop.cart.update
    // @ts-expect-error: a value is changed by `change`
    shop.cart.value = new Set()
    // @ts-expect-error: a change is no outcome
    const outcome: Outcome<unknown> = shop.cart.change(cart => cart.add('milk'))
    // @ts-expect-error: no such level
    void shop.cart.change(cart => cart.add('milk')).reached('most')
    // @ts-expect-error: of sets
    shop.notes.change(notes => notes.add('milk'))
    return outcome
  })
})

describe('session', () => {
  test('is read with a token, and returns one', async () => {
    const read = await shop.profile.read()
    if (read.kind !== 'ok') return
    const { value, token } = read.value
    expectTypeOf(value).toEqualTypeOf<ReadonlyMap<string, string>>()
    expectTypeOf(token).toEqualTypeOf<SessionToken>()
    const written = shop.profile.change(profile => profile.set('name', 'Ann'), { token })
    expectTypeOf(written).toEqualTypeOf<SessionReceipt>()
    await shop.profile.read({ token: written.token, deadline: '1s' })
  })

  test('cannot be read without a token', () => {
    // @ts-expect-error: the local value may be older than the reader's token
    shop.profile.value
    // @ts-expect-error: nor can it be listened to
    shop.profile.subscribe
    // @ts-expect-error: a plain string is not a token
    void shop.profile.read({ token: 'abc' })
    // @ts-expect-error: an outcome has to be looked at first
    void shop.profile.read().then(read => read.value)
  })
})

describe('bounded', () => {
  test('reports with each read if the value is fresh', () => {
    const read = shop.price.value
    if (read.kind === 'fresh') expectTypeOf(read).toEqualTypeOf<Fresh<number>>()
    else expectTypeOf(read).toEqualTypeOf<TooStale>()
    expectTypeOf(read.stalenessMs).toEqualTypeOf<number | undefined>()
    expectTypeOf(shop.price.fresh({ deadline: '1s' })).toEqualTypeOf<Promise<Outcome<number>>>()
    expectTypeOf(shop.price.change(price => price.set(3))).toEqualTypeOf<Receipt>()
  })

  test('returns a stale value only if the schema allows it', () => {
    // @ts-expect-error: a stale read has no value
    shop.price.value.value
    const { value } = shop.rates.value
    expectTypeOf(value).toEqualTypeOf<ReadonlyMap<string, number> | undefined>()
    // @ts-expect-error: a read is not the number
    const price: number = shop.price.value
    return price
  })
})

describe('quorum', () => {
  test('is read and written asynchronously', () => {
    expectTypeOf(shop.motd.read()).toEqualTypeOf<Promise<Outcome<string>>>()
    expectTypeOf(shop.motd.write('hi', { deadline: '1s' })).toEqualTypeOf<Promise<Outcome<string>>>()
    const added = shop.tags.change((tags, value) => value.has('new') || tags.add('new'))
    expectTypeOf(added).toEqualTypeOf<Promise<Outcome<ReadonlySet<string>>>>()
  })

  test('has no local value and no atomic update', () => {
    expectTypeOf(shop.motd.value).toEqualTypeOf<LiveValue<string>>()
    shop.tags.subscribe(live => expectTypeOf(live).toEqualTypeOf<LiveValue<ReadonlySet<string>>>())
    // @ts-expect-error: another may write between the read and the write: that is strong
    shop.motd.update
    // @ts-expect-error: not a text
    void shop.motd.write(7)
    // @ts-expect-error: a set has no plain value to write
    shop.tags.write
  })
})

describe('strong', () => {
  test('reads and updates resolve to outcomes', () => {
    expectTypeOf(shop.stock.read()).toEqualTypeOf<Promise<Outcome<number>>>()
    expectTypeOf(shop.stock.update(n => n - 1)).toEqualTypeOf<Promise<Outcome<number>>>()
    const served = shop.queue.change((queue, { names }) => {
      queue.served.increment()
      return [...names]
    })
    expectTypeOf(served).toEqualTypeOf<Promise<Outcome<string[]>>>()
    expectTypeOf(shop.queue.change(queue => queue.names.remove('ann'))).toEqualTypeOf<Promise<Outcome<void>>>()
  })

  test('has no local value and no blind write', () => {
    // @ts-expect-error: reading needs a majority
    shop.queue.value.served
    // @ts-expect-error: an update is a function of the value
    void shop.stock.update(9)
    // @ts-expect-error: a blind write would lose concurrent updates
    shop.stock.write
    // @ts-expect-error: `f` runs several times, so it cannot wait
    void shop.stock.update(async n => n - 1)
    // @ts-expect-error: the result is kept with the register, so it is plain data
    void shop.queue.change(() => new Map())
    // @ts-expect-error: three outcomes, and only one has a value
    void shop.stock.read().then(read => read.value)
  })
})

test('the handle of a map has rows, and a LocalHandle needs none', () => {
  const fields = { prices: eventual(lwwMap<number>()) }
  const { prices } = {} as Store<typeof fields>
  type Prices = LwwMap<number>
  prices.rows({ prefix: 'a' })
  expectTypeOf<Omit<typeof prices, 'rows'>>().toExtend<LocalHandle<Prices>>()
  expectTypeOf(prices).toExtend<LocalHandle<Prices>>()
  expectTypeOf<LocalHandle<Prices> & LocalRows<Prices>>().toExtend<typeof prices>()
})
