/**
 * The value of a movable list: a frozen array, which is patched from that of an earlier version.
 *
 * Unlike the value of a `list` it is no Proxy, so it can be cloned.
 */

import { attached } from '../../../core/base/attached'
import { champGet } from '../../../core/collections/champ'
import { eachDifference } from '../../../core/collections/champ-diff'
import { isWorthPatching, patchedArray } from '../../../core/collections/patched-array'
import { unsharedItems } from '../../../core/collections/sorted'
import type { AnyCausalCrdt } from '../../contract'
import { keysOfValue } from './list-view'
import { elementIndex, lengthOf } from './movable-index'
import { elementsOf, keyOfSlot, keysInOrder, type MovableListState, slotsOf, winningSlot } from './movable-state'

/** A version whose value was read. */
interface Shown {
  readonly state: MovableListState
  readonly items: readonly unknown[]
}

/** The values of one descriptor's states. */
export interface MovableView {
  view(state: MovableListState): readonly unknown[]
  /** Records that a state was made from another one. */
  link(older: MovableListState, newer: MovableListState): void
}

/**
 * Creates the view of lists of one child type. A version with k changed elements costs O(k log n) and one copy of the
 * array.
 */
export function movableView(child: AnyCausalCrdt): MovableView {
  /** For each state, itself or its nearest ancestor whose value was read. */
  const nearest = attached<MovableListState, Shown>()
  return {
    view(state) {
      const last = nearest.get(state)
      if (last?.state === state) return last.items
      const itemOf = (key: string): unknown => child.view(champGet(elementsOf(state), key)?.[2])
      const patched = last && patchedItems(last, state, itemOf)
      // Counting also starts the index of hidden slots, which later versions inherit.
      const items = lengthOf(state) === patched?.length ? patched : keysInOrder(state).map(itemOf)
      if (items !== last?.items) keysOfValue.set(items, keysIn(state))
      nearest.set(state, { state, items: Object.freeze(items) })
      return items
    },
    link(older, newer) {
      const last = nearest.get(older)
      if (last !== undefined && nearest.get(newer) === undefined) nearest.set(newer, last)
    },
  }
}

/** A function of its own, so that the closure does not hold earlier versions. */
function keysIn(state: MovableListState): () => readonly string[] {
  return () => keysInOrder(state)
}

function patchedItems(
  last: Shown,
  state: MovableListState,
  itemOf: (key: string) => unknown,
): readonly unknown[] | undefined {
  const keys = new Set<string>()
  eachDifference(elementsOf(last.state), elementsOf(state), key => keys.add(key))
  // An element that has not changed appears when the parent of its slot arrives.
  const [waited, waiting] = [slotsOf(last.state).pending.pieces, slotsOf(state).pending.pieces]
  for (const { id, counter, content } of [...unsharedItems(waited, waiting), ...unsharedItems(waiting, waited)])
    content?.forEach((held, i) => keys.add(keyOfSlot(held, { id, counter: counter + i })))
  if (!isWorthPatching(slotsOf(state).root.visible, keys.size)) return undefined
  const changes = [...keys].map(key => {
    const to = indexOfKey(state, key)
    return { from: indexOfKey(last.state, key), to, item: to < 0 ? undefined : itemOf(key) }
  })
  return patchedArray(last.items, changes)
}

function indexOfKey(state: MovableListState, key: string): number {
  const slot = winningSlot(champGet(elementsOf(state), key))
  return slot === undefined ? -1 : elementIndex(state, slot)
}
