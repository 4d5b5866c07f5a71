/**
 * Local edits shared by all lists: index checks, insertion and deletion.
 */

import type { Dot } from '../../../clocks/dot'
import { emptyReplicaMap, getOf } from '../../../clocks/replica-map'
import { InvariantError, show } from '../../../core/base/error'
import { type AnyCrdt, type Scope, scopeAt } from '../../contract'
import { deleteAt, edit, finish, insertAt } from '../editor'
import { isWaiting } from '../pending'
import { holderOf, revivalAt } from '../revival'
import { revivalDelta } from '../revive'
import { findRun } from '../run-index'
import { spanLengthMax } from '../span'
import { emptyTree, type Path, pathIn, seekElement, spanAt } from '../span-tree'
import { deleteDelta, insertDelta, makePending, makePiece, makeState, type SequenceState } from '../state'
import type { Items } from './list-view'

/** The internal state of a list. Treat it as opaque. */
export type ListState = SequenceState<Items>

/** Inserts items at a valid index, and returns the counter of the first. O(log n) for each 64 items. */
export function insertItems(scope: Scope<ListState>, index: number, items: Items): number {
  const { length } = items
  const counter = scope.take(length)
  const { writer } = scope
  const joins = isWaiting(scope.peek())
  const editor = edit(scope.peek(), joins ? null : scope.owner())
  const insert = (from: number, part: Items) => insertAt(editor, writer, counter + from, index + from, part)
  const first = insert(0, length > spanLengthMax ? items.slice(0, spanLengthMax) : items)
  for (let from = spanLengthMax; from < length; from += spanLengthMax)
    insert(from, items.slice(from, from + spanLengthMax))
  const { parentId, parentCounter, side } = first
  const piece = makePiece(writer, counter, length, parentId, parentCounter, side, items)
  scope.emit(insertDelta(piece), joins ? undefined : finish(editor))
  return counter
}

/** Deletes a valid range of elements. O(spans · log n). */
export function deleteItems(scope: Scope<ListState>, index: number, count: number): void {
  if (count === 0) return
  const editor = edit(scope.peek(), scope.owner())
  const ranges = deleteAt(editor, scope.writer, index, count, scope)
  scope.emit(deleteDelta(scope.writer, ranges), finish(editor))
}

export function checkIndex(what: string, index: number, last: number): void {
  if (Number.isInteger(index) && index >= 0 && index <= last) return
  throw wrong(what, last < 0 ? 'an existing element, but the list is empty' : `an index from 0 to ${last}`, index)
}

export function checkRange(what: string, index: number, count: number, length: number): void {
  checkIndex(what, index, length)
  if (!Number.isInteger(count) || count < 0 || index + count > length)
    throw wrong(what, `a count from 0 to ${length - index}, as the list has ${length} elements`, count)
}

function wrong(what: string, expected: string, got: unknown): InvariantError {
  return new InvariantError('argument', `List ${what}: expected ${expected}, got ${show(got)}. Nothing was changed.`)
}

/** Returns the path to a visible element. O(log n · log depth). */
function pathTo({ root, writerLogs }: ListState, { id, counter }: Dot): Path<Items> | undefined {
  const writerLog = getOf(writerLogs, id)
  const run = writerLog === undefined ? undefined : findRun(writerLog.runs, counter)
  const path = pathIn(root, null)
  if (run === undefined || !seekElement(path, run, counter - run.start)) return undefined
  return spanAt(path).isLive ? path : undefined
}

export function isShown(state: ListState, dot: Dot): boolean {
  return pathTo(state, dot) !== undefined
}

/**
 * Returns the scope of an element's child. A deleted element reads as empty and ignores writes, until it is restored.
 */
export function elementScope(scope: Scope<ListState>, { bottom }: AnyCrdt, { id, counter }: Dot): Scope<unknown> {
  return scopeAt(scope, { id, counter, bottom: bottom as unknown, scope }, heldAt, patchAt)
}

interface ElementPlace extends Dot {
  readonly bottom: unknown
  readonly scope: Scope<ListState>
}

/** Returns the child state of an element, or `bottom` if it is deleted. */
export function heldAt(state: ListState, at: Omit<ElementPlace, 'scope'>): unknown {
  const revived = holderOf(revivalAt(state.revivals, at))?.child
  if (revived) return revived[0]
  const path = pathTo(state, at)
  return path === undefined ? at.bottom : (spanAt(path).content as Items)[path.within]
}

const nothing = /* @__PURE__ */ emptyReplicaMap<never>()

function patchAt(delta: unknown, place: ElementPlace): ListState {
  return patchOf(place.scope.peek(), place, delta)
}

/** Returns the delta of a list that edits the child under a dot. */
export function patchOf({ revivals }: ListState, { id, counter }: Dot, delta: unknown): ListState {
  const holder = holderOf(revivalAt(revivals, { id, counter }))
  if (holder !== undefined) {
    const revocations = [{ ...holder, child: [delta] }]
    return revivalDelta([{ id, counter, length: 1, revocations, isLost: false, content: null }])
  }
  const pending = makePending<Items>(null, [], nothing, nothing, nothing, [{ id, counter, delta }])
  return makeState(emptyTree<Items>(), nothing, pending, nothing)
}
