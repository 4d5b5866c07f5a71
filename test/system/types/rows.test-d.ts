import {
  addWinsSet,
  draft,
  type Edit,
  eventual,
  type Json,
  type LwwMap,
  type LwwRegisterEdit,
  lwwMap,
  lwwRegister,
  type OrMapEdit,
  orMap,
  pnCounter,
  replica,
  struct,
  text,
  type Value,
} from 'meldkit'
import { setRow } from 'meldkit/rows'
import { open, rulesOf } from 'meldkit/store'
import { expectTypeOf, test } from 'vitest'

const Card = struct({
  title: text(),
  due: lwwRegister<Date | null>(null),
  place: lwwRegister({ column: 'todo', rank: 'i' }),
  tags: addWinsSet<string>(),
  votes: orMap(pnCounter()),
})
const Cards = orMap(Card)
declare const cards: Edit<typeof Cards>
declare const card: Value<typeof Card>

test('setRow takes the plain value of a row, or some of its fields', () => {
  setRow(cards, 'a', card)
  setRow(cards, 'a', { title: 'tea', due: new Date(0), tags: ['hot'], votes: { ann: 1 } })
  setRow(cards.at('a').votes, 'ann', 2)
  // @ts-expect-error an unknown field
  setRow(cards, 'a', { titel: 'tea' })
  // @ts-expect-error a string is no Date
  setRow(cards, 'a', { due: '2030-01-01' })
  // @ts-expect-error a register is written as a whole
  setRow(cards, 'a', { place: { column: 'done' } })
  // @ts-expect-error the mutators of a row are not those of a map
  setRow(cards.at('a'), 'title', 'tea')
})

test('OrMapEdit with one argument still stands for the mutators of a map', () => {
  type Mutators = Edit<ReturnType<typeof orMap<ReturnType<typeof lwwRegister<string>>>>>
  expectTypeOf<OrMapEdit<LwwRegisterEdit<string>>>().toExtend<Mutators>()
  expectTypeOf<Mutators>().toExtend<OrMapEdit<LwwRegisterEdit<string>>>()
})

test('dates keep their type, and Json has none', () => {
  const Events = lwwMap<{ at: Date }>()
  draft(Events, replica(Events, 'alice'), events => {
    expectTypeOf(events.get('a')).toEqualTypeOf<{ at: Date } | undefined>()
  })
  expectTypeOf<Date>().not.toExtend<Json>()
})

test('a type without a type argument still holds JSON, so programs that read it as such compile', () => {
  expectTypeOf(lwwMap()).toEqualTypeOf<LwwMap<Json>>()
})

test('rules and filters know the rows of their map', async () => {
  const schema = { orders: eventual(lwwMap<{ owner: string; items: string[] }>()), likes: eventual(pnCounter()) }
  rulesOf<typeof schema, string>(schema, {
    orders: { read: ({ user, row }) => row.owner === user, write: ({ after, now }) => after?.owner !== '' && now > 0 },
    // @ts-expect-error a counter has no rows
    likes: { read: () => true },
  })
  const store = await open(schema)
  expectTypeOf(store.orders.rows({ where: { owner: 'ann' } }).value.value).toEqualTypeOf(store.orders.value)
  // @ts-expect-error no such property
  store.orders.rows({ where: { onwer: 'ann' } })
  // @ts-expect-error only scalars are compared
  store.orders.rows({ where: { items: ['tea'] } })
  // @ts-expect-error a counter has no rows
  store.likes.rows({})
})
