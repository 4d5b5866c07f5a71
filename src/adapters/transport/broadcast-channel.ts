/**
 * Connects the tabs, frames and workers of one origin through a `BroadcastChannel`; on Node, the threads of one process.
 *
 * The channel is a bus: everybody hears everything. Each participant draws a number and says that it is there; each pair then
 * makes a connection of its own, whose messages name both numbers. Left out: contexts of other origins, for which there are
 * ports; and secrets: every script of the origin can listen.
 */
import { InvariantError } from '../../core/base/error'
import type { Transport, TransportHost } from '../../store/adapter'
import type { Backoff } from './backoff'
import { type LifeLockOptions, lifeLock } from './liveness-lock'
import { type PortWay, portWay } from './port-connection'

export type { Backoff } from './backoff'
export type { LifeLockOptions } from './liveness-lock'

/** What this needs of a channel: that of browsers and of Node have it. */
export interface BroadcastChannelLike {
  onmessage: ((event: never) => void) | null
  postMessage(message: unknown): void
  close(): void
}

/** How the channel is used. */
export interface BroadcastChannelOptions extends Backoff, LifeLockOptions {
  /** The class to use instead of the global one. */
  readonly BroadcastChannel?: new (
    name: string,
  ) => BroadcastChannelLike
}

/** What goes over the bus. */
interface Post {
  readonly meldkit: 1
  readonly from: string
  /** Undefined for everybody. */
  readonly to: string | undefined
  readonly word: unknown
}

/** Ways that are not open are forgotten when there are more than this: the tabs that they led to are gone. */
const closedWaysMax = 64

/**
 * A transport among all that use the same name in one origin. `name` should say which data it is, such as the store's name.
 *
 * Cost: each frame is copied by the platform once for every participant, also those that it is not for. A full mesh: with n tabs,
 * n × (n - 1) / 2 connections.
 *
 * @throws InvariantError `argument` when there is no global `BroadcastChannel` and none was given.
 *
 * @example
 * ```ts
 * import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
 *
 * const heard: string[] = []
 * const host = (name: string) => ({
 *   frameBytesMax: 1024,
 *   random: () => (name === 'a' ? 1 : 2),
 *   connected: (connection: { send(frame: Uint8Array): void }) => {
 *     connection.send(new Uint8Array([1, 2]))
 *     return { frame: (frame: Uint8Array) => heard.push(`${name} got ${frame.length}`), closed: () => {} }
 *   },
 * })
 * const stops = [await broadcastChannel('shop').start(host('a')), await broadcastChannel('shop').start(host('b'))]
 * while (heard.length < 2) await new Promise(resolve => setTimeout(resolve, 1))
 * heard.sort() // => ['a got 2', 'b got 2']
 * for (const stop of stops) await stop()
 * ```
 */
export function broadcastChannel(name: string, options: BroadcastChannelOptions = {}): Transport {
  const Channel =
    options.BroadcastChannel ??
    (globalThis as { BroadcastChannel?: BroadcastChannelOptions['BroadcastChannel'] }).BroadcastChannel
  if (Channel === undefined)
    throw new InvariantError(
      'argument',
      'broadcastChannel needs a global BroadcastChannel, or options.BroadcastChannel.',
    )
  const label = `broadcast-channel ${name}`
  return {
    label,
    async start(host) {
      return joinBus(new Channel(`meldkit ${name}`), label, host, options)
    },
  }
}

function joinBus(
  channel: BroadcastChannelLike,
  label: string,
  host: TransportHost,
  options: BroadcastChannelOptions,
): () => Promise<void> {
  const self = `${host.random().toString(36)}-${host.random().toString(36)}`
  const ways = new Map<string, PortWay>()
  const post = (to: string | undefined, word: unknown): void => {
    channel.postMessage({ meldkit: 1, from: self, to, word } satisfies Post)
  }
  const life = lifeLock(options, self, () => post(undefined, 'held'))

  function wayTo(other: string): PortWay {
    const known = ways.get(other)
    if (known !== undefined) return known
    forgetClosed()
    const way = portWay(word => post(other, word), `${label} ${other}`, { participant: other }, host, options)
    ways.set(other, way)
    return way
  }

  function forgetClosed(): void {
    const closed = [...ways].filter(([, way]) => !way.isOpen())
    for (const [other, way] of closed.slice(0, Math.max(0, closed.length - closedWaysMax))) {
      way.stop('forgotten')
      ways.delete(other)
    }
  }

  channel.onmessage = ({ data }: { readonly data: Partial<Post> | null }) => {
    if (data?.meldkit !== 1 || typeof data.from !== 'string' || data.from === self) return
    const { from, to, word } = data
    if (to !== undefined && to !== self) return
    if (word === 'held') life.awaitEnd(from, () => forget(from))
    else if (to === self) wayTo(from).hear(word)
    else if (word === 'gone') forget(from)
    else if (word === 'here') {
      wayTo(from).open()
      if (life.isHeld()) post(from, 'held')
    }
  }

  function forget(other: string): void {
    ways.get(other)?.stop('the other side has closed')
    ways.delete(other)
    life.forget(other)
  }

  post(undefined, 'here')
  return async () => {
    post(undefined, 'gone')
    for (const way of ways.values()) way.stop('closed')
    life.stop()
    channel.close()
  }
}
