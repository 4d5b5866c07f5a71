/** One Redis server as a backend of `quorumKv`, through the application's own client. */

import { isWellFormed } from '../../../clocks/replica-id'
import { invariant, kindOf } from '../../../core/base/error'
import { checkThat } from '../../systems/checks'
import type { KvBackend } from '../backend'

/** The part of an ioredis or node-redis client that `redisBackend` uses. */
export type RedisBackendClient =
  | { call(command: string, ...args: string[]): Promise<unknown> }
  | { sendCommand(args: string[]): Promise<unknown> }

/** Redis runs a script atomically. GET returns false for a missing key, which is expected if there is no ARGV[2]. */
const swapScript = `if redis.call('GET', KEYS[1]) ~= (ARGV[2] or false) then return 0 end
redis.call('SET', KEYS[1], ARGV[1])
return 1`

/**
 * Creates a `quorumKv` backend from an ioredis or node-redis client, whose server needs `appendfsync always`.
 *
 * @param options.prefix Put before every key. Default: `'meldkit:kv:'`.
 *
 * @example
 * ```ts
 * import { quorumKv, type RedisBackendClient, redisBackend } from 'meldkit/quorum'
 *
 * const connect = (a: RedisBackendClient, b: RedisBackendClient, c: RedisBackendClient) =>
 *   quorumKv({ a: redisBackend(a), b: redisBackend(b), c: redisBackend(c) }, { read: 2, write: 2 })
 * ```
 *
 * @see docs/quorums.md#backends
 */
export function redisBackend(client: RedisBackendClient, options: { readonly prefix?: string } = {}): KvBackend {
  const { prefix = 'meldkit:kv:' } = options
  invariant('call' in Object(client) || 'sendCommand' in Object(client), 'argument', () => {
    return `redisBackend: expected an ioredis or node-redis client, got ${kindOf(client)}.`
  })
  checkThat(typeof prefix === 'string' && isWellFormed(prefix), 'redisBackend: the prefix must be a string', prefix)
  // ioredis also has a `sendCommand`, with other arguments. Raw commands bypass the client-side cache of node-redis.
  const send = (command: string, ...args: string[]): Promise<unknown> =>
    'call' in client ? client.call(command, ...args) : client.sendCommand([command, ...args])
  return {
    async get(key) {
      const reply = await send('get', prefix + key)
      return reply === null ? undefined : String(reply)
    },
    async compareAndSet(key, expected, next) {
      const texts = expected === undefined ? [next] : [next, expected]
      return Number(await send('eval', swapScript, '1', prefix + key, ...texts)) === 1
    },
  }
}
