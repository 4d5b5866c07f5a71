// Shared by the tests of stores: a schema, groups of stores in real time, and helpers for waiting.

import { type MemoryStorage, memoryStorage } from '../../src/adapters/storage/memory'
import { type InProcessHub, inProcessHub } from '../../src/adapters/transport/in-process'
import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  lwwRegister,
  pnCounter,
  register,
  session,
  strong,
  text,
  weak,
} from '../../src/index'
import { type Clock, open, type PageEvent, type PageEvents, type Store, type StoreOptions } from '../../src/store/index'

export const Shop = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  notes: causal(text()),
  tags: causal(addWinsSet<string>()),
  stock: strong(register(10), { group: 'goods' }),
  sold: strong(register(0), { group: 'goods' }),
  queue: strong(addWinsSet<string>()),
}

/** A field of each guarantee that needs no agreement. */
export const localFields = {
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  notes: causal(text()),
  seen: session(addWinsSet<string>()),
  price: bounded(lwwRegister(1), { staleness: '1m' }),
  cursor: weak(register(0)),
}

export type ShopStore = Store<typeof Shop>

/** Short timeouts for tests in real time. */
export const quick = { heartbeatMs: 40, retryMs: 40 }

/** A world of stores that can be opened, crashed and opened again. */
export interface World {
  readonly hub: InProcessHub
  readonly storageOf: (name: string) => MemoryStorage
  readonly open: (name: string, options?: Partial<StoreOptions>) => Promise<ShopStore>
  /** Kills a store without closing it. Its pending writes are lost, and its connections are cut. */
  readonly kill: (name: string, store: ShopStore, others: readonly string[]) => void
  /** Closes all that were opened. */
  readonly end: () => Promise<void>
}

export function world(members: readonly string[] = []): World {
  const hub = inProcessHub({ reconnectMs: 2 })
  const storages = new Map<string, MemoryStorage>()
  const opened: ShopStore[] = []
  const storageOf = (name: string) => {
    const storage = storages.get(name) ?? memoryStorage(name)
    storages.set(name, storage)
    return storage
  }
  return {
    hub,
    storageOf,
    async open(name, options = {}) {
      const store = await open(Shop, {
        replica: name,
        members,
        peers: [hub.transport(name)],
        storage: storageOf(name),
        sync: quick,
        ...options,
      })
      opened.push(store)
      return store
    },
    kill(name, store, others) {
      opened.splice(opened.indexOf(store), 1)
      storageOf(name).crash()
      for (const other of others) hub.cut(name, other)
    },
    async end() {
      await Promise.all(opened.map(store => store.close()))
    },
  }
}

/** Waits until something holds; gives up after 30 s, since machines are busy at times. */
export async function until(holds: () => boolean, what = 'what was waited for'): Promise<void> {
  const endMs = performance.now() + 30_000
  while (!holds()) {
    if (performance.now() > endMs) throw new Error(`${what} did not come`)
    await pause()
  }
}

export const pause = (ms = 1): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

/** After the microtasks that are due. */
export const settled = async (): Promise<void> => {
  for (let i = 0; i < 5; i++) await Promise.resolve()
}

/** A manual clock for all stores of a test. */
export function ownTime(): {
  readonly clock: Clock
  readonly pass: (ms: number) => Promise<void>
  /** How many timers are set. */
  readonly count: () => number
} {
  let nowMs = 0
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>()
  const clock: Clock = {
    wallMs: () => 1_800_000_000_000 + nowMs,
    monotonicMs: () => nowMs,
    after(ms, run) {
      const timer = { atMs: nowMs + ms, run }
      timers.add(timer)
      return () => timers.delete(timer)
    },
  }
  return {
    clock,
    count: () => timers.size,
    async pass(ms: number): Promise<void> {
      const endMs = nowMs + ms
      for (;;) {
        // Delivers the messages in flight without advancing the clock.
        for (let i = 0; i < 5; i++) await new Promise(resolve => setImmediate(resolve))
        const [next] = [...timers].sort((a, b) => a.atMs - b.atMs)
        if (next === undefined || next.atMs > endMs) break
        timers.delete(next)
        nowMs = Math.max(nowMs, next.atMs)
        next.run()
      }
      nowMs = endMs
    },
  }
}

/** A page whose events the test emits. */
export function fakePage() {
  const listeners = new Set<(event: PageEvent) => void>()
  const page: PageEvents = {
    subscribe(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
  const say = (event: PageEvent) => {
    for (const listener of [...listeners]) listener(event)
  }
  return { page, say, count: () => listeners.size }
}
