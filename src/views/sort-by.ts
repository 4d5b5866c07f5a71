/**
 * Sorts the entries of a map or set, with access by index.
 *
 * A B+tree holds the entries, and only changed entries move between versions. Ties are broken by key, so the order
 * depends only on the content. For two orders, create two views.
 */

import { invariant } from '../core/base/error'
import { type Facade, source } from '../core/base/facade'
import { inspectKey } from '../core/base/inspect'
import { withPrototype } from '../core/base/objects'
import { type BTree, bTree, bTreeEditor, bTreeGet } from '../core/collections/b-tree'
import { bTreeBisect, bTreeItems } from '../core/collections/b-tree-search'
import { type AnyChamp, type Champ, champEach, champGet, emptyChamp } from '../core/collections/champ'
import { compareKeys, type Scalar } from '../core/collections/key'
import { type Entries, incremental, type KeyOfEntries, perSeries, updateResults } from './incremental'

/** The result of `sortBy`: an immutable, array-like list of `[key, value]` entries. */
export interface Sorted<Key extends Scalar, Value> extends Iterable<readonly [Key, Value]> {
  readonly length: number
  /**
   * Returns the entry at an index. A negative index counts from the end. An unchanged entry keeps its identity. O(log
   * n).
   */
  at(index: number): readonly [Key, Value] | undefined
  /** Returns a range of entries as a new array, like `Array.prototype.slice`. O(entries + log n). */
  slice(from?: number, to?: number): readonly (readonly [Key, Value])[]
  /** Returns the index of a key, or -1 if it is absent. O(log n). */
  indexOf(key: Key): number
  toJSON(): readonly (readonly [Key, Value])[]
}

/** Options for {@link sortBy}. */
export interface SortOptions<R extends Rank> {
  /** True to sort the largest ranks first. Ties still ascend by key. Default: false. */
  readonly descending?: boolean
  /**
   * A total order of ranks. Default: by type, then numbers by value, strings by UTF-16 code units, and arrays item by
   * item.
   */
  readonly compare?: (a: R, b: R) => number
}

/** An entry with its rank. */
interface Item {
  readonly entry: readonly [Scalar, unknown]
  readonly rank: Rank
}

type Items = Champ<Scalar, Item>
type Order = (a: Item, b: Item) => number

/** The items by key, and in their order. */
interface Kept {
  readonly items: Items
  readonly tree: BTree<Item, null>
  readonly order: Order
}

type SortedView = Sorted<Scalar, unknown> & Facade<Kept>

/** No sum is needed, because every node counts its items. */
const measure = { zero: null, of: () => null, plus: () => null, minus: () => null }

/**
 * Creates a function that sorts a replicated map or set by `rankOf`, and moves only changed entries.
 *
 * `rankOf` must be pure. Ties are broken by key, so every replica has the same order.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, or if `compare` is found to be
 * inconsistent.
 *
 * @example
 * ```ts
 * import { orMap, pnCounter, reconcile, replica, sortBy, view } from 'meldkit'
 *
 * const Votes = orMap(pnCounter())
 * const ranking = sortBy((votes: number) => votes, { descending: true })
 * const [votes] = reconcile(Votes, replica(Votes, 'alice'), { tea: 2, jam: 7, rye: 1 })
 * ranking(view(Votes, votes)).slice(0, 2) // => [['jam', 7], ['tea', 2]]
 * ```
 *
 * @see docs/views.md#sort
 */
export function sortBy<Value, R extends Rank, Key extends Scalar = string>(
  rankOf: (value: Value, key: Key) => R,
  { descending = false, compare = compareRanks }: SortOptions<R> = {},
): <Input extends Entries<Key, Value>>(input: Input) => Sorted<KeyOfEntries<Input> & Scalar, Value> {
  const order: Order = (a, b) => {
    const ranks = compare(a.rank as R, b.rank as R)
    return (descending ? -ranks : ranks) || compareKeys(a.entry[0], b.entry[0])
  }
  const empty = sortedView({ items: emptyChamp(), tree: bTree<Item, null>(measure), order })
  return perSeries(show =>
    incremental<[AnyChamp], SortedView>(empty, (sorted, from, to) => {
      const kept = sorted[source]
      const removed: Item[] = []
      const added: Item[] = []
      const items = updateResults(kept.items, show, from[0], to[0], (row, key, old) => {
        if (old !== undefined) removed.push(old)
        if (row === undefined) return undefined
        const value = show.value(row, key)
        added.push({ entry: Object.freeze([key, value] as const), rank: rankOf(value as Value, key as Key) })
        return added.at(-1)
      })
      return items === kept.items ? sorted : sortedView({ items, tree: moved(kept, items, removed, added), order })
    }),
  ) as never
}

