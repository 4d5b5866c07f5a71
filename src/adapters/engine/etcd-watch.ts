/**
 * Watching keys in etcd without a gap.
 *
 * Every few seconds, and whenever the stream of events broke, the keys are read, linearizable, and what is new is told;
 * the stream goes on from the revision of that read. So nothing rests on what a stream cannot promise: that its server
 * is still in touch with the others, that it still has the events since a revision, or that a silent connection is
 * alive.
 */
import type { EngineEntry } from '../../store/engine-adapter'
import type { EtcdCluster, EtcdWatchResponse } from './etcd-cluster'

/** Keys as they were at a revision of the whole store. */
export interface EtcdState {
  readonly revision: number
  readonly entries: readonly EngineEntry[]
}

/** Reads the keys; undefined when that cannot be done now. */
export type ReadState = () => Promise<EtcdState | undefined>

/** How long a stream is trusted, and how long it is waited after a failure. */
const trustedMs = 5000
const failureMs = 50

/** Calls `changed` with each new state. Resolves when it listens, or could not at first. */
export async function watchEtcd(
  cluster: EtcdCluster,
  keys: readonly string[],
  read: ReadState,
  changed: (entry: EngineEntry) => void,
): Promise<() => void> {
  /** Of each key the revision up to which it is known, and the entry that was told last. */
  const known = new Map<string, { readonly upTo: number; readonly revision: string }>()
  /** The revision of the last read. */
  let seen = 0
  let isOver = false
  let wake = () => {}
  let stream: { readonly isOpen: () => boolean; readonly cancel: () => void } | undefined

  /** Whether it was news. */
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
    // A cluster that was restored counts from where its backup was made.
    if (state.revision < seen) for (const [key, { revision }] of known) known.set(key, { upTo: 0, revision })
    seen = state.revision
    const isBehind = state.entries.map(entry => tell(entry, state.revision)).includes(true)
    if (stream?.isOpen() && !isBehind) return
    // Also one that only was late: another server may be faster.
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
      // One that broke at once must not be opened again at once.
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

/** The events of the keys from a revision on, as long as it lasts. */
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
      // It has no events as old as that any more, or is closing.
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
