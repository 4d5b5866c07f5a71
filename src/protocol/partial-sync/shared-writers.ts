/**
 * Finds the writers that a hash in a handshake can stand for, if one side has partial maps. Those are the writers of
 * the partial copy. The rest differ with the rows that a follower holds, and are always listed.
 */

import { emptyContext } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  changeReplicas,
  entriesOnlyIn,
  getOf,
  joinReplicaMaps,
  mapDifferentReplicas,
  type ReplicaMap,
} from '../../clocks/replica-map'
import { memoByIdentity, once } from '../../core/base/memo'
import { emptyChains } from '../../replica/chain'
import type { DataClass } from '../base/data-class'
import { sameFields } from '../base/field-set'
import { hasDots } from '../base/ledger'
import { publishedLedger } from '../kernel/outbox-context'
import type { SharedWriters } from '../kernel/row-hooks'
import { hiddenFrom } from '../outbox/common/hidden-fields'
import { voidsOf } from '../outbox/common/markers'
import { fewPastWriters, hasSameStart, isQuietFor, keptWritersFor, listFor } from '../replicated/kept-writers'
import { lacksOf } from '../state/partial-state'
import { cachedVoidsOf } from './cached-voids'
import type { RowsSettings } from './fields'
import type { Review, RowsContext } from './state'

function sharedOf(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  { seen, chains, stamp }: Dated,
  cacheKey?: object,
): SharedWriters {
  const { voids } = publishedLedger(context, of)
  return {
    seen,
    chains,
    stamp,
    fewest: fewPastWriters(settings),
    voids: cacheKey && hasDots(voids) ? cachedVoidsOf(voids, seen, cacheKey) : voidsOf(voids, seen),
  }
}

/** Returns the writers that this store shares with its upstream, or undefined if it has all writers. */
export function reviewedWriters(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
): SharedWriters | undefined {
  if (!isQuietFor(lacksOf(context, settings[of]), of)) return undefined
  return sharedOf(context, settings, of, reviewed(context, of), context.rows[of].review)
}

/** Returns the writers of the copy that a follower gets, or undefined if it gets all writers. */
export function copiedWriters(
  context: RowsContext,
  settings: RowsSettings,
  peer: string,
  of: DataClass,
): SharedWriters | undefined {
  const hidden = hiddenFrom(context, settings[of], peer)
  if (!isQuietFor(hidden, of)) return undefined
  const kept = keptWritersFor(context, settings, of, hidden)
  // A running copy has skipped the later changes of some of its writers.
  const copy = [...context.partial.copies.values()].find(
    each => each.of === of && each.peers.size > 0 && sameFields(each.hidden, hidden) && hasSameStart(each, kept),
  )
  // A copy with all writers has no list, so its cache lasts until the next void. One without writers needs none.
  const cacheKey = kept ? listFor(context, of, hidden)?.cacheKey : publishedLedger(context, of).voids
  return sharedOf(context, settings, of, copy?.sync.replica ?? kept?.dots ?? context[of].sync.replica, cacheKey)
}

type Writers = Pick<SharedWriters, 'seen' | 'chains'>
type Dated = Writers & Pick<SharedWriters, 'stamp'>

/** The last result for a review, and the version that it comes from. Both end with the review. */
const known = /* @__PURE__ */ memoByIdentity((_: Review): { last?: readonly [shared: Writers, all: Writers] } => ({}))

/** Returns the writers of the last review as they are now. Only the first call after a start walks all writers. */
function reviewed(context: RowsContext, of: DataClass): Dated {
  const { review } = context.rows[of]
  if (review === undefined) return { seen: emptyContext(), chains: emptyChains(), stamp: 0 }
  const { seen, chains } = context[of].sync.replica
  const memo = known(review)
  const ifShared = <Value>(value: Value, id: ReplicaId): Value | undefined => getOf(review.shared, id) && value
  const [shared, before] = memo.last ?? []
  const unshared = once(() => entriesOnlyIn(seen, review.shared))
  // The maps keep most nodes of confirmed state, which makes comparing them cheap.
  function sharedIn<Value>(
    now: ReplicaMap<Value>,
    old?: ReplicaMap<Value>,
    last?: ReplicaMap<Value>,
  ): ReplicaMap<Value> {
    if (old === undefined || last === undefined) return changeReplicas(now, unshared(), () => undefined)
    const changed = mapDifferentReplicas(now, old, (value, other, id) =>
      value === other ? undefined : ifShared(value, id),
    )
    return joinReplicaMaps(last, changed, (_, value) => value)
  }
  const next = {
    seen: sharedIn(seen, before?.seen, shared?.seen),
    chains: sharedIn(chains, before?.chains, shared?.chains),
  }
  memo.last = [next, { seen, chains }]
  return { ...next, stamp: review.stamp }
}
