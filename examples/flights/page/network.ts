// Three stores in this page, the links between them, and what can happen to both.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { type Region, regions } from '../regions'
import { type Flights, schemaOf, soundParts } from '../schema'
import type { Chronicle } from './chronicle'
import { type Mortal, mortal } from './mortal'

/** All links. */
export const links = [
  ['west', 'central'],
  ['central', 'east'],
  ['west', 'east'],
] as const
export type Link = (typeof links)[number]

/** The replicas and their links. */
export interface Network {
  /** The store of a replica; undefined while it is dead. */
  readonly store: (region: Region) => Flights | undefined
  readonly isWhole: (link: Link) => boolean
  readonly setLink: (link: Link, isWhole: boolean) => void
  /** Starts a replica that was killed, with what its storage holds. */
  readonly start: (region: Region) => Promise<void>
  readonly kill: (region: Region) => Promise<void>
  readonly close: () => Promise<void>
}

/** How long a message takes from one replica to another. */
const delayMs = 20

/** Opens three stores. */
export async function networkOf(gates: readonly string[], { begin }: Pick<Chronicle, 'begin'>): Promise<Network> {
  const hub = inProcessHub({ delayMs, reconnectMs: 50 })
  const disks = new Map<Region, MemoryStorage>(regions.map(region => [region, memoryStorage()]))
  const running = new Map<Region, { readonly store: Flights; readonly instance: Mortal }>()
  /** The functions that end the timeline periods of stopped replicas (by name) and of cut links (by both names). */
  const ends = new Map<string, readonly (() => void)[]>()

  async function start(region: Region): Promise<void> {
    const instance = mortal(hub.transport(region), disks.get(region) as MemoryStorage)
    const store = await open(schemaOf(soundParts, gates), {
      replica: region,
      members: regions,
      peers: [instance.transport],
      storage: instance.storage,
      onError: error => {
        // Errors of a crashed store are expected.
        if (!instance.isDead()) console.error(error)
      },
    })
    running.set(region, { store, instance })
    end(region)
  }
  function end(of: string): void {
    for (const each of ends.get(of) ?? []) each()
    ends.delete(of)
  }

  await Promise.all(regions.map(start))
  return {
    store: region => running.get(region)?.store,
    isWhole: link => !ends.has(link.join('-')),
    setLink(link, isWhole) {
      const name = link.join('-')
      if (isWhole === !ends.has(name)) return
      const [a, b] = link
      hub[isWhole ? 'heal' : 'cut'](a, b)
      if (isWhole) end(name)
      else ends.set(name, [begin(a, 'cut', `cut off from ${b}`), begin(b, 'cut', `cut off from ${a}`)])
    },
    start,
    async kill(region) {
      const one = running.get(region)
      if (one === undefined) return
      running.delete(region)
      ends.set(region, [begin(region, 'down', 'killed')])
      await one.instance.die()
      // Stops its timers, and ends its pending calls.
      void one.store.close().catch(() => undefined)
    },
    async close() {
      await Promise.all([...running.values()].map(({ store }) => store.close()))
    },
  }
}
