/**
 * Keeps a window from counting a neighbor's change twice: in its cut, and as a pending change.
 *
 * The neighbor submits its change itself, so the server can decide it before this follower asks for its dots. A
 * follower with windows therefore names its neighbors in advance, and each patch brings the dots of their changes.
 *
 * The names travel as the keys of a filter on a map that no schema has. Earlier releases ignore that filter.
 */

import { type CausalContext, subtractContexts } from '../../clocks/causal-context'
import { type ReplicaId, replicaIdParts } from '../../clocks/replica-id'
import { memoByIdentity } from '../../core/base/memo'
import { findContact, ownerOf } from '../kernel/outbox-context'
import { type Filter, type Filters, filterOf } from '../selection/filter'
import { hiddenFor } from '../state/partial-state'
import type { Serving } from './servable'
import type { RowsContext } from './state'

const neighborsMap = '\u0001neighbors'

/** Adds the filter that names this store's neighbors, if it has both neighbors and windows. */
export function withNeighbors({ rows }: RowsContext, filters: readonly Filter[]): readonly Filter[] {
  if (rows.theirs.size === 0 || filters.every(({ limit }) => limit === undefined)) return filters
  return [filterOf(neighborsMap, { keys: [...rows.theirs.keys()].map(ownerOf) }), ...filters]
}

const namedIn = /* @__PURE__ */ memoByIdentity(
  (wanted: Filters) => [...wanted.values()].find(({ field }) => field === neighborsMap)?.keys,
)

/** Returns the neighbors' writers that have changed something since a follower's last patch. */
export function neighborWriters({ context, peer, sink, stream }: Serving, seen: CausalContext): ReplicaId[] {
  const named = namedIn(sink.wanted)
  if (named === undefined) return []
  // A client must not learn when another user writes, just by naming that user's store.
  const hasSameRights = (name: string): boolean =>
    findContact(context, name) !== undefined && hiddenFor(context, name).join() === hiddenFor(context, peer).join()
  return subtractContexts(seen, stream.searched).ids.filter(
    id => named.has(ownerOf(id)) && (ownerOf(id) === ownerOf(peer) || hasSameRights(replicaIdParts(id).name)),
  )
}
