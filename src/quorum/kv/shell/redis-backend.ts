/** One Redis server or Redis Cluster as a backend of `quorumKv`, through the application's own client. */

import { isWellFormed } from '../../../clocks/replica-id'
import { invariant, kindOf } from '../../../core/base/error'
import { checkThat } from '../../systems/checks'
import type { KvBackend } from '../backend'
import { markerKey } from '../record'
import { choiceKey, prefixChoice } from './key-prefix'
import { getText, type RedisBackendClient, type RedisBackendCluster, scanPage, send } from './redis-driver'

/** Redis runs a script atomically. GET returns false for a missing key, which is expected if there is no ARGV[2]. */
const swapScript = `if redis.call('GET', KEYS[1]) ~= (ARGV[2] or false) then return 0 end
redis.call('SET', KEYS[1], ARGV[1])
return 1`

/**
 * Creates a `quorumKv` backend from an ioredis or node-redis client or cluster, which needs `appendfsync always`.
 *
 * @param options.prefix Put before every key, after the client's `keyPrefix`. Default: `'meldkit:kv:'`.
 *
 * @example
 * ```ts
 * import { quorumKv, type RedisBackendClient, redisBackend } from 'meldkit/quorum'
 *
 * const connect = (a: RedisBackendClient, b: RedisBackendClient, c: RedisBackendClient) =>
 *   quorumKv({ a: redisBackend(a), b: redisBackend(b), c: redisBackend(c) }, { read: 2, write: 2 })
 * ```
 *
 * @remarks
 * A whole Redis Cluster is one backend. Pass ioredis's `new Cluster(…)` without `scaleReads`, or node-redis's
 * `createCluster(…)`. A cluster cannot list its keys while slots are moving, and needs the permission for
 * `CLUSTER NODES` to list them.
 *
 * Once a node-redis client's `keyPrefix` is in use, the servers record that, and data without the prefix changes
 * nothing. An emptied server follows the other node-redis backends.
 *
 * @see docs/quorums.md#backends
 */
export function redisBackend(
  client: RedisBackendClient | RedisBackendCluster,
  options: { readonly prefix?: string } = {},
): KvBackend {
  const { prefix = 'meldkit:kv:' } = options
  invariant('call' in Object(client) || 'sendCommand' in Object(client), 'argument', () => {
    return `redisBackend: expected an ioredis or node-redis client, got ${kindOf(client)}.`
  })
  checkThat(typeof prefix === 'string' && isWellFormed(prefix), 'redisBackend: the prefix must be a string', prefix)
  const choice = prefixChoice(client, prefix)
  const baseOf = (): Promise<string> | string => choice?.base() ?? prefix
  return {
    ...(choice && { [choiceKey]: choice }),
    async get(key) {
      const base = await baseOf()
      const text = await getText(client, base + key)
      if (text !== undefined || key !== markerKey || choice === undefined) return text
      const renewed = await choice.renew()
      return renewed === base ? undefined : getText(client, renewed + key)
    },
    async compareAndSet(key, expected, next) {
      const stored = (await baseOf()) + key
      const texts = expected === undefined ? [next] : [next, expected]
      return Number(await send(client, stored, 'eval', swapScript, '1', stored, ...texts)) === 1
    },
    scanKeys: async (start, cursor) => scanPage(client, await baseOf(), start, cursor),
  }
}
