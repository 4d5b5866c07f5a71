// The inspector's work for one change does not grow with the data.
// @module-tag slow

import { inspect, snapshotOf } from 'meldkit/inspect'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import { indexFor, type KeyIndex } from '../../src/inspect/panel/key-index'
import { stepsOfAsync } from '../support/steps'
import { schema } from './shop'

async function stepsAt(size: number): Promise<number> {
  const store = await open({ prices: schema.prices, note: schema.note })
  store.prices.change(prices => {
    for (let i = 0; i < size; i++) prices.set(`p${i}`, i)
  })
  store.note.change(note => note.insert(0, 'ten chars '.repeat(size)))
  const inspector = inspect(store, { print() {} })
  let index: KeyIndex | undefined
  async function change(i: number): Promise<void> {
    store.prices.change(prices => (i % 2 === 0 ? prices.set(`p${i}x`, i) : prices.delete(`p${i}`)))
    store.note.change(note => note.insert(i * 7, 'x'))
    await undefined
    snapshotOf(store)
    index = indexFor(store.prices.value, '', index)
  }
  await change(0)
  const steps = await stepsOfAsync(async () => {
    for (let i = 1; i < 50; i++) await change(i)
  })
  expect(index?.keys).toEqual([...store.prices.value.keys()].sort())
  expect(inspector.log()).toHaveLength(100)
  await store.close()
  return steps
}

test('logging and showing a change takes less than twice the steps with 100 times the data', async () => {
  expect(await stepsAt(100_000)).toBeLessThan(2 * (await stepsAt(1000)))
})
