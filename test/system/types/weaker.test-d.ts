// Values of handles have plain types, so ordinary code compiles. Programs that use the marks of earlier releases still
// do.

import { useState } from 'react'
import { describe, expectTypeOf, test } from 'vitest'
import { useField, useView } from '../../../src/frameworks/react/index'
import {
  type Assumed,
  addWinsSet,
  assume,
  bounded,
  causal,
  enableWinsFlag,
  eventual,
  lwwMap,
  lwwRegister,
  pnCounter,
  quorum,
  type ReadUnder,
  register,
  type Sure,
  session,
  strong,
  struct,
  text,
  type Weaker,
  weak,
} from '../../../src/index'
import type { LocalHandle, Store } from '../../../src/store/index'

type Size = 's' | 'm'

const schema = {
  signal: weak(register(0)),
  likes: eventual(pnCounter()),
  visits: causal(pnCounter()),
  name: eventual(lwwRegister('tea')),
  title: causal(lwwRegister('tea')),
  size: eventual(lwwRegister<Size>('s')),
  isOpen: eventual(enableWinsFlag()),
  owner: causal(lwwRegister<{ readonly id: string } | null>(null)),
  cart: eventual(addWinsSet<string>()),
  prices: causal(lwwMap<number>()),
  card: eventual(struct({ title: lwwRegister(''), notes: text() })),
  mine: session(lwwRegister(0)),
  price: bounded(lwwRegister(0), { staleness: '5s', otherwise: 'serve' }),
  motd: quorum(register(0)),
  stock: strong(register(10), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  door: strong(register(false)),
}
declare const shop: Store<typeof schema>

describe('ordinary code takes the value of a handle', () => {
  test('variables: a second value of another guarantee, a default, a union', () => {
    let name = shop.name.value
    name = shop.title.value
    let count = shop.signal.value
    count = shop.likes.value
    count += shop.visits.value
    const either = shop.isOpen.value ? shop.name.value : shop.title.value
    expectTypeOf(either).toEqualTypeOf<string>()
    const last: number | undefined = shop.likes.value
    expectTypeOf(shop.owner.value?.id ?? 'nobody').toEqualTypeOf<string>()
    return [name, count, last]
  })

  test('literals: as keys, in a switch, in template literal types, with `satisfies`', () => {
    const label = { s: 'small', m: 'medium' }
    expectTypeOf(label[shop.size.value]).toEqualTypeOf<string>()
    const byName: Record<string, number> = { tea: 1 }
    expectTypeOf(byName[shop.name.value] ?? 0).toEqualTypeOf<number>()
    const wide = (size: Size): number => {
      switch (size) {
        case 's':
          return 1
        case 'm':
          return 2
      }
    }
    const className: `size-${Size}` = `size-${shop.size.value}`
    const both = { size: shop.size.value, likes: shop.likes.value } satisfies { size: Size; likes: number }
    expectTypeOf(both).toEqualTypeOf<{ size: Size; likes: number }>()
    return [wide(shop.size.value), className]
  })

  test('collections: arrays, sets, maps, tuples, destructuring, spread', () => {
    const counts = [shop.likes.value, shop.visits.value]
    counts.push(3)
    expectTypeOf(counts).toEqualTypeOf<number[]>()
    const names = new Set([shop.name.value])
    names.add(shop.title.value)
    const seen = new Map([[shop.name.value, shop.likes.value]])
    seen.set('tea', 3)
    const pair: [string, number] = [shop.name.value, shop.likes.value]
    const { title, notes } = shop.card.value
    expectTypeOf([title, notes]).toEqualTypeOf<string[]>()
    expectTypeOf([...shop.cart.value, ...shop.prices.value.keys()]).toEqualTypeOf<string[]>()
    expectTypeOf({ ...shop.value }.likes).toEqualTypeOf<number>()
    return pair
  })

  test('generics: what is inferred from a value is its plain type', () => {
    const box = <T>(value: T) => ({ value, set: (next: T) => next })
    box(shop.name.value).set(shop.title.value)
    box(shop.likes.value).set(7)
    const largest = <T extends number>(...all: T[]) => all[0]
    largest(shop.likes.value, shop.visits.value, 3)
    const counter = (handle: LocalHandle<ReturnType<typeof pnCounter>>) => handle.value
    expectTypeOf([counter(shop.likes), counter(shop.visits)]).toEqualTypeOf<number[]>()
    expectTypeOf([1, 2].reduce((sum, n) => sum + n, shop.likes.value)).toEqualTypeOf<number>()
  })

  test('React: state that begins with a value, and props', () => {
    const [name, setName] = useState(shop.name.value)
    setName('coffee')
    setName(useField(shop.title))
    const [size, setSize] = useState(useField(shop.size))
    setSize(size === 's' ? 'm' : 's')
    expectTypeOf(useView(shop, ({ likes, visits }) => [likes, visits])).toEqualTypeOf<number[]>()
    return name
  })

  test('other data: what was read under one guarantee is written under any', async () => {
    const [mine, motd, price] = [await shop.mine.read(), await shop.motd.read(), shop.price.value]
    void shop.stock.update(() => shop.likes.value)
    void shop.door.update(() => shop.isOpen.value)
    void shop.update(['stock', 'sold'], ({ stock }) => ({ stock: stock - 1, sold: shop.value.likes }))
    void shop.motd.write(shop.signal.value)
    if (mine.kind === 'ok') void shop.stock.update(() => mine.value.value)
    if (motd.kind === 'ok') void shop.stock.update(n => n + motd.value)
    if (price.kind === 'fresh') void shop.stock.update(() => price.value)
    shop.signal.change(signal => signal.set(shop.likes.value))
  })
})

test('`assume` returns what its function returns', () => {
  void shop.stock.update(n => n + assume(() => shop.likes.value))
  expectTypeOf(assume(() => shop.size.value)).toEqualTypeOf<Size>()
  expectTypeOf(assume(() => shop.cart.value)).toEqualTypeOf<ReadonlySet<string>>()
})

describe('programs written against the marks compile', () => {
  test('with types', () => {
    const likes: Weaker<number, 'eventual'> = shop.likes.value
    const marked: number & ReadUnder<'causal'> = shop.visits.value
    const show = (count: Weaker<number>, items: Weaker<ReadonlySet<string>, 'eventual'>) => count + items.size
    show(shop.likes.value, shop.cart.value)
    const next = (count: Sure<number>, written: Sure<number, 'quorum'>) => void shop.motd.write(count + written)
    next(likes, marked)
    expectTypeOf<Assumed<Weaker<Size, 'weak'>>>().toEqualTypeOf<Size>()
    expectTypeOf<Weaker<null | undefined, 'weak'>>().toEqualTypeOf<null | undefined>()
  })

  test('with `assume` of a value', () => {
    void shop.stock.update(() => assume(shop.likes.value))
    void shop.door.update(() => assume(shop.isOpen.value))
    void shop.update(['sold'], () => ({ sold: assume<number>(shop.likes.value) }))
    void shop.motd.write(assume(shop.likes.value))
    expectTypeOf(assume(shop.isOpen.value)).toEqualTypeOf<boolean>()
    expectTypeOf(assume(shop.cart.value)).toEqualTypeOf<ReadonlySet<string>>()
  })
})
