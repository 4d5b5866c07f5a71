/**
 * Weak data in memcached, through the package memjs.
 *
 * A value can vanish at any time through expiry, eviction or a restart. memcached has no notifications, so this engine
 * has no `listen` and stores poll it.
 */
import { InvariantError, show } from '../../core/base/error'
import { publicAddress } from '../../core/base/log-text'
import { placement, replicasOf } from '../../quorum/systems/placement'
import type { CacheEngine } from '../../runtime/engine-adapter'
import { type MemcachedServer, memcachedServer } from './memcached-server'
import { countdown, pendingRequests } from './requests'

/** Connection options of `memcached`. */
export interface MemcachedOptions {
  /**
   * The servers, such as `127.0.0.1:11211` or `[::1]:11211`. All stores must list the same ones, in any order.
   *
   * Each key is on one server. Adding or removing a server moves only its share.
   */
  readonly servers: readonly string[]
  /**
   * The SASL user name, if the servers require one.
   *
   * Credentials come from these options or the address, never from environment variables.
   */
  readonly username?: string
  /** The SASL password. */
  readonly password?: string
}

/** memcached's limit of 1 MiB includes the key and metadata. */
const valueBytesMax = 1_000_000
/** memcached reads a longer expiry as a Unix timestamp. */
const expireSMax = 30 * 24 * 3600
/** How long a server is skipped after a failure. */
const skipMs = 200

// Cost: a get is one round trip. An update is a compare-and-set of two, plus two for each conflict.
/**
 * Creates an engine that shares `weak` data through memcached. An unreachable server causes cache misses, never errors.
 *
 * - Concurrent updates are merged. Values expire unless their store refreshes them.
 * - A value expires up to two seconds late, and after 30 days at most.
 * - A value above 1,000,000 bytes or the server's `-I` limit is dropped, and the previous one stays.
 *
 * @throws InvariantError `argument` if `servers` is empty, or has a duplicate or an invalid address.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 * import { memcached } from 'meldkit/engine/memcached'
 * import { open } from 'meldkit/store'
 *
 * const schema = { position: weak(presence<{ x: number; y: number }>(), { expire: '10s' }) }
 * const openGame = () => open(schema, { engine: { cache: memcached({ servers: ['127.0.0.1:11211'] }) } })
 * ```
 *
 * @see docs/engines/memcached.md
 */
export function memcached({ servers: addresses, username, password }: MemcachedOptions): CacheEngine {
  const shown = addresses.map(publicAddress)
  if (addresses.length === 0 || new Set(addresses).size < addresses.length) {
    const message = `memcached: expected a list of distinct servers, such as ["127.0.0.1:11211"], got ${show(shown)}.`
    throw new InvariantError('argument', message, shown)
  }
  const ring = placement({ members: addresses.map(id => ({ id })), replicas: 1 })
  const servers = new Map(
    addresses.map(address => [address, { server: memcachedServer(address, { username, password }), restsUntilMs: 0 }]),
  )
  const { within, isClosed, close } = pendingRequests(() => {
    for (const { server } of servers.values()) server.drop()
  })

  /** Calls the key's server. After a failure, this and the next calls resolve to undefined without waiting. */
  async function callServer<T>(
    key: string,
    ms: number,
    call: (server: MemcachedServer) => Promise<T>,
  ): Promise<T | undefined> {
    const member = servers.get(replicasOf(ring, key)[0] as string)
    if (member === undefined || isClosed() || performance.now() < member.restsUntilMs) return undefined
    try {
      return await within(ms, () => call(member.server))
    } catch {
      member.restsUntilMs = performance.now() + skipMs
      member.server.drop()
      return undefined
    }
  }

  return {
    capability: 'cache',
    label: `memcached ${shown.join(' ')}`,
    valueBytesMax,
    get: async (key, { deadlineMs }) => (await callServer(key, deadlineMs, server => server.get(key)))?.value,
    async update(key, change, expireMs, { deadlineMs }) {
      // memcached's clock ticks once a second, so a value could expire up to a second early.
      const expireS = Math.min(Math.ceil(expireMs / 1000) + 1, expireSMax)
      const leftMs = countdown(deadlineMs)
      await callServer(key, deadlineMs, async server => {
        for (let isDone = false; !isDone && leftMs() > 0; ) {
          const before = await server.get(key)
          const value = change(before?.value)
          isDone = value.length > valueBytesMax || (await server.store(key, value, expireS, before))
        }
      })
    },
    close,
  }
}
