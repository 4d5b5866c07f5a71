/**
 * Connects the tabs, frames and workers of one origin through a `BroadcastChannel`; on Node, the threads of one
 * process.
 *
 * Every participant receives every message. Each picks a random id and announces itself. Each pair then runs its own
 * connection, whose messages carry both ids. Any script of the origin can read them. For other origins, use
 * `messagePort`.
 */
import { InvariantError } from '../../core/base/error'
import type { TabHost, Transport } from '../../runtime/adapter'
import type { Backoff } from './backoff'
import { type LifeLockOptions, livenessLock } from './liveness-lock'
import { type PortLink, portLink } from './port-connection'

export type { Backoff } from './backoff'
export type { LifeLockOptions } from './liveness-lock'

/** The part of `BroadcastChannel` that the transport uses. Browsers and Node both provide it. */
export interface BroadcastChannelLike {
  onmessage: ((event: never) => void) | null
  postMessage(message: unknown): void
  close(): void
}

/** Options of `broadcastChannel`. */
export interface BroadcastChannelOptions extends Backoff, LifeLockOptions {
  /** The class to use instead of the global one. */
  readonly BroadcastChannel?: new (
    name: string,
  ) => BroadcastChannelLike
}

/** A message on the channel. */
interface Post {
  readonly meldkit: 1
  readonly from: string
  /** Undefined for a broadcast. */
  readonly to: string | undefined
  readonly word: unknown
}

/** Closed connections beyond this number are dropped, since their tabs have probably closed. */
const closedLinksMax = 64

// A full mesh: n tabs have n × (n - 1) / 2 connections. The platform copies each frame to every participant, not only
// to its recipient.
/**
 * Creates a transport that syncs all tabs, frames and workers of an origin that use the same `name`. Use one name per
 * document or store.
 *
 * @throws InvariantError `argument` if there is no global `BroadcastChannel` and none was passed.
 *
 * @example
 * ```ts
 * import { eventual, text } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
 *
 * const notes = await open({ body: eventual(text()) }, { peers: [broadcastChannel('notes')] })
 * await notes.close()
 * ```
 *
 * @see docs/transports.md#tabs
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
  host: TabHost,
  options: BroadcastChannelOptions,
): () => Promise<void> {
  const self = `${host.random().toString(36)}-${host.random().toString(36)}`
  const links = new Map<string, PortLink>()
  const post = (to: string | undefined, word: unknown): void => {
    channel.postMessage({ meldkit: 1, from: self, to, word } satisfies Post)
  }
  const lock = livenessLock(options, self, () => post(undefined, 'held'))

  function linkTo(other: string): PortLink {
    const known = links.get(other)
    if (known !== undefined) return known
    forgetClosed()
    const link = portLink(word => post(other, word), `${label} ${other}`, { participant: other }, host, options)
    links.set(other, link)
    return link
  }

  function forgetClosed(): void {
    const closed = [...links].filter(([, link]) => !link.isOpen())
    for (const [other, link] of closed.slice(0, Math.max(0, closed.length - closedLinksMax))) {
      link.stop('forgotten')
      links.delete(other)
    }
  }

  channel.onmessage = ({ data }: { readonly data: Partial<Post> | null }) => {
    if (data?.meldkit !== 1 || typeof data.from !== 'string' || data.from === self) return
    const { from, to, word } = data
    if (to !== undefined && to !== self) return
    if (word === 'held') lock.awaitEnd(from, () => forget(from))
    else if (to === self) linkTo(from).receive(word)
    else if (word === 'gone') forget(from)
    else if (word === 'here') {
      linkTo(from).open()
      if (lock.isHeld()) post(from, 'held')
    }
  }

  function forget(other: string): void {
    links.get(other)?.stop('the other side has closed')
    links.delete(other)
    lock.forget(other)
  }

  let isStopped = false
  const announce = (): void => void (isStopped || post(undefined, 'here'))
  announce()
  // A page that is suspended may miss announcements.
  host.onAnnounce?.(announce)
  const unsubscribe = host.subscribeNetwork?.(event => event === 'visible' && announce())
  return async () => {
    isStopped = true
    unsubscribe?.()
    post(undefined, 'gone')
    for (const link of links.values()) link.stop('closed')
    lock.stop()
    channel.close()
  }
}
