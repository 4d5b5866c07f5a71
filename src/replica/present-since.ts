/** Reads the recent entries of a presence replica. */

import type { ReplicaId } from '../clocks/replica-id'
import type { Storable } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { type DotEntry, liveEntries } from '../types/dot-fun'
import { firstStamp, type Presence, type PresenceState } from '../types/presence'
import { usable } from './copies'

/**
 * Returns the presence values that were set at or after `sinceMs`, without changing the replica.
 *
 * It returns the same map as long as the replica and the matching entries are the same. If no entry is older,
 * that is the replica's view itself. It costs O(entries).
 *
 * @param sinceMs Milliseconds since 1970, such as `Date.now() - 10_000`.
 * @throws InvariantError `argument` when `sinceMs` is not an integer of at least 0, and `clock-exhausted` when it
 * is in 2074 or later.
 *
 * @example
 * ```ts
 * import { change, presence, presentSince, replica } from 'meldkit'
 *
 * const Cursors = presence<number>()
 * const [alice] = change(Cursors, replica(Cursors, 'alice'), cursors => cursors.set(12), { now: 1000 })
 * presentSince(Cursors, alice, 500) // => { alice: 12 }
 * presentSince(Cursors, alice, 5000).size // => 0
 * ```
 */
export function presentSince<T extends Storable>(
  type: Presence<T>,
  version: { readonly state: PresenceState<T> },
  sinceMs: number,
): ReadonlyMap<ReplicaId, T> {
  // A bare `{ state }` has no `origin`, so copies cannot be detected.
  const { state } = 'seen' in version ? usable(type, version) : version
  const since = firstStamp(sinceMs)
  let oldest: DotEntry<T> | undefined
  let isAll = true
  for (const entry of liveEntries(state)) {
    if (entry.stamp < since) isAll = false
    else if (oldest === undefined || entry.stamp < oldest.stamp) oldest = entry
  }
  if (isAll) return type.view(state)
  return type.view(oldest === undefined ? type.bottom : (notOlder(state)(oldest) as PresenceState<T>))
}

/** Returns the entries that are not older than `oldest`. Memoized, so that the same entries have the same view. */
const notOlder = /* @__PURE__ */ memoByIdentity((state: PresenceState<unknown>) =>
  memoByIdentity((oldest: DotEntry<unknown>) => state.filter(entry => entry.stamp >= oldest.stamp)),
)
