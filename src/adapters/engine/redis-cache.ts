/** The cache engine on Redis: expiring values, with notifications through Pub/Sub. */
import type { CacheEngine, EngineDeadline } from '../../store/engine-adapter'
import { noCluster, type RedisAddress, type RedisLink, redisLink } from './redis-link'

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
  let news: RedisNews | undefined
  // A cache has no errors and no status, so this mistake would otherwise look like misses forever.
  const unwatch = link.watch((_, reason) => {
    if (!reason?.endsWith(noCluster)) return
    unwatch()
    // biome-ignore lint/suspicious/noConsole: see above
    console.warn(reason)
  })

  async function get(key: string, deadline: EngineDeadline): Promise<Uint8Array | undefined> {
    const outcome = await link.read(['GET', nameOf(key)], deadline)
    return outcome.kind === 'ok' && outcome.value !== null ? new Uint8Array(outcome.value as Buffer) : undefined
  }

  return {
    capability: 'cache',
    label: `Redis ${link.label}`,
    valueBytesMax,
    get,
    async update(key, change, expireMs, { deadlineMs }) {
      const endMs = performance.now() + deadlineMs
      for (let leftMs = deadlineMs; leftMs > 0; leftMs = endMs - performance.now()) {
        const found = await link.read(['GET', nameOf(key)], { deadlineMs: leftMs })
        if (found.kind !== 'ok') return
        const before = found.value as Buffer | null
        const value = change(before === null ? undefined : new Uint8Array(before))
        if (value.length > valueBytesMax) return
        const known = before === null ? ['0', ''] : ['1', before]
        const given = [Buffer.from(value), Math.max(1, Math.ceil(expireMs)), channelOf(link, key)]
        const stored = await link.write(['EVAL', updateScript, 1, nameOf(key), ...known, ...given], {
          deadlineMs: endMs - performance.now(),
        })
        if (stored.kind !== 'ok' || stored.value === 1) return
      }
    },
    async listen(keys, changed) {
      if (link.isClosed()) return () => {}
      news ??= redisNews(connect(), get)
      return news.listen(keys, changed)
    },
    async close() {
      link.close()
      news?.close()
    },
  }
}

type Changed = (key: string, value: Uint8Array) => void

interface RedisNews {
  readonly listen: (keys: readonly string[], changed: Changed) => Promise<() => void>
  readonly close: () => void
}

/** The timeout of a subscription, and of a read after a reconnect. */
const deadline: EngineDeadline = { deadlineMs: 3000 }

/** Serves all listeners of an engine over one connection. */
function redisNews(link: RedisLink, get: (key: string, deadline: EngineDeadline) => Promise<Uint8Array | undefined>) {
  const listeners = new Map<string, Set<Changed>>()
  const tell = (key: string, value: Uint8Array) => {
    if (!link.isClosed()) for (const changed of [...(listeners.get(key) ?? [])]) changed(key, value)
  }
  const channel = (key: string) => channelOf(link, key)
  const subscribe = (keys: readonly string[]) =>
    keys.length === 0 ? undefined : link.read(['subscribe', ...keys.map(channel)], deadline)

  link.hear((name, message) => tell(name.toString().slice(channel('').length), new Uint8Array(message)))
  link.watch(async isConnected => {
    if (!isConnected) return
    const keys = [...listeners.keys()]
    await subscribe(keys)
    // Messages published during the outage are lost, so read the current values.
    for (const key of keys) {
      const value = await get(key, deadline)
      if (value !== undefined) tell(key, value)
    }
  })

  return {
    async listen(keys: readonly string[], changed: Changed) {
      const fresh = keys.filter(key => !listeners.has(key))
      for (const key of keys) listeners.set(key, new Set([...(listeners.get(key) ?? []), changed]))
      await subscribe(fresh)
      return () => {
        const gone = keys.filter(key => {
          const left = listeners.get(key)
          left?.delete(changed)
          return left?.size === 0 && listeners.delete(key)
        })
        if (gone.length > 0) void link.read(['unsubscribe', ...gone.map(channel)], deadline)
      }
    },
    close: link.close,
  }
}
