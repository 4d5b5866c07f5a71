/**
 * Converts between the indices of a movable list's elements and those of its slots (see `movable-state.ts`).
 *
 * They differ by the hidden slots, which belong to lost moves and deleted elements. These are cached in list order, and
 * each join updates the cache. A conversion is O(log h · log n) for h hidden slots.
 */

import { compareDots, type Dot } from '../../../clocks/dot'
import { type BTree, bTree, bTreeGet, bTreeInsert, bTreeRemove, bTreeSize } from '../../../core/collections/b-tree'
import { bTreeBisect } from '../../../core/collections/b-tree-search'
import { champEach } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { unsharedItems } from '../../../core/collections/sorted'
import { isLive } from '../../dot-fun'
import type { ProductParts, ProductState } from '../../product'
import { indexAtPath } from '../span-tree'
import { pathTo, visiblePathTo } from '../state'
import { elementsOf, type MovableListState, positionOf, type Slots, slotsOf, winningSlot } from './movable-state'

type Sorted = BTree<Dot, null>

interface Hidden {
  readonly sorted: Sorted
  /** Not looked up yet, or still waiting for their parents. */
  readonly unsorted: readonly Dot[]
}

const hiddenCache = /* @__PURE__ */ new WeakMap<MovableListState, Hidden>()
const none: Sorted = /* @__PURE__ */ bTree<Dot, null>({ zero: null, of: () => null, plus: () => null })

/**
 * Beyond this many unsorted slots, a join sorts them in. If as many still wait, the next edit looks at all elements
 * again.
 */
const unsortedMax = 64

/** Returns the index of a slot among the live slots, including hidden ones, or -1. */
export function slotIndex(state: MovableListState, slot: Dot): number {
  const path = visiblePathTo(slotsOf(state), slot)
  return path ? indexAtPath(path) : -1
}

function countBefore(state: MovableListState, sorted: Sorted, index: number): number {
  return bTreeBisect(sorted, slot => slotIndex(state, slot) >= index)
}

function hiddenOf(element: ProductState | undefined): readonly Dot[] {
  const winner = winningSlot(element)
  return element === undefined ? [] : positionOf(element).filter(entry => isLive(entry) && entry !== winner)
}

function hiddenSlots(state: MovableListState): Sorted {
  const found = hiddenCache.get(state)
  if (found?.unsorted.length === 0) return found.sorted
  const slots = [...(found?.unsorted ?? [])]
  if (found === undefined) champEach(elementsOf(state), element => slots.push(...hiddenOf(element)))
  const indexed = slots.map(slot => ({ slot, index: slotIndex(state, slot) })).sort((a, b) => a.index - b.index)
  const unsorted: Dot[] = []
  let sorted = found?.sorted ?? none
  for (const { slot, index } of indexed)
    if (index < 0) unsorted.push(slot)
    else sorted = bTreeInsert(sorted, found ? countBefore(state, sorted, index) : bTreeSize(sorted), slot)
  hiddenCache.set(state, { sorted, unsorted })
  return sorted
}

/** Wraps a join so that it carries the cache of hidden slots over to its result. */
export function indexedJoin(join: ProductParts['join']): ProductParts['join'] {
  return (a, b, seenByA, seenByB, owner) => {
    const found = hiddenCache.get(a)
    if (found === undefined) return join(a, b, seenByA, seenByB, owner)
    let { sorted } = found
    // Sorted slots are looked up in `a` afterwards, so it must not be changed in place.
    const joined = join(a, b, seenByA, seenByB, bTreeSize(sorted) === 0 ? owner : null)
    if (bTreeSize(sorted) > 0 && losesParents(slotsOf(a), slotsOf(joined))) return joined
    let unsorted = found.unsorted
    const added: Dot[] = []
    eachDifference(elementsOf(a), elementsOf(joined), (_, old, now) => {
      for (const slot of hiddenOf(old)) {
        const at = bTreeSize(sorted) === 0 ? 0 : countBefore(a, sorted, slotIndex(a, slot))
        const there = bTreeGet(sorted, at)
        if (there && compareDots(there, slot) === 0) sorted = bTreeRemove(sorted, at)
        else unsorted = unsorted.filter(other => compareDots(other, slot) !== 0)
      }
      added.push(...hiddenOf(now))
    })
    if (unsorted.length > unsortedMax) return joined
    hiddenCache.set(joined, { sorted, unsorted: unsorted.concat(added) })
    if (unsorted.length + added.length > unsortedMax) hiddenSlots(joined)
    return joined
  }
}

/** Returns true if slots that were placed are pending again, because a compaction has taken their parent away. */
function losesParents(before: Slots, after: Slots): boolean {
  return unsharedItems(before.pending.pieces, after.pending.pieces).some(piece => pathTo(before, piece))
}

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
