/** `quorumKv` with this machine's clock, timers and random ids. */
import type { Json } from '../../../codec/value'
import type { KvBackend } from '../backend'
import { kvClient, type ListableQuorumKv, type PurgeableQuorumKv, type QuorumKvOptions } from '../client'
import { linkPrefixChoices } from './key-prefix'
import { systemPlatform } from './platform'
import { warningOfUnknownOptions } from './unknown-options'

/**
 * Creates a linearizable key-value store over your own servers, which keeps working while a quorum of them is up.
 *
 * @throws InvariantError `argument` if `read + write` does not exceed the number of backends, or an option is invalid.
 *
 * @example
 * ```ts
 * import { memoryBackend, quorumKv } from 'meldkit/quorum'
 *
 * const kv = quorumKv({ a: memoryBackend(), b: memoryBackend(), c: memoryBackend() }, { read: 2, write: 2 })
 * await kv.put('door', 'open')
 * const door = await kv.get('door')
 * door.kind === 'ok' && door.value // => 'open'
 * ```
 *
 * @remarks
 * A `get` takes one round trip if the servers agree. A write, or a `get` that must repair a server, takes three. A key
 * that was never written takes two and five. The first call on new servers takes about 14, and waits for a server that
 * hangs. Concurrent calls of one instance on one key share those round trips. Instances that compete for a key take
 * turns, and the longest wait goes first.
 *
 * A server that is slower than the rest skips some calls and keeps a short queue. It takes over when another fails. A
 * server that hangs receives no requests beyond its limit, apart from an occasional read that detects its recovery.
 *
 * That limit starts at 128 requests for each server. A large first burst on distant servers takes a few more round
 * trips while it grows. Each instance has its own limit, and always runs at least one call. Several instances can need
 * a few deadlines to adapt to a sudden rush.
 *
 * @see docs/quorums.md
 */
export function quorumKv<Value = Json>(
  backends: Readonly<Record<string, KvBackend>>,
  options?: QuorumKvOptions,
): PurgeableQuorumKv<Value>
/** `ReturnType<typeof quorumKv>` selects this signature, so that your own value of that type needs no `purge`. */
export function quorumKv<Value = Json>(
  backends: Readonly<Record<string, KvBackend>>,
  options?: QuorumKvOptions,
): ListableQuorumKv<Value>
export function quorumKv<Value = Json>(
  backends: Readonly<Record<string, KvBackend>>,
  options: QuorumKvOptions = {},
): PurgeableQuorumKv<Value> {
  const kv = kvClient<Value>(backends, options, systemPlatform)
  linkPrefixChoices(Object.values(backends))
  return warningOfUnknownOptions(kv, options)
}
