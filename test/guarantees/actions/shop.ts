// A ticket shop with actions, and its stores in virtual time.

import { causal, eventual, list, lwwMap, pnCounter, quorum, register, strong } from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { type Admission, action, actionsOf, callsOf, type Store, type StoreOptions } from 'meldkit/store'
import { expect } from 'vitest'
import { z } from 'zod'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

export const schema = {
  seats: strong(lwwMap<{ by: string; until: number }>(), { group: 'hall' }),
  sold: strong(register(0), { group: 'hall' }),
  stock: strong(register(0)),
  revenue: eventual(pnCounter()),
  cart: eventual(lwwMap<number>()),
  orders: causal(list<string>()),
  motd: quorum(register('')),
}

export interface User {
  readonly id: string
  readonly role?: string
}

export const holdMs = 20_000
const seat = z.object({ seat: z.string() })

export const actions = actionsOf<typeof schema, User>(schema)({
  buy: action(seat, ({ user, edit, value }, { seat }) => {
    edit.revenue.increment(10)
    edit.orders.push(`${user.id} ${seat}`)
    edit.sold.set(value.sold + 1)
    if (edit.seats.has(seat)) throw new Error('Taken')
    edit.seats.set(seat, { by: user.id, until: 0 })
    return { number: value.sold + 1 }
  }),
  hold: action(seat, ({ user, now, edit, later }, args) => {
    if (edit.seats.has(args.seat)) throw new Error('Taken')
    edit.seats.set(args.seat, { by: user.id, until: now + holdMs })
    later({ action: 'release', args, at: now + holdMs })
    return now + holdMs
  }),
  release: action(seat, ({ user, edit }, { seat }) => {
    edit.seats.delete(seat)
    edit.orders.push(`${user.id} released ${seat}`)
  }),
  restock: action(z.number().default(1), ({ edit, value }, count) => edit.stock.set(value.stock + count)),
  checkout: action(z.undefined(), ({ value }) => [...value.cart.keys()].sort()),
  who: action(z.undefined(), ({ user, now, room }) => ({ user: user?.id ?? null, now, room: room ?? null })),
  /** Schedules whatever it is given. */
  plan: action(z.any(), ({ later, edit }, followUps) => {
    edit.revenue.increment()
    for (const each of followUps) later(each)
  }),
  note: action(z.string(), ({ user, edit }, text) => edit.orders.push(`${user?.id} ${text}`)),
})

export type Shop = Store<typeof schema>
export const callsTo = (store: Shop) => callsOf<typeof actions>(store)
export const queue = { otherwise: 'queue' } as const

/** Everybody may call everything, and is the user that the credentials name. */
const anybody = (id: string): Admission => ({ user: { id }, write: true, strong: true, actions: true })

function shopIn(time: VirtualTime, firstSeed: number) {
  const group = virtualGroup(time, firstSeed)
  const { hub, errors } = group
  const storages = new Map<string, MemoryStorage>()
  const stores = new Map<string, { store: Shop; isDead: boolean; stop: () => unknown }>()

  const storageOf = (name: string) => storages.set(name, storages.get(name) ?? memoryStorage(name)).get(name)!
  const shop = { authorize: anybody, jumpMs: 0 }

  async function start(name: string, transport: ReturnType<typeof hub.server>, options: StoreOptions): Promise<Shop> {
    const instance = { store: undefined as never as Shop, isDead: false, stop: (): unknown => undefined }
    const storage = storageOf(name)
    const guarded: typeof transport = {
      ...transport,
      async start(host) {
        if (instance.isDead) return async () => {}
        const connected: typeof host.connected = connection =>
          host.connected({ ...connection, send: frame => void (instance.isDead || connection.send(frame)) })
        const stop = await transport.start({ ...host, connected })
        instance.stop = stop
        return async () => void (instance.isDead || (await stop()))
      },
    }
    instance.store = await group.openStore(schema, {
      clock: { ...time.clock, wallMs: () => time.clock.wallMs() + shop.jumpMs },
      peers: [guarded],
      storage: { ...storage, open: (...args) => (instance.isDead ? memoryStorage() : storage).open(...args) },
      onError: error => void (instance.isDead || errors.push(error)),

      onRejected() {},
      ...options,
    })
    stores.set(name, instance)

    return instance.store
  }

  return Object.assign(shop, group, {
    storageOf,
    server: (options: StoreOptions = {}) =>
      start('server', hub.server('server'), {
        ...{ replica: 'server', members: ['server'], actions },
        authorize: (_, { credentials }) => shop.authorize(credentials),
        ...options,
      }),
    client: (name: string, options: StoreOptions = {}) =>
      start(name, hub.client(name, 'server'), { credentials: name, ...options }),
    /** Kills a store. Its pending writes are lost, and it sends nothing more. */
    crash(name: string) {
      const instance = stores.get(name)!
      instance.isDead = true
      storageOf(name).crash()
      void instance.stop()
      void instance.store.close()
    },
  })
}

export type World = ReturnType<typeof shopIn>

/** Runs a body with stores of its own, and closes them. */
export async function inShop<T>(time: VirtualTime, seed: number, body: (shop: World) => Promise<T>): Promise<T> {
  await preload(actions.code)
  const shop = shopIn(time, seed)
  return body(shop).finally(shop.closeAll)
}

/** Wraps the body of a test. Errors that it leaves in `errors` fail it. */
export const withShop = <Args extends unknown[]>(body: (shop: World, ...args: Args) => Promise<void>) =>
  inVirtualTime<Args>(async (time, ...args) => {
    const errors = await inShop(time, 1, shop => body(shop, ...args).then(() => shop.errors))
    await time.pass(1)
    expect(time.holding(), 'timers that keep the process alive').toEqual([])
    expect(errors).toEqual([])
  })

/** Returns what a store shows of the shop. */
export async function contentOf(shop: Pick<World, 'wait'>, store: Shop) {
  const [seats, sold] = await shop.wait(Promise.all([store.seats.read(), store.sold.read()]))
  return {
    seats: seats.kind === 'ok' ? [...seats.value].map(([seat, { by }]) => `${by} ${seat}`).sort() : seats,
    sold: sold.kind === 'ok' ? sold.value : sold,
    revenue: store.revenue.value,
    orders: [...store.orders.value],
  }
}

export const empty = { seats: [], sold: 0, revenue: 0, orders: [] }
export const oneSale = { seats: ['ann A1'], sold: 1, revenue: 10, orders: ['ann A1'] }
export const A1 = { seat: 'A1' }
