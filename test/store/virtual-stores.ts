// Stores with a field of every guarantee, in virtual time and with the default timeouts.

import { addWinsSet, pnCounter, presence, quorum, register, strong, weak } from 'meldkit'
import type { MemoryEngine } from 'meldkit/engine/memory'
import type { Store, StoreOptions } from 'meldkit/store'
import { expect } from 'vitest'
import { preload } from '../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../support/virtual-time'
import { localFields } from './support'
import { virtualGroup } from './virtual-group'

const schema = {
  ...localFields,
  here: weak(presence<number>(), { expire: '30s', gather: 10 }),
  stock: strong(register(0)),
  seats: strong(addWinsSet<string>()),
  orders: strong(register(0), { otherwise: 'queue' }),
  motd: quorum(register(0)),
  votes: quorum(pnCounter()),
  visits: quorum(pnCounter(), { otherwise: 'queue' }),
}

export type FullStore = Store<typeof schema>

export const members = ['a', 'b', 'c']

/** Options of a store that keeps all it can in an engine. */
export const onEngine = (engine: MemoryEngine) => ({
  peers: [],
  engine: { strong: engine.strong(), relay: engine.relay(), cache: engine.cache() },
})

function storesIn(time: VirtualTime) {
  const group = virtualGroup(time)
  function openAs(replica: string, options: StoreOptions = {}): Promise<FullStore> {
    const opening = group.openStore(schema, { replica, peers: [group.hub.transport(replica)], ...options })
    // `open` waits for the answer of an engine.
    return options.engine ? time.wait(opening) : opening
  }
  return {
    ...group,
    open: openAs,
    /** Opens the three members, and lets them connect. */
    async openMembers(optionsOf: (name: string) => StoreOptions = () => ({})) {
      const member = (name: string) => openAs(name, { members, ...optionsOf(name) })
      const all = [await member('a'), await member('b'), await member('c')] as const
      await time.pass(100)
      return all
    },
  }
}

export type Stores = ReturnType<typeof storesIn>

/**
 * Wraps the body of a test. Afterwards it closes all stores, and checks that they keep no process alive and fall
 * silent.
 */
export const withStores = <Args extends unknown[]>(body: (stores: Stores, ...args: Args) => Promise<void>) =>
  inVirtualTime<Args>(async (time, ...args) => {
    await preload()
    const stores = storesIn(time)
    await body(stores, ...args)
    await stores.closeAll()
    await time.pass(1)
    expect(time.holding(), 'timers that keep the process alive').toEqual([])
    await time.pass(61_000)
    expect(time.pending(), 'timers that still repeat').toEqual([])
    expect(stores.errors).toEqual([])
  })
