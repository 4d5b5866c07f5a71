/**
 * Strong data in etcd, through the package etcd3.
 *
 * Reads are linearizable, a compare-and-set may cover several keys, and Raft syncs each acknowledged write to the disks
 * of a majority. A revision is the key's `mod_revision`, or 0 for a missing key. Leases are not used, since strong data
 * never expires.
 */
import { failed } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome, EngineSwap, EngineWrite, StrongEngine } from '../../runtime/engine-adapter'
import {
  type EtcdCluster,
  type EtcdOptions,
  type EtcdResponse,
  type EtcdState,
  entryOf,
  etcdCluster,
  isFull,
  watchEtcd,
} from './etcd-cluster'
import { absent, backgroundDeadline, conflict, mapOk, oversizedValue, swapped, timeLeft, valueIfOk } from './requests'

export type { EtcdOptions } from './etcd-cluster'

/** By default, etcd accepts requests of up to 1.5 MiB. */
const valueBytesMax = 1024 * 1024

/** For `fullMs` after a quota error, writes with less than `fullWriteMs` left fail without being sent. */
const fullMs = 2000
const fullWriteMs = 500

// Cost: a read is one round trip and a confirmation among the servers. A write is one round trip and a synced disk
// write on a majority. A watch holds a stream and reads its keys every 5 s.
/**
 * Creates an engine that keeps `strong` data in an etcd cluster. It connects on first use.
 *
 * A watch always reaches the latest value, even after a compaction or a partition. It rereads its keys every 5 s and
 * after each reconnect.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { etcd } from 'meldkit/engine/etcd'
 * import { open } from 'meldkit/store'
 *
 * const schema = { stock: strong(register(10)) }
 * const openShop = () => open(schema, { engine: { strong: etcd({ hosts: ['127.0.0.1:2379'] }) } })
 * ```
 *
 * @see docs/engines/etcd.md
 */
export function etcd(options: EtcdOptions): StrongEngine {
  const cluster = etcdCluster(options)
  const read = (keys: readonly string[], deadline: EngineDeadline) =>
    cluster.read(async (server, call) => stateOf(keys, await server.kv.txn(readsOf(keys), call)), deadline)
  let full = { reason: '', untilMs: 0 }
  return {
    capability: 'strong',
    label: `etcd ${options.hosts.join(' ')}`,
    isTransactional: true,
    valueBytesMax,
    read: async (keys, deadline) => mapOk(await read(keys, deadline), state => state.entries),
    async compareAndSet(writes, deadline) {
      // A retry that runs out of time would turn a certain failure into `unknown`.
      if (deadline.deadlineMs < fullWriteMs && performance.now() < full.untilMs) return failed(full.reason)
      const outcome = oversizedValue(writes, valueBytesMax) ?? (await compareAndSet(cluster, writes, deadline))
      if (outcome.kind === 'ok') full.untilMs = 0
      else if (isFull(outcome.reason)) full = { reason: outcome.reason, untilMs: performance.now() + fullMs }
      return outcome
    },
    watch: (keys, changed) => watchEtcd(cluster, keys, () => read(keys, backgroundDeadline).then(valueIfOk), changed),
    close: cluster.close,
  }
}

const keyOf = (key: string): Buffer => Buffer.from(key)

/** Reads all keys at one revision. A transaction without a condition runs its `success` branch. */
const readsOf = (keys: readonly string[]) => ({ success: keys.map(key => ({ request_range: { key: keyOf(key) } })) })

function stateOf(keys: readonly string[], { header, responses }: EtcdResponse): EtcdState {
  const entries = keys.map((key, at) => entryOf(key, responses[at]?.response_range.kvs[0]))
  return { revision: Number(header.revision), entries }
}

async function compareAndSet(
  cluster: EtcdCluster,
  writes: readonly EngineWrite[],
  deadline: EngineDeadline,
): Promise<EngineOutcome<EngineSwap>> {
  const request = {
    compare: writes.map(
      ({ key, revision }) => ({ key: keyOf(key), target: 'Mod', result: 'Equal', mod_revision: revision }) as const,
    ),
    success: writes.map(({ key, value }) =>
      value === undefined
        ? { request_delete_range: { key: keyOf(key) } }
        : { request_put: { key: keyOf(key), value: Buffer.from(value) } },
    ),
  }
  const left = timeLeft(deadline)
  const outcome = await cluster.write((server, call) => server.kv.txn(request, call), deadline)
  // etcd applies a write that crosses the quota, and then reports the same error as for one that it refuses. Only the
  // key's revision shows which case it was.
  const put = writes.find(({ value }) => value !== undefined)
  if (outcome.kind === 'unknown' && isFull(outcome.reason) && put !== undefined) {
    // Not a transaction: a full etcd 3.4 refuses those even if they only read.
    const now = await cluster.read(
      (server, call) => server.kv.range({ key: keyOf(put.key), keys_only: true }, call),
      left(),
    )
    if (now.kind === 'ok' && (now.value.kvs[0]?.mod_revision ?? absent) === put.revision) return failed(outcome.reason)
  }
  return mapOk(outcome, ({ succeeded, header }) =>
    succeeded
      ? swapped(writes.map(({ key, value }) => ({ key, value, revision: value ? header.revision : absent })))
      : conflict(),
  )
}
