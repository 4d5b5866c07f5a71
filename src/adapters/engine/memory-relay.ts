/** The in-memory relay engine: message streams with snapshots. */
import { failed } from '../../core/base/outcome'
import type { RelayEngine, RelayListener, RelaySnapshot } from '../../store/engine-adapter'
import { type Net, wayOver } from './memory-connection'

/** One stream. Positions are numbers from 1. */
interface Stream {
  /** Counts the simulated data losses. Positions from before a loss are invalid. */
  era: number
  messages: readonly Uint8Array[]
  /** How many messages were dropped from the beginning. */
  dropped: number
  snapshot: RelaySnapshot | undefined
  readonly followers: Set<() => void>
}

/** The streams that all relay clients share, by name. */
export type RelayServer = Map<string, Stream>

const messageBytesMax = 1024 * 1024

export function relayClient(server: RelayServer, net: Net, label: string): RelayEngine {
  const way = wayOver(net)
  const ends = new Set<() => void>()
  return {
    capability: 'relay',
    label,
    messageBytesMax,
    async publish(stream, message, deadline) {
      if (message.length > messageBytesMax)
        return failed(`A message has at most ${messageBytesMax} bytes, got ${message.length}.`)
      const sent = message.slice()
      return way.write(() => append(streamOf(server, stream), sent), deadline)
    },
    async follow(stream, after, listener) {
      const end = follow(streamOf(server, stream), net, Number(after ?? 0), listener)
      ends.add(end)
      return () => {
        ends.delete(end)
        end()
      }
    },
    async saveSnapshot(stream, { bytes, upTo }, deadline) {
      const sent = { bytes: bytes.slice(), upTo }
      return way.write(() => save(streamOf(server, stream), sent), deadline)
    },
    loadSnapshot(stream, deadline) {
      const load = () => {
        const { snapshot } = streamOf(server, stream)
        return snapshot && { bytes: snapshot.bytes.slice(), upTo: snapshot.upTo }
      }
      return way.read(load, deadline)
    },
    inspector: {
      async check(deadline) {
        const outcome = await way.read(() => [], deadline)
        return outcome.kind === 'ok' ? outcome : { kind: 'unknown', reason: outcome.reason }
      },
      streams: (prefix, deadline) =>
        way.read(() => [...server.keys()].filter(name => name.startsWith(prefix) && endOf(server, name)), deadline),
      end: (stream, deadline) => way.read(() => endOf(server, stream), deadline),
    },
    async close() {
      way.close()
      for (const end of ends) end()
    },
  }
}

function streamOf(server: RelayServer, name: string): Stream {
  const known = server.get(name)
  if (known !== undefined) return known
  const stream: Stream = { era: 0, messages: [], dropped: 0, snapshot: undefined, followers: new Set() }
  server.set(name, stream)
  return stream
}

function endOf(server: RelayServer, name: string): string | undefined {
  const { dropped = 0, messages = [] } = server.get(name) ?? {}
  return messages.length === 0 ? undefined : `${dropped + messages.length}`
}

function append(stream: Stream, message: Uint8Array): string {
  stream.messages = [...stream.messages, message]
  for (const told of [...stream.followers]) told()
  return `${stream.dropped + stream.messages.length}`
}

/** Keeps the messages since the previous snapshot, because a follower may still be reading them. */
function save(stream: Stream, snapshot: RelaySnapshot): void {
  const before = Number(stream.snapshot?.upTo ?? 0)
  if (Number(snapshot.upTo) <= before) return
  stream.snapshot = snapshot
  stream.messages = stream.messages.slice(Math.max(0, before - stream.dropped))
  stream.dropped = Math.max(stream.dropped, before)
}

/** Deletes the messages and the snapshot of a stream. */
export function loseStream(stream: Stream): void {
  stream.era++
  stream.messages = []
  stream.dropped = 0
  stream.snapshot = undefined
  for (const told of [...stream.followers]) told()
}

/** Delivers messages one at a time while the network is up. Returns an unsubscribe function. */
function follow(stream: Stream, net: Net, after: number, listener: RelayListener): () => void {
  let last = after
  const { era } = stream
  let isOver = false
  let isGiving = false
  let isConnected: boolean | undefined

  async function give(): Promise<void> {
    if (isGiving) return
    isGiving = true
    const isLost = () => {
      return last < stream.dropped || last > stream.dropped + stream.messages.length || era !== stream.era
    }
    while (!isOver && net.state === 'whole' && (isLost() || last < stream.dropped + stream.messages.length)) {
      if (isLost()) {
        end()
        listener.gap()
        break
      }
      const message = stream.messages[last - stream.dropped] as Uint8Array
      last++
      await listener.message(message.slice(), `${last}`)
    }
    isGiving = false
  }

  const later = () =>
    void setTimeout(() => {
      if (isOver) return
      const isWhole = net.state === 'whole'
      if (isWhole !== isConnected) {
        isConnected = isWhole
        listener.connected(isWhole, isWhole ? undefined : 'The engine cannot be reached.')
      }
      void give()
    }, net.delayMs / 2)

  function end(): void {
    isOver = true
    stream.followers.delete(later)
    net.changed.delete(later)
  }

  stream.followers.add(later)
  net.changed.add(later)
  later()
  return end
}
