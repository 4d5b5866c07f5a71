/**
 * Which changes a store writes to a stream at once: its own, and those of peers that do not write to the stream
 * themselves.
 *
 * What comes from a peer that does is left to that peer for a while. Left out: how long (`engine-timing.ts`).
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
  /**
   * Some changes were left to their senders, and did not appear in the stream: nothing is left to anybody until a
   * message shows that they write.
   */
  readonly clear: () => void
  /** Whether the stream, which has `held`, lacks a change that no other store is about to write. */
  readonly isDue: (of: DataClass, view: SyncView<AnyCrdt>, held: CausalContext) => boolean
}

/** What was found in the changes of one life. */
interface Found {
  readonly session: number
  /** The number of the first change that was not looked at yet. */
  readonly next: number
  /** What is to be written at once, unless the stream has it by now. */
  readonly due: CausalContext
}

/** The names of stores that restart under new names are not kept for ever. */
const storesMax = 1000

/** No store is known to write. */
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
