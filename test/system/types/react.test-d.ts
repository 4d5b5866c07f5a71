// Hooks accept only fields that can be read synchronously.

import { describe, expectTypeOf, test } from 'vitest'
import { type Pending, useField, useOutcome, useStatus, useView } from '../../../src/frameworks/react/index'
import {
  bounded,
  eventual,
  lwwRegister,
  type Outcome,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  weak,
} from '../../../src/index'
import type { BoundedRead, Store, StoreStatus } from '../../../src/store/index'

const schema = {
  where: weak(presence<number>()),
  likes: eventual(pnCounter()),
  price: bounded(lwwRegister(0), { staleness: '5s' }),
  profile: session(lwwRegister('')),
  motd: quorum(register('')),
  stock: strong(register(10)),
}
declare const shop: Store<typeof schema>

describe('hooks', () => {
  test('return the value type of the handle', () => {
    expectTypeOf(useField(shop.likes)).toEqualTypeOf<number>()
    expectTypeOf(useField(shop.where).get('ann')).toEqualTypeOf<number | undefined>()
    expectTypeOf(useField(shop.price)).toEqualTypeOf<BoundedRead<number, 'fail'>>()
    expectTypeOf(useView(shop, ({ likes }) => likes > 3)).toEqualTypeOf<boolean>()
    expectTypeOf(useView(shop.likes, likes => [likes + 1])).toEqualTypeOf<number[]>()
    expectTypeOf(useStatus(shop)).toEqualTypeOf<StoreStatus>()
    const stock = useOutcome(options => shop.stock.read(options), [])
    expectTypeOf(stock).toEqualTypeOf<Pending<number> | Outcome<number>>()
  })

  test('reject fields without a local value', () => {
    // @ts-expect-error: it may be pending or stale
    useField(shop.stock) > 0
    // @ts-expect-error: so may this
    useField(shop.motd).length
    // @ts-expect-error: a token is required
    useField(shop.profile)
    // @ts-expect-error: nor is there anything to select from
    useView(shop.profile, n => n)
    // @ts-expect-error: a handle has no status
    useStatus(shop.likes)
    // @ts-expect-error: it has a value at once
    useOutcome(() => shop.likes.value, [])
  })
})
