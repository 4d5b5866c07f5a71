/**
 * Matches the items of a new array with the elements of a list, so that concurrent edits stay on their rows.
 *
 * The rules are in docs/drafts.md#rows-of-a-list and at `ReconcileOptions.key`.
 * An item without a match is inserted.
 *
 * A *draft* is the mutable stand-in for a value that a callback (the *recipe*) edits, as in Immer.
 */

import { textOf } from '../../../codec/plain'
import { isPlainObject, valuesEqual } from '../../../codec/value'
import { countLeading } from '../../../core/collections/arrays'
import { hiddenIn, mayCarry, sourceOf } from '../../carried'
import type { AnyCrdt, KeyOf } from '../../contract'
import { longestIncreasing, pushTo } from '../arrays'
import { replacements } from '../myers'
import { flattened, type PieceHint, type Range, type Trace } from './list-pieces'
import { type Items, idsOf } from './list-view'

// Recognizes a changed row in plain data by its labels: the values that no other row of the list has.
//
// A row's label is its `id`. Without one, its labels are its strings, or else its numbers. Initial values do not count.

interface Row {
  readonly item: unknown
}

type Label = readonly [path: string, value: unknown]
type Fields = Readonly<Record<string, unknown>>

/** Heuristics that identify rows by their content. */
export interface RowMatcher<Entry> {
  /** Visits each old row with the only item that has one of its labels. */
  eachPair(
    old: readonly Entry[],
    wanted: readonly Entry[],
    visit: (old: Entry, wanted: Entry | undefined) => void,
  ): void
  /** Returns true if an item near the position of an old row is an edit of that row. */
  isEdit(old: Entry, wanted: Entry, isInPlace: boolean, isCopied: boolean): boolean
}

/** Returns true for all but scalars. */
function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null
}

const isMap = (value: unknown): value is ReadonlyMap<string, unknown> =>
  isObject(value) && typeof value.get === 'function' && typeof value.entries === 'function'

/** Visits the strings and numbers in a record with their paths, down to three levels. */
function eachLeaf(value: unknown, visit: (path: string, leaf: unknown) => void, path = '', depth = 3): void {
  const visitPart = (part: unknown, name: string): void => {
    if (typeof part === 'string' || typeof part === 'number') visit(path + name, part)
    else if (depth > 1 && isObject(part)) eachLeaf(part, visit, `${path}${name}.`, depth - 1)
  }
  if (isMap(value)) for (const [name, part] of value.entries()) visitPart(part, name)
  else if (isPlainObject(value)) for (const name in value as Fields) visitPart((value as Fields)[name], name)
}

function leavesOf(value: unknown): ReadonlyMap<string, unknown> {
  const leaves = new Map<string, unknown>()
  eachLeaf(value, (path, leaf) => leaves.set(path, leaf))
  return leaves
}

/** Returns a function that finds the only row with a value at a path. It knows only the `sought` values. */
function finder<Of>(
  rows: readonly Of[],
  itemOf: (row: Of) => unknown,
  sought: ReadonlySet<unknown>,
): (label: Label) => Of | undefined {
  const found = new Map<string, Of | undefined>()
  for (const row of rows)
    eachLeaf(itemOf(row), (path, value) => {
      const name = sought.has(value) && JSON.stringify([path, value])
      if (name) found.set(name, found.has(name) ? undefined : row)
    })
  return label => found.get(JSON.stringify(label))
}

