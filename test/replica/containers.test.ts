// The recipes of docs/containers.md, with the real packages.
// @module-tag deep

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { PGlite } from '@electric-sql/pglite'
import { configureStore } from '@reduxjs/toolkit'
import { change, type Delta, decode, emptyDelta, encode, merge, type Replica, replica, toJson, view } from 'meldkit'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { Cart, exchange, handler, removeItem, table } from '../../examples/containers/http'
import { createAppStore, noteSlice, Note as ReduxNote } from '../../examples/containers/redux'
import { createNoteStore, selectText } from '../../examples/containers/zustand'
import { isDeep } from '../support/depth'

afterEach(() => vi.restoreAllMocks())

describe('zustand', () => {
  function memoryStorage() {
    const items = new Map<string, string>()
    return {
      getItem: (name: string) => items.get(name) ?? null,
      setItem: (name: string, value: string) => void items.set(name, value),
      removeItem: (name: string) => void items.delete(name),
    }
  }

  test('keeps the text across reloads, each with its own writer id', () => {
    const storage = memoryStorage()
    const stores = ['green', ' tea', ' pot'].map(words => {
      const store = createNoteStore(storage)
      store.getState().append(words)
      return store
    })
    expect(selectText(createNoteStore(storage).getState())).toBe('green tea pot')
    expect(new Set(stores.map(store => store.getState().note.id)).size).toBe(3)
  })

  test('merges the edits of another tab when it rehydrates', async () => {
    const storage = memoryStorage()
    const [one, other] = [createNoteStore(storage), createNoteStore(storage)]
    one.getState().append('tea')
    other.getState().append('jam')
    await one.persist.rehydrate()
    expect(['teajam', 'jamtea']).toContain(selectText(one.getState()))
  })

  test('keeps an edit made before an asynchronous storage has answered', async () => {
    const storage = memoryStorage()
    createNoteStore(storage).getState().append('tea')
    const store = createNoteStore({ ...storage, getItem: async name => storage.getItem(name) })
    store.getState().append('jam')
    await new Promise(resolve => store.persist.onFinishHydration(resolve))
    expect(['teajam', 'jamtea']).toContain(selectText(store.getState()))
  })
})

describe('Redux Toolkit', () => {
  const { appended, received } = noteSlice.actions
  const [, tagged] = change(ReduxNote, replica(ReduxNote, 'bob'), note => note.tags.add('drinks'))

  function complaintsOf(work: () => void): unknown[] {
    const spies = [vi.spyOn(console, 'error'), vi.spyOn(console, 'warn')].map(spy => spy.mockImplementation(() => {}))
    work()
    // The checks also warn when the machine is slow.
    return spies.flatMap(spy => spy.mock.calls).filter(([message]) => !/took \d+ms/.test(String(message)))
  }

  test('edits and merges without a warning', () => {
    const complaints = complaintsOf(() => {
      const store = createAppStore()
      for (const words of ['green', ' tea']) store.dispatch(appended(words))
      store.dispatch(received(toJson(ReduxNote, tagged)))
      store.dispatch(appended(' pot'))
      const { body, tags } = noteSlice.selectors.selectNote(store.getState())
      expect([body, [...tags]]).toEqual(['green tea pot', ['drinks']])
      expect(view(ReduxNote, decode(ReduxNote, encode(ReduxNote, store.getState().note.replica))).body).toBe(body)
    })
    expect(complaints).toEqual([])
  })

  test('warns without the ignored path, so the checks are running', () => {
    const complaints = complaintsOf(() => configureStore({ reducer: noteSlice.reducer }).dispatch(appended('tea')))
    expect(String(complaints[0])).toMatch(/non-serializable/)
  })
})

// Starting the database takes seconds.
describe.runIf(isDeep)('a stateless HTTP handler', () => {
  type Client = Replica<typeof Cart>
  let database: PGlite
  let server: Server
  const urlOf = (id: string) => `http://127.0.0.1:${(server.address() as AddressInfo).port}/carts/${id}`
  const itemsOf = (version: Delta<typeof Cart>) => [...view(Cart, version)].sort()
  const pull = (id: string, client: Client) => exchange(urlOf(id), client, emptyDelta(Cart))

  async function add(id: string, client: Client, items: readonly string[]): Promise<Client> {
    const [next, delta] = change(Cart, client, cart => items.forEach(cart.add))
    return merge(Cart, next, await exchange(urlOf(id), next, delta))
  }

  beforeAll(async () => {
    database = new PGlite()
    await database.exec(table)
    server = createServer(handler(database)).listen(0, '127.0.0.1')
    await once(server, 'listening')
  }, 120_000)

  afterAll(async () => {
    server.closeAllConnections()
    server.close()
    await database.close()
  })

  test('sends one item, one overwrite or one removal, not the whole cart', async () => {
    const many = Array.from({ length: 1000 }, (_, i) => `item${i}`)
    let ann = await add('large', replica(Cart, 'ann'), many)
    let bob = await add('large', replica(Cart, 'bob'), [])
    for (const item of ['milk', 'item7']) {
      ann = await add('large', ann, [item])
      const answer = await pull('large', bob)
      expect(itemsOf(answer)).toEqual([item])
      bob = merge(Cart, bob, answer)
    }
    await removeItem(database, 'large', 'item5')
    const answer = await pull('large', bob)
    expect(itemsOf(answer)).toEqual([])
    expect(itemsOf(merge(Cart, bob, answer))).toEqual([...many, 'milk'].filter(item => item !== 'item5').sort())
  })

  test('loses no removal for a client that is older than the saved deltas', async () => {
    const old = await add('old', replica(Cart, 'ann'), ['tea', 'jam'])
    await removeItem(database, 'old', 'tea')
    let bob = replica(Cart, 'bob')
    for (let i = 0; i < 101; i++) bob = await add('old', bob, ['milk'])
    expect(itemsOf(merge(Cart, old, await pull('old', old)))).toEqual(['jam', 'milk'])
  })

  test('loses nothing in concurrent requests, and gives each edit of the server its own writer', async () => {
    const names = Array.from({ length: 12 }, (_, i) => `item${i}`)
    await Promise.all(names.map(name => add('busy', replica(Cart, name), [name])))
    await Promise.all(names.slice(6).map(name => removeItem(database, 'busy', name)))
    const all = await pull('busy', replica(Cart, 'reader'))
    expect([itemsOf(all), all.seen.ids.length]).toEqual([names.slice(0, 6), 18])
  })

  test('answers bad input with 400 and changes nothing', async () => {
    const ann = await add('strict', replica(Cart, 'ann'), ['tea'])
    const deltaOf = (id: string, now = 0) =>
      toJson(Cart, change(Cart, replica(Cart, id), cart => cart.add('jam'), { now })[1])
    const rows = async () => (await database.query('select * from carts order by id')).rows
    const before = await rows()
    const bodies = [
      null,
      { seen: ann.seen },
      { seen: ann.seen, delta: { ...deltaOf('bob'), state: [1] } },
      { seen: { ids: ['ann'], values: [7] }, delta: deltaOf('bob') },
      { delta: deltaOf('bob') },
      { seen: ann.seen, delta: deltaOf('ann') },
      { seen: ann.seen, delta: deltaOf('bob', Date.now() + 86_400_000) },
      { seen: ann.seen, delta: deltaOf('bob'), padding: 'x'.repeat(1_000_000) },
    ]
    for (const body of ['{', ...bodies.map(each => JSON.stringify(each))])
      expect((await fetch(urlOf('strict'), { method: 'POST', body })).status).toBe(400)
    expect(await rows()).toEqual(before)
  })
})
