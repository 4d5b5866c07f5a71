// The exact thresholds of a server's memory budgets. `limits.test.ts` has them with real clients.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { bufferBudget, memoryBudget, memoryOf } from '../../src/rooms/memory-budget'
import { openWithParts } from '../../src/store/open'
import type { AnyEdit } from '../protocol/outbox/stories'
import { fakeClock, pass } from './fake-time'
import { schema } from './schema'

describe('a buffer budget of 6,400 bytes', () => {
  const holder = (input: number, output = 0, permissions: object = { write: true }, isServer = false) => ({
    connection: { permissions, isServer } as never,
    input,
    output,
  })
  function holding(all: ReturnType<typeof holder>[]) {
    const closed: number[] = []
    const refuse = (_: string, connection: unknown) =>
      closed.push(all.findIndex(each => each.connection === connection))
    return {
      closed,
      received: bufferBudget({ bytesMax: 6400, clock: fakeClock(), holdings: () => [['a', all]], refuse }),
    }
  }

  test.each([
    ['keeps writers that fit exactly', [holder(3400), holder(1500, 1500)], []],
    ['closes only the largest writer above it', [holder(3401), holder(1000, 1000), holder(1000)], [0]],
    ['keeps a single writer of any size', [holder(9000), holder(0)], []],
    ['ignores the stores of the server', [holder(9000, 0, {}, true), holder(1)], []],
    ['gives readers a quarter for their input', [holder(1600, 3000, {})], []],
    ['closes a reader above that', [holder(1601, 0, { write: [] })], [0]],
    ['counts a list of strong fields as write access', [holder(1601, 0, { strong: ['stock'] })], []],
  ])('%s', (_, all, expected) => {
    const { closed, received } = holding(all)
    received(101)
    expect(closed).toEqual(expected)
  })

  test('closes an old holder before a somewhat larger new one', () => {
    const all = [holder(3000)]
    const { closed, received } = holding(all)
    received(101)
    all.push(holder(4000))
    received(101)
    expect(closed).toEqual([0])
  })

  test('checks little input only once a second', async () => {
    const { closed, received } = holding([holder(2000, 0, {})])
    for (const checks of [0, 1]) {
      received(50)
      received(50)
      expect(closed).toHaveLength(checks)
      await pass(1000)
      expect(closed).toHaveLength(checks + 1)
    }
  })
})

describe('a memory budget of 100,000 bytes', () => {
  function keeping(bytes: number) {
    const closeUnused = vi.fn()
    return {
      closeUnused,
      ...memoryBudget({ bytesMax: 100_000, clock: fakeClock(), keptBytes: () => bytes, closeUnused }),
    }
  }

  test.each([
    { bytes: 80_000, closes: 0, isFull: false, isExhausted: false },
    { bytes: 80_001, closes: 1, isFull: false, isExhausted: false },
    { bytes: 100_000, closes: 1, isFull: false, isExhausted: false },
    { bytes: 125_000, closes: 1, isFull: true, isExhausted: false },
    { bytes: 125_001, closes: 1, isFull: true, isExhausted: true },
  ])(
    'with $bytes in use is full: $isFull, and exhausted: $isExhausted',
    async ({ bytes, closes, isFull, isExhausted }) => {
      const budget = keeping(bytes)
      for (const round of [1, 2]) {
        expect([budget.used(), budget.isFull(), budget.isExhausted()]).toEqual([bytes, isFull, isExhausted])
        expect(budget.closeUnused).toHaveBeenCalledTimes(round * closes)
        await pass(250)
      }
    },
  )

  test.each([
    [30_000, 70_000, false],
    [30_000, 70_001, true],
    [99_000, 65_535, false],
    [99_000, 65_536, true],
  ])('with %i in use rejects a change of %i bytes: %s', (used, bytes, isRejected) => {
    expect(keeping(used).checkGrowth(bytes)).toEqual(isRejected ? expect.stringContaining('no memory') : undefined)
  })

  test.each([
    [0, 0],
    [125_000, 1],
  ])('with %i in use counts a growing room until it closes, and disconnects it %i times', async (used, times) => {
    const { store, context } = await openWithParts({ cart: schema.cart }, {})
    onTestFinished(() => store.close())
    const [budget, shed] = [keeping(used), vi.fn()]
    const stop = budget.follow(context, shed)
    const before = budget.used()
    const grow = async (item: string) => {
      budget.checkGrowth(5000)
      context.change('eventual', (edit: AnyEdit) => edit.cart.add(item.repeat(5000)))
      await pass(10)
    }
    await grow('a')
    expect(shed).toHaveBeenCalledTimes(times)
    expect(budget.used()).toBeGreaterThan(before + 5000)
    stop()
    await grow('b')
    expect(budget.used()).toBe(used)
  })
})

test('the default budget holds at least one room of the largest allowed size', () => {
  const limits = { storeBytesMax: 2 ** 50 }
  expect([
    memoryOf({ limits } as never).bytesMax,
    memoryOf({ limits, budget: { memoryBytesMax: 7 } } as never).bytesMax,
  ]).toEqual([2 ** 50, 7])
})