/** Returns the tree for `items`, which differ from the kept ones by `removed` and `added`. */
function moved({ tree, order }: Kept, items: Items, removed: Item[], added: Item[]): BTree<Item, null> {
  // If many items changed, sorting all of them is faster than moving each.
  if (4 * (removed.length + added.length) > items.size) {
    const all: Item[] = []
    champEach(items, item => all.push(item))
    return bTree(measure, all.sort(order))
  }
  const editor = bTreeEditor(tree)
  for (const item of removed) editor.splice(positionOf(editor, item, order), 1)
  for (const item of added)
    editor.splice(
      bTreeBisect(editor, other => order(other, item) >= 0),
      0,
      [item],
    )
  return editor.done()
}

/** Returns the index of an item that is in the tree. */
function positionOf(tree: Parameters<typeof bTreeGet<Item>>[0], item: Item, order: Order): number {
  const index = bTreeBisect(tree, other => order(other, item) >= 0)
  invariant(bTreeGet(tree, index) === item, 'argument', () => {
    return 'sortBy: compare returned inconsistent results. It must be a total order that depends only on the two ranks.'
  })
  return index
}

/** A copy made by a tool such as `cloneDeep` has the prototype and the `entries`, but no tree. */
type ViewOrCopy = Sorted<Scalar, unknown> & Partial<Facade<Kept>> & { readonly entries: readonly Item['entry'][] }

const methods: Sorted<Scalar, unknown> & ThisType<ViewOrCopy> = {
  get length(): number {
    return this[source]?.tree.root.count ?? this.entries.length
  },
  at(index) {
    const kept = this[source]
    return kept ? bTreeGet(kept.tree, absolute(index, this.length))?.entry : this.entries.at(index)
  },
  slice(from = 0, to) {
    const kept = this[source]
    if (kept === undefined) return this.entries.slice(from, to)
    const { length } = this
    const start = clamp(from, length)
    return [...entriesOf(kept, start, Math.max(start, clamp(to ?? length, length)))]
  },
  indexOf(key) {
    const kept = this[source]
    if (kept === undefined) return this.entries.findIndex(entry => entry[0] === key)
    const item = champGet(kept.items, key)
    return item === undefined ? -1 : positionOf(kept.tree, item, kept.order)
  },
  toJSON: allEntries,
  [Symbol.iterator]() {
    const kept = this[source]
    return kept ? entriesOf(kept) : this.entries.values()
  },
}

function allEntries(this: ViewOrCopy): readonly Item['entry'][] {
  return this.slice()
}

const SortedList = /* @__PURE__ */ withPrototype(
  class Sorted {
    // An own function makes `structuredClone` throw, instead of returning an object without methods.
    constructor(readonly toJSON: unknown) {}
  },
  /* @__PURE__ */ Object.defineProperty(methods, inspectKey, { value: allEntries }),
)

/** Wraps a tree as a read-only list of its entries. */
function sortedView(kept: Kept): SortedView {
  const view: object = Object.defineProperty(new SortedList(allEntries), source, { value: kept })
  return Object.freeze(Object.defineProperty(view, 'entries', { enumerable: true, get: allEntries })) as SortedView
}

function* entriesOf({ tree }: Kept, from = 0, to = tree.root.count) {
  for (const { entry } of bTreeItems(tree, from, to)) yield entry
}

/** Converts an index as arrays do: NaN becomes 0, fractions are dropped, and a negative one counts from the end. */
function absolute(index: number, length: number): number {
  const whole = Math.trunc(index) || 0
  return whole < 0 ? length + whole : whole
}

/** Converts an index as `Array.prototype.slice` does. */
function clamp(index: number, length: number): number {
  return Math.max(0, Math.min(absolute(index, length), length))
}

/** A sort key: a scalar, or an array of scalars in which later items break ties. */
export type Rank = Scalar | readonly Scalar[]

/** A total order: null, booleans, numbers with NaN last, then strings. Arrays compare item by item, a prefix first. */
export function compareRanks(a: Rank, b: Rank): number {
  if (!isList(a) && !isList(b)) return compareScalars(a, b)
  const as = isList(a) ? a : [a]
  const bs = isList(b) ? b : [b]
  const shorter = Math.min(as.length, bs.length)
  for (let i = 0; i < shorter; i++) {
    const order = compareScalars(as[i] as Scalar, bs[i] as Scalar)
    if (order !== 0) return order
  }
  return as.length - bs.length
}

function compareScalars(a: Scalar, b: Scalar): number {
  // `<` is always false for NaN, so `compareKeys` already sorts `a` last if it is NaN.
  return Number.isNaN(b) && typeof a === 'number' ? (Number.isNaN(a) ? 0 : -1) : compareKeys(a, b)
}

// Array.isArray does not narrow readonly arrays.
function isList(rank: Rank): rank is readonly Scalar[] {
  return Array.isArray(rank)
}
