/**
 * A store immediately publishes its own changes, and those of peers that do not write to the stream. It leaves the
 * changes of other peers to them for a while (`engine-timing.ts`).
 */
import { type CausalContext, contextLeq, emptyContext, joinContexts } from '../../clocks/causal-context'
import type { DataClass } from '../../node/node-message'
import { changesFrom } from '../../node/sync/queries'
import type { SyncView } from '../../node/sync/sync'
import type { AnyCrdt } from '../../types/contract'

/** The stores that write to a stream. */
export interface StreamWriters {
  /** A message of this store was read from the stream. */
  readonly add: (store: string) => void
  /** Forgets all writers, after one failed to publish its changes. Each counts again from its next message. */
  readonly clear: () => void
  /** Returns true if the stream, which has `held`, lacks a change that no other store is about to publish. */
  readonly isDue: (of: DataClass, view: SyncView<AnyCrdt>, held: CausalContext) => boolean
}

/** The progress of scanning the change log of one node instance. */
interface Found {
  readonly session: number
  /** The number of the first change that was not scanned yet. */
  readonly next: number
  /** The changes to publish immediately, unless the stream has them by now. */
  readonly due: CausalContext
}

/** Bounds the memory for stores that restart under new names. */
const storesMax = 1000

export function streamWriters(): StreamWriters {
  const stores = new Set<string>()
  const found: { [of in DataClass]?: Found } = {}
  return {
    add(store) {
      if (stores.size >= storesMax) stores.clear()
      stores.add(store)
    },
    clear: () => stores.clear(),
    isDue(of, view, held) {
      const { session, replica } = view
      const last = found[of]?.session === session ? found[of] : { next: 1, due: emptyContext() }
      const { changes, isWhole, next } = changesFrom(view, last.next)
      let due = isWhole ? last.due : replica.seen
      for (const { from, delta } of changes)
        if ((from === undefined || !stores.has(from)) && !contextLeq(delta.seen, held))
          due = joinContexts(due, delta.seen)
      const isDue = !contextLeq(due, held)
      found[of] = { session, next, due: isDue ? due : emptyContext() }
      return isDue
    },
  }
}
