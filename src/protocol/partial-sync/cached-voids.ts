/**
 * Finds the voids of the writers of a partial copy, without walking either at each handshake. The results share most
 * nodes, so they are also cheap to hash and to compare.
 */

import { type CausalContext, joinContexts, subtractContexts } from '../../clocks/causal-context'
import { entriesFor, entriesOnlyIn } from '../../clocks/replica-map'
import { memoByIdentity } from '../../core/base/memo'
import { commonDots, hasDots } from '../base/ledger'
import { hashOf, markersByWriter, voidsOf } from '../outbox/common/markers'

interface Call {
  readonly voids: CausalContext
  readonly writers: CausalContext
  readonly result: CausalContext
}

/** The last call for each key. It ends with that key. */
const known = /* @__PURE__ */ memoByIdentity((_: object): { last?: Call } => ({}))

/** Returns `voidsOf(voids, writers)`. O(d log w) if both differ in d entries from the last call with this key. */
export function cachedVoidsOf(voids: CausalContext, writers: CausalContext, key: object): CausalContext {
  const memo = known(key)
  // `commonDots` keeps the nodes of `voids`, if it drops only a few entries.
  const result = (memo.last && updated(memo.last, voids, writers)) ?? commonDots(voids, voidsOf(voids, writers))
  memo.last = { voids, writers, result }
  return result
}

/** Returns undefined if a writer has left, or if only a walk can find the writer of a new marker. */
function updated(last: Call, voids: CausalContext, writers: CausalContext): CausalContext | undefined {
  if (hasDots(entriesOnlyIn(last.writers, writers))) return undefined
  const added = subtractContexts(voids, last.voids)
  const changed = joinContexts(added, entriesOnlyIn(writers, last.writers))
  const unnamed = new Set(markersByWriter(added).keys())
  if (unnamed.size > 0) for (const id of changed.ids) unnamed.delete(hashOf(id))
  if (unnamed.size > 0) return undefined
  const kept = subtractContexts(last.result, subtractContexts(last.voids, voids))
  return joinContexts(kept, voidsOf(voids, entriesFor(writers, changed)))
}
