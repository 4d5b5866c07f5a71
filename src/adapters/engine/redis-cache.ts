/** The cache engine on Redis: expiring values, with notifications through Pub/Sub. */
import type { CacheEngine, EngineDeadline } from '../../runtime/engine-adapter'
import { noCluster, type RedisAddress, type RedisLink, redisLink } from './redis-link'
import { addTo, backgroundDeadline, callAll, removeFrom, timeLeft, valueIfOk } from './requests'

const valueBytesMax = 1024 * 1024

/**
 * Stores and publishes a value if the key is unchanged. ARGV: 1 if it existed, old value, new value, expiry in ms,
 * channel.
 */
const updateScript = `
  local before = redis.call('GET', KEYS[1])
  if ARGV[1] == '1' and before ~= ARGV[2] or ARGV[1] == '0' and before then return 0 end
  redis.call('SET', KEYS[1], ARGV[3], 'PX', ARGV[4])
  redis.call('PUBLISH', ARGV[5], ARGV[3])
  return 1
`

const nameOf = (key: string): string => `meldkit:cache:${key}`

/**
 * All databases of a server share their channels, so the name includes the database number. In database 0 it equals the
 * key.
 */
const channelOf = ({ prefix, db }: RedisLink, key: string): string =>
  `${prefix}meldkit:cache${db === 0 ? '' : `@${db}`}:${key}`

/** Opens one connection, and a second one for the first listener. */
export function cacheOver(address: RedisAddress): CacheEngine {
  const connect = () => redisLink(address, { acceptsReplica: true })
  const link = connect()
  const listeners = new Map<string, Set<(key: string, value: Uint8Array) => void>>()
  /** The connection that all listeners share. */
  let subscriber: RedisLink | undefined
  // A cache has no errors and no status, so this mistake would otherwise look like misses forever.
  const unwatch = link.watch((_, reason) => {
    if (!reason?.endsWith(noCluster)) return
    unwatch()
    // biome-ignore lint/suspicious/noConsole: see above
    console.warn(reason)
  })

  async function get(key: string, deadline: EngineDeadline): Promise<Uint8Array | undefined> {
    return bytesIn(valueIfOk(await link.read(['GET', nameOf(key)], deadline)))
  }

  const send = (command: 'subscribe' | 'unsubscribe', keys: readonly string[]) =>
    keys.length > 0 && subscriber?.read([command, ...keys.map(key => channelOf(link, key))], backgroundDeadline)

  function notify(key: string, value: Uint8Array | undefined): void {
    if (value && !link.isClosed()) callAll(listeners.get(key), key, value)
  }

  function connectSubscriber(): void {
    subscriber = connect()
    subscriber.listen((channel, message) =>
      notify(channel.toString().slice(channelOf(link, '').length), bytesIn(message)),
    )
    subscriber.watch(async isConnected => {
      if (!isConnected) return
      const keys = [...listeners.keys()]
      await send('subscribe', keys)
      // Messages published during the outage are lost, so read the current values.
      for (const key of keys) notify(key, await get(key, backgroundDeadline))
    })
  }

  return {
    capability: 'cache',
    label: `Redis ${link.label}`,
    valueBytesMax,
    get,
    async update(key, change, expireMs, deadline) {
      for (const left = timeLeft(deadline); left().deadlineMs > 0; ) {
        const found = await link.read(['GET', nameOf(key)], left())
        if (found.kind !== 'ok') return
        const before = found.value as Buffer | null
        const value = change(bytesIn(before))
        if (value.length > valueBytesMax) return
        const known = before === null ? ['0', ''] : ['1', before]
        const given = [Buffer.from(value), Math.max(1, Math.ceil(expireMs)), channelOf(link, key)]
        const stored = await link.write(['EVAL', updateScript, 1, nameOf(key), ...known, ...given], left())
        if (stored.kind !== 'ok' || stored.value === 1) return
      }
    },
    async listen(keys, changed) {
      if (link.isClosed()) return () => {}
      if (!subscriber) connectSubscriber()
      const added = keys.filter(key => !listeners.has(key))
      for (const key of keys) addTo(listeners, key, changed)
      await send('subscribe', added)
      return () => {
        const unused = keys.filter(key => removeFrom(listeners, key, changed))
        void send('unsubscribe', unused)
      }
    },
    async close() {
      link.close()
      subscriber?.close()
    },
  }
}

const bytesIn = (reply: unknown): Uint8Array | undefined => (reply ? new Uint8Array(reply as Buffer) : undefined)
