/**
 * Watches keys in etcd without missing their latest change.
 *
 * Every few seconds, and whenever the event stream breaks, a linearizable read fetches the keys. The stream continues
 * from the revision of that read. A stream alone is not enough: its server may be partitioned, its events may be
 * compacted, and a silent connection may be dead.
 */
import type { EngineEntry } from '../../store/engine-adapter'
import type { EtcdCluster } from './etcd-cluster'
import { absent } from './requests'

/** The keys at one revision of the cluster. */
export interface EtcdState {
  readonly revision: number
  readonly entries: readonly EngineEntry[]
}

/** Reads the keys. Resolves to undefined if that fails. */
export type ReadState = () => Promise<EtcdState | undefined>

/** The interval between reads while the stream is open, and the delay after a failure. */
const trustedMs = 5000
const failureMs = 50

/** Calls `changed` with each new entry. Resolves after the first attempt to subscribe, even if that failed. */
export async function watchEtcd(
  cluster: EtcdCluster,
  keys: readonly string[],
  read: ReadState,
  changed: (entry: EngineEntry) => void,
): Promise<() => void> {
  /** For each key: the cluster revision up to which it is known, and its last reported revision. */
  const known = new Map<string, { readonly upTo: number; readonly revision: string }>()
  /** The revision of the last read. */
  let seen = 0
  let isOver = false
  let wake = () => {}
  /** Cancels the last event stream. */
  let cancel = () => {}
  /** Identifies the open event stream; undefined while there is none. */
  let open: object | undefined
  const isActive = () => !isOver && !cluster.isClosed()

  /** Reports an entry and returns true, unless it is already known. */
  function tell(entry: EngineEntry, upTo: number): boolean {
    const before = known.get(entry.key)
    if (!isActive() || (before && upTo <= before.upTo)) return false
    known.set(entry.key, { upTo, revision: entry.revision })
    if (before?.revision === entry.revision) return false
    changed(entry)
    return true
  }

  /** Subscribes to the events of the keys, starting at the revision `from`. */
  async function subscribe(from: number): Promise<void> {
    const stream = await cluster.server().watchClient.watch()
    const end = () => {
      if (open !== stream) return
      open = undefined
      wake()
    }
    cancel = () => {
      open = undefined
      stream.cancel()
    }
    stream.on('error', end)
    stream.on('end', end)
    stream.on('data', ({ canceled, events }) => {
      // The server has compacted that revision, or is shutting down.
      if (canceled) end()
      if (open !== stream) return
      for (const { type, kv } of events)
        tell(entryOf(kv.key.toString(), type === 'Put' ? kv : undefined), Number(kv.mod_revision))
    })
    for (const key of keys) stream.write({ create_request: { key: Buffer.from(key), start_revision: from } })
    open = stream
  }

  async function look(): Promise<void> {
    const state = await read()
    if (!isActive()) return
    if (state === undefined) return cancel()
    // After a restore from a backup, revisions go backwards.
    if (state.revision < seen) for (const [key, { revision }] of known) known.set(key, { upTo: 0, revision })
    seen = state.revision
    const isBehind = state.entries.map(entry => tell(entry, state.revision)).includes(true)
    if (open && !isBehind) return
    // An open stream that lags is replaced too, since another server may be faster.
    if (open) cluster.turn()
    cancel()
    // After a failure no stream is open, so the loop retries.
    await subscribe(state.revision + 1).catch(() => {})
  }

  async function goOn(): Promise<void> {
    while (isActive()) {
      await new Promise<void>(resolve => {
        wake = resolve
        void cluster.pause(open ? trustedMs : failureMs).then(resolve)
      })
      // Avoids a busy loop when streams break immediately.
      if (!open) await cluster.pause(failureMs)
      await look()
    }
    cancel()
  }

  const before = await read()
  for (const { key, revision } of before?.entries ?? []) known.set(key, { upTo: before?.revision ?? 0, revision })
  await look()
  void goOn()
  return () => {
    isOver = true
    cancel()
    wake()
  }
}

/** Converts etcd's record of a key, which is undefined if the key does not exist. */
export function entryOf(key: string, found: { value: Buffer; mod_revision: string } | undefined): EngineEntry {
  return { key, value: found && new Uint8Array(found.value), revision: found?.mod_revision ?? absent }
}
