// Real stores on lines, disks and an engine of finite capacity, and the faults that hit them.

import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession, StoreOptions, Transport } from 'meldkit/store'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import type { VirtualTime } from '../../support/virtual-time'
import { type Shop, schemaWith } from './subjects'

export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))

export const clients = ['kim', 'lea']
const bytesPerMs = 200
const diskFailure = 'The disk has failed.'

/** Serves one job at a time, in order. */
class Resource {
  #freeAtMs = 0
  #last: Promise<unknown> = Promise.resolve()

  use(ms: number): Promise<unknown> {
    const nowMs = performance.now()
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + ms
    if (this.#freeAtMs >= nowMs + 1) this.#last = Promise.all([this.#last, sleep(this.#freeAtMs - nowMs)])
    return this.#last
  }
}

/** The hardware of a store, which outlasts its restarts. */
class Host {
  readonly line = new Resource()
  readonly disk = new Resource()
  readonly #records = memoryStorage()
  /** A write fails before or after it has reached the disk. */
  fails: 'before' | 'after' | undefined

  readonly storage: Storage = {
    label: 'finite',
    open: async () => {
      const session = (await this.#records.open()) as StorageSession
      const write: StorageSession['write'] = async changes => {
        await this.disk.use(changes.reduce((ms, { value }) => ms + (value?.length ?? 0) / 2000, 8))
        const { fails } = this
        if (fails !== 'before') await session.write(changes)
        if (fails !== undefined) throw new Error(diskFailure)
      }
      return { records: session.records, damaged: session.damaged, close: () => session.close(), write }
    },
  }

  /** All connections share one line. */
  limit(transport: Transport): Transport {
    return {
      ...transport,
      start: host =>
        transport.start({
          ...host,
          connected: connection =>
            host.connected({
              ...connection,
              send: frame => {
                const copy = frame.slice()
                void this.line.use(copy.length / bytesPerMs).then(() => connection.send(copy))
              },
            }),
        }),
    }
  }
}

export type Cluster = Awaited<ReturnType<typeof openCluster>>

/** Any four seeds in a row have each combination of `otherwise` and `canApply`. */
export async function openCluster(time: VirtualTime, seed: number, isOnEngine: boolean) {
  const { hub, random, errors, openStore, closeAll } = virtualGroup(time, Math.imul(seed, 0x9e3779b9))
  const below = (count: number) => Math.floor((random() / 2 ** 32) * count)
  const pick = <T>(all: readonly T[]): T => all[below(all.length)]!
  const schema = schemaWith(seed % 2 === 0 ? 'queue' : 'fail')
  const hasRules = !isOnEngine && seed % 4 >= 2
  /** The values that no client may write. */
  const forbidden = new Set<unknown>()
  const canApply: StoreOptions['canApply'] = ({ from, value }) =>
    !(clients.includes(from) && Object.values(value).some(each => forbidden.has(each)))
  const rules = hasRules && { canApply }
  const members = isOnEngine ? [] : seed % 5 === 0 ? ['a'] : ['a', 'b', 'c']
  const names = [...members, ...clients]
  const hosts = new Map(names.map(name => [name, new Host()]))
  const shops = new Map<string, Shop>()
  const engine = memoryEngine({ delayMs: 30 })
  const database = new Resource()
  const observed = { waiting: 0, refusals: 0 }
  const observer = {
    waiting(change: number) {
      observed.waiting += change
    },
    overloaded: () => void observed.refusals++,
  }

  function roleOf(name: string, host: Host): StoreOptions {
    if (members.includes(name))
      return { members, ...rules, peers: [hub.transport(name), hub.server(name)].map(each => host.limit(each)) }
    if (!isOnEngine) return { peers: members.map(member => host.limit(hub.client(name, member))) }
    const strong = engine.strong()
    const compareAndSet: typeof strong.compareAndSet = async (...given) => {
      await host.line.use(1)
      await database.use(10)
      return strong.compareAndSet(...given)
    }
    return { peers: [], engine: { strong: { ...strong, compareAndSet } } }
  }

  async function start(replica: string): Promise<void> {
    const host = hosts.get(replica)!
    shops.set(replica, await openStore(schema, { replica, observer, storage: host.storage, ...roleOf(replica, host) }))
  }

  /** Starts a random fault, and resolves when it is over. */
  async function fault(): Promise<void> {
    const name = pick(names)
    const host = hosts.get(name)!
    // A long fault outlasts the timeouts of calls without a deadline.
    const forMs = below(12) === 0 ? 12_000 : 100 + below(900)
    const kind = pick(['cut', 'stall', 'line', 'disk', 'failing disk', 'restart'] as const)
    if (kind === 'line' || kind === 'disk') await host[kind].use(forMs)
    else if (kind === 'cut' || kind === 'stall') {
      const others = names.filter(other => other !== name && below(4) > 0)
      engine[kind]()
      for (const other of others) hub[kind](name, other)
      await sleep(forMs)
      engine.heal()
      for (const other of others) {
        // A stalled connection has lost frames, so it must not continue.
        hub.cut(name, other)
        hub.heal(name, other)
      }
    } else if (kind === 'failing disk') {
      host.fails = pick(['before', 'after'] as const)
      await sleep(forMs / 4)
      host.fails = undefined
    } else {
      const shop = shops.get(name)!
      shops.delete(name)
      await shop.close().catch(error => errors.push(error))
      await start(name)
    }
  }

  // Loading code takes real time, so a first store loads it while virtual time stands still.
  await preload()
  await openStore(schema, {})
  hub.setDelay(pick([10, 20, 30]))
  await time.wait(Promise.all(names.map(start)))
  await time.pass(500)
  const unexpectedErrors = () => errors.map(String).filter(text => !text.includes(diskFailure))
  return { hasRules, forbidden, names, shops, observed, below, pick, fault, closeAll, unexpectedErrors }
}
