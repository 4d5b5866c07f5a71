/**
 * Local edits shared by all lists: index checks, insertion and deletion.
 */

import type { Dot } from '../../../clocks/dot'
import { InvariantError, show } from '../../../core/base/error'
import { type AnyCrdt, type Scope, scopeAt } from '../../contract'
import { isIndex } from '../arrays'
import { deleteAt, edit, finish, insertAt } from '../editor'
import { hasPending } from '../pending'
import { openRevocation, revivalAt } from '../revival'
import { revivalDelta } from '../revive'
import { spanLengthMax } from '../span'
import { itemAtPath } from '../span-tree'
import { deleteDelta, insertDelta, patchDelta, resizedPiece, type SequenceState, visiblePathTo } from '../state'
import type { Items } from './list-view'

/** The internal state of a list. Treat it as opaque. */
export type ListState = SequenceState<Items>

/** Inserts items at a valid index, and returns the counter of the first. O(log n) for each 64 items. */
export function insertItems(scope: Scope<ListState>, index: number, items: Items): number {
  const { length } = items
  const counter = scope.take(length)
  const { writer } = scope
  const joins = hasPending(scope.peek())
  const editor = edit(scope.peek(), joins ? null : scope.owner())
  const insert = (from: number, part: Items) => insertAt(editor, writer, counter + from, index + from, part)
  const first = insert(0, length > spanLengthMax ? items.slice(0, spanLengthMax) : items)
  for (let from = spanLengthMax; from < length; from += spanLengthMax)
    insert(from, items.slice(from, from + spanLengthMax))
  scope.emit(insertDelta(resizedPiece(first, length, items)), joins ? undefined : finish(editor))
  return counter
}

/** Deletes a valid range of elements. O(spans · log n). */
export function deleteItems(scope: Scope<ListState>, index: number, count: number): void {
  if (count === 0) return
  const editor = edit(scope.peek(), scope.owner())
  const ranges = deleteAt(editor, scope.writer, index, count, scope)
  scope.emit(deleteDelta(scope.writer, ranges), finish(editor))
}

/** A prototype that adds the rest of `Edit` to `Base`. Its instances have the properties `Own`. */
export type Extending<Base, Edit, Own> = { readonly __proto__: Base } & Omit<Edit, keyof Base> & ThisType<Edit & Own>

interface ListMethods {
  readonly length: number
  delete(index: number, count?: number): void
  clear(): void
}

/** The edit methods that lists of values and of nested CRDTs share. */
export const listMethods: ListMethods & ThisType<ListMethods & { readonly scope: Scope<ListState> }> = {
  get length() {
    return this.scope.peek().root.visible
  },
  delete(index, count = 1) {
    checkRange('delete', index, count, this.length)
    deleteItems(this.scope, index, count)
  },
  clear() {
    deleteItems(this.scope, 0, this.length)
  },
}

export function checkIndex(what: string, index: number, last: number): void {
  if (isIndex(index, last)) return
  throw wrong(what, last < 0 ? 'an existing element, but the list is empty' : `an index from 0 to ${last}`, index)
}

export function checkRange(what: string, index: number, count: number, length: number): void {
  checkIndex(what, index, length)
  if (!isIndex(count, length - index))
    throw wrong(what, `a count from 0 to ${length - index}, as the list has ${length} elements`, count)
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError('argument', `List ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`)
}

/**
 * Returns the scope (read and write access within a change) of an element's nested CRDT. A deleted element reads as
 * empty and ignores writes, until it is restored.
 */
export function elementScope(scope: Scope<ListState>, child: AnyCrdt, dot: Dot): Scope<unknown> {
  return scopeAt(scope, { scope, child, dot }, readElement, wrapElement)
}

interface ElementRef {
  readonly scope: Scope<ListState>
  readonly child: AnyCrdt
  readonly dot: Dot
}

// Not closures, because a scope is created for every edit.
const readElement = (state: ListState, ref: ElementRef): unknown => childStateAt(state, ref.dot, ref.child)
const wrapElement = (delta: unknown, ref: ElementRef): ListState => patchOf(ref.scope.peek(), ref.dot, delta)

/** Returns the child state of an element, or `bottom` if it is deleted. */
export function childStateAt(state: ListState, at: Dot, { bottom }: AnyCrdt): unknown {
  const revived = openRevocation(revivalAt(state.revivals, at))?.child
  if (revived) return revived[0]
  const path = visiblePathTo(state, at)
  return path ? itemAtPath(path) : bottom
}

/** Wraps a delta of one element's nested CRDT in a delta of the list. */
export function patchOf({ revivals }: ListState, { id, counter }: Dot, delta: unknown): ListState {
  const holder = openRevocation(revivalAt(revivals, { id, counter }))
  if (holder !== undefined) {
    const revocations = [{ ...holder, child: [delta] }]
    return revivalDelta([{ id, counter, length: 1, revocations, isLost: false, content: null }])
  }
  return patchDelta([{ id, counter, delta }])
}
