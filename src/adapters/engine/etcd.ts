/**
 * Strong data in etcd, through the package etcd3.
 *
 * Reads are linearizable, a compare-and-set may cover several keys, and Raft syncs each acknowledged write to the disks
 * of a majority. A revision is the key's `mod_revision`, or 0 for a missing key. Leases are not used, since strong data
 * never expires.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EngineEntry, EngineOutcome, EngineSwap, EngineWrite, StrongEngine } from '../../store/engine-adapter'
import { type EtcdCluster, type EtcdOptions, type EtcdResponse, etcdCluster, isFull } from './etcd-cluster'
import { type EtcdState, watchEtcd } from './etcd-watch'

export type { EtcdOptions } from './etcd-cluster'

/** By default, etcd accepts requests of up to 1.5 MiB. */
const valueBytesMax = 1024 * 1024

/** For `fullMs` after a quota error, writes with less than `fullWriteMs` left fail without being sent. */
const [fullMs, fullWriteMs] = [2000, 500]

/** How long a watch waits for one read. */
const watchReadMs = 3000

// Cost: a read is one round trip and a confirmation among the servers. A write is one round trip and a synced disk
// write on a majority. A watch holds a stream and reads its keys every 5 s.
/**
 * Creates an engine that keeps `strong` data in an etcd cluster. It connects on first use.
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
  const read = (keys: readonly string[], deadlineMs: number) =>
    cluster.read((server, call) => server.kv.txn(readsOf(keys), call), { deadlineMs })
  let full = { reason: '', untilMs: 0 }
  return {
    capability: 'strong',
    label: `etcd ${options.hosts.join(' ')}`,
    isTransactional: true,
    valueBytesMax,
    async read(keys, { deadlineMs }) {
      const outcome = await read(keys, deadlineMs)
      return outcome.kind === 'ok' ? ok(stateOf(keys, outcome.value).entries) : outcome
    },
    async compareAndSet(writes, { deadlineMs }) {
      // A retry that runs out of time would turn a certain failure into `unknown`.
      if (deadlineMs < fullWriteMs && performance.now() < full.untilMs) return failed(full.reason)
      const outcome = await compareAndSet(cluster, writes, deadlineMs)
      if (outcome.kind === 'ok') full.untilMs = 0
      else if (isFull(outcome.reason)) full = { reason: outcome.reason, untilMs: performance.now() + fullMs }
      return outcome
    },
    watch(keys, changed) {
      const now = async () => {
        const outcome = await read(keys, watchReadMs)
        return outcome.kind === 'ok' ? stateOf(keys, outcome.value) : undefined
      }
      return watchEtcd(cluster, keys, now, changed)
    },
    async close() {
      cluster.close()
    },
  }
}

const keyOf = (key: string): Buffer => Buffer.from(key)

/** Reads all keys at one revision. A transaction without a condition runs its `success` branch. */
const readsOf = (keys: readonly string[]) => ({ success: keys.map(key => ({ request_range: { key: keyOf(key) } })) })

function stateOf(keys: readonly string[], { header, responses }: EtcdResponse): EtcdState {
  const entries = keys.map((key, at): EngineEntry => {
    const found = responses[at]?.response_range.kvs[0]
    if (found === undefined) return { key, value: undefined, revision: '0' }
    return { key, value: new Uint8Array(found.value), revision: found.mod_revision }
  })
  return { revision: Number(header.revision), entries }
}

async function compareAndSet(
  cluster: EtcdCluster,
  writes: readonly EngineWrite[],
  deadlineMs: number,
): Promise<EngineOutcome<EngineSwap>> {
  const large = writes.find(({ value }) => value !== undefined && value.length > valueBytesMax)
  if (large !== undefined)
    return failed(`A value has at most ${valueBytesMax} bytes, got ${large.value?.length} for ${large.key}.`)
  const request = {
    compare: writes.map(({ key, revision }) => ({
      ...({ key: keyOf(key), target: 'Mod', result: 'Equal', mod_revision: revision } as const),
    })),
    success: writes.map(({ key, value }) =>
      value === undefined
        ? { request_delete_range: { key: keyOf(key) } }
        : { request_put: { key: keyOf(key), value: Buffer.from(value) } },
    ),
  }
  const endMs = performance.now() + deadlineMs
  const outcome = await cluster.write((server, call) => server.kv.txn(request, call), { deadlineMs })
  // etcd applies a write that crosses the quota, and then reports the same error as for one that it refuses. Only the
  // key's revision shows which case it was.
  const put = writes.find(({ value }) => value !== undefined)
  if (outcome.kind === 'unknown' && isFull(outcome.reason) && put !== undefined) {
    // Not a transaction: a full etcd 3.4 refuses those even if they only read.
    const now = await cluster.read((server, call) => server.kv.range({ key: keyOf(put.key), keys_only: true }, call), {
      deadlineMs: endMs - performance.now(),
    })
    if (now.kind === 'ok' && (now.value.kvs[0]?.mod_revision ?? '0') === put.revision) return failed(outcome.reason)
  }
  if (outcome.kind !== 'ok') return outcome
  const { succeeded, header } = outcome.value
  if (!succeeded) return ok({ kind: 'changed' })
  const entries = writes.map(({ key, value }) => ({
    key,
    value,
    revision: value === undefined ? '0' : header.revision,
  }))
  return ok({ kind: 'swapped', entries })
}