/** Creates the matcher for the `changed` entries. Their labels must be unique among all `rows` of the list. */
function rowMatcher<Entry extends Row>(
  child: AnyCrdt,
  rows: readonly unknown[],
  changed: readonly Entry[],
): RowMatcher<Entry> {
  const initial = leavesOf(child.view(child.bottom))
  const values = new Set(changed.flatMap(({ item }) => [...leavesOf(item).values()]))
  const inRows = finder(rows, item => item, values)
  const idOf = ({ item }: Entry): unknown => {
    const id = leavesOf(item).get('id')
    return id === initial.get('id') ? undefined : id
  }
  /** Without `isUnique`, a row that has no label falls back on the values that it shares with other rows. */
  function labelsOf(row: Entry, isUnique: boolean): readonly Label[] {
    const id = idOf(row)
    if (id !== undefined) return [['id', id]]
    const written = [...leavesOf(row.item)].filter(([path, value]) => value !== initial.get(path))
    const strings = written.filter(([, value]) => typeof value === 'string')
    const all = strings.length > 0 ? strings : written
    const own = all.filter(inRows)
    return isUnique || own.length > 0 ? own : all
  }
  return {
    eachPair(old, wanted, visit) {
      const inWanted = finder(wanted, ({ item }) => item, values)
      for (const row of old) for (const label of labelsOf(row, true)) visit(row, inWanted(label))
    },
    isEdit(old, { item }, isInPlace, isCopied) {
      const isStruct = sourceOf(old.item) !== undefined
      const labels = labelsOf(old, false)
      const leaves = leavesOf(item)
      const lost = labels.filter(([path, value]) => (leaves.get(path) ?? value) !== value)
      if (lost.length > 0 && idOf(old) !== undefined) return false
      // Omitted fields keep their value, so an item that omits all labels can only be an edit.
      if (isStruct && labels.length > 0 && labels.every(([path]) => !leaves.has(path))) return true
      const isReplaced = labels.length > 0 && lost.length === labels.length && !isCopied
      if (!isReplaced) return isInPlace
      // An item that omits fields is a patch. A value in a register can only change as a whole.
      return (
        isInPlace &&
        (isStruct ? Object.keys(old.item as Fields).some(name => !Object.hasOwn(Object(item), name)) : !isMap(old.item))
      )
    },
  }
}

/** An item of the list or of the next array. */
export interface Entry {
  readonly item: unknown
  readonly index: number
  readonly range: number
  /** The matching entry: a new item for an old one, and the reverse. */
  match?: Entry | undefined
  /** In the next array: true if the element keeps its position. */
  stays?: boolean
  readonly trace?: Trace | undefined
  content?: unknown
}

type Sides = readonly [old: readonly Entry[], wanted: readonly Entry[]]

/**
 * Returns the ranges without their unchanged ends, and their entries in order, with matches. O(n log n) for n entries.
 */
