/**
 * Redis as an engine, through the package ioredis: as a cache, as a relay, and five of them as one register.
 */
import type { CacheEngine, RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { cacheOver } from './redis-cache'
import type { RedisAddress } from './redis-link'
import { introduce, type RedisReplacement, replaceMember } from './redis-members'
import { relayOver } from './redis-relay'
import { type RedisInstances, strongOver } from './redis-strong'

export type { RedisAddress } from './redis-link'
export type { RedisReplacement } from './redis-members'
export type { RedisInstances } from './redis-strong'

/**
 * A Redis server for `weak` data.
 *
 * Updates at once are merged: each takes effect only on what it was made from, and is made again otherwise. Who listens is told by
 * Redis, and reads what there is after a lost connection. A server that is gone is a miss, never an error.
 *
 * Cost: a get is one round trip, an update two, and two more whenever somebody else was faster. Listening takes a connection of its own.
 *
 * @example
 * ```ts
 * import { redisCache } from 'meldkit/engine/redis'
 *
 * // Nobody is there, so nothing is.
 * const engine = redisCache('redis://127.0.0.1:9')
 * await engine.get('where', { deadlineMs: 100 }) // => undefined
 * await engine.close()
 * ```
 */
export function redisCache(address: RedisAddress): CacheEngine {
  return cacheOver(address)
}

/**
 * A Redis server for `eventual` and `causal` data: a stream that all stores follow, and its newest snapshot.
 *
 * Redis may lose the end of the stream in a crash, or all of it where it keeps nothing on disk. Who follows notices, and sends again what
 * the stream lacks, so that nothing is lost which some store still has. Needs Redis 6.2.
 *
 * Cost: a publish is one round trip. Following takes a connection of its own and two round trips for up to 16 messages. The stream holds
 * what came since the last snapshot but one.
 *
 * @example
 * ```ts
 * import { redisRelay } from 'meldkit/engine/redis'
 *
 * const engine = redisRelay('redis://127.0.0.1:9')
 * const sent = await engine.publish('orders', Uint8Array.of(1), { deadlineMs: 100 })
 * sent.kind // => 'failed'
 * await engine.close()
 * ```
 */
export function redisRelay(address: RedisAddress): RelayEngine {
  return relayOver(address)
}

/**
 * Three or five Redis servers as one register for each key, for `strong` data.
 *
 * They know nothing of each other: a majority agrees on each change by CASPaxos, in scripts, and as many as are less than half may be gone. What was
 * acknowledged is in the memory of a majority, and lost with it. A server that was restarted may have forgotten what it promised, so it refuses
 * everything until {@link replaceRedis} lets it in under another name. Each key is a register of its own, so data that are
 * strong together in one `group` are fine, and transactions over several are refused. Once before the first use, {@link introduceRedis} gives the servers their names.
 *
 * Cost: a read is one round trip to all; a change two, or one if the same client changed the key last. Watching takes another connection to each.
 *
 * @throws InvariantError `argument` when there are fewer than three: one Redis is no strong engine, also with replicas and WAIT.
 *
 * @example
 * ```ts
 * import { redisStrong } from 'meldkit/engine/redis'
 *
 * const engine = redisStrong({ a: 'redis://127.0.0.1:9', b: 'redis://127.0.0.1:9', c: 'redis://127.0.0.1:9' })
 * const read = await engine.read(['stock'], { deadlineMs: 100 })
 * read.kind // => 'failed'
 * await engine.close()
 * redisStrong({ a: 'redis://127.0.0.1:9' }) // => throws InvariantError
 * ```
 *
 * @see Rystsov, "CASPaxos: Replicated State Machines without Logs" (2018).
 */
export function redisStrong(instances: RedisInstances): StrongEngine {
  return strongOver(instances)
}

/**
 * Gives new, empty servers the names under which {@link redisStrong} asks them. Done once, before any store uses them; to do it again does no harm
 * until then.
 *
 * @throws InvariantError `argument` when there are fewer than three, or one holds registers, has another name, or evicts keys.
 * @throws Error when one of them does not answer.
 */
export function introduceRedis(instances: RedisInstances): Promise<void> {
  return introduce(instances)
}

/**
 * Lets an empty server take the place of a member that is lost, or was restarted. Gives the members from now on.
 *
 * Stores may go on meanwhile. Those that know the members of before work on with the others, and can be restarted with the new ones at any time; but all
 * must be, before another member is replaced.
 *
 * Cost: a read and a write of every key.
 *
 * @throws InvariantError `argument` when the lost one is no member, the new name was one, or the new server is not empty.
 * @throws Error when the lost one does not answer and `isGone` is not said, or fewer than a majority of the others do.
 */
export function replaceRedis(replacement: RedisReplacement): Promise<RedisInstances> {
  return replaceMember(replacement)
}
