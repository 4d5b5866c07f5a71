/**
 * Data in NATS JetStream: the packages of nats.js, version 3.
 *
 * `natsRelay` brings eventual and causal data to others over a stream, `natsStrong` keeps strong data, one key at a time. Both rest on what JetStream acknowledges, and a server acknowledges before its disk has the message: see the caveats in
 * docs/engines/nats.md.
 */
import { publicAddress } from '../../core/base/public-address'
import type { RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { type NatsOptions, natsLink } from './nats-link'
import { relayOver } from './nats-relay'
import { strongOver } from './nats-strong'

export type { NatsOptions } from './nats-link'

const labelOf = ({ servers }: NatsOptions): string => `nats ${servers.map(publicAddress).join(' ')}`

/**
 * A stream for `eventual` and `causal` data.
 *
 * Cost: a message is one round trip and a majority of its replicas; who follows asks for it in one or two more.
 *
 * @example
 * ```ts
 * import { natsRelay } from 'meldkit/engine/nats'
 *
 * const engine = natsRelay({ servers: ['127.0.0.1:4222'] })
 * engine.label // => 'nats 127.0.0.1:4222'
 * await engine.close()
 * ```
 */
export function natsRelay(options: NatsOptions): RelayEngine {
  return relayOver(natsLink(options), labelOf(options))
}

/**
 * Streams as registers for `strong` data. It changes one key at a time, so data that are strong together in one `group` are fine, and transactions over
 * several are refused.
 *
 * Cost: a write and a read are each one round trip to a majority of the replicas and one to the leader. The revisions are our own, not those
 * of NATS's key-value buckets, which let two writers win at once.
 *
 * @example
 * ```ts
 * import { natsStrong } from 'meldkit/engine/nats'
 *
 * const engine = natsStrong({ servers: ['127.0.0.1:4222'] })
 * engine.isTransactional // => false
 * await engine.close()
 * ```
 */
export function natsStrong(options: NatsOptions): StrongEngine {
  return strongOver(natsLink(options), labelOf(options))
}
