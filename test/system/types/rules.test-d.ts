// Rules receive `value`, and unit tests that do not pass it still compile.

import { causal, eventual, lwwMap, pnCounter, presence, register, strong, weak } from 'meldkit'
import {
  type RoomRowRules,
  type RoomRules,
  type RowRules,
  type RuleValue,
  rulesOf,
  type SchemaRules,
  type WeakRules,
} from 'meldkit/store'
import { expectTypeOf, test } from 'vitest'

type Order = { owner: string }
const schema = {
  likes: eventual(pnCounter()),
  orders: eventual(lwwMap<Order>()),
  teams: causal(lwwMap<string>()),
  stock: strong(register(0)),
  viewing: weak(presence<string>()),
}
type Shop = typeof schema
type Declared = Parameters<typeof rulesOf<Shop, string>>[1]

const row = { user: 'ann', key: 'a', now: 0, before: undefined, after: { owner: 'ann' } }
const entry = { user: 'ann', own: undefined, other: 'red', writer: 'bob' }
declare const value: RuleValue<Shop, 'orders'>

test('a unit test calls a rule with or without value', () => {
  const rules = {
    likes: ({ before, after }) => after > before,
    orders: { write: ({ user, after }) => after?.owner === user },
    viewing: { read: ({ user, other }) => user === other },
  } satisfies Declared
  rules.likes({ user: 'ann', before: 0, after: 1 })
  rules.likes({ user: 'ann', before: 0, after: 1, value })
  rules.orders.write(row)
  rules.orders.write({ ...row, value })
  rules.viewing.read(entry)
  // @ts-expect-error: not a count
  rules.likes({ user: 'ann', before: 0, after: '1' })
  // @ts-expect-error: not the room
  rules.orders.write({ ...row, value: 1 })

  const { orders, viewing }: Declared = rules as Declared
  if (typeof orders === 'object') orders.write?.(row)
  if (typeof viewing === 'object') viewing.read?.(entry)
})

test('the types of rules with and without value fit each other', () => {
  type Write = NonNullable<RoomRowRules<Order, string, { teams: string[] }>['write']>
  expectTypeOf<Parameters<Write>[0]['value']>().toEqualTypeOf<{ teams: string[] }>()
  const write = (change: Parameters<Write>[0]) => change.value.teams.length > 0
  const logged =
    <Argument>(rule: (argument: Argument) => boolean) =>
    (argument: Argument) =>
      rule(argument)
  const writes: Write[] = [write, change => write(change), logged(({ value }) => value.teams.includes('red'))]
  expectTypeOf(writes).toBeArray()

  const check = (
    orders: RowRules<Order, string>,
    viewing: WeakRules<string, string>,
    all: SchemaRules<Shop, string>,
  ) => {
    const rules: RoomRules<Shop, string> = { orders, viewing }
    const back: WeakRules<string, string> | undefined = typeof rules.viewing === 'object' ? rules.viewing : undefined
    return [rulesOf<Shop, string>(schema, rules), rulesOf<Shop, string>(schema, all), back]
  }
  expectTypeOf(check).toBeFunction()
})

test('value is always there inside a rule', () => {
  rulesOf<Shop, string>(schema, {
    likes: change => change.value.orders.size > 0,
    orders: {
      write({ after, value }) {
        expectTypeOf(after).toEqualTypeOf<Order | undefined>()
        return expectTypeOf(value).toEqualTypeOf<RuleValue<Shop, 'orders'>>()
      },
    },
    viewing: { read: ({ value }) => expectTypeOf<keyof typeof value>().toEqualTypeOf<'likes' | 'orders' | 'teams'>() },
  })
})
