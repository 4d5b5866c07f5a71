/**
 * The relay engine on Redis: a stream, and a hash with its newest snapshot.
 *
 * Positions are entry ids. Saving a snapshot trims the stream up to the previous one, and records that position. So a
 * follower can detect a gap: the entry that it read last must still exist, or be the last one trimmed. This also
 * detects entries lost in a crash without a synced log, after which each store resends what the stream lacks.
 */

import { failed, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EnginePosition,
  RelayEngine,
  RelayInspector,
  RelayListener,
} from '../../runtime/engine-adapter'
import { isDemoted, type RedisAddress, type RedisLink, redisLink } from './redis-link'
import { addTo, mapOk, oversizedMessage, type Poller, poller, removeFrom, uncertain, valueIfOk } from './requests'

/** Wrong credentials, a wrong database number, or a kind of server that `redis-link.ts` rejects. */
const refusals = /NOAUTH|NOPERM|WRONGPASS|\bAUTH\b|Cannot select database|not supported|This is a (sentinel|replica)/

/** @param keyPrefix starts the key of each stream. */
function redisInspector(link: RedisLink, keyPrefix: string): RelayInspector {
  return {
    async check(deadline) {
      const outcome = await link.read(['EXISTS', keyPrefix], deadline)
      if (outcome.kind === 'ok') return ok(await warningsOf(link, deadline))
      return refusals.test(outcome.reason) ? outcome : uncertain(outcome.reason)
    },
    async streams(prefix, deadline) {
      // ioredis adds its own prefix to keys, but not to patterns.
      const start = link.prefix + keyPrefix
      const pattern = `${(start + prefix).replace(/[*?[\]\\]/g, '\\$&')}*`
      const names = new Set<string>()
      let cursor = '0'
      do {
        const page = await link.read(['SCAN', cursor, 'MATCH', pattern, 'COUNT', 1000], deadline)
        if (page.kind !== 'ok') return page
        const [next, keys] = page.value as readonly [Buffer, readonly Buffer[]]
        for (const key of keys) names.add(key.toString().slice(start.length))
        cursor = next.toString()
      } while (cursor !== '0')
      return ok([...names])
    },
    async end(stream, deadline) {
      const found = await link.read(['XREVRANGE', keyPrefix + stream, '+', '-', 'COUNT', 1], deadline)
      return mapOk(found, entries => (entries as readonly Buffer[][])[0]?.[0]?.toString())
    },
  }
}

/** Hosted services often forbid `CONFIG`, so `INFO` comes first. A setting that cannot be read causes no warning. */
async function warningsOf(link: RedisLink, deadline: EngineDeadline): Promise<readonly string[]> {
  const answers = await Promise.all(
    [['INFO'], ['CONFIG', 'GET', 'appendfsync']].map(command => link.read(command, deadline)),
  )
  const text = answers.map(valueIfOk).join()
  const warnings: string[] = []
  if (/aof_enabled:0|appendfsync,(everysec|no)/.test(text))
    warnings.push('A crash can lose acknowledged writes. Set appendonly yes and appendfsync always.')
  if (text.includes('maxmemory_policy:allkeys'))
    warnings.push('It deletes keys when its memory is full. Set maxmemory-policy noeviction.')
  return warnings
}

const messageBytesMax = 1024 * 1024

/** The messages per read, the time that a read blocks, the pause after a failure, and the pause between two polls. */
const batchMax = 16
const waitMs = 2000
const failureMs = 50
const pollMs = 500
/** The time allowed beyond `waitMs` before the connection counts as dead. */
const answerMs = 3000

const order = `
  local function isBelow(a, b)
    local am, as = a:match('(%d+)-(%d+)')
    local bm, bs = b:match('(%d+)-(%d+)')
    if am ~= bm then return tonumber(am) < tonumber(bm) end
    return tonumber(as) < tonumber(bs)
  end
`

/** Returns 1 if nothing is missing after a position. The empty position is the start. KEYS: stream, snapshot. */
const wholeScript = `
  local dropped = redis.call('HGET', KEYS[2], 'dropped')
  if ARGV[1] == '' then return dropped and 0 or 1 end
  if ARGV[1] == dropped then return 1 end
  return #redis.call('XRANGE', KEYS[1], ARGV[1], ARGV[1])
`

/** Saves a snapshot if it is newer, and trims the stream up to the previous one. ARGV: position, bytes. */
const saveScript = `${order}
  local before = redis.call('HGET', KEYS[2], 'upTo')
  if before and not isBelow(before, ARGV[1]) then return 1 end
  if #redis.call('XRANGE', KEYS[1], ARGV[1], ARGV[1]) == 0 then return 0 end
  redis.call('HSET', KEYS[2], 'upTo', ARGV[1], 'bytes', ARGV[2])
  if before then
    redis.call('HSET', KEYS[2], 'dropped', before)
    local ms, seq = before:match('(%d+)-(%d+)')
    redis.call('XTRIM', KEYS[1], 'MINID', string.format('%s-%d', ms, seq + 1))
  end
  return 1
`

const streamPrefix = 'meldkit:stream:'
const keysOf = (stream: string) => [streamPrefix + stream, `meldkit:snapshot:${stream}`] as const

/**
 * Opens at most four connections, however many streams are followed: one for messages, one for snapshots, one on which
 * the first stream waits, and one that all other followers poll over.
 */
