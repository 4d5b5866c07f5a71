import {
  bounded,
  causal,
  eventual,
  list,
  lwwRegister,
  movableList,
  openStruct,
  orMap,
  pnCounter,
  presence,
  register,
  strong,
  struct,
  text,
  tree,
  type Value,
  weak,
} from 'meldkit'
import { added, evolve, inside, mapped, removed, renamed, retyped, withGuarantee } from 'meldkit/schema'
import { open } from 'meldkit/store'
import { expectTypeOf, test } from 'vitest'

const Row = struct({ name: lwwRegister(''), parts: list(openStruct({ kilos: lwwRegister(0) })) })
const first = {
  name: eventual(lwwRegister('')),
  euros: strong(register(0)),
  old: eventual(text()),
  chat: causal(text()),
  views: eventual(pnCounter()),
  here: weak(presence<number>()),
  rows: eventual(orMap(Row)),
}
const second = evolve(first, {
  title: renamed('name'),
  price: mapped('euros', { to: euros => euros.toFixed(2), back: price => Number(price.trim()) }),
  here: mapped('here', { to: x => ({ x }), back: ({ x }) => x }),
  old: removed(),
  likes: added(eventual(pnCounter()), { from: ['name'], initial: ({ name }) => name.length }),
  chat: withGuarantee('chat', type => eventual(type)),
  views: withGuarantee('views', type => bounded(type, { staleness: '1s' })),
  rows: inside('rows', {
    size: retyped('name', pnCounter(), { to: name => name.length, back: size => size.toFixed() }),
    parts: inside('parts', { isHeavy: mapped('kilos', { to: kilos => kilos > 9, back: is => (is ? 10 : 1) }) }),
  }),
})
const third = evolve({ ...second, more: eventual(text()) }, { title: retyped('title', text()) })

test('an evolved schema has precise handles', async () => {
  const store = await open(third)
  expectTypeOf<keyof typeof third>().toEqualTypeOf<
    'title' | 'price' | 'here' | 'likes' | 'chat' | 'views' | 'rows' | 'more'
  >()
  expectTypeOf(store.here.value).toEqualTypeOf<ReadonlyMap<string, { x: number }>>()
  expectTypeOf(store.value.likes).toEqualTypeOf<number>()
  expectTypeOf(store.views.value.kind).toEqualTypeOf<'fresh' | 'tooStale'>()
  expectTypeOf(store.rows.value.get('a')).toEqualTypeOf<
    { readonly size: number; readonly parts: readonly { readonly isHeavy: boolean }[] } | undefined
  >()
  await store.update(['price'], ({ price }) => ({ price: price.trim() }))
  store.transaction('eventual', edit => edit.title.insert(0, 'a'))
  store.transaction('causal', edit => edit.chat.insert(0, 'a'))
  // @ts-expect-error A field stays in the transactions of its first class.
  store.transaction('eventual', edit => edit.chat)
})

test('steps reach through containers', () => {
  const Nested = evolve(movableList(tree(Row)), { title: renamed('name'), parts: removed() })
  const Expected = movableList(tree(struct({ title: lwwRegister('') })))
  expectTypeOf<Value<typeof Nested>>().toEqualTypeOf<Value<typeof Expected>>()
})

test('wrong steps do not compile', () => {
  // @ts-expect-error There is no such field.
  evolve(first, { title: renamed('nome') })
  // @ts-expect-error Nor inside.
  evolve(first, { rows: inside('rows', { title: renamed('nome') }) })
  // @ts-expect-error `back` is missing.
  evolve(first, { cents: mapped('euros', { to: (euros: number) => euros }) })
  // @ts-expect-error `back` returns another type.
  evolve(first, { cents: mapped('euros', { to: euros => euros, back: () => '' }) })
  // @ts-expect-error The default has another type.
  evolve(first, { n: added(eventual(pnCounter()), { from: ['name'], initial: old => old.name }) })
  // @ts-expect-error The default reads a field that it does not name.
  evolve(first, { n: added(eventual(pnCounter()), { from: ['name'], initial: old => old.views }) })
})
