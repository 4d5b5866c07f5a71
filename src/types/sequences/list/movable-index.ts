/**
 * Converts between the indices of a movable list's elements and those of its slots, some of which are hidden.
 *
 * The hidden slots of a state are cached in list order and handed on with each delta. A conversion is O(log h · log n) for h of them.
 */

import { compareDots, type Dot } from '../../../core/clock/dot'
import { type BTree, bTree, bTreeGet, bTreeInsert, bTreeRemove, bTreeSize } from '../../../core/collections/b-tree'
import { bTreeBisect } from '../../../core/collections/b-tree-search'
import { champEach, champGet } from '../../../core/collections/champ'
import { touchesOnlyNamed } from '../../contract'
import { isLive } from '../../dot-fun'
import type { ProductParts, ProductState } from '../../product'
import { indexAtPath } from '../cursor'
import { edit, isFound } from '../editor'
import { piecesOf } from '../pending'
import { spanAt } from '../span-tree'
import { elementsOf, type MovableListState, placeOf, positionOf, slotsOf } from './movable-state'

type Sorted = BTree<Dot, null>

interface Hidden {
  readonly sorted: Sorted
  /** Not looked up yet, or still waiting for their parents. */
  readonly unsorted: readonly Dot[]
}

const known = /* @__PURE__ */ new WeakMap<MovableListState, Hidden>()
const none: Sorted = /* @__PURE__ */ bTree<Dot, null>({ zero: null, of: () => null, plus: () => null })

/** Beyond this many changed elements or unsorted slots, the next edit looks at all elements again. */
const carriedMax = 64

/** Returns the index of a slot among all that stand, or -1. */
export function slotIndex(state: MovableListState, slot: Dot): number {
  const editor = edit(slotsOf(state), null)
  return isFound(editor, slot) && spanAt(editor.path).isLive ? indexAtPath(editor.path) : -1
}

function countBefore(state: MovableListState, sorted: Sorted, index: number): number {
  return bTreeBisect(sorted, slot => slotIndex(state, slot) >= index)
}

function hiddenOf(element: ProductState | undefined): readonly Dot[] {
  const place = placeOf(element)
  return element === undefined ? [] : positionOf(element).filter(entry => isLive(entry) && entry !== place)
}

function hiddenSlots(state: MovableListState): Sorted {
  const found = known.get(state)
  if (found?.unsorted.length === 0) return found.sorted
  const slots = [...(found?.unsorted ?? [])]
  if (found === undefined) champEach(elementsOf(state), element => slots.push(...hiddenOf(element)))
  const indexed = slots.map(slot => ({ slot, index: slotIndex(state, slot) })).sort((a, b) => a.index - b.index)
  const unsorted: Dot[] = []
  let sorted = found?.sorted ?? none
  for (const { slot, index } of indexed)
    if (index < 0) unsorted.push(slot)
    else sorted = bTreeInsert(sorted, found ? countBefore(state, sorted, index) : bTreeSize(sorted), slot)
  known.set(state, { sorted, unsorted })
  return sorted
}

/** Returns the same join, which also hands on the hidden slots. */
export function indexedJoin(join: ProductParts['join']): ProductParts['join'] {
  return (a, b, seenByA, seenByB, owner) => {
    const found = known.get(a)
    const changed = elementsOf(b)
    const isDelta = touchesOnlyNamed(seenByB) && seenByA.names !== true
    if (found === undefined || !isDelta || changed.size + found.unsorted.length > carriedMax)
      return join(a, b, seenByA, seenByB, owner)
    let { sorted, unsorted } = found
    // Before the join, which may delete slots in place.
    champEach(changed, (_, key) => {
      for (const slot of hiddenOf(champGet(elementsOf(a), key))) {
        const at = countBefore(a, sorted, slotIndex(a, slot))
        const there = bTreeGet(sorted, at)
        if (there && compareDots(there, slot) === 0) sorted = bTreeRemove(sorted, at)
        else unsorted = unsorted.filter(other => compareDots(other, slot) !== 0)
      }
    })
    const waiting = slotsOf(a).pending
    const joined = join(a, b, seenByA, seenByB, owner)
    champEach(changed, (_, key) => {
      unsorted = unsorted.concat(hiddenOf(champGet(elementsOf(joined), key)))
    })
    // A compaction can take the parent of a sorted slot away.
    const { pending } = slotsOf(joined)
    if (
      bTreeSize(sorted) === 0 ||
      pending.pieces === waiting.pieces ||
      piecesOf(pending).length <= piecesOf(waiting).length
    )
      known.set(joined, { sorted, unsorted })
    return joined
  }
}

/** Returns how many elements show. */
export function lengthOf(state: MovableListState): number {
  return slotsOf(state).root.visible - bTreeSize(hiddenSlots(state))
}

/** Returns the index of the element that shows at a slot, or -1. */
export function elementIndex(state: MovableListState, slot: Dot): number {
  const index = slotIndex(state, slot)
  return index - countBefore(state, hiddenSlots(state), index)
}

/** Returns the slot index of the element at an index; for the length, the number of slots. */
export function slotIndexAt(state: MovableListState, index: number): number {
  const hidden = hiddenSlots(state)
  let [low, high] = [0, bTreeSize(hidden)]
  while (low < high) {
    const middle = (low + high) >> 1
    if (slotIndex(state, bTreeGet(hidden, middle) as Dot) - middle <= index) low = middle + 1
    else high = middle
  }
  return index + low
}
