/** A map from strings to replicated children. A delete removes only the edits that it has seen. */

import { emptyContext } from '../clocks/causal-context'
import { buildingBlock } from './block'
import { mapView } from './champ-view'
import {
  type AnyCausalCrdt,
  type Crdt,
  checkType,
  childScope,
  type Edit,
  emitClear,
  type Horizon,
  type Scope,
  type Value,
} from './contract'
import { dotEntry, emptyDotFun, replacing } from './dot-fun'
import { checkKey, type DotMap, keyedType, keyScope, textMapParts, withSize } from './dot-map'
import { type ProductState, productParts } from './product'
import {
  type ConflictRule,
  conflictRule,
  deletionMarks,
  editing,
  isCreated,
  isExpired,
  isMarked,
  isPresent,
  type Mark,
  marksOf,
  marksType,
  type RowOptions,
} from './row-marks'

/** The state of an `orMap`: for each key, a pair of the writes that created it and the child's state. */
export type OrMapState<Slot extends ProductState = ProductState> = DotMap<string, Slot>

/** The edit methods of an `orMap`. */
// biome-ignore lint/suspicious/noExplicitAny: without a second argument, it must fit the mutators of any such map
export interface OrMapEdit<ChildEdit, Child = any> {
  /** The type of the rows, for `setRow`. It exists only in the types. */
  readonly '~row'?: Child
  /** Returns the methods that update the row with this key. The first edit adds the row. */
  at(key: string): ChildEdit
  /** Adds an empty row if the key has none. It counts as an edit even if the row exists. */
  create(key: string): void
  /** Deletes a row with all its content. Does nothing if there is no such row. */
  delete(key: string): void
  /** Removes a row, exactly like `delete`. */
  remove(key: string): void
  /** Deletes all rows that this replica has seen. */
  clear(): void
  /** Returns true if the row exists, including edits made earlier in this change. */
  has(key: string): boolean
  /** The number of rows. The first read is O(n). */
  readonly size: number
}

/** The type that {@link orMap} returns. */
export interface OrMap<Child extends AnyCausalCrdt>
  extends Crdt<OrMapState, ReadonlyMap<string, Value<Child>>, OrMapEdit<Edit<Child>, Child>, 'causal'> {}

/** The hidden second argument of `at`, with which `setRow` reaches the type and scope of a row. */
export type RowVisitor = (child: AnyCausalCrdt, scope: Scope<unknown>) => unknown

// Unlike in Almeida, Shoker & Baquero (JPDC 2018), creating a key is a write of its own, and removing a counter records
// the sums that were seen (`counter-rows.ts`).
/**
 * Creates a map of rows by key, such as records by id, in which edits of the same row merge.
 *
 * @param child The type of the values. It must be of kind `causal`, because a lattice cannot be removed.
 * @param options Set `onConflict` when the child is a `struct`. Without it, a row that is deleted during an edit keeps
 * only that edit.
 * @throws InvariantError `value` when a key is not a well-formed string.
 * @throws InvariantError `argument` when the child is not of kind `causal`.
 *
 * @example
 * ```ts
 * import { eventual, orMap, pnCounter } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ votes: eventual(orMap(pnCounter())) })
 * store.votes.change(votes => votes.at('tea').increment())
 * store.votes.value.get('tea') // => 1
 * ```
 *
 * @see docs/types/maps.md#ormap
 */
