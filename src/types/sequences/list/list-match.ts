/**
 * Finds the element of a list that each item of a next array continues, so that concurrent edits stay on their rows.
 *
 * The rules are in docs/drafts.md#rows-of-a-list. An item that continues no element is inserted.
 */

import { textOf } from '../../../core/codec/plain'
import { valuesEqual } from '../../../core/codec/value'
import { mayCarry } from '../../carried'
import type { AnyCrdt, KeyOf } from '../../contract'
import { hiddenIn, sourceOf } from '../../view-source'
import { longestIncreasing } from '../longest-increasing'
import { replacements } from '../myers'
import { isObject, likenessOf } from './list-likeness'
import type { PieceHint, Trace } from './list-pieces'
import type { Range } from './list-ranges'
import { type Items, idsOf } from './list-view'

/** An item of the list or of the next array. */
export interface Entry {
  readonly item: unknown
  readonly index: number
  readonly range: number
  /** The entry on the other side. */
  match?: Entry
  /** In the next array: true if the element keeps its position. */
  stays?: boolean
  trace?: Trace | undefined
}

type Sides = readonly [old: readonly Entry[], wanted: readonly Entry[]]

/** Returns the entries of all ranges in order, with their matches. O(n log n) for n entries. */
export function matchRows(
  child: AnyCrdt,
  now: Items,
  next: Items,
  ranges: readonly Range[],
  keyOf: KeyOf & PieceHint,
): Sides {
  const [old, wanted]: [Entry[], Entry[]] = [[], []]
  const draft = keyOf.tracesOf?.(now, next)
  ranges.forEach(({ at, from, old: items, wanted: values }, range) => {
    items.forEach((item, i) => old.push({ item, index: at + i, range }))
    values.forEach((item, i) => wanted.push({ item, index: from + i, range, trace: draft?.at(from + i) }))
  })
  if (old.length === 0 || wanted.length === 0) return [old, wanted]
  const all: Sides = [old, wanted]
  const indexOf = ({ index }: Entry): number => index
  const isCopied = ({ index }: Entry): boolean => draft?.copied.has(index) === true
  // Migrations and undo replay an edit by its result. They have no path, and their rows are in place.
  const isReplay = keyOf.path === undefined

  // 1. By identity: the ids behind a list's value, what a draft has recorded, a key, or the same object.
  const ids = idsOf(next)
  if (ids) {
    const own = idsOf(now)
    pairBy(
      all,
      ({ index }) => own?.[index],
      ({ index }) => ids[index],
    )
  } else if (draft) {
    pairBy(all, indexOf, ({ trace }) => (trace?.from === trace?.slot ? trace?.from : undefined))
    pairBy(all, indexOf, ({ trace }) => trace?.from)
  }
  const keyIn = ({ item }: Entry): string | undefined => {
    const key = isObject(item) ? keyOf(item) : undefined
    return key === undefined ? key : textOf(key)
  }
  pairBy(all, keyIn)
  const [rest, open] = unmatched(all).map(side => side.filter(entry => keyIn(entry) === undefined)) as [
    Entry[],
    Entry[],
  ]
  if (!ids) {
    const origins = keyOf.origins?.(itemsOf(rest), itemsOf(open))
    // Empty rows share one value, which identifies none of them.
    const counts = new Map<unknown, number>()
    for (const { item } of rest) if (isObject(item)) counts.set(item, (counts.get(item) ?? 0) + 1)
    pairBy(
      [rest, open],
      ({ item }) => (counts.get(item) === 1 ? item : undefined),
      ({ item }, i) => origins?.[i] ?? item,
    )
  }

  // 2. Equal items between the same neighbours are not written.
  const isFree = new Set(unmatched([rest, open]).flat())
  const gaps = (): Sides[] => gapsOf(all, entry => isFree.has(entry))
  const hasHidden = mayCarry(child) && unmatched([rest, open])[1].every(({ item }) => sourceOf(item))
  const contents = new Map<Entry, unknown>()
  const contentOf = (entry: Entry): unknown => {
    if (!contents.has(entry)) contents.set(entry, contentText(entry.item, hasHidden))
    return contents.get(entry)
  }
  const isEqual = (a: Entry, b: Entry): boolean =>
    valuesEqual(a.item, b.item) && (!hasHidden || contentOf(a) === contentOf(b))
  if (draft?.copied.size) for (const [a, b] of gaps()) pairInOrder([a.filter(isCopied), b], isEqual)
  for (const gap of gaps()) pairInOrder(gap, isEqual)
  // Maps and sets are equal only as text.
  for (const gap of gaps()) pairInOrder(gap, (a, b) => contentOf(a) === contentOf(b))

  // The value of a list has no other rows in common with this one.
  if (!ids || isReplay) {
    // 3. Items that have moved or changed, by content. A record that a draft has inserted is new, unless it is a copy.
    const isInserted = ({ item, trace }: Entry): boolean => isObject(item) && trace?.isInserted === true
    const likeness = likenessOf(child, old)
    for (const sides of [
      [rest.filter(isCopied), open],
      [rest, open.filter(entry => !isInserted(entry))],
    ] as const) {
      pairBy(sides, contentOf)
      for (const [a, b] of likeness.pairs(...unmatched(sides))) pair(a, b)
    }

    // 4. An item in place of another is an edit of it, unless its content says otherwise.
    const byIndex = new Map(unmatched([rest, open])[0].map(entry => [entry.index, entry]))
    const pairIfEdit = (a: Entry | undefined, b: Entry, isInPlace: boolean): void => {
      if (a && (isReplay || likeness.isEdit(a, b, isInPlace, isCopied(a)))) pair(a, b)
    }
    for (const b of open) if (b.trace?.slot !== undefined) pairIfEdit(byIndex.get(b.trace.slot), b, true)
    for (const [a, b] of gaps())
      b.forEach((entry, i) => entry.trace?.slot ?? pairIfEdit(a[i], entry, a.length === b.length))
  }
  for (const entry of staying(wanted)) entry.stays = true
  return all
}

