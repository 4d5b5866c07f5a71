// The overhead that a store adds to a change.
// @module-tag slow

import { expect, test } from 'vitest'
import { change, eventual, lwwMap, pnCounter, replica } from '../../src/index'
import { open } from '../../src/store/index'
import { stepsOfAsync } from '../support/steps'
import { ownTime, Shop } from './support'

test('a local change with a listener costs a small multiple of the bare change', async () => {
  const { clock } = ownTime()
  const shop = await open(Shop, { replica: 'till-1', clock })
  let notified = 0
  shop.likes.subscribe(() => notified++)
  const Likes = pnCounter()
  let bare = replica(Likes, 'bare')
  const count = 200
  async function inStore(): Promise<void> {
    for (let i = 0; i < count; i++) {
      shop.likes.change(likes => likes.increment())
      await Promise.resolve()
    }
  }
  async function byItself(): Promise<void> {
    for (let i = 0; i < count; i++) bare = change(Likes, bare, likes => likes.increment())[0]
  }
  await inStore()
  await byItself()
  const ratio = (await stepsOfAsync(inStore)) / (await stepsOfAsync(byItself))
  expect(ratio).toBeLessThan(8)
  expect(notified).toBe(2 * count)
  await shop.close()
})

test('changes that alternate between two stores cost as much as those of one', async () => {
  const stores = await Promise.all(['a', 'b'].map(replica => open({ rows: eventual(lwwMap<number>()) }, { replica })))
  for (const { rows } of stores)
    rows.change(edit => {
      for (let i = 0; i < 2000; i++) edit.set(`row ${i}`, i)
    })
  let writes = 0
  const write = (all: typeof stores) => async () => {
    for (let i = 0; i < 200; i++) all[i % all.length]?.rows.change(edit => edit.set(`row ${i}`, ++writes))
  }
  const [one, both] = [write(stores.slice(0, 1)), write(stores)]
  await one()
  await both()
  const ratio = (await stepsOfAsync(both)) / (await stepsOfAsync(one))
  expect(ratio).toBeLessThan(1.2)
  await Promise.all(stores.map(store => store.close()))
})
