/** The in-memory relay engine: message streams with snapshots. */
import { failed, ok } from '../../core/base/outcome'
import type { RelayEngine, RelaySnapshot } from '../../store/engine-adapter'
import { type Net, unreachableReason, wayOver } from './memory-connection'
import { callAll, connectionReporter, getOrAdd, oversizedMessage, uncertain } from './requests'

/** One stream. Positions are numbers from 1. */
interface Stream {
  readonly messages: Uint8Array[]
  /** How many messages were dropped from the beginning. */
  dropped: number
  snapshot?: RelaySnapshot
  readonly followers: Set<() => void>
}

/** The streams that all relay clients share, by name. */
export type RelayServer = Map<string, Stream>

const messageBytesMax = 1024 * 1024

export function relayClient(server: RelayServer, net: Net): RelayEngine {
  const { read, write, subscribe, close } = wayOver(net)
  const streamOf = (name: string): Stream =>
    getOrAdd(server, name, () => ({ messages: [], dropped: 0, followers: new Set() }))

  function endOf(name: string): string | undefined {
    const stream = server.get(name)
    return stream?.messages.length ? `${lengthOf(stream)}` : undefined
  }

  return {
    capability: 'relay',
    label: 'memory',
    messageBytesMax,
    async publish(name, message, deadline) {
      const sent = message.slice()
      return oversizedMessage(sent, messageBytesMax) ?? write(() => append(streamOf(name), sent), deadline)
    },
    async follow(name, after, listener) {
      const stream = streamOf(name)
      const report = connectionReporter(listener)
      let last = Number(after ?? 0)
      let isDelivering = false
      const { wake, isUp, end } = subscribe([stream.followers, net.changed], async () => {
        report(isUp() ? ok(last) : failed(unreachableReason))
        if (isDelivering) return
        isDelivering = true
        while (isUp()) {
          const isLost = server.get(name) !== stream
          if (!isLost && last === lengthOf(stream)) break
          const message = stream.messages[last - stream.dropped]
          if (isLost || !message) {
            end()
            listener.gap()
          } else await listener.message(message.slice(), `${++last}`)
        }
        isDelivering = false
      })
      wake()
      return end
    },
    async saveSnapshot(name, snapshot, deadline) {
      const sent = copyOfSnapshot(snapshot)
      return write(() => save(streamOf(name), sent), deadline)
    },
    loadSnapshot: (name, deadline) =>
      read(() => {
        const { snapshot } = streamOf(name)
        return snapshot && copyOfSnapshot(snapshot)
      }, deadline),
    inspector: {
      async check(deadline) {
        const outcome = await read(() => [], deadline)
        return outcome.kind === 'ok' ? outcome : uncertain(outcome.reason)
      },
      streams: (prefix, deadline) =>
        read(() => [...server.keys()].filter(name => name.startsWith(prefix) && endOf(name)), deadline),
      end: (name, deadline) => read(() => endOf(name), deadline),
    },
    close,
  }
}

const lengthOf = (stream: Stream): number => stream.dropped + stream.messages.length

const copyOfSnapshot = ({ bytes, upTo }: RelaySnapshot): RelaySnapshot => ({ bytes: bytes.slice(), upTo })

function append(stream: Stream, message: Uint8Array): string {
  stream.messages.push(message)
  callAll(stream.followers)
  return `${lengthOf(stream)}`
}

/** Keeps the messages since the previous snapshot, because a follower may still be reading them. */
function save(stream: Stream, snapshot: RelaySnapshot): void {
  const before = Number(stream.snapshot?.upTo ?? 0)
  if (Number(snapshot.upTo) <= before) return
  stream.snapshot = snapshot
  stream.messages.splice(0, before - stream.dropped)
  stream.dropped = before
}
