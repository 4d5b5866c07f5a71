// The arguments that schemas, store options and store methods accept and reject.

import { describe, expectTypeOf, test } from 'vitest'
import {
  addWinsSet,
  type Bounded,
  bounded,
  type Causal,
  type ClassOf,
  causal,
  type Eventual,
  eventual,
  lwwRegister,
  type OperationId,
  type PnCounter,
  pnCounter,
  presence,
  type Quorum,
  quorum,
  type Register,
  register,
  type Schema,
  type Session,
  type Strong,
  session,
  strong,
  text,
  type Weak,
  weak,
} from '../../../src/index'
import {
  open,
  type Receipt,
  type Store,
  type StoreOptions,
  type StoreStatus,
  type StoreValue,
  type StoreVerbs,
} from '../../../src/store/index'

describe('field declarations', () => {
  test('keep the types of their arguments', () => {
    expectTypeOf(weak(register(0))).toEqualTypeOf<Weak<Register<number>>>()
    expectTypeOf(eventual(pnCounter())).toEqualTypeOf<Eventual<PnCounter>>()
    expectTypeOf(causal(pnCounter())).toEqualTypeOf<Causal<PnCounter>>()
    expectTypeOf(session(pnCounter())).toEqualTypeOf<Session<PnCounter>>()
    expectTypeOf(bounded(pnCounter(), { staleness: 500 })).toEqualTypeOf<Bounded<PnCounter, 'eventual', 'fail'>>()
    expectTypeOf(bounded(pnCounter(), { staleness: '5s', over: 'causal', otherwise: 'serve' })).toEqualTypeOf<
      Bounded<PnCounter, 'causal', 'serve'>
    >()
    expectTypeOf(quorum(register(0), { read: 1, write: 'all' })).toEqualTypeOf<Quorum<Register<number>>>()
    expectTypeOf(strong(register(0), { group: 'goods' })).toEqualTypeOf<Strong<Register<number>>>()
  })

  test('reject data types that the guarantee does not support', () => {
    // @ts-expect-error: a lost increment would be missing forever
    weak(pnCounter())
    // @ts-expect-error: so would a lost character
    weak(text())
    // @ts-expect-error: a staleness limit is required
    bounded(pnCounter())
    // @ts-expect-error: the staleness limit is missing
    bounded(pnCounter(), { versions: 3 })
    // @ts-expect-error: weak data have no bound
    bounded(pnCounter(), { staleness: '5s', over: 'weak' })
    // @ts-expect-error: an operation may wait, but never serves a stale value
    bounded(pnCounter(), { staleness: '5s', otherwise: 'queue' })
    // @ts-expect-error: an unknown unit
    bounded(pnCounter(), { staleness: '5 parsecs' })
    // @ts-expect-error: how many is a number, `majority` or `all`
    quorum(register(0), { read: 'most' })
    // @ts-expect-error: strong fields always use a majority
    strong(register(0), { read: 1 })
    // @ts-expect-error: a type, not a value
    eventual(0)
    // @ts-expect-error: eventual data have no options
    eventual(pnCounter(), { expire: '5s' })
  })

  test('determine if a field syncs as eventual or causal', () => {
    expectTypeOf<ClassOf<Session<PnCounter>>>().toEqualTypeOf<'causal'>()
    expectTypeOf<ClassOf<Bounded<PnCounter, 'causal', 'fail'>>>().toEqualTypeOf<'causal'>()
    expectTypeOf<ClassOf<Strong<PnCounter>>>().toEqualTypeOf<never>()
  })
})

const schema = {
  where: weak(presence<string>()),
  cart: eventual(addWinsSet<string>()),
  price: bounded(lwwRegister(0), { staleness: '5s' }),
  rate: bounded(lwwRegister(0), { staleness: '5s', over: 'causal' }),
  notes: causal(text()),
  profile: session(lwwRegister('')),
  motd: quorum(register('')),
  stock: strong(register(10), { group: 'goods' }),
  queue: strong(addWinsSet<string>()),
}
declare const shop: Store<typeof schema>

