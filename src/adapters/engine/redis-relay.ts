/**
 * The relay engine on Redis: a stream, and a hash with its newest snapshot.
 *
 * Positions are entry ids. Saving a snapshot trims the stream up to the previous one, and records that position. So a
 * follower can detect a gap: the entry that it read last must still exist, or be the last one trimmed. This also
 * detects entries lost in a crash without a synced log, after which each store resends what the stream lacks.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EnginePosition, RelayEngine, RelayListener } from '../../store/engine-adapter'
import { again } from './polling'
import { redisInspector } from './redis-inspector'
import { isDemoted, type RedisAddress, type RedisLink, type RedisReply, redisLink } from './redis-link'

const messageBytesMax = 1024 * 1024

/** The messages per read, the time that a read blocks, the pause after a failure, and the pause between two polls. */
const [batchMax, waitMs, failureMs, pollMs] = [16, 2000, 50, 500]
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
  const followers = new Map<string, Set<Follower>>()
  /**
   * A store follows one stream. A room server follows its notices first, and a room only to read its own writes back.
   */
  let first: string | undefined

  /** Messages would wait behind a snapshot, time out, and break their connection. */
  async function apart<T>(work: (link: RedisLink) => Promise<T>): Promise<T> {
    return link.isClosed() ? work(link) : work(snapshots.take()).finally(snapshots.release)
  }

  return {
    capability: 'relay',
    label: `Redis ${link.label}`,
    messageBytesMax,
    async publish(stream, message, deadline) {
      if (message.length > messageBytesMax)
        return failed(`A message has at most ${messageBytesMax} bytes, got ${message.length}.`)
      const added = await link.write(['XADD', keysOf(stream)[0], '*', 'm', Buffer.from(message)], deadline)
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
      const all = followers.get(stream) ?? new Set()
      const follower = follow(shared.take(), shared === waiting, stream, after ?? '', listener, () => {
        all.delete(follower)
        if (all.size === 0) followers.delete(stream)
        shared.release()
      })
      followers.set(stream, all.add(follower))
      return follower.end
    },
    async saveSnapshot(stream, { bytes, upTo }, deadline) {
      const command = ['EVAL', saveScript, 2, ...keysOf(stream), upTo, Buffer.from(bytes)]
      const saved = await apart(own => own.write(command, deadline))
      if (saved.kind !== 'ok') return saved
      return saved.value === 1 ? ok(undefined) : failed('Redis has lost the stream of this snapshot.')
    },
    async loadSnapshot(stream, deadline) {
      const loaded = await apart(own => own.read(['HMGET', keysOf(stream)[1], 'upTo', 'bytes'], deadline))
      if (loaded.kind !== 'ok') return loaded
      const [upTo, bytes] = loaded.value as readonly (Buffer | null)[]
      return ok(upTo ? { upTo: upTo.toString(), bytes: new Uint8Array(bytes as Buffer) } : undefined)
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

interface Follower {
  /** Reports a message of this engine, so that a follower that polls reads it at once. */
  readonly wake: () => void
  readonly end: () => void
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
): Follower {
  const keys = keysOf(stream)
  const unwatch = link.watch(listener.connected)
  let last = after
  /** Drops to 1 after a failure, because a full batch of large messages may never arrive in time on a slow link. */
  let batch = batchMax

  function end(): void {
    if (reading.isOver()) return
    reading.end()
    unwatch()
    ended()
  }

  /** Returns the next messages, perhaps none; undefined if Redis did not answer. */
  async function next(): Promise<readonly Message[] | 'gap' | undefined> {
    const block = isBlocking ? ['BLOCK', waitMs] : []
    const command = ['XREAD', 'COUNT', batch, ...block, 'STREAMS', keys[0], last === '' ? '0-0' : last]
    const deadline = { deadlineMs: waitMs + answerMs }
    // Redis runs the check after it has answered the read, so the check covers all that was dropped before.
    const [found, isWhole] = await Promise.all([
      link.read(command, deadline),
      link.read(['EVAL', wholeScript, 2, ...keys, last], deadline),
    ])
    batch = found.kind === 'ok' ? Math.min(batch + 1, batchMax) : 1
    if (found.kind !== 'ok' || isWhole.kind !== 'ok') return undefined
    return isWhole.value === 1 ? messagesOf(found.value) : 'gap'
  }

  const reading = again(async () => {
    for (;;) {
      const count = batch
      const messages = await next()
      if (reading.isOver()) return 0
      if (messages === 'gap') {
        end()
        listener.gap()
        return 0
      }
      if (messages === undefined) {
        if (isBlocking) link.renew()
        return isBlocking ? failureMs : pollMs
      }
      for (const { bytes, position } of messages) {
        await listener.message(bytes, position)
        if (reading.isOver()) return 0
        last = position
      }
      if (!isBlocking && messages.length < count) return pollMs
    }
  })
  reading.wake()
  return { wake: reading.wake, end }
}

interface Message {
  readonly bytes: Uint8Array
  readonly position: EnginePosition
}

/** Redis answers with a list of streams, each with its entries, each an id and its fields. */
function messagesOf(reply: RedisReply): readonly Message[] {
  const [stream] = (reply ?? []) as readonly (readonly [name: Buffer, entries: readonly Entry[]])[]
  return (stream?.[1] ?? []).map(([id, [, bytes]]) => ({ bytes: new Uint8Array(bytes), position: id.toString() }))
}

type Entry = readonly [id: Buffer, fields: readonly [name: Buffer, bytes: Buffer]]
