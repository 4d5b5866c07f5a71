/** One Redis server or Redis Cluster as a backend of `quorumKv` and `buckets`, through the application's own client. */

import { isWellFormed } from '../../../clocks/replica-id'
import { invariant, kindOf } from '../../../core/base/error'
import { checkThat } from '../../systems/checks'
import type { BucketBackend, BuiltInBackend } from '../backend'
import { generationKey, markerKey } from '../record'
import { choiceKey, prefixChoice } from './key-prefix'
import { getText, isCluster, type RedisBackendClient, type RedisBackendCluster, scanPage, send } from './redis-driver'

/** Redis runs a script atomically. GET returns false for a missing key, which is expected if there is no ARGV[2]. */
const swapScript = `if redis.call('GET', KEYS[1]) ~= (ARGV[2] or false) then return 0 end
redis.call('SET', KEYS[1], ARGV[1])
return 1`

/**
 * Computes the server's generation. The replication id changes with each restart and promotion, but not with a flush.
 *
 * A flush removes the marker in KEYS[2]. A full server cannot store a new one, and gets a new generation each time.
 * In a cluster, a script can only use keys of one slot, so the node's count of flushes replaces the marker.
 */
const generationScript = `local mark
if KEYS[2] then
  mark = redis.call('GET', KEYS[2])
  if not mark then mark = table.concat(redis.call('TIME'), '.') redis.pcall('SET', KEYS[2], mark) end
else
  local stats = redis.call('INFO', 'commandstats')
  mark = (stats:match('_flushall:calls=%d+') or '') .. (stats:match('_flushdb:calls=%d+') or '')
end
local generation = redis.call('INFO', 'replication'):match('master_replid:(%x+)') .. mark
`
/** The SET changes nothing, because its condition is false. A full or read-only server still refuses it. */
const inspectScript = `${generationScript}local time, text = redis.call('TIME'), redis.call('GET', KEYS[1])
local refusal = redis.pcall('SET', KEYS[1], '', text and 'NX' or 'XX') and 'refused' or ''
return {generation, time[1], time[2], text or '', KEYS[3] and redis.call('GET', KEYS[3]) or '', refusal}`
/** An empty argument stands for a missing key. */
const replaceScript = `${generationScript}
if generation ~= ARGV[3] or (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
if ARGV[2] == '' then redis.call('DEL', KEYS[1]) else redis.call('SET', KEYS[1], ARGV[2]) end
return 1`

/**
 * Creates a backend for `quorumKv` or `buckets` from an ioredis or node-redis client or cluster.
 *
 * `quorumKv` and strong buckets need `appendfsync always`.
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
export function redisBackend<Backend extends BuiltInBackend = BuiltInBackend>(
  client: RedisBackendClient | RedisBackendCluster,
  options: { readonly prefix?: string } = {},
): Backend {
  const { prefix = 'meldkit:kv:' } = options
  invariant('call' in Object(client) || 'sendCommand' in Object(client), 'argument', () => {
    return `redisBackend: expected an ioredis or node-redis client, got ${kindOf(client)}.`
  })
  checkThat(typeof prefix === 'string' && isWellFormed(prefix), 'redisBackend: the prefix must be a string', prefix)
  const choice = prefixChoice(client, prefix)
  const baseOf = (): Promise<string> | string => choice?.base() ?? prefix
  const isSharded = isCluster(client)

  /** Runs a script that starts with `generationScript`. */
  function evalWithGeneration(
    script: string,
    base: string,
    keys: readonly string[],
    ...args: string[]
  ): Promise<unknown> {
    const [key = '', ...others] = keys.map(each => base + each)
    const all = isSharded ? [key] : [key, base + generationKey, ...others]
    return send(client, key, 'eval', script, `${all.length}`, ...all, ...args)
  }

  const backend: BucketBackend = {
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
    async inspect(key, other) {
      const base = await baseOf()
      const [reply, apart] = await Promise.all([
        evalWithGeneration(inspectScript, base, other === undefined ? [key] : [key, other]),
        isSharded && other !== undefined ? getText(client, base + other) : undefined,
      ])
      const [generation = '', seconds, micros, text, beside, refusal] = (reply as readonly unknown[]).map(String)
      const now = Number(seconds) * 1000 + Math.floor(Number(micros) / 1000)
      return { text: text || undefined, other: beside || apart, generation, now, ...(refusal && { isReadOnly: true }) }
    },
    replace: async (key, expected, next, generation) =>
      Number(await evalWithGeneration(replaceScript, await baseOf(), [key], expected ?? '', next ?? '', generation)) ===
      1,
  }
  return backend as BuiltInBackend as Backend
}
