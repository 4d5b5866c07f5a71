/** Redis as a cache, a relay and a strong engine, through the package ioredis. */
import type { CacheEngine, RelayEngine, StrongEngine } from '../../runtime/engine-adapter'
import { cacheOver } from './redis-cache'
import type { RedisAddress } from './redis-link'
import { introduce, type RedisReplacement, replaceMember } from './redis-members'
import { relayOver } from './redis-relay'
import { type RedisInstances, strongOver } from './redis-strong'

export type { RedisAddress } from './redis-link'
export type { RedisReplacement } from './redis-members'
export type { RedisInstances } from './redis-strong'

// An update is a compare-and-set. Listeners are notified by Redis, and read again after a lost connection. Cost: a get
// is one round trip, an update two, plus two for each conflict. Listening needs its own connection.
/**
 * Creates an engine that shares `weak` data through Redis. An unreachable server causes cache misses, never errors.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 * import { redisCache } from 'meldkit/engine/redis'
 * import { open } from 'meldkit/store'
 *
 * const schema = { position: weak(presence<{ x: number; y: number }>(), { expire: '10s' }) }
 * const openGame = () => open(schema, { engine: { cache: redisCache('redis://127.0.0.1:6379') } })
 * ```
 *
 * @see docs/engines/redis.md
 */
export function redisCache(address: RedisAddress): CacheEngine {
  return cacheOver(address)
}

// Cost: a publish is one round trip. Following needs another connection, and two round trips for up to 16 messages. The
// stream holds the messages since the second newest snapshot.
/**
 * Creates an engine that syncs `eventual` and `causal` data through a Redis stream. It needs Redis 6.2 or newer.
 *
 * If Redis loses messages in a crash, the stores send again what they still have.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { redisRelay } from 'meldkit/engine/redis'
 * import { open } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = () => open(schema, { engine: { relay: redisRelay('redis://127.0.0.1:6379') } })
 * ```
 *
 * @see docs/engines/redis.md
 */
export function redisRelay(address: RedisAddress): RelayEngine {
  return relayOver(address)
}

// A majority agrees on each change by CASPaxos, in scripts: Rystsov, "CASPaxos: Replicated State Machines without Logs"
// (2018). Cost: a read is one round trip to all servers. A change is two, or one if the same client changed the key
// last. Watching needs another connection to each server.
/**
 * Creates an engine that keeps `strong` data on three or five independent Redis servers.
 *
 * Call {@link introduceRedis} once before the first use, and {@link replaceRedis} after a server restarts. Fields that
 * change together must be in one `group`.
 *
 * @throws InvariantError `argument` if there are fewer than three servers.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { redisStrong } from 'meldkit/engine/redis'
 * import { open } from 'meldkit/store'
 *
 * const instances = { a: 'redis://redis-a', b: 'redis://redis-b', c: 'redis://redis-c' }
 * const schema = { stock: strong(register(10)) }
 * const openShop = () => open(schema, { engine: { strong: redisStrong(instances) } })
 * ```
 *
 * @see docs/engines/redis.md#strong-data-on-several-servers
 */
export function redisStrong(instances: RedisInstances): StrongEngine {
  return strongOver(instances)
}

/**
 * Assigns member names to new, empty servers for {@link redisStrong}. It is safe to repeat until a store has used them.
 *
 * @throws InvariantError `argument` if there are fewer than three servers, or one holds registers, has another name, or
 * evicts keys.
 * @throws Error if a server does not answer.
 *
 * @example
 * ```ts
 * import { introduceRedis } from 'meldkit/engine/redis'
 *
 * const install = () => introduceRedis({ a: 'redis://redis-a', b: 'redis://redis-b', c: 'redis://redis-c' })
 * ```
 */
export function introduceRedis(instances: RedisInstances): Promise<void> {
  return introduce(instances)
}

/**
 * Replaces a lost or restarted member of {@link redisStrong} with an empty server, and resolves to the new members.
 *
 * Stores can keep running. Restart them all with the new members before you replace another one. It reads and writes
 * every key once.
 *
 * @throws InvariantError `argument` if `lost` is not a member, the new name is in use, or the new server is not empty.
 * @throws Error if the lost server does not answer and `isGone` is not set, or if the remaining servers are not a
 * majority.
 *
 * @example
 * ```ts
 * import { replaceRedis } from 'meldkit/engine/redis'
 *
 * const instances = { a: 'redis://redis-a', b: 'redis://redis-b', c: 'redis://redis-c' }
 * const readmit = () => replaceRedis({ instances, lost: 'c', by: { name: 'c2', address: instances.c } })
 * ```
 */
export function replaceRedis(replacement: RedisReplacement): Promise<RedisInstances> {
  return replaceMember(replacement)
}
