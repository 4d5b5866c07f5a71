/**
 * Translates versions between editions (`replicated/edition.ts`).
 */

import {
  type CausalContext,
  emptyContext,
  joinContexts,
  rangeContext,
  subtractContexts,
} from '../../core/clock/causal-context'
import { isInitialWriter } from '../../core/clock/initial-writer'
import type { ReplicaId } from '../../core/clock/replica-id'
import { getOf, mapReplicas, type ReplicaMap, setOf } from '../../core/clock/replica-map'
import { collectIds } from '../../core/codec/id-collector'
import { joinChains } from '../../replica/chain'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, emptyDeltaLog, makeDelta, type Replica, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { type CounterState, closedRows, isFoldable, wholeRow, withSum } from '../../types/counter-rows'
import { editionOf, isSummary } from '../replicated/edition'
import { placesOf } from '../sync/leaf-fields'

/** The writers that a client can retire after its server: all their changes are here, and only their counts are visible. O(n). */
export function finishedWriters(type: AnyCrdt, version: Delta<AnyCrdt>): readonly ReplicaId[] {
  const { seen, ahead, chains, state } = version
  const quiet = seen.ids.filter((_, i) => {
    const runs = seen.values[i] as readonly number[]
    return runs.length === 2 && runs[0] === 1 && chains.values[i]?.at(-1) !== undefined
  })
  const named = new Set<ReplicaId>(ahead.ids)
  for (const place of placesOf(type, state))
    if (!isFoldable(place.type)) collectIds(named, writer => place.type.write(writer, place.get(state)))
  return quiet.filter(id => !named.has(id) && !isInitialWriter(id))
}

/** A version split into the retired writers and all others. */
export interface Parted {
  readonly rest: Delta<AnyCrdt>
  /** Their dots, marks and counts. It names its dots, so merging it touches nothing else. */
  readonly past: Delta<AnyCrdt>
}

/** Splits finished writers off a version. */
export function part(type: AnyCrdt, version: Delta<AnyCrdt>, writers: readonly ReplicaId[]): Parted {
  const gone = new Set(writers)
  const split = <Value>(map: ReplicaMap<Value>): readonly [ReplicaMap<Value>, ReplicaMap<Value>] => [
    mapReplicas(map, (value, id) => (gone.has(id) ? undefined : value)),
    mapReplicas(map, (value, id) => (gone.has(id) ? value : undefined)),
  ]
  let [rest, past]: [unknown, unknown] = [version.state, type.bottom]
  for (const { type: of, get, put } of placesOf(type, rest)) {
    if (!isFoldable(of)) continue
    const [stay, go] = split(get(version.state) as CounterState)
    rest = put(rest, stay)
    past = put(past, go)
  }
  const [seen, pastSeen] = split(version.seen)
  const [chains, pastChains] = split(version.chains)
  const { ahead, stamp } = version
  return {
    rest: makeDelta<AnyCrdt>(false, seen, ahead, chains, stamp, rest),
    past: makeDelta<AnyCrdt>(true, pastSeen, { ids: [], values: [] }, pastChains, stamp, past),
  }
}

/** What is in `past` of the writers that a version names. */
export function pastOf(type: AnyCrdt, past: Delta<AnyCrdt>, named: CausalContext): Delta<AnyCrdt> {
  return part(
    type,
    past,
    past.seen.ids.filter(id => getOf(named, id) !== undefined),
  ).past
}

