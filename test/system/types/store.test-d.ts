// The type of a handle reflects the guarantee of its field.

import { describe, expectTypeOf, test } from 'vitest'
import {
  addWinsSet,
  causal,
  eventual,
  lwwRegister,
  type Outcome,
  orMap,
  pnCounter,
  presence,
  register,
  strong,
  struct,
  text,
  weak,
} from '../../../src/index'
import { type Applied, open, type Receipt, type Store } from '../../../src/store/index'

const schema = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  notes: causal(text()),
  board: causal(orMap(struct({ title: lwwRegister('') }))),
  stock: strong(register(10), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  door: strong(register<'open' | 'shut'>('shut')),
  queue: strong(addWinsSet<string>()),
  where: weak(presence<{ readonly x: number }>(), { expire: '10s' }),
  slide: weak(lwwRegister(1)),
  mood: weak(register<'good' | 'bad'>('good')),
}
declare const shop: Store<typeof schema>

describe('the types of handles', () => {
  test('values by type', () => {
    expectTypeOf(shop.cart.value).toEqualTypeOf<ReadonlySet<string>>()
    expectTypeOf(shop.likes.value).toEqualTypeOf<number>()
    expectTypeOf(shop.notes.value).toEqualTypeOf<string>()
    expectTypeOf(shop.value.likes).toEqualTypeOf<number>()
    expectTypeOf(shop.likes.change(likes => likes.increment())).toEqualTypeOf<Receipt>()
    shop.likes.subscribe(value => expectTypeOf(value).toEqualTypeOf<number>())
    shop.board.change(board => board.at('t1').title.set('tea'))
  })

  test('weak data', () => {
    expectTypeOf(shop.where.value).toEqualTypeOf<ReadonlyMap<string, { readonly x: number }>>()
    expectTypeOf(shop.slide.value).toEqualTypeOf<number>()
    expectTypeOf(shop.where.change(edit => edit.set({ x: 1 }))).toEqualTypeOf<Applied>()
    shop.mood.change(edit => edit.set('bad'))
    // @ts-expect-error: the wrong value type
    const wrong = () => shop.mood.change(edit => edit.set('awful'))
    // @ts-expect-error: a lost update would never be repaired
    const lost = () => weak(pnCounter())
    // @ts-expect-error: weak fields are not part of the value of the store
    const part = () => shop.value.where
    expectTypeOf([wrong, lost, part]).toBeArray()
  })

  test('outcomes of strong data', () => {
    expectTypeOf(shop.stock.update(n => n - 1)).toEqualTypeOf<Promise<Outcome<number>>>()
    expectTypeOf(shop.door.read()).toEqualTypeOf<Promise<Outcome<'open' | 'shut'>>>()
    expectTypeOf(shop.queue.read()).toEqualTypeOf<Promise<Outcome<ReadonlySet<string>>>>()
    expectTypeOf(
      shop.queue.change((queue, value) => {
        queue.add('ann')
        return value.size
      }),
    ).toEqualTypeOf<Promise<Outcome<number>>>()
    expectTypeOf(
      shop.update(['stock', 'sold'], ({ stock, sold }) => ({ stock: stock - 1, sold: sold + 1 })),
    ).toEqualTypeOf<Promise<Outcome<{ readonly stock: number; readonly sold: number }>>>()
  })

  test('a store as it is opened', () => {
    expectTypeOf(open(schema, { replica: 'till-1' })).toEqualTypeOf<Promise<Store<typeof schema>>>()
    const made = () => open({ likes: eventual(pnCounter()) }, { replica: 'till-1' })
    expectTypeOf<Awaited<ReturnType<typeof made>>['likes']['value']>().toEqualTypeOf<number>()
  })
})

describe('mistakes that do not compile', () => {
  test('strong fields have no local value, and no change without an outcome', () => {
    // @ts-expect-error: reading needs a majority
    shop.stock.value > 0
    // @ts-expect-error: a register is updated by a function of its value
    shop.stock.change
    // @ts-expect-error: a listener must first see whether it is current
    shop.stock.subscribe((left: number) => left)
    // @ts-expect-error: not a number
    shop.stock.update(() => 'nine')
    // @ts-expect-error: an outcome is not a value
    const left: Promise<number> = shop.stock.read()
    void left
  })

  test('a transaction cannot mix eventual and causal fields', () => {
    shop.transaction('eventual', edit => {
      edit.cart.add('milk')
      edit.likes.increment()
      // @ts-expect-error: causal data
      edit.notes.insert(0, 'hi')
    })
    // @ts-expect-error: eventual data
    shop.transaction('causal', edit => edit.cart.add('milk'))
    // @ts-expect-error: no such class
    shop.transaction('strong', () => undefined)
  })

  test('all strong fields in one update must be registers', () => {
    // @ts-expect-error: eventual data
    shop.update(['cart'], () => ({}))
    // @ts-expect-error: no plain value
    shop.update(['queue'], () => ({}))
    // @ts-expect-error: not asked for
    shop.update(['stock'], () => ({ sold: 1 }))
  })

  test('values are read-only, and the names of store methods are reserved', () => {
    // @ts-expect-error: a view
    shop.cart.value.add('milk')
    // @ts-expect-error: a method of the store
    void open({ close: eventual(pnCounter()) }, { replica: 'till-1' })
    // @ts-expect-error: no such field
    shop.card
    // @ts-expect-error: no guarantee
    void open({ likes: pnCounter() }, { replica: 'till-1' })
    void open({ likes: eventual(pnCounter()) })
  })
})