export function matchRows(
  child: AnyCrdt,
  now: Items,
  next: Items,
  whole: readonly Range[],
  keyOf: KeyOf & PieceHint,
): readonly [readonly Range[], ...Sides] {
  const old: Entry[] = []
  const wanted: Entry[] = []
  const draft = keyOf.tracesOf?.(now, next)
  const ids = idsOf(next)
  const ranges = whole.map(range => {
    if (ids) return range
    const rest = trimmed(range, (a, b, i, j) => a === b && (!draft || draft.at(j).from === i))
    // Values that were read from Meldkit are frozen, and have an identity.
    return draft || rest.wanted.some(Object.isFrozen) ? rest : trimmed(rest, valuesEqual)
  })
  const entryOf = (item: unknown, index: number, range: number, trace?: Trace): Entry => ({
    item,
    index,
    range,
    trace,
    match: undefined,
    stays: false,
  })
  ranges.forEach(({ at, from, old: items, wanted: values }, range) => {
    items.forEach((item, i) => old.push(entryOf(item, at + i, range)))
    values.forEach((item, i) => wanted.push(entryOf(item, from + i, range, draft?.at(from + i))))
  })
  if (old.length === 0 || wanted.length === 0) return [ranges, old, wanted]
  // A value that equals the list is not written, even if its ids or objects put equal rows in another order.
  // A draft records what the recipe did to each row, so it can still move or replace equal rows.
  if ((ids || !draft) && hasSameContent(child, old, wanted, ids !== undefined)) {
    wanted.forEach((entry, i) => {
      pair(old[i], entry)
      entry.stays = true
    })
    return [ranges, old, wanted]
  }
  const oldAt = (index = -1): Entry | undefined => {
    const entry = old[countLeading(old, other => other.index < index)]
    return entry?.index === index ? entry : undefined
  }
  const isCopied = ({ index }: Entry): boolean => draft?.copied.has(index) === true
  // Migrations and undo replay an edit by its result. They have no path, and their rows are in place.
  const isReplay = keyOf.path === undefined
  let free: Sides = [old, wanted]
  /** Returns the entries that are still without a match. */
  const left = (): Sides => {
    free = filtered(free, ({ match }) => !match)
    return free
  }

  // 1. By identity: the ids behind a list's value, what a draft has recorded, a key, or the same object.
  if (ids) {
    const own = idsOf(now)
    pairBy(
      free,
      ({ index }) => own?.[index],
      ({ index }) => ids[index],
    )
  } else if (draft) {
    // A row that a draft holds twice stays where it was.
    for (const entry of wanted) if (entry.trace?.from === entry.trace?.slot) pair(oldAt(entry.trace?.from), entry)
    for (const entry of wanted) pair(oldAt(entry.trace?.from), entry)
  }
  const keyIn = ({ item }: Entry): unknown => (isObject(item) ? keyOf(item) : undefined)
  const keyed = filtered(left(), entry => keyIn(entry) !== undefined)
  if (keyed.some(side => side.length > 0)) {
    pairBy(keyed, entry => contentText(keyIn(entry)))
    free = filtered(left(), entry => keyIn(entry) === undefined)
  }
  if (!ids) {
    const origins = keyOf.origins?.(itemsOf(free[0]), itemsOf(free[1]))
    // Empty rows share one value, which identifies none of them.
    const rows = new Map<unknown, Entry | undefined>()
    for (const entry of free[0])
      if (isObject(entry.item)) rows.set(entry.item, rows.has(entry.item) ? undefined : entry)
    free[1].forEach((entry, i) => pair(rows.get(origins?.[i] ?? entry.item), entry))
  }

  // 2. Equal items between the same neighbours are not written.
  const hasHidden = mayCarry(child) && left()[1].every(({ item }) => sourceOf(item))
  const contentOf = (entry: Entry): unknown => {
    entry.content ??= contentText(entry.item, hasHidden)
    return entry.content
  }
  // `valuesEqual` does not compare maps and sets by content, so their serialized forms are compared too.
  const isEqual = (a: Entry, b: Entry): boolean =>
    (!hasHidden && valuesEqual(a.item, b.item)) || contentOf(a) === contentOf(b)
  if (draft?.copied.size) for (const [a, b] of gapsOf(left(), wanted)) pairInOrder(a.filter(isCopied), b, isEqual)
  for (const [a, b] of gapsOf(left(), wanted)) pairInOrder(a, b, isEqual)

  // If `next` is itself the value of a list, its ids have already matched all common rows.
  if (left().every(side => side.length > 0) && (!ids || isReplay)) {
    // 3. Items that have moved or changed, by content. A record that a draft has inserted is new, unless it is a copy.
    const matcher = rowMatcher(child, flattened(whole.map(({ old }) => old)), free[0])
    for (const sides of [
      [free[0].filter(isCopied), free[1]],
      [free[0], free[1].filter(({ item, trace }) => !(isObject(item) && trace?.isInserted))],
    ] as const) {
      pairBy(sides, contentOf)
      matcher.eachPair(...filtered(sides, ({ match }) => !match), pair)
    }

    // 4. An item at the position of an old row is an edit of it, unless its content suggests a replacement.
    const pairIfEdit = (a: Entry | undefined, b: Entry, isInPlace: boolean): void => {
      if (a && !a.match && (isReplay || matcher.isEdit(a, b, isInPlace, isCopied(a)))) pair(a, b)
    }
    for (const b of left()[1]) pairIfEdit(oldAt(b.trace?.slot), b, true)
    for (const [a, b] of gapsOf(left(), wanted))
      b.forEach((entry, i) => entry.trace?.slot ?? pairIfEdit(a[i], entry, a.length === b.length))
  }
  for (const entry of staying(wanted)) entry.stays = true
  return [ranges, old, wanted]
}

