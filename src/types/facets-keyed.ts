/** Reconcile and undo for sets, maps and structs. */

import type { Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { withItem } from '../core/collections/arrays'
import { champEntries } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import type { AddWinsSet, AddWinsSetState } from './add-wins-set'
import { type CarriedField, carriedIn, combineCarried, sourceOf } from './carried'
import { type CausalLengthSet, type CausalLengthSetState, incrementLength, isOdd, lengths } from './causal-length-set'
import {
  type AnyCausalCrdt,
  type AnyCrdt,
  type Crdt,
  childScope,
  emitClear,
  type Facets,
  type FacetsOf,
  type KeyOf,
  type Scope,
  shownType,
} from './contract'
import { dotEntry, removeLive } from './dot-fun'
import { checkKey, keyScope } from './dot-map'
import {
  addedDeletions,
  dotMapInverse,
  type EditFacets,
  holds,
  insideRow,
  isBuiltOn,
  isRevocation,
  keepingNames,
  productFacets,
  type RowUndo,
  restore,
  revokeDeletion,
} from './facets-shared'
import type { GrowOnlySet, GrowOnlySetState } from './grow-only-set'
import type { LwwMap, LwwMapState } from './lww-map'
import type { MvMap, MvMapState } from './mv-map'
import { childAt, type OrMap, type OrMapState, type SlotType } from './or-map'
import {
  changedElements,
  changedKeys,
  type MapLike,
  readMap,
  readSet,
  readStruct,
  reconcilePart,
  storedValue,
} from './plain'
import { partScope } from './product'
import { attempt, carriedScope, copyState } from './record-fields'
import { contentOf, deletionMarks, isCreated, isMarked, isPresent, marksOf, type Row } from './row-marks'
import { isStruct, outlineOf } from './shape'
import type { Fields, StructState, StructValue } from './struct'

/** One key, with its row before and after the change. */
interface KeyUndo extends RowUndo {
  readonly slot: SlotType
  readonly scope: Scope<Row>
  readonly old: Row
  readonly next: Row
}

/**
 * Undoes the remaining effects of a change on one key of an `orMap`. A row's marks are the writes that record its
 * creation, edits and deletion (`row-marks.ts`).
 */
function undoKey(undo: KeyUndo): void {
  const { slot, scope, old, next } = undo
  const was = slot.alive(old)
  const is = slot.alive(next)
  // A row that was created and deleted in one step was never visible.
  const isSameRow = was || marksOf(next).some(mark => holds(marksOf(old), mark))
  if (isSameRow && revokeDeletion(scope, slot.bottom, old, next)) undoEdits(undo)
  else if (was && !is) restoreRow(undo)
  else if (!was && (is || isRevocation(old, next))) {
    undoCreation(undo)
    if (slot.alive(scope.peek())) undo.restored.onRowKept?.()
  }
  // Writing to a row that another replica has cleared would restore a part of it.
  else if (isSameRow ? slot.alive(scope.peek()) || isCreated(scope.peek()) : !isMarked(old) && !isMarked(next))
    undoEdits(undo)
}

function undoContent({ child, facetsOf, restored, slot, scope, next }: KeyUndo, before: unknown): void {
  if (before === next[1]) return
  const inside = insideRow(restored, () => slot.alive(scope.peek()))
  facetsOf(child).inverse(contentOf(scope, slot.bottom, slot.rule), before, next[1], inside)
}

function undoEdits(undo: KeyUndo): void {
  const { slot, scope, old, next } = undo
  const restored = keepingNames(undo.restored)
  const creations = childScope(scope, marksOf, delta => withItem(slot.bottom, 0, delta))
  const before = marksOf(old)
  const after = marksOf(next)
  // Alias the replaced creation marks to their replacement. Writing a new mark would override deletions.
  if (before[0] && after[0]) {
    for (const mark of before) if (!holds(after, mark)) restored.note(mark, restored.find(after[0]))
  } else if (!isMarked(scope.peek())) restore(creations, before, after, restored)
  undoContent(undo, old[1])
}

/** Rewrites a cleared row. Two creation marks by one writer signal to other replicas that an undo has restored it. */
function restoreRow(undo: KeyUndo): void {
  const { child, facetsOf, restored, slot, scope, old, next } = undo
  const wasHidden = addedDeletions(old, next).length > 0
  const now = scope.peek()
  if (slot.alive(now)) {
    if (wasHidden || marksOf(now).some((mark, i, all) => mark.id === all[i + 1]?.id)) return
  } else if (wasHidden && isCreated(now)) emitClear(scope, slot)
  if (!isPresent(scope.peek())) {
    const first = dotEntry(scope.writer, scope.take(), 0, undefined)
    scope.emit(withItem(slot.bottom, 0, [first, dotEntry(scope.writer, scope.take(), 0, undefined)]))
    for (const mark of marksOf(old)) keepingNames(restored).note(mark, first)
  }
  if (wasHidden) copyState(contentOf(scope, slot.bottom, undefined), child, next[1], facetsOf, restored)
  undoContent(undo, old[1])
}

function undoCreation(undo: KeyUndo): void {
  const { child, restored, slot, scope, old, next } = undo
  const now = scope.peek()
  if (!slot.alive(now) && !isCreated(now)) return
  const creations = marksOf(now)
  const remaining = marksOf(next)
    .map(mark => restored.find(mark))
    .filter(dot => holds(creations, dot))
  const own = creations.filter(mark => remaining.some(dot => dot.id === mark.id))
  const isOnlyOwn = own.length === creations.length
  const isRecord = isStruct(child) && restored.author === undefined
  if (isRecord || slot.rule !== undefined || isMarked(now)) {
    if (isOnlyOwn && !isBuiltOn(undo, contentOf(scope, slot.bottom, undefined), next[1])) {
      if (slot.rule === undefined) emitClear(scope, slot)
      else scope.emit(withItem(slot.bottom, 0, deletionMarks(scope, now, slot.rule)))
      return
    }
    // A replica that created the same key concurrently does not depend on this content.
    if (isRevocation(old, next) || (isRecord && (isOnlyOwn || own.length === 0))) return
  }
  undoContent(undo, isMarked(old) ? child.bottom : old[1])
  if (own.length > 0 && !(isOnlyOwn && isMarked(scope.peek()))) scope.emit(withItem(slot.bottom, 0, removeLive(own)))
}

/**
 * In `reconcile`, omitted fields keep their value. Only a view of the same type also sets the fields of other schema
 * versions (`carried.ts`).
 */
export function structFacets(
  type: Crdt<StructState, StructValue<Fields>, unknown>,
  facetsOf: FacetsOf,
): EditFacets<StructState> {
  const children = type.children.map(([, child]) => child)
  const declared = productFacets(children, facetsOf)
  const names = new Set(type.children.map(([name]) => name))
  function eachChanged(
    scope: Scope<StructState>,
    from: readonly CarriedField[],
    to: readonly CarriedField[],
    edit: (scope: Scope<unknown>, type: AnyCrdt, from: unknown, to: unknown) => void,
  ): void {
    if (from === to) return
    combineCarried(from, to, (field, a, b) => {
      if (a !== b) attempt(() => edit(carriedScope(scope, type, field), field.type, a, b))
      return a
    })
  }
  return {
    inverse(scope, before, after, restored) {
      declared.inverse(scope, before, after, restored)
      eachChanged(scope, carriedIn(type, before), carriedIn(type, after), (part, child, old, now) =>
        facetsOf(child).inverse(part, old, now, restored),
      )
    },
    reconcile(scope, next, keyOf) {
      const state = scope.read()
      const now = type.view(state)
      if (next === now) return
      const wanted = readStruct(next, names)
      type.children.forEach(([name, child], i) => {
        if (!Object.hasOwn(wanted, name) || wanted[name] === now[name]) return
        reconcilePart(keyOf, name, () =>
          facetsOf(child).reconcile(partScope(scope, type.bottom, i), wanted[name], keyOf),
        )
      })
      const source = sourceOf(next)
      if (source?.bottom === type.bottom)
        eachChanged(scope, carriedIn(type, state), source.carried, (part, child, _, to) =>
          transfer(part, child, to, facetsOf),
        )
    },
  }
}

/**
 * Edits a field that only another schema version declares, so that it has the value of `wanted`, as far as its type
 * allows.
 */
function transfer(scope: Scope<unknown>, type: AnyCrdt, wanted: unknown, facetsOf: FacetsOf): void {
  const facets = facetsOf(type)
  if (scope.peek() !== type.bottom) {
    const isEdited = attempt(() => facets.reconcile(scope, type.view(wanted), () => undefined))
    // Edits cannot create concurrent values or lower a maximum, but clearing and copying can. A type with `presence` is
    // not cleared, since that would lose the values of other replicas.
    if (isEdited || type.kind !== 'causal' || outlineOf(type).includes('presence')) return
    emitClear(scope, type)
  }
  copyState(scope, type, wanted, facetsOf)
}

/** The type under each key of a set or map that is made of `dotMapParts`. */
function cellOf(type: AnyCrdt): AnyCausalCrdt {
  return (type as AnyCrdt & { readonly cell: AnyCausalCrdt }).cell
}

/** For `addWinsSet` and `removeWinsSet`. */
export function dotSetFacets(type: AddWinsSet<Scalar>): EditFacets<AddWinsSetState<Scalar>> {
  return { inverse: dotMapInverse(cellOf(type), { inverse: restore }), reconcile: reconcileSet(type) }
}

export function causalLengthSetFacets(type: CausalLengthSet<Scalar>): EditFacets<CausalLengthSetState<Scalar>> {
  return {
    reconcile: reconcileSet(type),
    inverse: (scope, before, after, restored) =>
      eachDifference(before, after, (key, was = 0, became = 0) => {
        const at = keyScope(scope, lengths, key)
        const now = at.peek()
        // Skip an element that was toggled again since the change, unless those toggles were undone.
        if (now !== became && now !== restored.find(lengthAt(key, became)).counter) return
        if (isOdd(was) !== isOdd(became)) incrementLength(at)
        const from = restored.find(lengthAt(key, was))
        const to = lengthAt(key, at.peek())
        // Map a count only to a higher one, so that `restored` cannot contain a cycle.
        if (from.counter < to.counter) restored.note(from, to)
      }),
  }
}

/**
 * Represents an element's count as a write id for `Restored`. Real replica ids contain no "@", so it cannot collide.
 */
function lengthAt(key: Scalar, length: number): Dot {
  return { id: `@${JSON.stringify(key)}` as ReplicaId, counter: length }
}

export function growOnlySetFacets(type: GrowOnlySet<Scalar>): EditFacets<GrowOnlySetState<Scalar>> {
  return {
    reconcile(scope, next) {
      const wanted = readSet(next)
      for (const [element] of champEntries(scope.read()))
        invariant(wanted.has(element), 'value', () => {
          return `A grow-only set cannot lose ${show(element)}. Use an addWinsSet.`
        })
      const { add } = type.edit(scope)
      for (const element of wanted.keys()) add(element)
    },
    // Adds cannot be undone.
    inverse: () => undefined,
  }
}

/** `reconcile` accepts a `Map` or a plain object. */
export function lwwMapFacets(type: LwwMap<Json>): EditFacets<LwwMapState<Json>> {
  return {
    inverse: dotMapInverse(cellOf(type), { inverse: restore }),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(type, scope, next, keyOf, (key, wanted, now, edit) => {
        const value = storedValue(keyOf, wanted, now.get(key))
        if (!now.has(key) || !valuesEqual(now.get(key), value)) edit.set(key, value as Json)
      }),
  }
}

/** `reconcile` accepts a `Map` or a plain object, whose values are arrays of one item. */
export function mvMapFacets(type: MvMap<Json>, facetsOf: FacetsOf): EditFacets<MvMapState<Json>> {
  const cell = cellOf(type)
  return {
    inverse: dotMapInverse(cell, facetsOf(cell)),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(type, scope, next, keyOf, (key, wanted) =>
        facetsOf(cell).reconcile(keyScope(scope, cell, key), wanted, keyOf),
      ),
  }
}

/** `reconcile` accepts a `Map`, a plain object, or an array of records with a key. */
export function orMapFacets(type: OrMap<AnyCausalCrdt>, facetsOf: FacetsOf): EditFacets<OrMapState> {
  const [, child] = type.children[0] as (typeof type.children)[number]
  const slot = cellOf(type) as SlotType
  return {
    inverse: (scope, before, after, restored) =>
      eachDifference(before, after, (key, old = slot.bottom, next = slot.bottom) =>
        undoKey({
          child,
          facetsOf,
          restored: slot.rule ? keepingNames(restored) : restored,
          slot,
          scope: keyScope(scope, slot, key),
          old,
          next,
        }),
      ),
    reconcile: (scope, next, keyOf) =>
      reconcileMap(
        type,
        scope,
        next,
        keyOf,
        (key, wanted, now, edit) => {
          if (!now.has(key)) edit.create(key)
          const part = Array.isArray(next) ? withoutKey(shownType(child), wanted, keyOf.field) : wanted
          facetsOf(child).reconcile(childAt(keyScope(scope, slot, key), slot), part, keyOf)
        },
        (edit, key) => edit.remove(key),
      ),
  }
}

/** Deletes the keys that `next` lacks, and calls `update` for each key that is new or has another value. */
function reconcileMap<State, Edit extends { delete(key: string): void }>(
  type: Pick<Crdt<State, MapLike, Edit>, 'view' | 'edit'>,
  scope: Scope<State>,
  next: unknown,
  keyOf: KeyOf,
  update: (key: string, wanted: unknown, now: MapLike, edit: Edit) => void,
  remove = (edit: Edit, key: string): void => edit.delete(key),
): void {
  const now = type.view(scope.read())
  if (next === now) return
  const wanted = readMap(next, keyOf)
  const edit = type.edit(scope)
  for (const key of changedKeys(now, wanted, keyOf))
    reconcilePart(keyOf, key, () =>
      wanted.has(key) ? update(checkKey(key), wanted.get(key), now, edit) : remove(edit, key),
    )
}

/** Removes the key field from a record, unless its struct declares that field. */
function withoutKey(child: AnyCrdt, item: unknown, field: string | undefined): unknown {
  if (field === undefined || !isStruct(child) || child.children.some(([name]) => name === field)) return item
  if (!isPlainObject(item)) return item
  const { [field]: _, ...rest } = item as Record<string, unknown>
  return rest
}

/** Creates the `reconcile` of a set, which accepts a `Set` or an array. */
function reconcileSet<State>(
  type: Pick<
    Crdt<State, ReadonlySet<Scalar>, { add(element: Scalar): void; remove(element: Scalar): void }>,
    'view' | 'edit'
  >,
): Facets<State>['reconcile'] {
  return (scope, next, keyOf) => {
    const now = type.view(scope.read())
    if (next === now) return
    const wanted = readSet(next)
    const { add, remove } = type.edit(scope)
    for (const element of changedElements(now, wanted, keyOf))
      if (wanted.has(element)) add(element)
      else remove(element)
  }
}
