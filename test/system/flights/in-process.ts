// A fast test setup: three replicas in one process, with an in-memory network and storage.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StoreOptions, Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import type { MakeWorld, ReplicaMessage, Requests } from '../../../examples/flights/messages'
import { type Region, type RegionOf, regions } from '../../../examples/flights/regions'
import { type Parts, soundParts } from '../../../examples/flights/schema'
import { type Site, siteOf } from '../../../examples/flights/site'

/** The parts that a test can replace with broken ones. */
export interface Swapped {
  readonly parts?: Partial<Parts>
  /** The members that each replica is configured with. */
  readonly members?: (region: Region) => readonly string[]
  readonly storage?: (region: Region) => MemoryStorage
  /** Engines that a replica uses beside its peers. */
  readonly engine?: () => NonNullable<StoreOptions['engine']>
}

interface Running {
  readonly site: Site
  readonly storage: MemoryStorage
  readonly unplug: () => Promise<void>
  readonly asks: Map<number, { readonly answered: (answer: unknown) => void; readonly broken: (error: Error) => void }>
  isDead: boolean
}

/** Makes worlds in this process. */
export function inProcess(regionOf: RegionOf, swapped: Swapped = {}): MakeWorld {
  return async ({ gates, begins }) => {
    const hub = inProcessHub({ reconnectMs: 1 })
    const running = new Map<Region, Running>()
    const disks = new Map(regions.map(region => [region, (swapped.storage ?? (() => memoryStorage()))(region)]))
    let asked = 0

    async function start(region: Region): Promise<void> {
      const storage = disks.get(region) as MemoryStorage
      const asks: Running['asks'] = new Map()
      const one = { isDead: false }
      const plug = plugOf(hub.transport(region), () => one.isDead)
      // The store of a killed replica is still in memory, and must not reopen its storage.
      const disk: Storage = { ...storage, open: whenFree => (one.isDead ? never() : storage.open(whenFree)) }
      const send = (message: ReplicaMessage): void => {
        if (one.isDead) return
        if (message.kind === 'begins') begins(region, message)
        else if (message.kind === 'answer') {
          asks.get(message.id)?.answered(message.answer)
          asks.delete(message.id)
        } else if (message.kind === 'broken') for (const { broken } of asks.values()) broken(new Error(message.error))
      }
      const members = swapped.members?.(region)
      const setup = {
        peers: [plug.transport],
        storage: disk,
        ...(members === undefined ? {} : { members }),
        ...(swapped.engine && { engine: swapped.engine() }),
      }
      const parts = { ...soundParts, ...swapped.parts }
      const site = await siteOf({ region, regionOf, gates, setup, parts, send })
      running.set(region, Object.assign(one, { site, storage, unplug: plug.unplug, asks }))
    }

    for (const region of regions) await start(region)
    return {
      start,
      ask<Kind extends keyof Requests>(region: Region, kind: Kind, what: Requests[Kind]['asked']) {
        const { site, asks, isDead } = running.get(region) as Running
        if (isDead) return Promise.resolve(undefined)
        const id = ++asked
        return new Promise<Requests[Kind]['answer'] | undefined>((answered, broken) => {
          asks.set(id, { answered: answered as (answer: unknown) => void, broken })
          site.hear({ id, kind, asked: what })
        })
      },
      async kill(region) {
        const one = running.get(region) as Running
        one.isDead = true
        one.storage.crash()
        await one.unplug()
        for (const { answered } of one.asks.values()) answered(undefined)
      },
      cut() {
        hub.cut('west', 'east')
        hub.cut('central', 'east')
      },
      heal() {
        hub.heal('west', 'east')
        hub.heal('central', 'east')
      },
      async close() {
        for (const { site } of running.values()) await site.close()
      },
    }
  }
}

/** A transport that can be disconnected abruptly, to simulate a crash. */
function plugOf(
  transport: Transport,
  isDead: () => boolean,
): { readonly transport: Transport; readonly unplug: () => Promise<void> } {
  let stop: () => Promise<void> = async () => undefined
  return {
    transport: {
      label: transport.label,
      async start(host) {
        if (isDead()) return never()
        stop = await transport.start(host)
        return stop
      },
    },
    unplug: () => stop(),
  }
}

function never(): Promise<never> {
  return new Promise(() => undefined)
}
