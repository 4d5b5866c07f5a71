/**
 * Reconcile and reasons of movable lists.
 */

import { champEach, champGet } from '../../../core/collections/champ'
import type { Contribution, Explanation, Facets, FacetsOf, KeyOf, Scope } from '../../contract'
import { contribution, isLive } from '../../dot-fun'
import { keepingNames } from '../../facets-rows'
import { checkItem, reconcilePart, refuse, storedValue } from '../../plain'
import { isPresent, marksOf } from '../../row-marks'
import { longestIncreasing } from '../longest-increasing'
import { originsIn, rangesOf } from './list-ranges'
import { deleteKeys, heldScope, insertBehindKey, keyAt, keysAt, type MovableScope, moveBehindKey } from './movable-edit'
import { lengthOf } from './movable-index'
import { elementsOf, type MovableListState, type MovableParts, placeOf, positionOf } from './movable-state'
import { undoMovable } from './movable-undo'

/** The facets of movable lists. */
export function movableFacets(
  parts: MovableParts,
  view: ElementType['view'],
  isPlain: boolean,
  facetsOf: FacetsOf,
): Facets<MovableListState> {
  const facets: Facets<unknown> = facetsOf(parts.child)
  return {
    reconcile: (scope, next, keyOf) => reconcileMovable({ parts, view, facets, isPlain }, scope, next, keyOf),
    inverse: (scope, before, after, restored) =>
      undoMovable(
        {
          scope,
          parts,
          child: parts.child,
          facetsOf,
          restored: parts.rule ? keepingNames(restored) : restored,
          before,
        },
        after,
      ),
    why: state => whyMovable(facets, state),
    part(state, step) {
      if (typeof step !== 'number' || !Number.isInteger(step) || step < 0 || step >= lengthOf(state)) return undefined
      return [parts.child, champGet(elementsOf(state), keyAt(state, step))?.[2]]
    },
  }
}

/** The latest move of each element that shows and what it holds; moves that lost, and what deletions did not see. */
function whyMovable(facets: Facets<unknown>, state: MovableListState): Explanation {
  const winners: Contribution[] = []
  const losers: Contribution[] = []
  champEach(elementsOf(state), (element, key) => {
    const place = placeOf(element)
    for (const entry of positionOf(element))
      if (isLive(entry)) (entry === place ? winners : losers).push({ ...contribution(entry), key })
    for (const mark of marksOf(element, 'deleted')) (place ? losers : winners).push({ ...contribution(mark), key })
    const held = facets.why(element[2])
    for (const write of held.winners) (isPresent(element) ? winners : losers).push({ ...write, key })
    for (const write of held.losers) losers.push({ ...write, key })
  })
  return { winners, losers }
}

// Plain next values of movable lists: what stays is matched, by key or by identity, and of that as little as can be is moved.

/** What is known of the elements. */
export interface ElementType {
  readonly parts: MovableParts
  readonly view: (state: MovableListState) => readonly unknown[]
  /** The facets of what an element holds. */
  readonly facets: Facets<unknown>
  /** Whether that is a plain value: those are told apart by content. */
  readonly isPlain: boolean
}