/** Returns true if each item equals the row at its position. Items read from Meldkit also need equal carried fields. */
function hasSameContent(child: AnyCrdt, old: readonly Entry[], wanted: readonly Entry[], isView: boolean): boolean {
  const isCarrying = mayCarry(child)
  return (
    old.length === wanted.length &&
    wanted.every(({ item }, i) => {
      const row = old[i]?.item
      const hasHidden = isCarrying && (isView || sourceOf(item) !== undefined)
      return row === item || contentText(row, hasHidden) === contentText(item, hasHidden)
    })
  )
}

/** Returns a range without the items that are the same at its start and at its end. */
function trimmed(
  { at, from, old, wanted }: Range,
  isSame: (a: unknown, b: unknown, i: number, j: number) => boolean,
): Range {
  let start = 0
  let i = old.length
  let j = wanted.length
  while (start < i && start < j && isSame(old[start], wanted[start], at + start, from + start)) start++
  while (start < i && start < j && isSame(old[i - 1], wanted[j - 1], at + i - 1, from + j - 1)) [i, j] = [i - 1, j - 1]
  return { at: at + start, from: from + start, old: old.slice(start, i), wanted: wanted.slice(start, j) }
}

const itemsOf = (entries: readonly Entry[]): Items => entries.map(({ item }) => item)

function filtered([old, wanted]: Sides, test: (entry: Entry) => boolean): Sides {
  return [old.filter(test), wanted.filter(test)]
}

function pair(a: Entry | undefined, b: Entry | undefined): void {
  if (!a || !b || a.match || b.match) return
  a.match = b
  b.match = a
}

type NameOf = (entry: Entry) => unknown

/** Pairs entries with the same name, those with equal names in order. */
function pairBy([old, wanted]: Sides, ofOld: NameOf, ofWanted = ofOld): void {
  if (old.length === 0 || wanted.length === 0) return
  const named = new Map<unknown, Entry[]>()
  for (const entry of [...old].reverse()) {
    const name = ofOld(entry)
    if (!entry.match) pushTo(named, name, entry)
  }
  for (const entry of wanted) if (!entry.match) pair(named.get(ofWanted(entry))?.pop(), entry)
}

/** Pairs as many equal entries as keep their order. */
function pairInOrder(old: readonly Entry[], wanted: readonly Entry[], isEqual: (a: Entry, b: Entry) => boolean): void {
  let i = 0
  let j = 0
  const edits = replacements(old.length, wanted.length, (a, b) => isEqual(old[a] as Entry, wanted[b] as Entry))
  for (const { at, removed, to } of [...edits, { at: old.length, removed: 0, to: 0 }]) {
    while (i < at) pair(old[i++], wanted[j++])
    i = at + removed
    j = to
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
function gapsOf(free: Sides, wanted: readonly Entry[]): Sides[] {
  if (free.some(side => side.length === 0)) return []
  const anchors = staying(wanted)
  const gaps = new Map<number, [Entry[], Entry[]]>()
  free.forEach((entries, side) => {
    let passed = 0
    for (const entry of entries) {
      while (((side ? anchors[passed] : anchors[passed]?.match)?.index ?? entry.index) < entry.index) passed++
      // Both numbers only grow, so their sum identifies the gap.
      const gap = gaps.get(passed + entry.range) ?? [[], []]
      gaps.set(passed + entry.range, gap)
      gap[side]?.push(entry)
    }
  })
  return [...gaps.values()].filter(([a, b]) => a.length > 0 && b.length > 0)
}

/** Returns a text that is the same for equal values. */
export function contentText(item: unknown, hasHidden = false): unknown {
  try {
    return textOf(hasHidden ? withHidden(item) : item)
  } catch {
    // The item is not JSON. Writing it throws later, with an error that names its path.
    return item
  }
}

function withHidden(view: unknown): unknown {
  return [view, hiddenIn(view).map(({ name, type, state }) => [name, withHidden(type.view(state))])]
}
