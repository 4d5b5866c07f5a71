/** Reconcile and `why` for movable lists. */

import { valuesEqual } from '../../../codec/value'
import { champEach, champGet } from '../../../core/collections/champ'
import type { Contribution, Explanation, Facets, FacetsOf, KeyOf } from '../../contract'
import { contribution, isLive, removeLive } from '../../dot-fun'
import { keepingNames } from '../../facets-rows'
import { reconcilePart, refuse } from '../../plain'
import { isCreated, isPresent, marksOf } from '../../row-marks'
import { isIndex } from '../arrays'
import { matchRows } from './list-match'
import { flattened, rangesOf } from './list-ranges'
import type { Items } from './list-view'
import { idsOf } from './list-view'
import {
  deleteKeys,
  elementContentScope,
  insertAfterKey,
  keyAt,
  keyBefore,
  keysAt,
  type MovableScope,
  moveAfterKey,
  rowScope,
} from './movable-edit'
import { lengthOf } from './movable-index'
import { elementsOf, type MovableListState, type MovableParts, positionOf, winningSlot } from './movable-state'
import { undoMovable } from './movable-undo'

export function movableFacets(
  parts: MovableParts,
  view: (state: MovableListState) => Items,
  isPlain: boolean,
  facetsOf: FacetsOf,
): Facets<MovableListState> {
  const facets: Facets<unknown> = facetsOf(parts.child)
  return {
    reconcile: (scope, next, keyOf) => reconcileMovable({ scope, parts }, view, facets, isPlain, next, keyOf),
    inverse: (scope, before, after, restored) =>
      undoMovable({ scope, parts }, facetsOf, before, after, parts.rule ? keepingNames(restored) : restored),
    why: state => whyMovable(facets, state),
    part(state, step) {
      if (!isIndex(step, lengthOf(state) - 1)) return undefined
      return [parts.child, champGet(elementsOf(state), keyAt(state, step))?.[2]]
    },
  }
}

/** The winners are each visible element's latest move and content. Lost moves and edits of deleted elements lose. */
function whyMovable(facets: Facets<unknown>, state: MovableListState): Explanation {
  const winners: Contribution[] = []
  const losers: Contribution[] = []
  champEach(elementsOf(state), (element, key) => {
    const winner = winningSlot(element)
    for (const entry of positionOf(element))
      if (isLive(entry)) (entry === winner ? winners : losers).push({ ...contribution(entry), key })
    for (const mark of marksOf(element, 'deleted')) (winner ? losers : winners).push({ ...contribution(mark), key })
    const held = facets.why(element[2])
    for (const write of held.winners) (isPresent(element) ? winners : losers).push({ ...write, key })
    for (const write of held.losers) losers.push({ ...write, key })
  })
  return { winners, losers }
}

/** Edits the list so that its view becomes `next`, with as few moves as possible. O(n log n) for n items in ranges. */
function reconcileMovable(
  of: MovableScope,
  view: (state: MovableListState) => Items,
  facets: Facets<unknown>,
  isPlain: boolean,
  next: unknown,
  keyOf: KeyOf,
): void {
  const { scope, parts } = of
  if (!Array.isArray(next)) refuse('an array', next)
  const state = scope.read()
  const now = view(state)
  const whole = rangesOf(now, next as readonly unknown[], keyOf, isPlain)
  if (isPlain && whole.every(({ old, wanted }) => valuesEqual(old, wanted))) return
  const [ranges, old, wanted] = matchRows(parts.child, now, next as readonly unknown[], whole, keyOf)
  const oldKeys = flattened(ranges.map(({ at, old }) => keysAt(scope, at, old.length)))
  const keys = new Map(old.map((entry, i) => [entry.match, oldKeys[i] as string]))
  const lefts = ranges.map(({ at }) => keyBefore(state, at))
  const ids = parts.rule === 'keep' ? idsOf(next) : undefined
  deleteKeys(
    of,
    oldKeys.filter((_, i) => !old[i]?.match),
  )
  const placed = wanted.map(entry => {
    const left = lefts[entry.range]
    let key = keys.get(entry) ?? revealed(of, ids?.[entry.index])
    if (key === undefined) [key] = insertAfterKey(of, left, 1, () => parts.child.bottom)
    else if (!entry.stays) moveAfterKey(of, key, left)
    lefts[entry.range] = key
    return key as string
  })
  wanted.forEach(({ item, index, match }, i) => {
    if (match === undefined || match.item !== item)
      reconcilePart(keyOf, index, () => facets.reconcile(elementContentScope(of, placed[i] as string), item, keyOf))
  })
}

/**
 * Restores a row that deletions only hide, and returns its key. Beside a copy, a concurrent edit would show it twice.
 */
function revealed(of: MovableScope, key: string | undefined): string | undefined {
  const row = key === undefined ? undefined : rowScope(of, key)
  if (!row || !isCreated(row.peek()) || isPresent(row.peek())) return undefined
  row.emit(of.parts.element.bottom.with(0, removeLive(marksOf(row.peek(), 'deleted'))))
  return key
}
