/**
 * A map from text keys to replicated children, in which a remove takes away what it has seen and nothing more.
 */

import { emptyContext } from '../core/clock/causal-context'
import { mapView } from './champ-view'
import { type ConflictRule, conflictRule, type RowOptions } from './conflict-rule'
import {
  type AnyCausalCrdt,
  type Crdt,
  checkType,
  childScope,
  type Edit,
  emitClear,
  type Scope,
  type Value,
} from './contract'
import { type DotSet, dotEntry, emptyDotFun, overwrite } from './dot-fun'
import { checkKey, type DotMap, dotMapParts, isText, keyScope, withSize } from './dot-map'
import { type ProductState, partScope, productParts } from './product'
import { deletionMarks, editing, isCreated, isExpired, isMarked, isPresent, marksType } from './row-marks'

/** What an observed-remove map remembers, by key: the key's own presence and the child's state, as a pair. */
export type OrMapState<Slot extends ProductState = ProductState> = DotMap<string, Slot>

/** The mutators of an observed-remove map. */
export interface OrMapEdit<ChildEdit> {
  /** The mutators of the child under `key`; the first edit creates the key. */
  at(key: string): ChildEdit
  /** Makes the key present even if its child is empty; a fresh creation that survives concurrent removes. */
  create(key: string): void
  /** Removes the key with all that was seen under it. Does nothing if it is absent. */
  delete(key: string): void
  /** The same as `delete`. */
  remove(key: string): void
  /** Removes all keys that were seen. */
  clear(): void
  /** Whether a key is present now, within the change. */
  has(key: string): boolean
  /** How many keys are present now. The first look is O(n). */
  readonly size: number
}

/** The descriptor type of {@link orMap}. */
export interface OrMap<Child extends AnyCausalCrdt>
  extends Crdt<OrMapState, ReadonlyMap<string, Value<Child>>, OrMapEdit<Edit<Child>>, 'causal'> {}

/**
 * A map whose values are replicated data of one type.
 *
 * Under concurrency: removing a key removes exactly what the remover had seen under it; a concurrent edit of the child
 * survives, and the key reappears with only the concurrent part. Two replicas that create one key at the same time
 * share one child, because a child is addressed by its key.
 *
 * State: `[[key, [[["3@alice"], …], child]], …]` ascending by key; the dots are the key's own presence, so that an empty
 * child exists. A counter under a removed key keeps its baseline, hidden. The view iterates in hash order, which is equal on
 * all replicas with equal content; `toJSON` gives a plain object.
 * Cost: O(log n) an edit plus the child's; about 3 bytes a key besides the key and the child.
 *
 * @param child a descriptor of kind `causal`: a lattice that only grows cannot be removed, and does not compile here.
 * @param options `onConflict` keeps or deletes a whole row instead; use it when the child is a `struct`.
 * @throws InvariantError `value` when a key is not well-formed text.
 * @throws InvariantError `argument` when the child is not of kind `causal`.
 *
 * @example
 * ```ts
 * import { change, merge, orMap, pnCounter, replica, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const [alice] = change(Votes, replica(Votes, 'alice'), (votes) => votes.at('tea').increment(5))
 * const bob = merge(Votes, replica(Votes, 'bob'), alice)
 * const [removed] = change(Votes, bob, (votes) => votes.delete('tea'))
 * const [more] = change(Votes, alice, (votes) => votes.at('tea').increment(2))
 * view(Votes, removed).has('tea') // => false
 * view(Votes, merge(Votes, removed, more)).get('tea') // => 2
 * ```
 *
 * @see Almeida, Shoker & Baquero (JPDC 2018), section 7.4 (ORMap); riak_dt_map for the observed-remove of children. We
 *   differ: keys have presence dots of their own, and a counter child takes part through baselines.
 */
export function orMap<Child extends AnyCausalCrdt>(child: Child, options?: RowOptions): OrMap<Child> {
  checkType('orMap', child, true)
  const slot = slotType(child, conflictRule('orMap', child, options))
  const parts = dotMapParts<string, typeof slot>(slot, isText)
  const view = mapView<string, Slot, Value<Child>>({
    shows: slot.alive,
    value: state => child.view(state[1]) as Value<Child>,
  })

  const edit = (scope: Scope<OrMapState<Slot>>): OrMapEdit<Edit<Child>> => {
    const at = (key: string): Scope<Slot> => keyScope(scope, slot, checkKey(key))
    const remove = (key: string): void => removeRow(at(key), slot)
    return withSize(() => view(scope.read()).size, {
      at: key => child.edit(childAt(at(key), slot)) as Edit<Child>,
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
    ...parts,
    tag: 'orMap',
    version: 1,
    kind: 'causal',
    children: [['', child]],
    withChild: (other: AnyCausalCrdt) => orMap(other, options),
    isKeyed: true,
    view,
    edit,
  }
}

type Slot = ProductState

/** The type of what stands under a key: its marks and the child, a product like a struct. */
export interface SlotType extends Crdt<Slot, unknown, unknown, 'causal'> {
  readonly rule: ConflictRule
}

function slotType(child: AnyCausalCrdt, rule: ConflictRule): SlotType {
  const parts = productParts([marksType(), child])
  const slot: Partial<SlotType> = {
    ...parts,
    rule,
    alive: row => (isMarked(row) ? isPresent(row) : parts.alive(row)),
    compact: (row, horizon) => parts.compact(isExpired(row, horizon) ? cleared(parts, row, horizon) : row, horizon),
  }
  return slot as SlotType
}

function cleared(slot: Pick<SlotType, 'join' | 'clear'>, row: Slot, seen = emptyContext()): Slot {
  return slot.join(row, slot.clear(row), seen, emptyContext(), null)
}

function isHidden(row: Slot): boolean {
  return isMarked(row) && !isPresent(row)
}

/** What hides under an absent key, marks of removals, stays: it must go on to win, and taking it away would be an edit. */
function removeRow(scope: Scope<Slot>, slot: SlotType): void {
  if (!slot.alive(scope.peek())) return
  if (slot.rule === undefined) emitClear(scope, slot)
  else scope.emit([deletionMarks(scope, scope.peek(), slot.rule), slot.bottom[1]])
}

function createRow(scope: Scope<Slot>, slot: SlotType): void {
  if (isHidden(scope.peek())) emitClear(scope, slot)
  if (slot.rule !== undefined && isCreated(scope.peek())) editing(scope, slot.rule).emit(slot.bottom)
  else overwrite(partScope(scope, slot.bottom, 0) as Scope<DotSet>, undefined, 0)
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
    delta => [isCreated(scope.peek()) ? emptyDotFun() : [dotEntry(scope.writer, scope.take(), 0, undefined)], delta],
  )
}
