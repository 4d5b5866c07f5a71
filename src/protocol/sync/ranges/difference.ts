/** Computes `diff` over many steps if many rows differ, as after a purge. The replica may change meanwhile. */

import { contextLeq, emptyContext, joinContexts } from '../../../clocks/causal-context'
import { aheadIn } from '../../../codec/hash-writer'
import { heapSize } from '../../../core/base/heap-size'
import { type AnyChamp, champEach, champGet, champOf, champUpdate } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import type { Scalar } from '../../../core/collections/key'
import { diff, gapBetween } from '../../../replica/diff'
import { type Delta, deltaOf, makeDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type LeafField, leafFieldsOf, withLeafField } from '../core/leaf-fields'
import type { Difference } from '../core/transfer-state'

/** One step compares this many rows. */
export const stepRows = 500

/** Returns undefined if one step can do it all, or if later changes could affect rows that they do not touch. */
export function startDifference(
  type: AnyCrdt,
  newer: Delta<AnyCrdt>,
  older: Delta<AnyCrdt>,
  rows = stepRows,
): Difference | undefined {
  if (!contextLeq(older.seen, newer.seen) || newer.ahead.ids.length > 0 || gapBetween(newer, older).resend)
    return undefined
  const pending: [LeafField, Scalar[]][] = []
  const maps = leafFieldsOf(type).filter(leaf => leaf.type.isKeyed)
  let count = 0
  for (const leaf of maps) {
    const keys: Scalar[] = []
    eachDifference(leaf.get(newer.state) as AnyChamp, leaf.get(older.state) as AnyChamp, key => keys.push(key))
    for (let at = 0; at < keys.length; at += rows) pending.push([leaf, keys.slice(at, at + rows)])
    count += keys.length
  }
  return count > rows ? { newer: deltaOf(newer), maps, pending, state: type.bottom, ahead: emptyContext() } : undefined
}

/** Compares the next rows. */
export function nextDifference(difference: Difference, older: Delta<AnyCrdt>): Difference {
  const { newer, pending, state, ahead } = difference
  const [[leaf, keys], ...rest] = pending as [Difference['pending'][number]]
  const rowsIn = (version: Delta<AnyCrdt>): AnyChamp => {
    const map = leaf.get(version.state) as AnyChamp
    return champOf(keys.map(key => [key, champGet(map, key)] as const).filter(([, row]) => row !== undefined))
  }
  const found = leaf.type.since(rowsIn(newer), rowsIn(older), gapBetween(newer, older)) as AnyChamp
  const map = withRows(leaf.get(state) as AnyChamp, found)
  // The sender measures the result, and this caches the sizes of its rows.
  heapSize(map)
  const next = withLeafField(state, leaf, map)
  return { ...difference, pending: rest, state: next, ahead: joinContexts(ahead, aheadIn(leaf.type, found)) }
}

/** Returns `diff(type, now, older)` from a finished difference. It compares only the rows that have changed since. */
export function finishedDiff(
  type: AnyCrdt,
  { newer, maps, ...done }: Difference,
  now: Delta<AnyCrdt>,
  older: Delta<AnyCrdt>,
): Delta<AnyCrdt> {
  if (!contextLeq(newer.seen, now.seen) || gapBetween(now, older).resend) return diff(type, now, older)
  let { state } = older
  const kept = maps.map(leaf => {
    const theirs = leaf.get(older.state) as AnyChamp
    let same = leaf.get(now.state) as AnyChamp
    let found = leaf.get(done.state) as AnyChamp
    eachDifference(leaf.get(newer.state) as AnyChamp, same, key => {
      same = champUpdate(same, key, () => champGet(theirs, key))
      found = champUpdate(found, key, () => undefined)
    })
    state = withLeafField(state, leaf, same)
    return [leaf, found] as const
  })
  const rest = diff(type, now, deltaOf({ ...older, state }))
  const all = kept.reduce(
    (whole, [leaf, found]) => withLeafField(whole, leaf, withRows(found, leaf.get(rest.state) as AnyChamp)),
    rest.state,
  )
  const ahead = joinContexts(rest.ahead, done.ahead)
  return makeDelta(false, rest.seen, ahead, rest.chains, rest.stamp, all)
}

function withRows(map: AnyChamp, more: AnyChamp): AnyChamp {
  let all = map
  champEach(more, (row, key) => {
    all = champUpdate(all, key, () => row)
  })
  return all
}
