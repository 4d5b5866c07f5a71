/**
 * Watches keys in etcd without missing their latest change.
 *
 * Every few seconds, and whenever the event stream breaks, a linearizable read fetches the keys. The stream continues
 * from the revision of that read. A stream alone is not enough: its server may be partitioned, its events may be
 * compacted, and a silent connection may be dead.
 */
import type { EngineEntry } from '../../store/engine-adapter'
import type { EtcdCluster, EtcdWatchResponse } from './etcd-cluster'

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
  let stream: { readonly isOpen: () => boolean; readonly cancel: () => void } | undefined

  /** Reports an entry and returns true, unless it is already known. */
  function tell(entry: EngineEntry, upTo: number): boolean {
    const before = known.get(entry.key)
    if (isOver || cluster.isClosed() || (before !== undefined && upTo <= before.upTo)) return false
    known.set(entry.key, { upTo, revision: entry.revision })
    if (before?.revision === entry.revision) return false
    changed(entry)
    return true
  }

  function hear({ events }: EtcdWatchResponse): void {
    for (const { type, kv } of events) {
      const isPut = type === 'Put'
      const revision = Number(kv.mod_revision)
      const value = isPut ? new Uint8Array(kv.value) : undefined
      tell({ key: kv.key.toString(), value, revision: isPut ? `${revision}` : '0' }, revision)
    }
  }

  async function look(): Promise<void> {
    const state = await read()
    if (isOver || cluster.isClosed()) return
    if (state === undefined) {
      stream?.cancel()
      return
    }
    // After a restore from a backup, revisions go backwards.
    if (state.revision < seen) for (const [key, { revision }] of known) known.set(key, { upTo: 0, revision })
    seen = state.revision
    const isBehind = state.entries.map(entry => tell(entry, state.revision)).includes(true)
    if (stream?.isOpen() && !isBehind) return
    // An open stream that lags is replaced too, since another server may be faster.
    if (stream?.isOpen()) cluster.turn()
    stream?.cancel()
    stream = await openStream(cluster, keys, state.revision + 1, { hear, ended: () => wake() })
  }

  async function goOn(): Promise<void> {
    while (!isOver && !cluster.isClosed()) {
      await new Promise<void>(resolve => {
        wake = resolve
        void cluster.pause(stream?.isOpen() ? trustedMs : failureMs).then(resolve)
      })
      // Avoids a busy loop when streams break immediately.
      if (!stream?.isOpen()) await cluster.pause(failureMs)
      await look()
    }
    stream?.cancel()
  }

  const before = await read()
  for (const { key, revision } of before?.entries ?? []) known.set(key, { upTo: before?.revision ?? 0, revision })
  await look()
  void goOn()
  return () => {
    isOver = true
    stream?.cancel()
    wake()
  }
}

interface StreamListener {
  readonly hear: (response: EtcdWatchResponse) => void
  readonly ended: () => void
}

/** Subscribes to the events of the keys, starting at the revision `from`. */
async function openStream(cluster: EtcdCluster, keys: readonly string[], from: number, listener: StreamListener) {
  let isOpen = true
  const end = () => {
    if (!isOpen) return
    isOpen = false
    listener.ended()
  }
  try {
    const stream = await cluster.server().watchClient.watch()
    stream.on('error', end)
    stream.on('end', end)
    stream.on('data', response => {
      // The server has compacted that revision, or is shutting down.
      if (response.canceled) end()
      else if (isOpen) listener.hear(response)
    })
    for (const key of keys) stream.write({ create_request: { key: Buffer.from(key), start_revision: from } })
    return {
      isOpen: () => isOpen,
      cancel() {
        isOpen = false
        stream.cancel()
      },
    }
  } catch {
    end()
    return undefined
  }
}
