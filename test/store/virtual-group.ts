// The base of the harnesses that run a group of stores in virtual time.

import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import type { VirtualTime } from '../support/virtual-time'

/** Opens stores of any schema with a shared clock, seeded random numbers and a network. */
export function virtualGroup(time: VirtualTime, firstSeed = 1) {
  const hub = inProcessHub({ delayMs: 1 })
  const opened: { close(): Promise<void> }[] = []
  const errors: unknown[] = []
  let seed = firstSeed
  const random = () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0)
  const usual: StoreOptions = { clock: time.clock, random, onError: error => void errors.push(error), onRefused() {} }
  return {
    ...time,
    hub,
    random,
    /** The errors that `onError` received. A test removes those that it expects. */
    errors,
    async openStore<S>(schema: S, options: StoreOptions): Promise<Store<S>> {
      const store = await open(schema as never, { ...usual, ...options } as never)
      opened.push(store)
      return store as Store<S>
    },
    closeAll: () => time.wait(Promise.all(opened.map(store => store.close()))),
  }
}
