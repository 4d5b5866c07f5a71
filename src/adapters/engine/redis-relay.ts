/**
 * Eventual and causal data in a stream of Redis, beside which the newest snapshot is kept.
 *
 * Positions are the ids of entries. Only what the snapshot before the newest one has is dropped, and up to where is remembered. So
 * whoever reads on can be told whether anything is missing: the entry that it read last must be there, or the last one dropped. If it
 * is neither, Redis has lost part of the stream, as after a crash without a synced log; that is a gap as well, after which each store
 * sends again what the stream lacks.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EnginePosition, RelayEngine, RelayListener } from '../../store/engine-adapter'
import { isDemoted, type RedisAddress, type RedisLink, type RedisReply, redisLink } from './redis-link'

const messageBytesMax = 1024 * 1024

/** How many messages are read at once, how long it is waited for the next, and how long after a failure. */
const [batchMax, waitMs, failureMs] = [16, 2000, 50]
/** How much longer than it waits an answer may take; then the connection is taken for dead. */
const answerMs = 3000

const order = `
  local function isBelow(a, b)
    local am, as = a:match('(%d+)-(%d+)')
    local bm, bs = b:match('(%d+)-(%d+)')
    if am ~= bm then return tonumber(am) < tonumber(bm) end
    return tonumber(as) < tonumber(bs)
  end
`

/** Whether nothing is missing after a position; the empty one is the beginning. KEYS: stream, snapshot. */
const wholeScript = `
  local dropped = redis.call('HGET', KEYS[2], 'dropped')
  if ARGV[1] == '' then return dropped and 0 or 1 end
  if ARGV[1] == dropped then return 1 end
  return #redis.call('XRANGE', KEYS[1], ARGV[1], ARGV[1])
`

/** Keeps a snapshot if it is newer, and drops what the one before has. ARGV: up to where, and the bytes. */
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

const keysOf = (stream: string) => [`meldkit:stream:${stream}`, `meldkit:snapshot:${stream}`] as const

/** Connects, and again for each who follows: they wait in Redis. */
export function relayOver(address: RedisAddress): RelayEngine {
  const link = redisLink(address)
  /** The connections of followers and snapshots, each with the function that closes it. */
  const others = new Map<RedisLink, () => void>()

  /** A snapshot gets its own connection. Otherwise messages would wait behind it, time out, and break the connection. */
  async function apart<T>(work: (link: RedisLink) => Promise<T>): Promise<T> {
    if (link.isClosed()) return work(link)
    const own = redisLink(address)
    others.set(own, own.close)
    const outcome = await work(own)
    others.delete(own)
    own.close()
    return outcome
  }

  return {
    capability: 'relay',
    label: `Redis ${link.label}`,
    messageBytesMax,
    async publish(stream, message, deadline) {
      if (message.length > messageBytesMax)
        return failed(`A message has at most ${messageBytesMax} bytes, got ${message.length}.`)
      const added = await link.write(['XADD', keysOf(stream)[0], '*', 'm', Buffer.from(message)], deadline)
      if (added.kind === 'ok') return ok(String(added.value))
      // Followers only read, so they may not notice that their server was demoted.
      if (isDemoted(added.reason)) for (const other of others.keys()) other.renew()
      return added
    },
    async follow(stream, after, listener) {
      if (link.isClosed()) return () => {}
      const own = redisLink(address)
      const end = follow(own, stream, after ?? '', listener)
      others.set(own, end)
      return () => {
        others.delete(own)
        end()
      }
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
    async close() {
      link.close()
      for (const end of others.values()) end()
    },
  }
}

/** Gives one message after the other; closes its connection in the end. */
function follow(link: RedisLink, stream: string, after: EnginePosition, listener: RelayListener): () => void {
  const keys = keysOf(stream)
  const unwatch = link.watch(listener.connected)
  const end = () => {
    unwatch()
    link.close()
  }

  /** Drops to 1 after a failure, because a full batch of large messages may never arrive in time on a slow link. */
  let batch = batchMax

  /** The messages after a position, perhaps none; undefined when Redis did not answer. */
  async function next(last: EnginePosition): Promise<readonly Message[] | 'gap' | undefined> {
    const command = ['XREAD', 'COUNT', batch, 'BLOCK', waitMs, 'STREAMS', keys[0], last === '' ? '0-0' : last]
    const deadline = { deadlineMs: waitMs + answerMs }
    // Redis carries out the second when it has answered the first: what was dropped before is missing in what was found.
    const [found, isWhole] = await Promise.all([
      link.read(command, deadline),
      link.read(['EVAL', wholeScript, 2, ...keys, last], deadline),
    ])
    batch = found.kind === 'ok' ? Math.min(batch + 1, batchMax) : 1
    if (found.kind !== 'ok' || isWhole.kind !== 'ok') return undefined
    return isWhole.value === 1 ? messagesOf(found.value) : 'gap'
  }

  async function give(): Promise<void> {
    let last = after
    while (!link.isClosed()) {
      const messages = await next(last)
      if (link.isClosed()) return
      if (messages === 'gap') {
        end()
        listener.gap()
        return
      }
      if (messages === undefined) {
        link.renew()
        await link.pause(failureMs)
      }
      for (const { bytes, position } of messages ?? []) {
        await listener.message(bytes, position)
        if (link.isClosed()) return
        last = position
      }
    }
  }

  void give()
  return end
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
