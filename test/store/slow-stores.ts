// Members, clients and disks that are slow, in virtual time.

import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import type { FullStore, Stores } from './virtual-stores'

/** Round trips and the time of a save, in milliseconds. */
export interface Slowness {
  readonly members?: readonly string[]
  readonly membersMs?: number
  readonly clientMs?: number
  readonly saveMs?: number
}

export function slowStorage(saveMs: () => number): Storage {
  const storage = memoryStorage()
  return {
    label: 'slow',
    async open() {
      const session = (await storage.open()) as StorageSession
      return {
        ...session,
        async write(changes) {
          if (saveMs() > 0) await new Promise(resolve => setTimeout(resolve, saveMs()).unref())
          await session.write(changes)
        },
      }
    },
  }
}

/** Opens the members, and lets them connect. `client` opens a store that dials some of them. */
export async function slowCluster(stores: Stores, slowness: Slowness) {
  const { members = ['a', 'b', 'c'], membersMs = 2, clientMs = 2, saveMs = 0 } = slowness
  const between = inProcessHub({ delayMs: membersMs / 2 })
  const hubs = { far: inProcessHub({ delayMs: clientMs / 2 }), near: inProcessHub({ delayMs: 1 }) }
  const disk = { saveMs: 0 }
  const member = (name: string) =>
    stores.open(name, {
      members,
      storage: slowStorage(() => disk.saveMs),
      peers: [between.transport(name), hubs.far.server(name), hubs.near.server(name)],
    })
  const servers: FullStore[] = []
  for (const name of members) servers.push(await member(name))
  await stores.pass(100 + 3 * membersMs)
  disk.saveMs = saveMs
  const client = (name: string, homes: readonly string[] = ['a'], hub = hubs.far) =>
    stores.open(name, { peers: homes.map(home => hub.client(name, home)) })
  return { servers: servers as [FullStore, FullStore, FullStore], member, client, between, disk, ...hubs }
}
