// When a server rejects some changes of a store, the store keeps the rest, including offline work.

import { addWinsSet, causal, eventual, growOnlySet, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { closedAfterEach, quick, until } from './support'

const schema = {
  cart: eventual(addWinsSet<string>()),
  chat: eventual(text()),
  likes: eventual(pnCounter()),
  badges: eventual(growOnlySet<string>()),
  tasks: causal(orMap(struct({ title: lwwRegister(''), votes: pnCounter() }))),
  locked: eventual(lwwRegister('by the server')),
  rules: causal(lwwRegister('by the server')),
}
type Shop = Store<typeof schema>
const opened = closedAfterEach<Shop>()

function shop(
  canApply: NonNullable<StoreOptions['canApply']> = ({ data }) => !data.includes('locked') && !data.includes('rules'),
) {
  const hub = inProcessHub({ reconnectMs: 1 })
  const start = async (replica: string, options: StoreOptions = {}) => {
    const store = await open(schema, { replica, peers: [hub.transport(replica)], sync: quick, ...options })
    opened.push(store)
    return store
  }
  const stop = async (store: Shop) => {
    opened.splice(opened.indexOf(store), 1)
    await store.close()
  }
  return { hub, start, stop, server: () => start('server', { canApply }) }
}

const shown = (store: Shop) => {
  const { cart, chat, likes, badges, tasks, locked, rules } = store
  const sets = [cart.value, badges.value].map(set => [...set].sort())
  return {
    sets,
    chat: chat.value,
    likes: likes.value,
    tasks: Object.fromEntries(tasks.value),
    locked: locked.value,
    rules: rules.value,
  }
}
const isSame = (...stores: readonly Shop[]) => new Set(stores.map(store => JSON.stringify(shown(store)))).size === 1

test('a client that edits what it may not goes on with everything else', slow, async () => {
  const { start, server: serve } = shop()
  const [server, client, other] = [await serve(), await start('client'), await start('other')]
  client.cart.change(cart => cart.add('milk'))
  client.locked.change(locked => locked.set('by me'))
  client.rules.change(rules => rules.set('by me'))
  client.likes.change(likes => likes.increment(2))
  client.tasks.change(tasks => tasks.at('a').votes.increment())
  await until(() => client.locked.value === 'by the server' && client.rules.value === 'by the server')
  client.chat.change(chat => chat.insert(0, 'hello'))
  other.badges.change(badges => badges.add('first'))
  await until(() => server.chat.value === 'hello' && client.badges.value.has('first') && isSame(server, client, other))
  expect(shown(client)).toMatchObject({ likes: 2, sets: [['milk'], ['first']], tasks: { a: { votes: 1 } } })
  expect(client.status().peers.server?.isConnected).toBe(true)
})

describe('after work offline', slow, () => {
  test('forbidden changes are undone and the rest stays, also after a restart', async () => {
    const { hub, start, stop, server: serve } = shop()
    const server = await serve()
    const storage = memoryStorage()
    server.cart.change(cart => cart.add('milk'))
    const first = await start('client', { storage })
    await until(() => first.cart.value.has('milk'))
    await stop(first)
    const offline = await start('client', { storage, peers: [] })
    offline.cart.change(cart => cart.remove('milk'))
    offline.cart.change(cart => cart.add('honey'))
    offline.locked.change(locked => locked.set('by me'))
    offline.likes.change(likes => likes.increment(3))
    await stop(offline)
    const again = await start('client', { storage, peers: [hub.transport('again')] })
    again.likes.change(likes => likes.increment())
    await until(() => server.likes.value === 4 && isSame(server, again))
    expect(shown(again)).toMatchObject({ sets: [['honey'], []], locked: 'by the server' })
    await stop(again)
    const last = await start('client', { storage, peers: [] })
    expect(shown(last)).toEqual(shown(server))
  })

  test('a field that may not be emptied is not emptied', async () => {
    const { hub, start, stop, server: serve } = shop(({ data }) => data.every(name => name === 'chat'))
    const server = await serve()
    server.cart.change(cart => cart.add('milk'))
    const storage = memoryStorage()
    const first = await start('client', { storage })
    await until(() => first.cart.value.has('milk'))
    await stop(first)
    const offline = await start('client', { storage, peers: [] })
    offline.cart.change(cart => cart.remove('milk'))
    offline.chat.change(chat => chat.insert(0, 'bye'))
    await stop(offline)
    const again = await start('client', { storage, peers: [hub.transport('again')] })
    await until(() => server.chat.value === 'bye' && isSame(server, again))
    expect([...server.cart.value]).toEqual(['milk'])
  })
})

test('imported changes of other writers are checked and undone too', async () => {
  const { start, server: serve } = shop(({ writers }) => writers.every(writer => writer !== 'admin'))
  const [server, reader] = [await serve(), await start('reader')]
  const mask = await start('admin', { peers: [] })
  mask.cart.change(cart => cart.add('by the reader'))
  reader.import(mask.export())
  expect(reader.cart.value.size).toBe(1)
  await until(() => reader.cart.value.size === 0)
  reader.likes.change(likes => likes.increment())
  await until(() => server.likes.value === 1)
  expect(server.cart.value.size).toBe(0)
})

test('a transaction with a forbidden part is undone as a whole', async () => {
  const { start, server: serve } = shop()
  const [server, client] = [await serve(), await start('client')]
  client.transaction('eventual', edit => {
    edit.cart.add('milk')
    edit.locked.set('by me')
  })
  client.cart.change(cart => cart.add('honey'))
  await until(() => isSame(server, client) && server.cart.value.size > 0)
  expect(shown(client)).toMatchObject({ sets: [['honey'], []], locked: 'by the server' })
})

test('listeners see no state between the old and the new one', slow, async () => {
  const { start, server: serve } = shop()
  const [server, client] = [await serve(), await start('client')]
  for (let i = 0; i < 50; i++) client.cart.change(cart => cart.add(`${i}`))
  await until(() => server.cart.value.size === 50)
  const sizes = new Set<number>()
  client.cart.subscribe(cart => sizes.add(cart.size))
  client.locked.change(locked => locked.set('by me'))
  client.likes.change(likes => likes.increment())
  await until(() => server.likes.value === 1 && client.locked.value === 'by the server')
  expect([...sizes].filter(size => size !== 50)).toEqual([])
  expect(isSame(server, client)).toBe(true)
})

test('receipts end with the reason, or follow a change that is made again', async () => {
  const { start } = shop()
  const server = await start('server', { members: ['server'], canApply: ({ data }) => !data.includes('locked') })
  const client = await start('client')
  await until(() => client.status().members.includes('server'))
  const rejected = client.locked.change(locked => locked.set('by me'))
  const kept = client.likes.change(likes => likes.increment())
  expect(await rejected.reached('all')).toMatchObject({ kind: 'failed', reason: expect.stringContaining('canApply') })
  expect(await kept.reached('all')).toMatchObject({ kind: 'ok' })
  expect(server.likes.value).toBe(1)
})
