// Simulates the crash of a store within a process: closes its connections, frees its storage, and blocks its output.

import type { MemoryStorage } from 'meldkit/storage/memory'
import type { Storage, Transport } from 'meldkit/store'

/** A transport and a storage that can be taken from a store. */
export interface Mortal {
  readonly transport: Transport
  readonly storage: Storage
  readonly isDead: () => boolean
  /** The stored data stays, for the restart. */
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
    // The crashed store is still in memory, and would reopen the storage.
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
