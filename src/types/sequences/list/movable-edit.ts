/**
 * Local edits of movable lists. They address elements by key, emit deltas, and let the join apply them.
 *
 * Each insertion or move creates a *slot* in a sequence; see `movable-state.ts`.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import { compareDots, type Dot, dotText } from '../../../clocks/dot'
import { withItem } from '../../../core/collections/arrays'
import { champGet, champOf, champSingle } from '../../../core/collections/champ'
import { type Scope, scopeAt } from '../../contract'
import { type DotFun, type DotSet, dotEntry, isLive, liveEntries, replacing } from '../../dot-fun'
import type { ProductState } from '../../product'
import { contentOf, deletionMarks, editing } from '../../row-marks'
import { type Deletion, deletionOf } from '../delete-log'
import { edit, insertAfterPath, insertAt, seekDot } from '../editor'
import { dotAtPath, itemAtPath, pathAt } from '../span-tree'
import { deleteDelta, insertDelta, resizedPiece } from '../state'
import {
  elementIndex,
  elementsOf,
  keyOfSlot,
  keysInOrder,
  type MovableListState,
  type MovableParts,
  positionOf,
  type Slots,
  slotIndexAt,
  slotsOf,
  winningSlot,
} from './movable-state'

/** Read and write access to a movable list within a change (its scope), with the types of its parts. */
export interface MovableScope {
  readonly scope: Scope<MovableListState>
  readonly parts: MovableParts
}

/** Returns the key of the element at a valid index. */
export function keyAt(state: MovableListState, index: number): string {
  const path = pathAt(slotsOf(state).root, slotIndexAt(state, index))
  return keyOfSlot(itemAtPath(path), dotAtPath(path))
}

/** The keys of `count` elements from an index on. O(count · log n), and at most O(n). */
export function keysAt(scope: Scope<MovableListState>, index: number, count: number): string[] {
  const state = scope.peek()
  if (count > 8 + slotsOf(state).root.visible / 4) return keysInOrder(state).slice(index, index + count)
  return Array.from({ length: count }, (_, i) => keyAt(state, index + i))
}

/** Returns the key of the element before an index; undefined at the start. */
export function keyBefore(state: MovableListState, index: number): string | undefined {
  return index === 0 ? undefined : keyAt(state, index - 1)
}

/** Inserts elements after `left`, or at the start, and returns their keys. `held` creates the content of each. */
export function insertAfterKey(
  { scope }: MovableScope,
  left: string | undefined,
  count: number,
  held: (counter: number, i: number) => unknown,
): string[] {
  const { writer, stamp } = scope
  const counter = scope.take(count)
  const keys: string[] = []
  const elements = Array.from({ length: count }, (_, i): readonly [string, ProductState] => {
    const key = dotText({ id: writer, counter: counter + i })
    keys.push(key)
    const presence: DotSet = [dotEntry(writer, counter + i, 0, undefined)]
    return [key, [presence, [dotEntry(writer, counter + i, stamp, undefined)], held(counter + i, i)]]
  })
  const slots = slotsDelta(scope, left, counter, new Array<string>(count).fill(''))
  scope.emit([
    slots,
    elements.length === 1 ? champSingle(...(elements[0] as [string, ProductState])) : champOf(elements),
  ])
  return keys
}

/** Moves an element after `left`, or to the start. */
export function moveAfterKey(of: MovableScope, key: string, left: string | undefined): void {
  reposition(of, key, left, of.scope.stamp, liveEntries(positionOf(rowScope(of, key).peek())))
}

/** Gives an element a fresh slot in place of the `old` ones, and returns its dot. */
export function reposition(of: MovableScope, key: string, left: Left, stamp: number, old: DotFun<undefined>): Dot {
  const { scope, parts } = of
  const { writer } = scope
  const counter = scope.take()
  const moved = withItem(parts.element.bottom, 1, replacing(old, dotEntry(writer, counter, stamp, undefined)))
  scope.emit([slotsDelta(scope, left, counter, [key]), champSingle(key, moved)])
  if (old.length > 0) {
    scope.emit([deleteDelta(writer, deletionsOf(scope, old)), parts.elements.bottom])
    if (parts.rule === 'keep') editing(rowScope(of, key), parts.rule).emit(parts.element.bottom)
  }
  return { id: writer, counter }
}

