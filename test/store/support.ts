// Shared by the tests of stores: a schema, groups of stores in real time, and helpers for waiting.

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
} from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { type Clock, open, type PageEvent, type PageEvents, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, onTestFinished } from 'vitest'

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

interface Closable {
  close(): Promise<void>
}

const closeAll = async (stores: Closable[]) => void (await Promise.all(stores.splice(0).map(store => store.close())))

/** Returns a list of stores that is closed and emptied after each test. */
export function closedAfterEach<T extends Closable = Closable>(): T[] {
  const opened: T[] = []
  afterEach(() => closeAll(opened))
  return opened
}

/** Stores on one hub, in real time. They are closed after the test. With `disks`, each name keeps a storage. */
export function storeGroup<S>(schema: S, members: readonly string[], persistence: 'disks' | 'memory') {
  const hub = inProcessHub({ reconnectMs: 2 })
  const storages = new Map<string, MemoryStorage>()
  const opened: Closable[] = []
  const storageOf = (name: string) => storages.get(name) ?? storages.set(name, memoryStorage(name)).get(name)!
  const end = () => closeAll(opened)
  onTestFinished(end)
  return {
    hub,
    storageOf,
    end,
    async open(name: string, options: StoreOptions = {}): Promise<Store<S>> {
      const usual = { replica: name, members, peers: [hub.transport(name)], sync: quick }
      const storage = persistence === 'disks' && { storage: storageOf(name) }
      const store = await open(schema as never, { ...usual, ...storage, ...options } as never)
      opened.push(store)
      return store as Store<S>
    },
    /** Kills a store without closing it. Its pending writes are lost, and its connections to `peers` are cut. */
    kill(name: string, store: Closable, peers: readonly string[]): void {
      opened.splice(opened.indexOf(store), 1)
      storageOf(name).crash()
      for (const peer of peers) hub.cut(name, peer)
    },
  }
}

export const shopGroup = (...members: readonly string[]) => storeGroup(Shop, members, 'disks')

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
  const emit = (event: PageEvent) => {
    for (const listener of [...listeners]) listener(event)
  }
  return { page, say: emit, count: () => listeners.size }
}
