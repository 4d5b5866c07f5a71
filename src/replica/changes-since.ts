/** Finds the changes that a peer is missing, from the log, from saved deltas or from the state. */

import { type CausalContext, contextLeq, contextsDisjoint, subtractContexts } from '../clocks/causal-context'
import { isCounter } from '../clocks/dot'
import { countReplicas } from '../clocks/replica-map'
import { invariant, show } from '../core/base/error'
import type { AnyCrdt } from '../types/contract'
import { isUsable, usable } from './copies'
import { type Changes, loggedChanges } from './diff'
import { type Delta, emptyDelta, loggedDeltas, type Replica } from './replica'
import { storedChanges } from './stored-changes'

/**
 * Returns the changes that a peer is missing, based on the peer's `seen`.
 *
 * Returns a full snapshot if neither the recent deltas nor the state show what is missing. Merge the `delta` in
 * either case.
 *
 * @param recent Deltas that you saved with the data. They extend the log, which is empty after loading.
 * @throws InvariantError `argument` if `seen` is not the `seen` of a replica or delta.
 *
 * @example
 * ```ts
 * import { change, changesSince, merge, pnCounter, replica, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice] = change(Likes, replica(Likes, 'alice'), likes => likes.increment(4))
 * const bob = replica(Likes, 'bob')
 * view(Likes, merge(Likes, bob, changesSince(Likes, alice, bob.seen).delta)) // => 4
 * ```
 *
 * @see docs/deltas-and-sync.md
 */
export function changesSince<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  seen: CausalContext,
  recent: Iterable<Delta<T>> = [],
): Changes<T> {
  invariant(
    isContext(seen),
    'argument',
    () => `changesSince: expected the \`seen\` of a replica, such as \`peer.seen\`, got ${show(seen)}.`,
  )
  const version = usable(type, replica)
  const missing = subtractContexts(version.seen, seen)
  if (countReplicas(missing) === 0) return { kind: 'delta', delta: emptyDelta(type) }
  // The log of a copy may hold deltas that cannot be repaired. The answer does not depend on them.
  const logged = [...loggedDeltas(version.log)].filter(
    entry => !contextsDisjoint(entry.seen, missing) && isUsable(type, entry),
  )
  const saved = [...recent].filter(entry => contextLeq(entry.seen, version.seen))
  const changes = loggedChanges(
    type,
    version,
    seen,
    [...logged, ...saved].map(entry => usable(type, entry)),
  )
  const delta = changes.kind === 'state' ? storedChanges(type, version, missing) : undefined
  return delta === undefined ? changes : { kind: 'delta', delta }
}

/** True if a value from a peer has the form of a causal context: ascending ids, each with ascending runs. */
function isContext(value: CausalContext | undefined): boolean {
  const { ids, values } = value ?? {}
  if (!Array.isArray(ids) || !Array.isArray(values) || ids.length !== values.length) return false
  const isRuns = (runs: readonly number[]): boolean =>
    Array.isArray(runs) &&
    runs.length % 2 === 0 &&
    runs.every((end, i) => isCounter(end) && end >= (runs[i - 1] ?? 0) + (i % 2 === 0 ? 1 : 0))
  return ids.every((id, i) => typeof id === 'string' && id > (ids[i - 1] ?? '') && isRuns(values[i]))
}
