// The warning of a strong change whose function reads a weaker value: for which reads it is logged, how often, and when
// it is not.

import {
  assume,
  bounded,
  causal,
  eventual,
  lwwMap,
  lwwRegister,
  pnCounter,
  presence,
  register,
  strong,
  weak,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open, type StoreObserver } from 'meldkit/store'
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { slow } from '../../../support/depth'

const schema = {
  signal: weak(lwwRegister(1)),
  where: weak(presence<string>()),
  likes: eventual(pnCounter()),
  title: causal(lwwRegister('tea')),
  price: bounded(lwwRegister(3), { staleness: '5s' }),
  'old price': eventual(lwwRegister(4)),
  stock: strong(register(10), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  names: strong(lwwMap<number>()),
}
const openShop = (observer?: StoreObserver) =>
  open(schema, { replica: 'till-1', members: ['till-1'], ...(observer && { observer }) })
let shop: Awaited<ReturnType<typeof openShop>>
const warn = vi.spyOn(console, 'warn')
afterAll(() => warn.mockRestore())
const logged = () => warn.mock.calls.map(([text]) => String(text))

beforeEach(async () => {
  warn.mockReset().mockImplementation(() => {})
  shop = await openShop()
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await shop.close()
})

describe('a strong function that reads', () => {
  test.each([
    ['weak', 'signal', () => shop.signal.value],
    ['weak', 'where', () => shop.where.value.size],
    ['eventual', 'likes', () => shop.likes.value],
    ['causal', 'title', () => shop.title.value.length],
    ['bounded', 'price', () => shop.price.value.stalenessMs ?? 0],
    ['eventual', 'likes', () => shop.value.likes],
    ['causal', 'title', () => shop.value.title.length],
    ['bounded', 'price', () => shop.value.price],
    ['eventual', 'likes', () => ({ ...shop.value }).likes],
  ] as const)('%s data, the field %s: one warning', async (guarantee, field, read) => {
    expect(await shop.stock.update(n => n + read())).toMatchObject({ kind: 'ok' })
    expect(logged()).toEqual([expect.stringContaining(`stock.update reads "${field}" (${guarantee}), which may be`)])
  })

  test('gets a warning with advice and the call site', async () => {
    await shop.stock.update(() => shop['old price'].value)
    expect(logged()[0]).toContain('wrap it: assume(() => store["old price"].value)')
    expect(logged()[0]).toMatch(/\n.*warnings\.test\.ts/)
  })

  test('is named: the change of another type, the update of a group', async () => {
    await shop.names.change(names => names.set('ann', shop.likes.value))
    await shop.update(['stock', 'sold'], () => ({ sold: shop.likes.value }))
    expect(logged()).toEqual([
      expect.stringContaining('names.change reads "likes"'),
      expect.stringContaining('store.update(["stock", "sold"], …) reads "likes"'),
    ])
  })

  test('warns once per call site, not per call', async () => {
    const likes = () => shop.likes.value
    for (let i = 0; i < 3; i++) await shop.stock.update(() => likes())
    expect(logged()).toHaveLength(1)
    await shop.stock.update(() => likes())
    expect(logged()).toHaveLength(2)
  })

  test('warns once when it is retried, also in an engine', async () => {
    const server = memoryEngine({ delayMs: 1 })
    const tills = await Promise.all(
      ['till-1', 'till-2'].map(replica => open(schema, { replica, engine: { strong: server.strong() } })),
    )
    let runs = 0
    const count = (n: number) => {
      runs++
      return n + 1 + shop.likes.value
    }
    await Promise.all(tills.map(till => till.stock.update(count)))
    expect(await tills[0]?.stock.read()).toMatchObject({ value: 12 })
    expect(runs).toBeGreaterThan(2)
    expect(logged()).toHaveLength(1)
    await Promise.all(tills.map(till => till.close()))
  })

  test('may read in another store, one with an observer, and far down', async () => {
    const other = await openShop({ read: () => {} })
    const deep = (depth: number): number => (depth === 0 ? other.likes.value : deep(depth - 1) + 0)
    for (const depth of [3, 40]) await shop.stock.update(() => deep(depth))
    expect(logged()).toEqual([expect.stringContaining('stock.update reads "likes" (eventual)')])
    await other.close()
  })

  test('is one call site with and without a built-in function in the stack, which optimized code omits', async () => {
    const read = () => shop.likes.value
    for (const call of [read, Array.prototype.map.bind([0], read)]) await shop.stock.update(() => [call()].length)
    expect(logged()).toHaveLength(1)
  })
})

describe('nothing is logged', () => {
  test('for `assume(() => …)`, which returns what the function returns', async () => {
    expect(await shop.stock.update(() => assume(() => shop.signal.value))).toMatchObject({ value: 1 })
    expect(await shop.stock.update(() => assume(() => shop.value.likes))).toMatchObject({ value: 0 })
    expect(logged()).toEqual([])
    // A read after `assume` still warns.
    await shop.stock.update(n => n + assume(() => 1) + shop.likes.value)
    expect(logged()).toHaveLength(1)
  })

  test('for reads outside of the function: before, after, and when it has thrown', async () => {
    const before = shop.likes.value
    await shop.stock.update(() => before)
    const fail = () => {
      throw new Error('sold out')
    }
    await expect(shop.stock.update(fail)).rejects.toThrow('sold out')
    await expect(shop.stock.update(() => assume(fail))).rejects.toThrow('sold out')
    expect([shop.likes.value, shop.value.likes, shop.price.value.kind]).toHaveLength(3)
    shop.likes.change(likes => likes.increment(shop.signal.value))
    expect(logged()).toEqual([])
  })

  test('in production', slow, async () => {
    vi.stubEnv('NODE_ENV', 'production')
    await shop.stock.update(() => shop.likes.value)
    expect(logged()).toEqual([])
  })
})

test('the value of the store is the same in a strong function', async () => {
  await shop.stock.update(n => {
    const { value } = shop
    expect(shop.value).toBe(value)
    expect(Object.keys(value)).toEqual(['likes', 'old price', 'price', 'title'])
    return n
  })
})

test('`assume` of a value is that value', () => {
  expect(assume(7)).toBe(7)
  expect(assume(shop.where.value)).toBe(shop.where.value)
})
