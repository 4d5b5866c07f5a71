/**
 * Rebases counters. Each writer's row has running totals, which include the amounts of its rejected changes.
 *
 * `was` is the state with the rejected changes, and `now` without. A *baseline* is the total that a reset has cleared.
 */

import { hasSeen } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { everyReplica, getOf, mapDifferentReplicas, mapReplicas, setOf } from '../../clocks/replica-map'
import { type BoundedCounterState, noRow as noBoundedRow, rightsOf, withBacking } from '../bounded-counter'
import { type CounterRow, type CounterState, makeRow, noRow } from '../counter-rows'
import type { Rebasing } from './structure'

/** Shifts sums and baselines. A reset also clears the rows that a rejected reset had cleared. */
export function rebaseCounter(
  delta: CounterState,
  was: CounterState,
  now: CounterState,
  { seen }: Rebasing,
): CounterState | undefined {
  let isPossible = true
  const rows = mapReplicas(delta, (row, id) => {
    const old = getOf(was, id) ?? noRow
    const next = getOf(now, id) ?? noRow
    const shift = next.sum - old.sum
    const sum = row.at === 0 ? 0 : row.sum + shift
    const base = hasSeen(seen, id, row.baseAt) ? ([row.baseAt, row.baseSum + shift] as const) : baseline(row, old, next)
    if (base === undefined || !Number.isSafeInteger(sum) || !Number.isSafeInteger(base[1])) isPossible = false
    const [baseAt, baseSum] = base ?? [0, 0]
    if (sum === row.sum && baseAt === row.baseAt && baseSum === row.baseSum) return row
    return row.at === 0 && baseAt === 0 ? undefined : makeRow(row.at, sum, baseAt, baseSum)
  })
  if (!isPossible) return undefined
  if (!isReset(delta)) return rows
  const returned = returnedRows(was, now)
  // A reset with nothing left to clear must stay a reset: the one that has cleared those rows may still be rejected.
  const more = isReset(rows) || isReset(returned) ? returned : baselinesOf(now)
  return more.ids.reduce((all, id, i) => {
    const row = getOf(all, id) ?? noRow
    const { baseAt, baseSum } = more.values[i] as CounterRow
    return row.baseAt >= baseAt ? all : setOf(all, id, makeRow(row.at, row.sum, baseAt, baseSum))
  }, rows)
}

const isReset = (delta: CounterState): boolean => !everyReplica(delta, row => row.baseAt === 0)

/** Returns true if a delta has no reset, and shares no row with the rejected changes. It then needs no rebase. */
export const countsApart = (delta: CounterState, rejected: CounterState): boolean =>
  !isReset(delta) && everyReplica(delta, (_, id) => getOf(rejected, id) === undefined)

const baselinesOf = (state: CounterState): CounterState =>
  mapReplicas(state, ({ baseAt, baseSum }) => (baseAt > 0 ? makeRow(0, 0, baseAt, baseSum) : undefined))

/** Returns the baselines that clear in `now` what only rejected changes had cleared in `was`. */
export function returnedRows(was: CounterState, now: CounterState): CounterState {
  return mapDifferentReplicas(was, now, (old, next = noRow) => {
    const [baseAt, baseSum] = baseline(old, old, next) ?? [0, 0]
    return baseAt > next.baseAt ? makeRow(0, 0, baseAt, baseSum) : undefined
  })
}

/**
 * Translates a baseline from the row `was` to the row `now`. Returns undefined if the writer has counted on since, and
 * it is unknown whether its rejected amounts came before or after the baseline.
 */
function baseline(
  { baseAt, baseSum }: CounterRow,
  was: CounterRow,
  now: CounterRow,
): readonly [at: number, sum: number] | undefined {
  if (baseAt === 0) return [0, 0]
  if (baseAt > was.at) return [baseAt, baseSum + now.sum - was.sum]
  if (baseAt >= now.at) return [now.at, now.sum]
  if (baseAt <= now.baseAt) return [now.baseAt, now.baseSum]
  return was.sum === now.sum ? [baseAt, baseSum] : undefined
}

/**
 * Shifts the author's totals. Returns undefined if it spends quota that only rejected changes gave it. Transfers that
 * it had not seen do not count, so that all replicas decide alike.
 */
export function rebaseBounded(
  delta: BoundedCounterState,
  was: BoundedCounterState,
  now: BoundedCounterState,
  { last: { id } }: Rebasing,
): BoundedCounterState | undefined {
  const rowIn = (state: BoundedCounterState, writer: ReplicaId) => getOf(state, writer) ?? noBoundedRow
  const totals = (state: BoundedCounterState, writer: ReplicaId): string => {
    const { at, granted, used, given } = rowIn(state, writer)
    return JSON.stringify([writer === id ? 0 : at, granted, used, given.ids, given.values])
  }
  if (everyReplica(delta, (_, writer) => totals(was, writer) === totals(now, writer))) return delta
  const row = rowIn(delta, id)
  const old = rowIn(was, id)
  const next = rowIn(now, id)
  const state = setOf(now, id, {
    at: row.at,
    granted: row.granted - old.granted + next.granted,
    used: row.used - old.used + next.used,
    given: mapReplicas(row.given, (amount, to) => {
      return amount - (getOf(old.given, to) ?? 0) + (getOf(next.given, to) ?? 0) || undefined
    }),
  })
  const seen = mapReplicas(delta, (known, writer) =>
    writer !== id && totals(was, writer) === totals(now, writer) ? known : getOf(state, writer),
  )
  const lacksRights = [state, seen].some(rows => (rightsOf(rows).get(id) ?? 0) < 0)
  return lacksRights ? undefined : withBacking(state, delta.ids)
}
