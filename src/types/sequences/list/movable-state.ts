/**
 * The state of a movable list: a sequence of *slots*, and a map from element keys to presence, position and content.
 *
 * Each insertion or move creates a new slot, which belongs to one element permanently. An element's position is a
 * multi-value register of slots. Among concurrent moves the latest timestamp wins, and the losing slots are *hidden*.
 *
 * Invariant: a slot is live exactly while a position refers to it. So the hidden slots follow from the elements alone.
 * An element that is deleted under `onConflict` keeps its position until compaction, so its slot is hidden too.
 */

import { addRange, type CausalContext, emptyContext } from '../../../clocks/causal-context'
import { type Dot, dotText } from '../../../clocks/dot'
import { champEach, champGet, champUpdate } from '../../../core/collections/champ'
import type { ConflictRule } from '../../conflict-rule'
import type { AnyCausalCrdt, Crdt } from '../../contract'
import { type DotEntry, type DotFun, dotFunType, emptyDotFun, isLive, latestEntry } from '../../dot-fun'
import { type DotMap, type DotMapParts, dotMapParts, isText } from '../../dot-map'
import { type ProductParts, type ProductState, productParts } from '../../product'
import { isCreated, isExpired, isPresent, marksType } from '../../row-marks'
import { sameItems } from '../arrays'
import { valueContent } from '../content'
import { isSettled } from '../dots'
import { edit, finish } from '../editor'
import { type SequenceParts, sequenceParts } from '../sequence-parts'
import { mapVisible } from '../span-tree'
import type { SequenceState } from '../state'
import { markAllDeleted } from '../tombstones'

/** Each slot contains its element's key. An element's first slot contains '', because its dot is the key. */
export type Slots = SequenceState<readonly unknown[]>
/** The elements by key, each as `[presence, position, content]`. */
export type Elements = DotMap<string, ProductState>
/** The internal state of a movable list: its slots and its elements. Treat it as opaque. */
export type MovableListState = ProductState

/** The parts of one movable list's descriptor. */
export interface MovableParts {
  readonly child: AnyCausalCrdt
  readonly rule: ConflictRule
  /** The type of one entry of `elements`. */
  readonly element: Crdt<ProductState, unknown, unknown>
  readonly elements: DotMapParts<string, ProductState>
  readonly slots: SequenceParts<readonly unknown[]>
  readonly whole: ProductParts
}

export function movableParts(child: AnyCausalCrdt, rule: ConflictRule): MovableParts {
  const held = productParts([marksType(), positionType, child])
  const element = { ...held, alive: isPresent } as unknown as MovableParts['element'] & AnyCausalCrdt
  const map = dotMapParts<string, typeof element>(element, isText)
  const elements: typeof map = {
    ...map,
    // Never in place, because caches detect changed elements by identity.
    join: (a, b, seenByA, seenByB) => map.join(a, b, seenByA, seenByB, null),
  }
  const slots = { ...sequenceParts(valueContent), alive: () => false }
  const pair = productParts([slots, elements] as unknown as readonly AnyCausalCrdt[])
  const whole: ProductParts = {
    ...pair,
    compact: (state, horizon) => pair.compact(withoutLosers(state, horizon, element), horizon),
  }
  return { child, rule, element, elements, slots, whole }
}

/** The dot of each entry is also the dot of a slot. The latest entry wins. */
const positionType = /* @__PURE__ */ dotFunType<undefined, undefined, undefined>({
  tag: 'position',
  view: () => undefined,
  edit: () => undefined,
  stamped: true,
  writeValue: () => undefined,
  readValue: () => undefined,
})

export function slotsOf(state: MovableListState): Slots {
  return state[0] as Slots
}

export function elementsOf(state: MovableListState): Elements {
  return state[1] as Elements
}

export function positionOf(element: ProductState): DotFun<undefined> {
  return element[1] as DotFun<undefined>
}

/** Returns the winning slot of an element; undefined if the element is deleted. */
export function winningSlot(element: ProductState | undefined): DotEntry<undefined> | undefined {
  return element !== undefined && isPresent(element) ? latestEntry(positionOf(element)) : undefined
}

export function keyOfSlot(held: unknown, slot: Dot): string {
  return held === '' ? dotText(slot) : String(held)
}

/** Returns the keys of the visible elements in order. O(n). */
export function keysInOrder(state: MovableListState): string[] {
  const elements = elementsOf(state)
  return mapVisible(slotsOf(state).root, (slot, held) => {
    const key = keyOfSlot(held, slot)
    const winner = winningSlot(champGet(elements, key))
    return winner?.counter === slot.counter && winner.id === slot.id ? key : undefined
  })
}

/**
 * Drops the stable positions that lost to another stable one or belong to deleted elements, with their slots. That is
 * safe, because a later move or undo replaces them all. Also clears elements whose deletion is final.
 */
function withoutLosers(
  state: MovableListState,
  horizon: CausalContext,
  element: MovableParts['element'],
): MovableListState {
  let dots = emptyContext()
  let elements = elementsOf(state)
  champEach(elements, (part, key) => {
    const position = positionOf(part)
    const isOver = isExpired(part, horizon)
    const stable = position.filter(entry => isLive(entry) && (isOver || isSettled(horizon, entry)))
    const winner = isCreated(part) && !isOver ? latestEntry(stable) : undefined
    const losers = stable.filter(entry => entry !== winner)
    if (losers.length === 0 && !isOver) return
    for (const { id, counter } of losers) dots = addRange(dots, id, counter, counter)
    const kept = position.filter(entry => !losers.includes(entry))
    const rest = isOver ? element.join(part, element.clear(part), horizon, emptyContext(), null) : part
    const next = rest.with(1, kept.length === 0 ? emptyDotFun() : kept)
    const isNothing = sameItems(next, element.bottom)
    elements = champUpdate(elements, key, () => (isNothing ? undefined : next))
  })
  if (elements === elementsOf(state)) return state
  const editor = edit(slotsOf(state), null)
  markAllDeleted(editor, dots, false)
  return [finish(editor), elements]
}