/** The version with a summary writer in place of the retired ones; undefined if their sum is not a safe integer. */
export function summed(type: AnyCrdt, { rest, past }: Parted, summary: ReplicaId): Delta<AnyCrdt> | undefined {
  let { state } = rest
  for (const { type: of, get, put } of placesOf(type, state, past.state)) {
    if (!isFoldable(of)) continue
    const rows = withSum(get(state) as CounterState, get(past.state) as CounterState, summary)
    if (rows === undefined) return undefined
    state = put(state, rows)
  }
  const seen = setOf(rest.seen, summary, getOf(rangeContext(summary, 1, 1), summary) as readonly number[])
  const stamp = past.chains.values.reduce((latest, marks) => Math.max(latest, marks.at(-1)?.stamp ?? 0), 1)
  const chains = setOf(rest.chains, summary, [{ counter: 1, hash: 0, stamp }])
  return makeDelta<AnyCrdt>(false, seen, rest.ahead, chains, rest.stamp, state)
}

/**
 * Moves a replica to another edition: merges everything that only `mine` has into `copy`.
 *
 * @param past the retired writers behind the copy's summary writer, as far as `mine` knows them.
 */
export function adopted(
  type: AnyCrdt,
  copy: Replica<AnyCrdt>,
  past: Delta<AnyCrdt>,
  mine: Delta<AnyCrdt>,
): Replica<AnyCrdt> {
  const known = isAncestor(editionOf(mine.seen), past) ? mine : withoutEdition(type, mine)
  const all = merge(type, merge(type, deltaOf(copy), closed(type, past)), deltaOf(known))
  const silent = past.seen.ids.filter(
    (id, i) => !hasWriter(copy, id) && getOf(all.seen, id)?.at(-1) === past.seen.values[i]?.at(-1),
  )
  return replicaOf(copy.id, part(type, all, silent).rest, emptyDeltaLog())
}

/** Returns whether `past` leads on from an edition. If not, the server has restored the writers of that edition, or never saved it. */
export function isAncestor(edition: ReplicaId | '', past: Delta<AnyCrdt>): boolean {
  return edition === '' || hasWriter(past, edition)
}

/** Removes the summary writer, and the baselines that it stands for. The result is right only together with the retired writers. */
export function withoutEdition(type: AnyCrdt, version: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { state, seen, chains } = part(type, version, version.seen.ids.filter(isSummary)).rest
  return withCounts(type, { ...deltaOf(version), state, seen, chains }, rows => mapReplicas(rows, wholeRow))
}

/** Translates a change into the edition in which the writers in `past` are retired. A retired writer that made it is active again there. */
export function translated(type: AnyCrdt, change: Delta<AnyCrdt>, past: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { names, stamp, seen } = change
  const before = closed(type, pastOf(type, past, seen))
  const all = joinContexts(seen, before.seen)
  // Drops what it says about elements of retired writers. All other removals stay named, also those of its own elements.
  const state = type.join(change.state, before.state, emptyContext(), past.seen, null)
  const ahead = subtractContexts(change.ahead, past.seen)
  return makeDelta<AnyCrdt>(names, all, ahead, joinChains(before.chains, change.chains, all), stamp, state)
}

/** Restores all retired writers, from the retired parts of all editions. */
export function restored(type: AnyCrdt, version: Delta<AnyCrdt>, past: Delta<AnyCrdt>): Delta<AnyCrdt> {
  return withoutEdition(type, merge(type, version, past))
}

/**
 * The retired part as a later edition counts it: the summary writer has its sums. A row means the same in all editions but for its baseline,
 * so a writer that returns counts on from its old sum.
 */
function closed(type: AnyCrdt, past: Delta<AnyCrdt>): Delta<AnyCrdt> {
  return withCounts(type, past, closedRows)
}

/** Replaces the rows of all counters that a summary writer can stand for. */
function withCounts(
  type: AnyCrdt,
  version: Delta<AnyCrdt>,
  make: (rows: CounterState) => CounterState,
): Delta<AnyCrdt> {
  let { state } = version
  for (const { type: of, get, put } of placesOf(type, state))
    if (isFoldable(of)) state = put(state, make(get(state) as CounterState))
  return { ...version, state }
}

function hasWriter({ seen }: Delta<AnyCrdt>, id: ReplicaId): boolean {
  return getOf(seen, id) !== undefined
}
