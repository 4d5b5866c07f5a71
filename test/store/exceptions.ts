// Makes every kind of call that waits, while a built-in method throws inside the library, and checks the outcomes.

import { addWinsSet, bounded, eventual, lwwMap, type Outcome, pnCounter, quorum, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryBackend, quorumKv } from 'meldkit/quorum'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, type Store, type StoreOptions } from 'meldkit/store'
import { expect } from 'vitest'
import { z } from 'zod'
import { runtimes } from '../../src/guarantees/runtimes'
import { type Fault, type Injector, inject, thrownMax } from '../support/exceptions'
import { preload } from '../support/lazy-code'
import type { VirtualTime } from '../support/virtual-time'
import { virtualGroup } from './virtual-group'

const engineFields = {
  cart: eventual(addWinsSet<string>()),
  stock: strong(register(0)),
  orders: strong(register(0), { otherwise: 'queue' }),
  seats: strong(lwwMap<number>()),
}
const schema = {
  ...engineFields,
  price: bounded(pnCounter(), { staleness: '1m' }),
  votes: quorum(pnCounter()),
  sold: eventual(pnCounter()),
  booked: eventual(pnCounter()),
}
const actions = actionsOf(schema)({
  count: action(z.enum(['sold', 'booked']), ({ edit }, field) => void edit[field].increment()),
})
const code = [actions.code, ...Object.values(runtimes).map(runtime => runtime.code)]

/** A call, and a function that later counts how often it took effect. */
type Call = readonly [start: () => Promise<Outcome<unknown>>, count?: () => Promise<number> | number]
type Calls = Record<string, Call>
type Group = ReturnType<typeof virtualGroup>
type Shop = Store<typeof schema>

async function recovered<Value>(reading: Promise<Outcome<Value>>): Promise<Value> {
  const outcome = await reading
  if (outcome.kind !== 'ok') throw new Error(`It has not recovered. ${outcome.reason}`)
  return outcome.value
}

const strongCalls = (store: Pick<Shop, keyof typeof engineFields>): Calls => ({
  update: [() => store.stock.update(count => count + 1), () => recovered(store.stock.read())],
  queuedUpdate: [() => store.orders.update(count => count + 1), () => recovered(store.orders.read())],
  change: [
    () => store.seats.change((edit, seats) => edit.set('a', (seats.get('a') ?? 0) + 1)),
    async () => (await recovered(store.seats.read())).get('a') ?? 0,
  ],
  read: [() => store.stock.read({ deadline: '1h' })],
})

const memberCalls = (store: Shop, other: Shop): Calls => ({
  ...strongCalls(store),
  quorum: [() => store.votes.change(votes => votes.increment()), () => recovered(store.votes.read())],
  receipt: [() => store.cart.change(cart => cart.add('tea')).reached('majority'), () => other.cart.value.size],
  fresh: [() => store.price.fresh()],
  synced: [() => store.synced()],
})

async function clientAndServer({ hub, openStore, pass }: Group, isConnected: boolean): Promise<Calls> {
  const open = (options: StoreOptions) => openStore(schema, { storage: memoryStorage(), ...options })
  const server = await open({ replica: 's', members: ['s'], actions, peers: [hub.server('s')] })
  const client = await open({ peers: [hub.client('c', 's')] })
  const { count } = callsOf<typeof actions>(client)
  if (isConnected) await pass(100)
  return {
    ...memberCalls(client, server),
    action: [() => count('sold'), () => client.sold.value],
    queuedAction: [() => count('booked', { otherwise: 'queue' }), () => client.booked.value],
  }
}