describe('a transaction', () => {
  test('covers all fields that sync together, including session and bounded ones', () => {
    const receipt = shop.transaction('eventual', edit => {
      edit.cart.add('milk')
      edit.price.set(3)
    })
    expectTypeOf(receipt).toEqualTypeOf<Receipt>()
    shop.transaction('causal', edit => {
      edit.notes.insert(0, 'hi')
      edit.profile.set('Ann')
      edit.rate.set(3)
    })
  })

  test('covers no other fields', () => {
    shop.transaction('eventual', edit => {
      // @ts-expect-error: bounded over causal data
      edit.rate.set(3)
      // @ts-expect-error: weak fields are not part of transactions
      edit.where.set('here')
      // @ts-expect-error: members agree on strong data
      edit.stock.set(3)
      // @ts-expect-error: members are asked for quorum data
      edit.motd.set('hi')
    })
    // @ts-expect-error: sessions are over causal data
    shop.transaction('session', () => undefined)
  })
})

describe('a store', () => {
  test('shows all local fields as one value', () => {
    expectTypeOf(shop.value).toEqualTypeOf<StoreValue<typeof schema>>()
    expectTypeOf(shop.value.cart.size).toEqualTypeOf<number>()
    expectTypeOf(shop.value.notes).toExtend<string>()
    // @ts-expect-error: reading needs a majority
    shop.value.stock
    // @ts-expect-error: so is quorum data
    shop.value.motd
    // @ts-expect-error: read only
    shop.value.notes = ''
  })

  test('has methods that resolve to outcomes', () => {
    expectTypeOf(shop.status()).toEqualTypeOf<StoreStatus>()
    expectTypeOf(shop.export()).toExtend<Uint8Array>()
    expectTypeOf(shop.close()).toEqualTypeOf<Promise<void>>()
    // @ts-expect-error: a receipt is found by an operation, not by any text
    shop.receipt('abc')
    shop.receipt('abc' as OperationId)
    // @ts-expect-error: members are named in a list
    void shop.members.add('till-4')
    // @ts-expect-error: a status is not changed by hand
    shop.status().replica = 'b'
  })

  test('passes typed field values to its rule', () => {
    const schema = { likes: eventual(pnCounter()), here: weak(presence<string>()), stock: strong(register(1)) }
    void open(schema, {
      canApply({ value }) {
        expectTypeOf(value.likes).toEqualTypeOf<number | undefined>()
        expectTypeOf(value.here).toEqualTypeOf<string | undefined>()
        expectTypeOf(value.stock).toEqualTypeOf<number | undefined>()
        // @ts-expect-error: there is no such field
        return value.other === undefined
      },
    })
  })

  test('is opened by generic code, which passes a schema on', () => {
    const options: StoreOptions = { replica: 'a' }
    const openAny = <S extends Schema>(schema: S): Promise<Store<S>> => open(schema, options)
    const openSome = <S extends { readonly likes: Eventual<PnCounter> }>(schema: S) => open(schema, options)
    const openWhatHasNoVerb = <const S extends Schema>(
      schema: S & { readonly [Name in keyof StoreVerbs<S>]?: never },
    ): Promise<Store<S>> => open(schema, options)
    const likes = { likes: eventual(pnCounter()) }
    expectTypeOf(openAny(likes)).toEqualTypeOf<Promise<Store<typeof likes>>>()
    expectTypeOf(openSome(likes)).toEqualTypeOf<Promise<Store<typeof likes>>>()
    expectTypeOf(openWhatHasNoVerb(likes).then(({ likes }) => likes.value)).toEqualTypeOf<Promise<number>>()
    expectTypeOf<ReturnType<typeof open<typeof likes>>>().toEqualTypeOf<Promise<Store<typeof likes>>>()
    const unknown: Schema = likes
    void open(unknown, options).then(store => store.close())
  })

  test('rejects unknown options', () => {
    const likes = { likes: eventual(pnCounter()) }
    void open(likes, { replica: 'a', members: ['a'], store: 'shop', credentials: 'key', onError: console.error })
    void open(likes, { replica: 'a', authorize: (_, hello) => hello.credentials === 'key' || 'Who is there?' })
    void open(likes, { replica: 'a', canApply: ({ of, data }) => of === 'eventual' && data.includes('likes') })
    // @ts-expect-error: no such option
    void open(likes, { replica: 'a', name: 'shop' })
    // @ts-expect-error: peers are transports, not names
    void open(likes, { replica: 'a', peers: ['b'] })
    // @ts-expect-error: a storage, not its name
    void open(likes, { replica: 'a', storage: 'shop' })
    // @ts-expect-error: it runs for each change, so it must be synchronous
    void open(likes, { replica: 'a', canApply: async () => true })
    // @ts-expect-error: a field needs a guarantee
    void open({ likes: { type: pnCounter() } }, { replica: 'a' })
    // @ts-expect-error: `value` is a method of the store
    void open({ value: eventual(pnCounter()) }, { replica: 'a' })
  })
})