/** Edits the list so that its view becomes `next`. O(n log n) for n items in ranges. */
function reconcileMovable(
  { parts, view, facets, isPlain }: ElementType,
  scope: Scope<MovableListState>,
  next: unknown,
  keyOf: KeyOf,
): void {
  if (!Array.isArray(next)) refuse('an array', next)
  const state = scope.read()
  const ranges = rangesOf(view(state), next as readonly unknown[], keyOf, isPlain ? undefined : Object.is)
  const origins = originsIn(parts.child, ranges, keyOf)
  const nameOf = nameBy(isPlain, keyOf)
  const old: Old[] = []
  const wanted: Wanted[] = []
  ranges.forEach(({ at, from, old: items, wanted: values }, range) => {
    // The element before a range stands for all that stay there, under a name of its own.
    if (at > 0) {
      const anchor = { isKey: false, name: {}, item: undefined, range }
      old.push({ ...anchor, key: keyAt(state, at - 1) })
      wanted.push({ ...anchor, index: from - 1 })
    }
    keysAt(scope, at, items.length).forEach((key, i) => {
      const { isKey, name } = nameOf(items[i])
      old.push({ isKey, name, item: items[i], range, key })
    })
    values.forEach((item, i) => {
      const index = from + i
      const known =
        origins[range]?.[i] ?? (isPlain ? checkItem(storedValue(keyOf, item, items[i]), index, keyOf) : item)
      const { isKey, name } = nameOf(known)
      wanted.push({ isKey, name, item, range, index })
    })
  })
  const matches = matched(old, wanted)
  const of: MovableScope = { scope, parts }
  const staying = new Set(matches)
  deleteKeys(
    of,
    old.filter((_, i) => !staying.has(i)).map(({ key }) => key),
  )
  arrange(of, old, wanted, matches).forEach((key, i) => {
    const [{ item, index }, match] = [wanted[i] as Wanted, old[matches[i] as number]]
    if (match === undefined || match.item !== item)
      reconcilePart(keyOf, index, () => facets.reconcile(heldScope(of, key), item, keyOf))
  })
}

/** An element of the list, in one of the ranges. */
interface Old extends Name {
  readonly item: unknown
  readonly range: number
  readonly key: string
}

/** An item of the next array, in one of the ranges. */
interface Wanted extends Name {
  readonly item: unknown
  readonly range: number
  readonly index: number
}

/** What an item is called: by its key, else a value by its content, and a child by the object that its view is. */
function nameBy(isPlain: boolean, keyOf: KeyOf): (item: unknown) => Name {
  return item => {
    const key = typeof item === 'object' && item !== null ? keyOf(item) : undefined
    if (key !== undefined) return { isKey: true, name: `key ${JSON.stringify(key)}` }
    return { isKey: false, name: isPlain ? JSON.stringify(item) : item }
  }
}

interface Name {
  readonly isKey: boolean
  readonly name: unknown
}

/** For each wanted item the index of the old one that it goes on from, or -1. O(n). */
function matched(old: readonly Name[], names: readonly Name[]): readonly number[] {
  const places = new Map<unknown, number[]>()
  // From the end, so that the first of equal ones is taken first.
  for (let i = old.length - 1; i >= 0; i--) {
    const { name } = old[i] as Name
    const known = places.get(name)
    if (known === undefined) places.set(name, [i])
    else known.push(i)
  }
  const matches = names.map(({ name }) => places.get(name)?.pop() ?? -1)
  const taken = new Set(matches)
  // What has no key and stands behind what stood before it is the same, edited.
  matches.forEach((match, i) => {
    if (match >= 0 || names[i]?.isKey) return
    const next = i === 0 ? 0 : (matches[i - 1] as number) + 1
    if ((i > 0 && next === 0) || next >= old.length || taken.has(next) || old[next]?.isKey) return
    matches[i] = next
    taken.add(next)
  })
  return matches
}

/** Inserts and moves so that elements come in the order of the matches; gives their keys. */
function arrange(
  of: MovableScope,
  old: readonly Old[],
  wanted: readonly Wanted[],
  matches: readonly number[],
): readonly string[] {
  // An element that goes to another range has to move. So all anchors are among those that stay.
  const mayStay = (match: number, i: number): boolean => old[match]?.range === wanted[i]?.range
  const stays = longestIncreasing(matches.filter(mayStay))
  let met = 0
  let left: string | undefined
  return matches.map((match, i) => {
    const before = left
    if (match < 0) [left] = insertBehindKey(of, before, 1, () => of.parts.child.bottom)
    else {
      left = (old[match] as Old).key
      if (!(mayStay(match, i) && stays.has(met++))) moveBehindKey(of, left, before)
    }
    return left as string
  })
}