/** Deletes elements. With an `onConflict` rule, they are only marked as deleted. */
export function deleteKeys(of: MovableScope, keys: readonly string[]): void {
  const { scope, parts } = of
  if (parts.rule === undefined || keys.length === 0) {
    clearKeys(of, keys)
    return
  }
  const hidden = keys.map(key => {
    const marks = deletionMarks(scope, rowScope(of, key).peek(), parts.rule)
    return [key, withItem(parts.element.bottom, 0, marks)] as const
  })
  scope.emit([parts.slots.bottom, champOf(hidden)])
}

/** Clears elements with all their slots. O(k log n), k = elements. */
export function clearKeys({ scope, parts }: MovableScope, keys: readonly string[]): void {
  if (keys.length === 0) return
  const all = elementsOf(scope.peek())
  const slots: Dot[] = []
  const cleared = keys.map((key): readonly [string, ProductState] => {
    const element = champGet(all, key) as ProductState
    slots.push(...(positionOf(element) as DotFun<undefined>).filter(isLive))
    return [key, parts.element.clear(element)]
  })
  const deletions = deletionsOf(scope, slots.sort(compareDots))
  scope.emit([deleteDelta(scope.writer, deletions), champOf(cleared)])
}

/** Returns the scope of a whole element: presence, position and content. */
export function rowScope({ scope, parts }: MovableScope, key: string): Scope<ProductState> {
  return scopeAt(scope, { key, parts }, rowAt, rowDelta)
}

interface RowRef {
  readonly key: string
  readonly parts: MovableParts
}

// Not closures, because a scope is created for every edit.
const rowAt = (state: MovableListState, ref: RowRef): ProductState =>
  champGet(elementsOf(state), ref.key) ?? ref.parts.element.bottom
const rowDelta = (delta: ProductState, ref: RowRef): MovableListState => [
  ref.parts.slots.bottom,
  champSingle(ref.key, delta),
]

/** Returns the scope of an element's content. */
export function elementContentScope(of: MovableScope, key: string): Scope<unknown> {
  return contentOf(rowScope(of, key), of.parts.element.bottom, of.parts.rule)
}

/**
 * Where new slots go. A dot means directly after that slot. A key means after that element and any tombstones that
 * follow it. Undefined means at the start, after any tombstones there.
 */
export type Left = Dot | string | undefined

function slotsDelta(scope: Scope<MovableListState>, left: Left, counter: number, held: readonly string[]): Slots {
  const { writer } = scope
  const state = scope.peek()
  const editor = edit(slotsOf(state), null)
  const first = held.slice(0, 1)
  const behind = typeof left === 'string' ? winningSlot(champGet(elementsOf(state), left)) : undefined
  // Only the parent of the first slot is needed, so the editor is discarded.
  const piece =
    typeof left === 'object' && seekDot(editor, left)
      ? insertAfterPath(editor, writer, counter, first)
      : insertAt(editor, writer, counter, slotIndexAt(state, behind ? elementIndex(state, behind) + 1 : 0), first)
  return insertDelta<readonly unknown[]>(resizedPiece(piece, held.length, held))
}

/** Creates the deletions for sorted slots. Consecutive slots share one dot. */
function deletionsOf(scope: Scope<MovableListState>, slots: readonly Dot[]): Deletion[] {
  const deletions: Deletion[] = []
  for (let i = 0; i < slots.length; ) {
    const { id, counter } = slots[i] as Dot
    let length = 1
    while (slots[i + length]?.id === id && slots[i + length]?.counter === counter + length) length++
    deletions.push(deletionOf(scope.take(), id, counter, length))
    i += length
  }
  return deletions
}