export function orMap<Child extends AnyCausalCrdt>(child: Child, options?: RowOptions): OrMap<Child> {
  checkType('orMap', child, true)
  const slot = slotType(child, conflictRule('orMap', child, options))
  const parts = textMapParts(slot)
  const view = mapView<string, Slot, Value<Child>>({
    shows: slot.alive,
    value: state => child.view(state[1]) as Value<Child>,
  })

  const edit = (scope: Scope<OrMapState<Slot>>): OrMapEdit<Edit<Child>, Child> => {
    const at = (key: string): Scope<Slot> => keyScope(scope, slot, checkKey(key))
    const remove = (key: string): void => removeRow(at(key), slot)
    return withSize(() => view(scope.read()).size, {
      at(key, visit?: RowVisitor) {
        const row = childAt(at(key), slot)
        // `keys.map(rows.at)` passes an index.
        return (typeof visit === 'function' ? visit(child, row) : child.edit(row)) as Edit<Child>
      },
      create: key => createRow(at(key), slot),
      delete: remove,
      remove,
      clear() {
        if (slot.rule !== undefined) for (const key of view(scope.read()).keys()) remove(key)
        else if (parts.alive(scope.peek())) emitClear(scope, parts)
      },
      has: key => slot.alive(at(key).peek()),
    })
  }

  return {
    ...keyedType('orMap', parts),
    children: [['', child]],
    withChild: (other: AnyCausalCrdt) => orMap(other, options),
    view,
    edit,
  }
}

type Slot = ProductState

/**
 * The type stored under each key: a pair of the row's marks and its child. Marks are the writes that record its
 * creation, edits and deletion (`row-marks.ts`).
 */
export interface SlotType extends Crdt<Slot, unknown, unknown, 'causal'> {
  readonly rule: ConflictRule
}

function slotType(child: AnyCausalCrdt, rule: ConflictRule): SlotType {
  const parts = productParts([marksType(), child])
  const slot: Partial<SlotType> = {
    ...parts,
    ...buildingBlock('row', parts.bottom),
    rule,
    alive: row => (isMarked(row) ? isPresent(row) : parts.alive(row)),
    compact(row, horizon: Horizon) {
      const kept = parts.compact(isExpired(row, horizon) ? cleared(parts, row, horizon) : row, horizon)
      return horizon.isFinal && !isCreated(kept) && parts.clear(kept) === parts.bottom ? parts.bottom : kept
    },
  }
  return slot as SlotType
}

function cleared(slot: Pick<SlotType, 'join' | 'clear'>, row: Slot, seen = emptyContext()): Slot {
  return slot.join(row, slot.clear(row), seen, emptyContext(), null)
}

function isHidden(row: Slot): boolean {
  return isMarked(row) && !isPresent(row)
}

/** Does nothing for an absent key. Its deletion marks must keep winning, and removing them would count as an edit. */
function removeRow(scope: Scope<Slot>, slot: SlotType): void {
  if (!slot.alive(scope.peek())) return
  if (slot.rule === undefined) emitClear(scope, slot)
  else scope.emit([deletionMarks(scope, scope.peek(), slot.rule), slot.bottom[1]])
}

function creation(scope: Scope<Slot>): Mark {
  return dotEntry(scope.writer, scope.take(), 0, undefined)
}

function createRow(scope: Scope<Slot>, slot: SlotType): void {
  if (isHidden(scope.peek())) emitClear(scope, slot)
  if (slot.rule !== undefined && isCreated(scope.peek())) editing(scope, slot.rule).emit(slot.bottom)
  // The first and last creation marks stay, and one of them is from an earlier change. So rebasing never mistakes this
  // for a deletion.
  else scope.emit([replacing(marksOf(scope.peek()).slice(1, -1), creation(scope)), slot.bottom[1]])
}

/** Returns a scope in which a hidden row looks blank. The first edit clears it. */
function replacingHidden(scope: Scope<Slot>, slot: SlotType): Scope<Slot> {
  const shown = (row: Slot): Slot => (isHidden(row) ? cleared(slot, row) : row)
  const ready = (): Scope<Slot> => {
    if (isHidden(scope.peek())) emitClear(scope, slot)
    return scope
  }
  return {
    ...scope,
    read: () => shown(scope.read()),
    peek: () => shown(scope.peek()),
    take: count => ready().take(count),
    emit: delta => ready().emit(delta),
  }
}

/** The child's scope; its first edit makes the key present. */
export function childAt(at: Scope<Slot>, slot: SlotType): Scope<unknown> {
  const scope = slot.rule !== undefined || isMarked(at.peek()) ? editing(replacingHidden(at, slot), slot.rule) : at
  return childScope(
    scope,
    state => state[1],
    delta => [isCreated(scope.peek()) ? emptyDotFun() : [creation(scope)], delta],
  )
}
