// Stack traces and console output of stores.

import { inspect } from 'node:util'
import {
  bounded,
  change,
  decode,
  draft,
  encode,
  eventual,
  fromJson,
  list,
  lwwMap,
  orMap,
  presence,
  quorum,
  reconcile,
  register,
  replica,
  session,
  strong,
  struct,
  toJson,
  weak,
  withInitial,
} from 'meldkit'
import { editing, undoOf } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { slow } from '../support/depth'

const Nested = orMap(struct({ rows: list(struct({ cells: lwwMap() })) }))
const nested = (cell: unknown) => ({ a: { rows: [{ cells: { cell } }] } }) as never
const [filled] = reconcile(Nested, replica(Nested, 'ann'), nested([[[1]]]))
const bad = { a: [{ b: [{ c: Number.NaN }] }] } as never
const schema = {
  nested: eventual(Nested),
  prices: eventual(lwwMap()),
  cart: session(lwwMap()),
  rates: bounded(lwwMap(), { staleness: '1s' }),
  here: weak(presence()),
  seats: strong(lwwMap()),
  stock: strong(register(0)),
  door: quorum(register(0)),
}
const store = await open(schema)
afterAll(store.close)

describe('the first ten frames of an error', () => {
  beforeAll(() => {
    const limit = Error.stackTraceLimit
    Error.stackTraceLimit = 10
    return () => {
      Error.stackTraceLimit = limit
    }
  })

  /** It does not await the call, so the engine adds no asynchronous frames. */
  const framesOf = (call: () => unknown) =>
    new Promise(resolve => resolve(call())).then(
      () => 'No error.',
      (error: Error) => error.stack?.split('\n    at ').slice(1, 11).join('\n'),
    )
  const badRecipe = (map: { set(key: string, value: never): void }) => map.set('a', bad)
  const calls = {
    callsChange: () => change(Nested, filled, rows => badRecipe(rows.at('a').rows.at(0)!.cells)),
    callsReconcile: () => reconcile(Nested, filled, nested(bad)),
    callsDraft: () => draft(Nested, filled, rows => void badRecipe(rows.get('a')!.rows[0]!.cells)),
    callsDecode: () => decode(Nested, encode(Nested, filled), { depthMax: 2 }),
    callsFromJson: () => fromJson(Nested, toJson(Nested, filled), { depthMax: 2 }),
    callsRegister: () => register(bad),
    callsOpen: () => open({ nested: eventual(withInitial(Nested, nested(bad))) }),
    callsOpenWithOptions: () => open(schema, { replica: 'a@b' }),
    callsImport: () => store.import(store.export().slice(0, -2)),
    callsTransaction: () => store.transaction('eventual', ({ prices }) => badRecipe(prices)),
    callsEditing: () => editing(store.nested).reconcile(nested(bad)),
    callsWeak: () => store.here.change(here => here.set(bad)),
    callsUpdate: () => store.stock.update(() => bad),
    callsGroupUpdate: () => store.update(['stock'], () => ({ stock: bad })),
    callsWrite: () => store.door.write(bad),
  }

  test.each(Object.entries(calls))('name the function %s', async (name, call) => {
    expect(await framesOf(call)).toContain(name)
  })

  test.each(['prices', 'cart', 'rates', 'seats'] as const)(
    'name the recipe and the caller of %s.change',
    async name => {
      const callsHandle = () => (store[name] as typeof store.prices).change(badRecipe)
      expect(await framesOf(callsHandle)).toMatch(/badRecipe.*callsHandle/s)
    },
  )

  test('stay the same if the application threw it', async () => {
    const error = new Error('Sold out.')
    const { stack } = error
    const update = store.stock.update(() => {
      throw error
    })
    await expect(update).rejects.toBe(error)
    expect(error.stack).toBe(stack)
  })
})

test.each([{}, { observer: {} }])(
  'the console shows values instead of getters, with the options %o',
  slow,
  async options => {
    const shop = await open(schema, options)
    const undo = undoOf(shop, ['prices'])
    const receipt = shop.prices.change(prices => prices.set('tea', 3))
    const rows = shop.prices.rows({ prefix: 't' })
    for (const shown of [shop, shop.prices, shop.value, rows, editing(shop.prices)])
      expect(inspect(shown)).toContain("'tea' => 3")
    const all = [shop, shop.status(), rows, shop.seats.rows({ prefix: 't' }), undo, receipt, editing(shop.prices)]
    expect(inspect(all, { depth: null })).not.toContain('Getter')
    await shop.close()
    expect(inspect(shop)).toContain("'tea' => 3")
  },
)
