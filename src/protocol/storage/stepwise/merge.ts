/** Merges two versions in steps, to the same state as `merge`. */

import type { Steps } from '../../../core/base/steps'
import { type AnyChamp, champEntries, champGet, champUpdate } from '../../../core/collections/champ'
import type { Scalar } from '../../../core/collections/key'
import { merge } from '../../../replica/merge'
import { type Delta, deltaOf } from '../../../replica/replica'
import { carriedIn, combineCarried, withCarried } from '../../../types/carried'
import { type AnyCrdt, type Seen, touchesOnlyNamed } from '../../../types/contract'
import type { ProductState } from '../../../types/product'
import { cellOf, childTypesOf, compositionOf, entriesIn, entryCost, fewEntries, hasMaps, tupleOf } from './steps'

/** The cost of joining one entry, or one state without entries. */
const joinCost = 2 * entryCost

interface Join {
  readonly seenByA: Seen
  readonly seenByB: Seen
  readonly owner: object
}

/** @param owner lets it change in place the nodes of `target` that an earlier call with this token has made. */
export function* mergeInSteps(
  type: AnyCrdt,
  target: Delta<AnyCrdt>,
  source: Delta<AnyCrdt>,
  owner: object,
): Steps<Delta<AnyCrdt>> {
  // With this join, the merged state is the work that computes it.
  const join: AnyCrdt['join'] = (a, b, seenByA, seenByB) => joinStates(type, a, b, { seenByA, seenByB, owner })
  const merged = merge<AnyCrdt>({ ...type, join }, target, source)
  return merged === target ? target : deltaOf<AnyCrdt>({ ...merged, state: yield* merged.state as Steps<unknown> })
}

function* joinStates(type: AnyCrdt, a: unknown, b: unknown, join: Join): Steps<unknown> {
  if (a === type.bottom && b === type.bottom) return a
  const kind = compositionOf(type, 'join')
  if (kind === 'tuple') return tupleOf(type, yield* joinChildren(type, a as ProductState, b as ProductState, join))
  if (kind === 'struct') return yield* joinStructs(type, a as ProductState, b as ProductState, join)
  if (kind !== undefined) return yield* joinMaps(cellOf(type), a as AnyChamp, b as AnyChamp, join)
  const joined: unknown = type.join(a, b, join.seenByA, join.seenByB, null)
  yield joinCost * (1 + (type.cutting?.size(b) ?? 0))
  return joined
}

function* joinChildren(type: AnyCrdt, a: ProductState, b: ProductState, join: Join): Steps<ProductState> {
  const states: unknown[] = []
  for (const [i, child] of childTypesOf(type).entries()) states.push(yield* joinStates(child, a[i], b[i], join))
  return states
}

function* joinStructs(type: AnyCrdt, a: ProductState, b: ProductState, join: Join): Steps<ProductState> {
  const pending = combineCarried(carriedIn(type, a), carriedIn(type, b), (field, ours, theirs) =>
    joinStates(field.type, ours, theirs, join),
  )
  const carried = []
  for (const field of pending) {
    const state = yield* field.state as Steps<unknown>
    if (state !== field.type.bottom) carried.push(field.withState(state))
  }
  return withCarried(type, yield* joinChildren(type, a, b, join), carried)
}

/** Visits the same entries as the join in `dot-map.ts`. */
function* joinMaps(cell: AnyCrdt, a: AnyChamp, b: AnyChamp, join: Join): Steps<AnyChamp> {
  const { seenByA, seenByB, owner } = join
  const keepsA = touchesOnlyNamed(seenByB) && !seenByA.names
  const keepsB = touchesOnlyNamed(seenByA) && !seenByB.names
  if (keepsB && a.size === 0) return b
  const isNested = hasMaps(cell)
  // They are listed first, because `a` may change in place.
  const onlyInA: (readonly [Scalar, unknown])[] = []
  for (const [key] of keepsA ? [] : champEntries(a)) {
    if (champGet(b, key) === undefined) onlyInA.push([key, cell.bottom])
    yield entryCost
  }
  let map = a
  for (const entries of [onlyInA, champEntries(b)])
    for (const [key, theirs] of entries) {
      const ours: unknown = champGet(map, key) ?? cell.bottom
      const inner = isNested ? entriesIn(cell, ours) + entriesIn(cell, theirs) : 0
      let value = theirs
      if (!keepsB || ours !== cell.bottom)
        value =
          inner > fewEntries
            ? yield* joinStates(cell, ours, theirs, join)
            : cell.join(ours, theirs, seenByA, seenByB, null)
      map = champUpdate(map, key, () => (value === cell.bottom ? undefined : value), owner)
      yield joinCost * (1 + Math.min(inner, fewEntries))
    }
  return map
}
