// Death for a store that shares a process with others: its connections end, its storage is free, and nothing that it
// still does gets out.

import type { MemoryStorage } from 'meldkit/storage/memory'
import type { Storage, Transport } from 'meldkit/store'

/** A transport and a storage that can be taken from a store. */
export interface Mortal {
  readonly transport: Transport
  readonly storage: Storage
  readonly isDead: () => boolean
  /** What the storage holds stays, for the next life. */
  readonly die: () => Promise<void>
}

/** Wraps what a store is opened with. */
export function mortal(transport: Transport, storage: MemoryStorage): Mortal {
  let isDead = false
  let stop: () => Promise<void> = async () => undefined
  return {
    transport: {
      label: transport.label,
      async start(host) {
        if (isDead) return never()
        stop = await transport.start(host)
        return stop
      },
    },
    // The store lives on in memory, and would open it again.
    storage: { ...storage, open: whenFree => (isDead ? never() : storage.open(whenFree)) },
    isDead: () => isDead,
    async die() {
      isDead = true
      storage.crash()
      await stop()
    },
  }
}

function never(): Promise<never> {
  return new Promise(() => undefined)
}
