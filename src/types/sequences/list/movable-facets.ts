/** Reconcile and `why` for movable lists. */

import { valuesEqual } from '../../../codec/value'
import { champEach, champGet } from '../../../core/collections/champ'
import type { Contribution, Explanation, Facets, FacetsOf, KeyOf, Scope } from '../../contract'
import { contribution, isLive, removeLive } from '../../dot-fun'
import { keepingNames } from '../../facets-rows'
import { reconcilePart, refuse } from '../../plain'
import { isCreated, isPresent, marksOf } from '../../row-marks'
import { matchRows } from './list-match'
import { joined, rangesOf } from './list-ranges'
import { idsOf } from './list-view'
import {
  deleteKeys,
  heldScope,
  insertBehindKey,
  keyAt,
  keyBefore,
  keysAt,
  type MovableScope,
  moveBehindKey,
  rowScope,
} from './movable-edit'
import { lengthOf } from './movable-index'
import { elementsOf, type MovableListState, type MovableParts, placeOf, positionOf } from './movable-state'
import { undoMovable } from './movable-undo'

export function movableFacets(
  parts: MovableParts,
  view: ElementType['view'],
  isPlain: boolean,
  facetsOf: FacetsOf,
): Facets<MovableListState> {
  const facets: Facets<unknown> = facetsOf(parts.child)
  return {
    reconcile: (scope, next, keyOf) => reconcileMovable({ parts, view, facets, isPlain }, scope, next, keyOf),
    inverse: (scope, before, after, restored) =>
      undoMovable(
        {
          scope,
          parts,
          child: parts.child,
          facetsOf,
          restored: parts.rule ? keepingNames(restored) : restored,
          before,
        },
        after,
      ),
    why: state => whyMovable(facets, state),
    part(state, step) {
      if (typeof step !== 'number' || !Number.isInteger(step) || step < 0 || step >= lengthOf(state)) return undefined
      return [parts.child, champGet(elementsOf(state), keyAt(state, step))?.[2]]
    },
  }
}

/** The winners are each visible element's latest move and content. Lost moves and edits of deleted elements lose. */
function whyMovable(facets: Facets<unknown>, state: MovableListState): Explanation {
  const winners: Contribution[] = []
  const losers: Contribution[] = []
  champEach(elementsOf(state), (element, key) => {
    const place = placeOf(element)
    for (const entry of positionOf(element))
      if (isLive(entry)) (entry === place ? winners : losers).push({ ...contribution(entry), key })
    for (const mark of marksOf(element, 'deleted')) (place ? losers : winners).push({ ...contribution(mark), key })
    const held = facets.why(element[2])
    for (const write of held.winners) (isPresent(element) ? winners : losers).push({ ...write, key })
    for (const write of held.losers) losers.push({ ...write, key })
  })
  return { winners, losers }
}

interface ElementType {
  readonly parts: MovableParts
  readonly view: (state: MovableListState) => readonly unknown[]
  /** The facets of an element's content. */
  readonly facets: Facets<unknown>
  /** True if that is a plain value. */
  readonly isPlain: boolean
}

/** Edits the list so that its view becomes `next`, with as few moves as possible. O(n log n) for n items in ranges. */
function reconcileMovable(
  { parts, view, facets, isPlain }: ElementType,
  scope: Scope<MovableListState>,
  next: unknown,
  keyOf: KeyOf,
): void {
  if (!Array.isArray(next)) refuse('an array', next)
  const state = scope.read()
  const now = view(state)
  const whole = rangesOf(now, next as readonly unknown[], keyOf, isPlain)
  if (isPlain && whole.every(({ old, wanted }) => valuesEqual(old, wanted))) return
  const [ranges, old, wanted] = matchRows(parts.child, now, next as readonly unknown[], whole, keyOf)
  const oldKeys = joined(ranges.map(({ at, old }) => keysAt(scope, at, old.length)))
  const keys = new Map(old.map((entry, i) => [entry.match, oldKeys[i] as string]))
  const lefts = ranges.map(({ at }) => keyBefore(state, at))
  const ids = parts.rule === 'keep' ? idsOf(next) : undefined
  const of: MovableScope = { scope, parts }
  deleteKeys(
    of,
    oldKeys.filter((_, i) => !old[i]?.match),
  )
  const placed = wanted.map(entry => {
    const left = lefts[entry.range]
    let key = keys.get(entry) ?? revealed(of, ids?.[entry.index])
    if (key === undefined) [key] = insertBehindKey(of, left, 1, () => parts.child.bottom)
    else if (!entry.stays) moveBehindKey(of, key, left)
    lefts[entry.range] = key
    return key as string
  })
  wanted.forEach(({ item, index, match }, i) => {
    if (match === undefined || match.item !== item)
      reconcilePart(keyOf, index, () => facets.reconcile(heldScope(of, placed[i] as string), item, keyOf))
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
