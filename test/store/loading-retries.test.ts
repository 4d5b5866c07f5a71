// The code of handles and editors is retried after a failed load, as long as something needs it.

import { eventual, lwwMap, strong, text } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { fieldOf } from '../../src/edit/field'
import { trackOf, undoStorageCode } from '../../src/edit/undo-stack'
import { callsOf } from '../../src/guarantees/actions/handle'
import { rowsCode } from '../../src/guarantees/eventual/handle'
import { callsCode, strongCode } from '../../src/guarantees/runtimes'
import { rowsCode as strongRowsCode } from '../../src/guarantees/strong/handles/lazy-code'
import { type Lazy, lazy } from '../../src/runtime/lazy'
import { slow } from '../support/depth'
import { ownTime } from './support'

// Test files share their modules. A store that an earlier file has left running would load code here too.
vi.hoisted(() => void vi.resetModules())

const schema = { seats: eventual(lwwMap<string>()), sold: strong(lwwMap<string>()), note: eventual(text()) }

/** Opens a store in a page that cannot download `code` until `network.isUp`. */
async function offlineFor(code: Lazy<object>) {
  await Promise.all([code.load(), strongCode.load()])
  const [real, network, errors] = [{ ...code }, { isUp: false, loads: 0 }, [] as unknown[]]
  vi.stubGlobal('importScripts', () => {})
  const fetch = async () => {
    network.loads++
    if (!network.isUp) throw new TypeError('Failed to fetch')
    return real.get()
  }
  Object.assign(code, lazy('it', fetch))
  const time = ownTime()
  const store = await open(schema, { clock: time.clock, onError: error => errors.push(error) })
  onTestFinished(async () => {
    await store.close()
    Object.assign(code, real)
    vi.unstubAllGlobals()
  })
  return { ...time, store, network, errors }
}

type Opened = Awaited<ReturnType<typeof offlineFor>>['store']

test.each([
  ['seats', rowsCode],
  ['sold', strongRowsCode],
] as const)('the subscribers of %s share the retries and the error, and get their rows', slow, async (name, code) => {
  const { store, network, errors, pass } = await offlineFor(code)
  await store[name].change(seats => void seats.set('A1', 'ann'))
  const sizes = [0, 0]
  for (const i of [0, 1]) store[name].rows({}).subscribe(rows => (sizes[i] = rows.value.size))
  await pass(8000)
  expect(network.loads).toBe(5)
  network.isUp = true
  await pass(8000)
  expect(sizes).toEqual([1, 1])
  expect(errors).toMatchObject([{ message: expect.stringContaining('cannot load the code') }])
})

test.each([
  ['seats', rowsCode],
  ['sold', strongRowsCode],
] as const)('the retries for %s end with the last subscriber, and start again with the next', async (name, code) => {
  const { store, network, pass } = await offlineFor(code)
  const rows = store[name].rows({})
  const unsubscribe = rows.subscribe(() => {})
  await pass(2000)
  unsubscribe()
  await pass(100_000)
  expect(network.loads).toBe(3)
  network.isUp = true
  rows.subscribe(() => {})
  await pass(1000)
  expect(rows.value.isComplete).toBe(true)
})

test('a reader that only polls gets its rows', async () => {
  const { store, network, pass } = await offlineFor(rowsCode)
  const rows = store.seats.rows({})
  for (let seconds = 0; seconds < 20 && !rows.value.isComplete; seconds++) {
    network.isUp = seconds > 5
    await pass(1000)
  }
  expect(rows.value.isComplete).toBe(true)
})

const uses: [string, Lazy<object>, (store: Opened) => unknown][] = [
  ['rows', rowsCode, store => store.seats.rows({}).subscribe(() => {})],
  ['calls', callsCode, store => callsOf(store)],
  ['saving undo steps', undoStorageCode, store => trackOf(fieldOf('Editor', store.note))],
]

test.each(uses)('the code for %s arrives when the network is back', async (_, code, use) => {
  const { store, network, pass } = await offlineFor(code)
  use(store)
  await pass(2000)
  network.isUp = true
  await pass(2000)
  expect(code.isLoaded()).toBe(true)
})

test.each(uses)('the retries for %s end with the store', async (_, code, use) => {
  const { store, network, pass, count } = await offlineFor(code)
  use(store)
  await pass(600)
  await store.close()
  expect([network.loads, count()]).toEqual([2, 0])
})
