// Clients that can read some fields, with real stores: what they get of each guarantee, which bytes pass by, and
// permissions that change.
// @module-tag slow

import { addWinsSet, bounded, causal, eventual, lwwRegister, quorum, register, session, strong, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Permissions, Store, StoreOptions, Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { storeGroup, until } from '../support'

/** For each guarantee, a public field and one that clients cannot read. */
const Shop = {
  chat: eventual(addWinsSet<string>()),
  plans: eventual(addWinsSet<string>()),
  cart: causal(addWinsSet<string>()),
  salaries: causal(addWinsSet<string>()),
  drafts: session(addWinsSet<string>()),
  reviews: session(addWinsSet<string>()),
  prices: bounded(addWinsSet<string>(), { staleness: 60_000 }),
  costs: bounded(addWinsSet<string>(), { staleness: 60_000 }),
  banner: weak(lwwRegister('')),
  alarm: weak(lwwRegister('')),
  stock: strong(register('')),
  safe: strong(register('')),
  vote: quorum(register('')),
  audit: quorum(register('')),
}
type ShopStore = Store<typeof Shop>
const forAll = ['chat', 'cart', 'drafts', 'prices', 'banner', 'stock', 'vote']
const limited: Permissions = { read: forAll, write: forAll.slice(0, 5), strong: ['stock', 'vote'], forward: true }
const everything: Permissions = { write: true, strong: true, forward: true }

/** Wraps a transport, and records all received frames as text. */
function recorded({ label, start }: Transport, received: string[]): Transport {
  return {
    label,
    start: host =>
      start({
        ...host,
        connected(connection) {
          const handlers = host.connected(connection)
          return {
            ...handlers,
            frame(bytes) {
              received.push(Buffer.from(bytes).toString('latin1'))
              handlers.frame(bytes)
            },
          }
        },
      }),
  }
}

function world() {
  const { hub, open } = storeGroup(Shop, ['server'], 'memory')
  const permissions = new Map<string, Permissions>()
  const server: StoreOptions = { authorize: (_, hello) => permissions.get(hello.name) ?? limited }
  const enter = (name: string, options?: StoreOptions) => open(name, { ...(name === 'server' && server), ...options })
  return { hub, permissions, enter }
}

/** Writes a word to every field. */
async function fill(store: ShopStore, word: string): Promise<void> {
  for (const name of ['chat', 'plans', 'cart', 'salaries', 'prices', 'costs'] as const)
    store[name].change(edit => edit.add(`${word} ${name}`))
  for (const name of ['drafts', 'reviews'] as const) await store[name].change(edit => edit.add(`${word} ${name}`))
  for (const name of ['banner', 'alarm'] as const) store[name].change(edit => edit.set(`${word} ${name}`))
  for (const name of ['stock', 'safe'] as const)
    expect(await store[name].update(() => `${word} ${name}`)).toMatchObject({ kind: 'ok' })
  for (const name of ['vote', 'audit'] as const)
    expect(await store[name].write(`${word} ${name}`)).toMatchObject({ kind: 'ok' })
}

describe('a client that can read some fields', () => {
  test('receives them for every guarantee, and no byte of hidden fields', async () => {
    const { hub, permissions, enter } = world()
    permissions.set('full', everything)
    const server = await enter('server')
    await fill(server, 'early')
    const received: string[] = []
    const client = await enter('client', { peers: [recorded(hub.transport('client'), received)] })
    await until(() => client.chat.value.has('early chat') && client.cart.value.has('early cart'), 'what was there')
    await fill(server, 'late')
    for (const name of ['chat', 'cart'] as const) await until(() => client[name].value.size === 2, name)
    const sizeOf = async (name: 'prices' | 'costs'): Promise<number> => {
      const read = await client[name].fresh()
      return read.kind === 'ok' ? [...read.value].length : -1
    }
    await until(() => (client.prices.value.kind === 'fresh' ? client.prices.value.value.size === 2 : false), 'prices')
    expect([await sizeOf('prices'), await sizeOf('costs')]).toEqual([2, 0])
    const token = await server.drafts.change(edit => edit.add('another draft')).token
    const drafts = await client.drafts.read({ token })
    expect(drafts.kind === 'ok' && [...drafts.value.value].sort()).toEqual([
      'another draft',
      'early drafts',

      'late drafts',
    ])
    await until(() => client.banner.value === 'late banner', 'banner')
    expect(await client.stock.read()).toMatchObject({ value: 'late stock' })
    expect(await client.vote.read()).toMatchObject({ value: 'late vote' })
    expect(await client.safe.read()).toMatchObject({ kind: 'failed', reason: expect.stringMatching(/read safe/) })
    expect(await client.audit.read()).toMatchObject({ kind: 'failed' })
    expect([client.plans.value.size, client.salaries.value.size, client.alarm.value]).toEqual([0, 0, ''])
    client.chat.change(edit => edit.add('mine'))
    client.cart.change(edit => edit.add('mine'))
    await until(() => server.chat.value.has('mine') && server.cart.value.has('mine'), 'what the client made')
    expect([server.plans.value.size, server.salaries.value.size]).toEqual([2, 2])
    const all = received.join('')
    for (const name of forAll) expect(all).toContain(`late ${name}`)
    for (const name of Object.keys(Shop).filter(field => !forAll.includes(field))) {
      expect(all).not.toContain(`early ${name}`)
      expect(all).not.toContain(`late ${name}`)
    }
  })

  test('gets a field with all that is in it when it may read it later, and loses it again', async () => {
    const { enter } = world()
    const server = await enter('server')
    server.plans.change(edit => edit.add('old'))
    server.salaries.change(edit => edit.add('old'))
    const storage = memoryStorage('client')
    const client = await enter('client', { storage })
    client.chat.change(edit => edit.add('mine'))
    await until(() => server.chat.value.has('mine'), 'mine')
    server.permit('client', everything)
    await until(() => client.plans.value.has('old') && client.salaries.value.has('old'), 'the fields')
    client.plans.change(edit => edit.add('new'))
    await until(() => server.plans.value.has('new'), 'new')
    expect([...client.chat.value]).toEqual(['mine'])
    server.permit('client', limited)
    await until(() => client.plans.value.size + client.salaries.value.size === 0, 'empty fields')
    expect([...server.plans.value].sort()).toEqual(['new', 'old'])
    await client.close()
    const again = await enter('client', { storage })
    expect([[...again.chat.value], again.plans.value.size]).toEqual([['mine'], 0])
    again.chat.change(edit => edit.add('after'))
    await until(() => server.chat.value.has('after'), 'after')
    expect([...server.plans.value].sort()).toEqual(['new', 'old'])
  })

  test('forwards the changes of another tab, and lists its hidden fields in exports and backups', async () => {
    const { hub, enter } = world()
    const server = await enter('server')
    server.plans.change(edit => edit.add('kept'))
    const tabs = inProcessHub({ reconnectMs: 2 })
    const [one, two] = [
      await enter('one', { peers: [hub.transport('one'), tabs.transport('one')] }),
      await enter('two', { peers: [hub.transport('two'), tabs.transport('two')] }),
    ]
    for (const tab of [one, two]) tab.chat.change(edit => edit.add(tab.status().replica))
    await until(() => [server, one, two].every(store => store.chat.value.size === 2), 'both words')
    const copy = memoryStorage('copy')
    await one.backup(copy)
    const exported = one.export()
    expect(() => server.import(exported)).toThrow(/could not read costs, plans/)
    expect([...server.plans.value]).toEqual(['kept'])
    const restored = await enter('restored', { storage: copy })
    const imported = await enter('imported')
    imported.import(exported)
    for (const store of [restored, imported]) store.chat.change(edit => edit.add(store.status().replica))
    await until(() => server.chat.value.size === 4, 'all words')
    expect([...server.plans.value]).toEqual(['kept'])
  })
})
