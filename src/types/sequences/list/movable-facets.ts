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
import { originsOf } from './list-origins'
import { deleteKeys, heldScope, insertBehindKey, keyAt, type MovableScope, moveBehindKey } from './movable-edit'
import { lengthOf } from './movable-index'
import { elementsOf, keysInOrder, type MovableListState, type MovableParts, placeOf, positionOf } from './movable-state'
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

/** Edits the list so that its view becomes `next`. O(n log n). */
function reconcileMovable(
  { parts, view, facets, isPlain }: ElementType,
  scope: Scope<MovableListState>,
  next: unknown,
  keyOf: KeyOf,
): void {
  if (!Array.isArray(next)) refuse('an array', next)
  const state = scope.read()
  const now = view(state)
  if (next === now) return
  const keys = keysInOrder(state)
  const origins = originsOf(parts.child, now, next as readonly unknown[], keyOf)
  const wanted = [...(next as readonly unknown[])]
  const nameOf = nameBy(isPlain, keyOf)
  const matches = matched(
    now.map(nameOf),
    wanted.map((item, i) =>
      nameOf(origins?.[i] ?? (isPlain ? checkItem(storedValue(keyOf, item, now[i]), i, keyOf) : item)),
    ),
  )
  const of: MovableScope = { scope, parts }
  const staying = new Set(matches)
  deleteKeys(
    of,
    keys.filter((_, i) => !staying.has(i)),
  )
  arrange(of, keys, matches).forEach((key, i) => {
    const [item, old] = [wanted[i], matches[i] as number]
    if (old < 0 || now[old] !== item) reconcilePart(keyOf, i, () => facets.reconcile(heldScope(of, key), item, keyOf))
  })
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
function arrange(of: MovableScope, keys: readonly string[], matches: readonly number[]): readonly string[] {
  const old = matches.filter(match => match >= 0)
  const stays = longestIncreasing(old)
  let met = 0
  let left: string | undefined
  return matches.map(match => {
    const before = left
    if (match < 0) [left] = insertBehindKey(of, before, 1, () => of.parts.child.bottom)
    else {
      left = keys[match] as string
      if (!stays.has(met++)) moveBehindKey(of, left, before)
    }
    return left as string
  })
}