export const setups: Record<string, (group: Group) => Promise<Calls>> = {
  'a client and its server': group => clientAndServer(group, true),
  'a client that connects': group => clientAndServer(group, false),
  async 'three members'({ hub, openStore, pass }) {
    const members = ['a', 'b', 'c']
    const stores: Shop[] = []
    for (const replica of members)
      stores.push(
        await openStore(schema, { replica, members, storage: memoryStorage(), peers: [hub.transport(replica)] }),
      )
    await pass(100)
    return memberCalls(stores[0]!, stores[1]!)
  },
  async 'an engine'({ openStore, wait }) {
    const store = await wait(openStore(engineFields, { engine: { strong: memoryEngine().strong() } }))
    store.subscribe(() => {})
    return strongCalls(store)
  },
  async quorumKv({ now, random }) {
    const down = { ...memoryBackend(), get: () => Promise.reject(new Error('down')) }
    const c = memoryBackend()
    let third = c
    const backends = { a: memoryBackend(), b: memoryBackend(), c: { ...c, get: (key: string) => third.get(key) } }
    const kv = quorumKv<number>(backends, { now, random: () => random() / 2 ** 32 })
    await kv.put('n', 0)
    third = down
    return {
      update: [() => kv.update('n', (count = 0) => count + 1), async () => (await recovered(kv.get('n')))!],
      get: [() => kv.get('n')],
    }
  },
}

/** These are applied once the fault is over, unless they were refused at the start. */
const kept = ['receipt', 'queuedAction']

/** Every call must end while the fault lasts, name the cause, and prove right about its effect afterwards. */
export async function checkCalls(time: VirtualTime, setup: string, fault?: Fault): Promise<Injector> {
  await preload(...code)
  const group = virtualGroup(time)
  const calls = Object.entries(await setups[setup]!(group))
  const outcomes = new Map<string, { kind: string; reason?: string }>()
  const injector = inject(fault)
  try {
    const ended = calls.map(async ([name, [start]]) => {
      try {
        outcomes.set(name, await start())
      } catch (error) {
        outcomes.set(name, { kind: 'failed', reason: `It threw ${error}` })
      }
    })
    await time.wait(Promise.race([Promise.all(ended), new Promise(resolve => setTimeout(resolve, 50_000))]))
    injector.stop()
    expect(calls.flatMap(([name]) => (outcomes.has(name) ? [] : name)).join(), 'calls that hang').toBe('')
    expect(injector.thrown(), 'exceptions').toBeLessThan(thrownMax)
    await time.pass(35_000)
    for (const [name, [, count]] of calls) {
      const { kind, reason } = outcomes.get(name)!
      if (kind !== 'ok') expect(reason, `${name}: ${reason}`).toMatch(/injected exception|internal error/)
      const allowed = kind === 'failed' ? [0] : kind === 'ok' || kept.includes(name) ? [1] : [0, 1]
      if (count) expect(allowed, `${name} was ${kind}: ${reason}`).toContain(await time.wait(Promise.resolve(count())))
    }
    return injector
  } finally {
    injector.stop()
    await group.closeAll()
  }
}

/** `open` and `close` must end and release the storage. `close` must save the last change, or report an error. */
export async function checkOpenAndClose(time: VirtualTime, fault?: Fault): Promise<Injector> {
  await preload(...code)
  const { openStore, errors, closeAll, hub } = virtualGroup(time)
  const options = { replica: 's', members: ['s'], actions, storage: memoryStorage(), peers: [hub.server('s')] }
  let added = 0
  async function visit(): Promise<void> {
    const store = await openStore(schema, options)
    try {
      store.cart.change(cart => cart.add(`item ${added}`))
      added++
    } finally {
      await store.close()
    }
  }
  await visit()
  const injector = inject(fault)
  await time.wait(visit().catch(error => expect(String(error)).toContain('injected'))).finally(injector.stop)
  expect(injector.thrown(), 'exceptions').toBeLessThan(thrownMax)
  const store = await openStore(schema, options)
  expect(store.status().storage.kind).toBe('open')
  expect(fault?.isLasting && errors.length > 0 ? [1, added] : [added]).toContain(store.cart.value.size)
  await closeAll()
  return injector
}
