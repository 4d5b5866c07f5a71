// A server and its clients in one process, closed when the test ends.

import type { Schema } from 'meldkit'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { onTestFinished } from 'vitest'

/** Returns the hub, and a function that opens a store on it. The store named `server` is the only member. */
export function network<S extends Schema>(schema: S) {
  const hub = inProcessHub({ reconnectMs: 1 })
  return {
    hub,
    async open(replica: string, options: StoreOptions = {}): Promise<Store<S>> {
      const all = { replica, members: ['server'], peers: [hub.transport(replica)], ...options }
      const store = (await open(schema as never, all)) as Store<S>
      onTestFinished(async () => void (await store.close()))
      return store
    },
  }
}
