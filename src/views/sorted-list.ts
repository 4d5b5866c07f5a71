/** The facade of a sorted table: a frozen, array-like list of its entries. */

import { invariant } from '../core/base/error'
import { type Facade, source } from '../core/base/facade'
import { inspectKey } from '../core/base/inspect'
import { withPrototype } from '../core/base/objects'
import { bTreeGet } from '../core/collections/b-tree'
import { bTreeItems } from '../core/collections/b-tree-search'
import type { Scalar } from '../core/collections/key'
import type { Entry, Item, ItemTree } from './item-tree'
import { limitSpan, rangeSpan, type Span, spanName } from './span'
import { publish, type Table } from './table'
import type { SortedRows } from './view-types'

/** The table behind a list. */
export interface Listed extends Table {
  readonly tree: ItemTree
  indexOf(key: Scalar): number
  /** Returns a part of the rows. The parts with one name form a series. */
  namedPart(name: string, span: Span): Table
}

type List = SortedRows<Scalar, unknown>

/** A copy made by a tool such as `cloneDeep` has the prototype and the `entries`, but no table. */
type ListOrCopy = List & Partial<Facade<() => Listed>> & { readonly entries: readonly Entry[] }

const methods: List & ThisType<ListOrCopy> = {
  get length(): number {
    return this[source]?.().tree.root.count ?? this.entries.length
  },
  at(index) {
    const table = this[source]?.()
    if (table === undefined) return this.entries.at(index)
    const item = bTreeGet(table.tree, absolute(index, this.length))
    return item && entryOf(table, item)
  },
  slice(from = 0, to) {
    const table = this[source]?.()
    if (table === undefined) return this.entries.slice(from, to)
    const { length } = this
    const start = clamp(from, length)
    return [...entriesOf(table, start, Math.max(start, clamp(to ?? length, length)))]
  },
  indexOf(key) {
    return this[source]?.().indexOf(key) ?? this.entries.findIndex(entry => entry[0] === key)
  },
  range(from, to, options) {
    return partOf(this, rangeSpan(from, to, options), [from, to, !options?.inclusive])
  },
  limit(count, offset = 0) {
    return partOf(this, limitSpan(count, offset), [count, offset])
  },
  toJSON: allEntries,
  [Symbol.iterator]() {
    const table = this[source]?.()
    return table ? entriesOf(table) : this.entries.values()
  },
}

function partOf(list: ListOrCopy, span: Span, args: readonly unknown[]): List {
  const table = list[source]?.()
  invariant(
    table !== undefined,
    'argument',
    () => 'A copy of a sorted list has no ranks. Narrow it before you copy it.',
  )
  return publish(table.namedPart(spanName(args), span)) as List
}

function allEntries(this: ListOrCopy): readonly Entry[] {
  return this.slice()
}

const SortedList = /* @__PURE__ */ withPrototype(
  class Sorted {
    // An own function makes `structuredClone` throw, instead of returning an object without methods.
    constructor(readonly toJSON: unknown) {}
  },
  /* @__PURE__ */ Object.defineProperty(methods, inspectKey, { value: allEntries }),
)

export function sortedList(table: Listed): object {
  // The function hides the table's caches from tools that freeze deeply.
  const list: object = Object.defineProperty(new SortedList(allEntries), source, { value: () => table })
  return Object.freeze(Object.defineProperty(list, 'entries', { enumerable: true, get: allEntries }))
}

function entryOf({ show }: Listed, item: Item): Entry {
  item.entry ??= Object.freeze([item.key, show.value(item, item.key)] as const)
  return item.entry
}

function* entriesOf(table: Listed, from = 0, to: number = table.tree.root.count): Generator<Entry> {
  for (const item of bTreeItems(table.tree, from, to)) yield entryOf(table, item)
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