export function relayOver(address: RedisAddress): RelayEngine {
  const link = redisLink(address)
  const [snapshots, waiting, polling] = [0, 1, 2].map(() => sharedLink(address)) as [Shared, Shared, Shared]
  const followers = new Map<string, Set<Poller>>()
  /**
   * Only the first stream gets a blocking read. That is a store's only stream, or the stream on which room servers
   * notify each other. They follow a room's stream only to read their own writes back.
   */
  let first: string | undefined

  /** Messages would wait behind a snapshot, time out, and break their connection. */
  async function onSnapshotLink<T>(work: (link: RedisLink) => Promise<T>): Promise<T> {
    return link.isClosed() ? work(link) : work(snapshots.take()).finally(snapshots.release)
  }

  return {
    capability: 'relay',
    label: `Redis ${link.label}`,
    messageBytesMax,
    async publish(stream, message, deadline) {
      const oversized = oversizedMessage(message, messageBytesMax)
      if (oversized) return oversized
      const added = await link.write(['XADD', keysOf(stream)[0], '*', 'm', Buffer.from(message)], deadline)
      // A follower that polls reads this engine's own message at once.
      for (const follower of followers.get(stream) ?? []) follower.wake()
      if (added.kind === 'ok') return ok(String(added.value))
      // Followers only read, so they may not notice that their server was demoted.
      if (isDemoted(added.reason)) for (const other of [snapshots, waiting, polling]) other.current()?.renew()
      return added
    },
    async follow(stream, after, listener) {
      if (link.isClosed()) return () => {}
      first ??= stream
      const shared = stream === first && waiting.current() === undefined ? waiting : polling
      const follower: Poller = follow(shared.take(), shared === waiting, stream, after ?? '', listener, () => {
        removeFrom(followers, stream, follower)
        shared.release()
      })
      addTo(followers, stream, follower)
      return follower.end
    },
    async saveSnapshot(stream, { bytes, upTo }, deadline) {
      const command = ['EVAL', saveScript, 2, ...keysOf(stream), upTo, Buffer.from(bytes)]
      const saved = await onSnapshotLink(own => own.write(command, deadline))
      if (saved.kind !== 'ok') return saved
      return saved.value === 1 ? ok(undefined) : failed('Redis has lost the stream of this snapshot.')
    },
    async loadSnapshot(stream, deadline) {
      const loaded = await onSnapshotLink(own => own.read(['HMGET', keysOf(stream)[1], 'upTo', 'bytes'], deadline))
      return mapOk(loaded, reply => {
        const [upTo, bytes] = reply as readonly (Buffer | null)[]
        return upTo ? { upTo: upTo.toString(), bytes: new Uint8Array(bytes as Buffer) } : undefined
      })
    },
    inspector: redisInspector(link, streamPrefix),
    async close() {
      link.close()
      snapshots.current()?.close()
      for (const all of [...followers.values()]) for (const follower of [...all]) follower.end()
    },
  }
}

/** A connection that is open while it has users. */
interface Shared {
  readonly take: () => RedisLink
  readonly release: () => void
  readonly current: () => RedisLink | undefined
}

function sharedLink(address: RedisAddress): Shared {
  let link: RedisLink | undefined
  let users = 0
  return {
    take() {
      users++
      link ??= redisLink(address)
      return link
    },
    release() {
      if (--users > 0) return
      link?.close()
      link = undefined
    },
    current: () => link,
  }
}

/**
 * Delivers the messages in order. With `isBlocking` it waits for them in Redis, which needs a connection of its own.
 */
function follow(
  link: RedisLink,
  isBlocking: boolean,
  stream: string,
  after: EnginePosition,
  listener: RelayListener,
  ended: () => void,
): Poller {
  const keys = keysOf(stream)
  const unwatch = link.watch(listener.connected)
  let last = after
  /** Drops to 1 after a failure, because a full batch of large messages may never arrive in time on a slow link. */
  let batch = batchMax

  /** Delivers batches until the follower has to wait, and resolves to the delay before the next read. */
  async function deliver(): Promise<number> {
    while (!reading.isOver()) {
      const count = batch
      const block = isBlocking ? ['BLOCK', waitMs] : []
      const command = ['XREAD', 'COUNT', batch, ...block, 'STREAMS', keys[0], last === '' ? '0-0' : last]
      const deadline = { deadlineMs: waitMs + answerMs }
      // Redis runs the check after it has answered the read, so the check covers all that was dropped before.
      const [found, isWhole] = await Promise.all([
        link.read(command, deadline),
        link.read(['EVAL', wholeScript, 2, ...keys, last], deadline),
      ])
      batch = found.kind === 'ok' ? Math.min(batch + 1, batchMax) : 1
      if (reading.isOver()) break
      if (found.kind !== 'ok' || isWhole.kind !== 'ok') {
        if (!isBlocking) break
        link.renew()
        return failureMs
      }
      if (isWhole.value !== 1) {
        reading.end()
        listener.gap()
        break
      }
      const entries = (found.value as ReadReply)?.[0]?.[1] ?? []
      for (const [id, [, bytes]] of entries) {
        last = id.toString()
        if (!reading.isOver()) await listener.message(new Uint8Array(bytes), last)
      }
      if (!isBlocking && entries.length < count) break
    }
    return pollMs
  }

  const reading = poller(deliver, () => {
    unwatch()
    ended()
  })
  reading.wake()
  return reading
}

/** XREAD replies with a list of streams, or with null if there are no entries. */
type ReadReply = readonly (readonly [stream: Buffer, entries: readonly Entry[]])[] | null

type Entry = readonly [id: Buffer, fields: readonly [name: Buffer, bytes: Buffer]]