const itemsOf = (entries: readonly Entry[]): Items => entries.map(({ item }) => item)

function unmatched([old, wanted]: Sides): Sides {
  return [old.filter(({ match }) => !match), wanted.filter(({ match }) => !match)]
}

function pair(a: Entry | undefined, b: Entry): void {
  if (a === undefined || a.match || b.match) return
  a.match = b
  b.match = a
}

type NameOf = (entry: Entry, i: number) => unknown

/** Pairs entries with the same name, those with equal names in order. An entry without a name is left out. */
function pairBy([old, wanted]: Sides, ofOld: NameOf, ofWanted = ofOld): void {
  if (wanted.every(({ match }) => match)) return
  const named = new Map<unknown, Entry[]>()
  for (let i = old.length - 1; i >= 0; i--) {
    const entry = old[i] as Entry
    const name = entry.match ? undefined : ofOld(entry, i)
    if (name !== undefined && !named.get(name)?.push(entry)) named.set(name, [entry])
  }
  if (named.size > 0) wanted.forEach((entry, i) => entry.match ?? pair(named.get(ofWanted(entry, i))?.pop(), entry))
}

/** Pairs as many equal entries as keep their order. */
function pairInOrder([old, wanted]: Sides, isEqual: (a: Entry, b: Entry) => boolean): void {
  let [i, j] = [0, 0]
  const edits = replacements(old.length, wanted.length, (a, b) => isEqual(old[a] as Entry, wanted[b] as Entry))
  for (const { at, removed, to } of [...edits, { at: old.length, removed: 0, to: 0 }]) {
    while (i < at) pair(old[i++], wanted[j++] as Entry)
    ;[i, j] = [at + removed, to]
  }
}

/** Returns the most matched items that keep their order. An element that goes to another range has to move. */
function staying(wanted: readonly Entry[]): readonly Entry[] {
  const matched = wanted.filter(({ match, range }) => match?.range === range)
  // From the end, so that the first of two swapped items stays.
  const indices = matched.map(({ match }) => -(match as Entry).index).reverse()
  if (indices.every((index, i) => i === 0 || (indices[i - 1] as number) < index)) return matched
  const kept = longestIncreasing(indices)
  return matched.filter((_, i) => kept.has(matched.length - 1 - i))
}

/** Returns the free entries between each two elements that stay, where both sides have some. */
function gapsOf([old, wanted]: Sides, isFree: (entry: Entry) => boolean): Sides[] {
  const free = unmatched([old, wanted]).map(side => side.filter(isFree))
  if (free.some(side => side.length === 0)) return []
  const anchors = staying(wanted)
  const gaps = new Map<number, [Entry[], Entry[]]>()
  free.forEach((entries, side) => {
    let passed = 0
    for (const entry of entries) {
      while (((side ? anchors[passed] : anchors[passed]?.match)?.index ?? entry.index) < entry.index) passed++
      // Both numbers only grow, so their sum tells gaps apart.
      const gap = gaps.get(passed + entry.range) ?? [[], []]
      gaps.set(passed + entry.range, gap)
      gap[side]?.push(entry)
    }
  })
  return [...gaps.values()].filter(([a, b]) => a.length > 0 && b.length > 0)
}

function contentText(item: unknown, hasHidden: boolean): unknown {
  try {
    return textOf(hasHidden ? withHidden(item) : item)
  } catch {
    // Not JSON: the type of the row refuses it, with the path.
    return item
  }
}

function withHidden(view: unknown): unknown {
  return [view, hiddenIn(view).map(({ name, type, state }) => [name, withHidden(type.view(state))])]
}
