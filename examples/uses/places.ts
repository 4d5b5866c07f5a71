// Opens the stores of these examples, either as peers or on an engine.

import type { Schema } from 'meldkit'
import { type Engines, open, type RelayEngine, type Store, type StoreVerbs, type StrongEngine } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import type pg from 'pg'

export type EngineName = 'memcached' | 'redis' | 'nats' | 'etcd' | 'postgres'

/** Opens connected stores with one schema. */
export type Place = <const S extends Schema>(
  schema: S & { readonly [name in keyof StoreVerbs<S>]?: never },
  count: number,
) => Promise<readonly Store<S>[]>

/** Opens the stores as peers in one process. */
export const embedded: Place = async (schema, count) => {
  const hub = inProcessHub()
  const members = Array.from({ length: count }, (_, at) => `store-${at}`)
  return Promise.all(members.map(replica => open(schema, { replica, members, peers: [hub.transport(replica)] })))
}

/** Opens the stores on an engine. They need no connection to each other. */
export const inEngine =
  (name: EngineName, addresses: readonly string[]): Place =>
  async (schema, count) => {
    // A unique name makes each run start empty.
    const store = `uses ${crypto.randomUUID()}`
    const replicas = Array.from({ length: count }, (_, at) => `store-${at}`)
    return Promise.all(
      replicas.map(async replica => open(schema, { replica, store, engine: await enginesOf[name](addresses) })),
    )
  }

/** Closes the pool with the engine, which would otherwise leave it open. */
function withPool<E extends StrongEngine | RelayEngine>(engine: E, pool: pg.Pool): E {
  let closed: Promise<void> | undefined
  const close = () => {
    closed ??= engine.close().then(() => pool.end())
    return closed
  }
  return { ...engine, close }
}

/** Creates the engines of one store. Each driver is loaded on first use. */
const enginesOf: Readonly<Record<EngineName, (addresses: readonly string[]) => Promise<Engines>>> = {
  async memcached(servers) {
    const { memcached } = await import('meldkit/engine/memcached')
    return { cache: memcached({ servers }) }
  },
  async redis([address]) {
    const { redisCache, redisRelay } = await import('meldkit/engine/redis')
    return { cache: redisCache(`redis://${address}`), relay: redisRelay(`redis://${address}`) }
  },
  async nats(servers) {
    const { natsRelay, natsStrong } = await import('meldkit/engine/nats')
    const replicas = servers.length >= 3 ? 3 : 1
    return { relay: natsRelay({ servers, replicas }), strong: natsStrong({ servers, replicas }) }
  },
  async etcd(hosts) {
    const { etcd } = await import('meldkit/engine/etcd')
    return { strong: etcd({ hosts }) }
  },
  async postgres([address]) {
    const { postgresRelay, postgresStrong } = await import('meldkit/engine/postgres')
    const { default: pg } = await import('pg')
    const connectionString = `postgres://postgres@${address}/postgres`
    const pools = [0, 1].map(() => new pg.Pool({ connectionString }).on('error', console.error))
    const [one, other] = pools as [pg.Pool, pg.Pool]
    return { strong: withPool(postgresStrong(one), one), relay: withPool(postgresRelay(other), other) }
  },
}
