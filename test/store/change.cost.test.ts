// The overhead that a store adds to a change.
// @module-tag slow

import { expect, onTestFinished, test, vi } from 'vitest'
import { memoryStorage } from '../../src/adapters/storage/memory'
import { inProcessHub } from '../../src/adapters/transport/in-process'
import { causal, change, eventual, lwwMap, pnCounter, replica, text } from '../../src/index'
import { features } from '../../src/store/features'
import { open } from '../../src/store/index'
import { stepsOf, stepsOfAsync } from '../support/steps'
import { ownTime, Shop, until } from './support'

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

test.each(['pending changes', 'confirmed data', 'rows on demand'])(
  'once a page is idle, its first change does not visit the reloaded %s',
  async kind => {
    const schema = { rows: eventual(lwwMap<Record<string, number[]>>()), note: causal(text()) }
    const hub = inProcessHub()
    const storage = memoryStorage()
    const options = kind === 'rows on demand' ? ({ storage, onDemand: ['rows'] } as const) : { storage }
    const server = await open(schema, { peers: [hub.server('server')] })
    const first = await open(schema, {
      ...options,
      peers: kind === 'pending changes' ? [] : [hub.client('ann', 'server')],
    })
    const author = kind === 'pending changes' ? first : server
    author.rows.change(rows => {
      for (let i = 0; i < 10_000; i++) rows.set(`row ${i}`, { a: [i], b: [i], c: [i], d: [i] })
    })
    author.note.change(note => {
      for (let i = 0; i < 5000; i++) note.insert((i * 7919) % (i + 1), 'x')
    })
    const rows = first.rows.rows({ prefix: 'row' })
    rows.subscribe(() => {})
    await until(() => rows.value.value.size === 10_000 && first.note.value.length === 5000)
    await Promise.all([first.close(), server.close()])

    // A page loads its data at once, and need not have the code that loads it in slices.
    vi.spyOn(features.slices, 'isLoaded').mockReturnValue(false)
    onTestFinished(() => void vi.restoreAllMocks())
    const page = await open(schema, { ...options, peers: [hub.client('ann', 'server')] })
    for (let i = 0; i < 200; i++) await new Promise(setImmediate)
    const edit = () => {
      page.rows.change(edit => edit.set('row 1', {}))
      page.note.change(edit => edit.insert(7, 'y'))
    }
    const [firstSteps, secondSteps] = [stepsOf(edit), stepsOf(edit)]
    expect(firstSteps).toBeLessThan(10 * secondSteps)
    await page.close()
  },
)
