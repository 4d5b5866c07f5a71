/**
 * Engines on NATS JetStream, through version 3 of nats.js.
 *
 * Both rely on JetStream's acknowledgements, which a server sends before the message is on its disk. See the caveats in
 * docs/engines/nats.md.
 */
import { publicAddress } from '../../core/base/log-text'
import type { RelayEngine, StrongEngine } from '../../runtime/engine-adapter'
import { type NatsOptions, natsLink } from './nats-link'
import { relayOver } from './nats-relay'
import { strongOver } from './nats-strong'

export type { NatsOptions } from './nats-link'

const labelOf = ({ servers }: NatsOptions): string => `nats ${servers.map(publicAddress).join(' ')}`

// Cost: a message is one round trip and a majority of its replicas. A follower fetches it in one or two more.
/**
 * Creates an engine that syncs `eventual` and `causal` data through a NATS JetStream stream.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { natsRelay } from 'meldkit/engine/nats'
 * import { open } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = () => open(schema, { engine: { relay: natsRelay({ servers: ['127.0.0.1:4222'] }) } })
 * ```
 *
 * @remarks
 * A returning store continues from its position or from a snapshot. Snapshots of any size are sent in parts, each with
 * its own timeout. If a part is lost, the previous snapshot is used. Stores check for a lost stream every 10 s and
 * after each reconnect.
 *
 * @see docs/engines/nats.md
 */
export function natsRelay(options: NatsOptions): RelayEngine {
  return relayOver(natsLink(options), labelOf(options))
}

// Cost: a write and a read are each one round trip to a majority of the replicas and one to the leader. The revisions
// are our own, because those of NATS key-value buckets let two concurrent writers win.
/**
 * Creates an engine that keeps `strong` data in NATS JetStream. Fields that change together must be in one `group`.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { natsStrong } from 'meldkit/engine/nats'
 * import { open } from 'meldkit/store'
 *
 * const schema = { stock: strong(register(10)) }
 * const openShop = () => open(schema, { engine: { strong: natsStrong({ servers: ['127.0.0.1:4222'] }) } })
 * ```
 *
 * @see docs/engines/nats.md
 */
export function natsStrong(options: NatsOptions): StrongEngine {
  return strongOver(natsLink(options), labelOf(options))
}
