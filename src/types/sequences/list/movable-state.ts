/**
 * What a movable list remembers: a sequence of slots, and for each element whether it is there and which slot it has.
 *
 * Each insertion and each move makes a fresh slot, so a slot is of one element for ever. The position of an element is
 * a store of stamped dots, which are those of slots: of moves that have not seen each other the one with the largest
 * stamp wins, and the slots of the others are *hidden*. What takes an entry from a position deletes its slot as well,
 * so a slot stands if and only if a position names it. Hence the elements alone tell which slots are hidden. An element
 * that is deleted under `onConflict` keeps its position until compaction, so its slot is hidden too.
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
import { valueContent } from '../content'
import { edit, finish } from '../editor'
import { type SequenceParts, sequenceParts } from '../sequence-parts'
import { isSettled } from '../settled'
import type { SequenceState } from '../state'
import { markAllDeleted } from '../tombstones'
import { eachLiveSpan } from './list-view'

/**
 * For each slot the key of its element; empty where it is the slot that the element was inserted with, whose dot is the
 * key.
 */
export type Slots = SequenceState<readonly unknown[]>
/** The elements by key: presence, position, and what the element holds. */
export type Elements = DotMap<string, ProductState>
/** The internal state of a movable list: its slots and its elements. Treat it as opaque. */
export type MovableListState = ProductState

/** The parts of one movable list's descriptor. */
export interface MovableParts {
  readonly child: AnyCausalCrdt
  readonly rule: ConflictRule
  /** What stands under the key of an element. */
  readonly element: Crdt<ProductState, unknown, unknown>
  readonly elements: DotMapParts<string, ProductState>
  readonly slots: SequenceParts<readonly unknown[]>
  readonly whole: ProductParts
}

/** The parts over one type of child. */
export function movableParts(child: AnyCausalCrdt, rule: ConflictRule): MovableParts {
  const held = productParts([marksType(), positionType, child])
  const element = { ...held, alive: isPresent } as unknown as MovableParts['element'] & AnyCausalCrdt
  const map = dotMapParts<string, typeof element>(element, isText)
  const elements: typeof map = {
    ...map,
    // Never in place, so that a state with other elements is another object.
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

/** Which slots an element has, by their dots; the latest counts. */
const positionType = /* @__PURE__ */ dotFunType<undefined, undefined, undefined>({
  tag: 'position',
  view: () => undefined,
  edit: () => undefined,
  stamped: true,
  writeValue: () => undefined,
  readValue: () => undefined,
})

/** The slots of a list. */
export function slotsOf(state: MovableListState): Slots {
  return state[0] as Slots
}

/** The elements of a list. */
export function elementsOf(state: MovableListState): Elements {
  return state[1] as Elements
}

/** The writes of the position of an element. */
export function positionOf(element: ProductState): DotFun<undefined> {
  return element[1] as DotFun<undefined>
}

/** The dot of the slot at which an element shows; undefined where it was deleted. */
export function placeOf(element: ProductState | undefined): DotEntry<undefined> | undefined {
  return element !== undefined && isPresent(element) ? latestEntry(positionOf(element)) : undefined
}

/** The key of the element of a slot, given what the slot holds. */
export function keyOfSlot(held: unknown, slot: Dot): string {
  return held === '' ? dotText(slot) : String(held)
}

/** The keys of the elements that show, in order. O(n). */
export function keysInOrder(state: MovableListState): string[] {
  const elements = elementsOf(state)
  const keys: string[] = []
  eachLiveSpan(slotsOf(state).root, ({ run, offset, length, content }) => {
    if (content === null) return
    for (let i = 0; i < length; i++) {
      const counter = run.start + offset + i
      const key = keyOfSlot(content[i], { id: run.id, counter })
      const place = placeOf(champGet(elements, key))
      if (place?.counter === counter && place.id === run.id) keys.push(key)
    }
  })
  return keys
}

/**
 * Drops stable writes of positions that lost to another stable one, and those of deleted elements, with their slots:
 * whoever moves the element later, or brings it back, replaces all of them. Clears expired elements.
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
    const isNothing = next.every((held, i) => held === element.bottom[i])
    elements = champUpdate(elements, key, () => (isNothing ? undefined : next))
  })
  if (elements === elementsOf(state)) return state
  const editor = edit(slotsOf(state), null)
  markAllDeleted(editor, dots, false)
  return [finish(editor), elements]
}
