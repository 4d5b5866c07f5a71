/**
 * A plain next array for a list of replicated children: which elements stay, which come, which go.
 *
 * An element stays as long as its order among those that stay allows: then it keeps its identity, and its child is
 * reconciled. A child that would have to move comes anew at its new place, since lists do not move elements. It takes its carried fields along.
 */

import { valuesEqual } from '../../../core/codec/value'
import { mayCarry } from '../../carried'
import type { AnyCrdt, FacetsOf, KeyOf, Scope } from '../../contract'
import { reconcilePart, refuse } from '../../plain'
import { copyState } from '../../record-fields'
import { hiddenIn } from '../../view-source'
import { longestIncreasing } from '../longest-increasing'
import { replacements } from '../myers'
import type { Node } from '../span-tree'
import { dotAtIndex } from '../span-tree'
import { deleteItems, elementScope, insertItems, type ListState } from './list-edit'
import { originsIn, type Range, rangesOf } from './list-ranges'
import { heldAtIndex, type Items } from './list-view'

/** What is known of the children. */
export interface ChildType {
  readonly child: AnyCrdt
  readonly facetsOf: FacetsOf
  readonly view: (root: Node<Items>) => Items
}

/** Edits the list so that its view becomes `next`. O(n log n) for n items in ranges. */
export function reconcileChildren(
  scope: Scope<ListState>,
  next: unknown,
  keyOf: KeyOf,
  { child, facetsOf, view }: ChildType,
): void {
  if (!Array.isArray(next)) refuse('an array', next)
  const { root } = scope.read()
  const now = view(root)
  const ranges = rangesOf(now, next as Items, keyOf)
  const origins = originsIn(child, ranges, keyOf)
  const labels = ranges.map(({ old, wanted }, r) => ({
    ofOld: old.map(item => labelOf(item, keyOf)),
    ofNext: wanted.map((item, j) => labelOf(origins[r]?.[j] ?? item, keyOf)),
  }))
  const indices = new Map<unknown, number>()
  const inNext = new Set<unknown>()
  labels.forEach(({ ofOld, ofNext }, r) => {
    ofOld.forEach(({ by }, i) => indices.set(by, (ranges[r] as Range).at + i))
    for (const { by } of ofNext) inNext.add(by)
  })
  const isCarrying = mayCarry(child)
  const hides = (item: unknown): boolean => isCarrying && hiddenIn(item).length > 0
  const scopeOf = (index: number): Scope<unknown> => elementScope(scope, child, dotAtIndex(scope.peek(), index))

  function reconcileRange({ at, from, old: items, wanted }: Range, { ofOld, ofNext }: Labels): void {
    const pairs = stayingPairs(
      { ofOld, ofNext, inOld: indices, inNext },
      (i, j) => valuesEqual(items[i], wanted[j]) && !hides(items[i]) && !hides(ofNext[j]?.by),
    )
    const reconcileAt = (i: number, j: number): void =>
      reconcilePart(keyOf, from + j, () => facetsOf(child).reconcile(scopeOf(at + i), wanted[j], keyOf))
    const fill = (i: number, j: number): void => {
      const moved = indices.get(ofNext[j]?.by)
      const isCopied = isCarrying && moved !== undefined && hides(now[moved])
      if (isCopied) copyState(scopeOf(at + i), child, heldAtIndex(root, moved), facetsOf)
      if (!isCopied || now[moved] !== wanted[j]) reconcileAt(i, j)
    }
    let [oldEnd, newEnd] = [items.length, wanted.length]
    for (const [old, fresh] of [...pairs.reverse(), [-1, -1] as const]) {
      const count = newEnd - fresh - 1
      deleteItems(scope, at + old + 1, oldEnd - old - 1)
      if (count > 0)
        insertItems(
          scope,
          at + old + 1,
          Array.from({ length: count }, () => child.bottom as unknown),
        )
      for (let i = 0; i < count; i++) fill(old + 1 + i, fresh + 1 + i)
      if (old >= 0 && items[old] !== wanted[fresh]) reconcileAt(old, fresh)
      oldEnd = old
      newEnd = fresh
    }
  }

  // From the end, so that indices stay.
  for (let r = ranges.length - 1; r >= 0; r--) reconcileRange(ranges[r] as Range, labels[r] as Labels)
}

// Which elements of a list a plain next array means: told by key, by identity, or by equality, and what is between by place.

/** An element that stays, and which item of the next array it becomes. */
export type Pair = readonly [old: number, next: number]

/** By what an item is told from others: its key, or itself; undefined for scalars, which are told by their value. */
interface Label {
  readonly by: unknown
  readonly isKey: boolean
}

/** The labels of one range. */
interface Labels {
  readonly ofOld: readonly Label[]
  readonly ofNext: readonly Label[]
}

/** The labels of all ranges on one side. */
type Known = Pick<ReadonlySet<unknown>, 'has'>

/** The elements that stay, ascending on both sides: as many as there can be while there are few edits, nearly so else. */
function stayingPairs(
  { ofOld, ofNext, inOld, inNext }: Labels & { readonly inOld: Known; readonly inNext: Known },
  isEqual: (old: number, next: number) => boolean,
): Pair[] {
  const isSame = (i: number, j: number): boolean => {
    const [a, b] = [ofOld[i] as Label, ofNext[j] as Label]
    if (a.by === b.by && a.by !== undefined) return true
    return !a.isKey && !b.isKey && isEqual(i, j)
  }
  // What has a key, or is elsewhere on the other side, is nothing else.
  const isFree = ({ by, isKey }: Label, others: Known): boolean => by === undefined || (!isKey && !others.has(by))
  const pairs: Pair[] = []
  let [i, j] = [0, 0]
  const upTo = (oldEnd: number, nextEnd: number): void => {
    for (;;) {
      while (i < oldEnd && !isFree(ofOld[i] as Label, inNext)) i++
      while (j < nextEnd && !isFree(ofNext[j] as Label, inOld)) j++
      if (i >= oldEnd || j >= nextEnd) break
      pairs.push([i++, j++])
    }
    ;[i, j] = [oldEnd, nextEnd]
  }
  for (const { at, removed, from, to } of replacements(ofOld.length, ofNext.length, isSame)) {
    while (i < at) pairs.push([i++, j++])
    for (const [old, fresh] of ascending(ofOld.slice(at, at + removed), ofNext.slice(from, to))) {
      upTo(at + old, from + fresh)
      pairs.push([i++, j++])
    }
    upTo(at + removed, to)
  }
  while (i < ofOld.length) pairs.push([i++, j++])
  return pairs
}

function labelOf(item: unknown, keyOf: KeyOf): Label {
  if (typeof item !== 'object' || item === null) return { by: undefined, isKey: false }
  const key = keyOf(item)
  return key === undefined ? { by: item, isKey: false } : { by: `${typeof key} ${String(key)}`, isKey: true }
}

/** A longest row of items that are on both sides in the same order. O(n log n). */
function ascending(ofOld: readonly Label[], ofNext: readonly Label[]): Pair[] {
  const places = new Map(ofOld.map(({ by }, i) => [by, i]))
  const pairs = ofNext.flatMap(({ by }, j): Pair[] => {
    const i = by === undefined ? undefined : places.get(by)
    return i === undefined ? [] : [[i, j]]
  })
  const kept = longestIncreasing(pairs.map(([i]) => i))
  return pairs.filter((_, place) => kept.has(place))
}
