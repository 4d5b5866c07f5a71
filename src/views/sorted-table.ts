/** Tables with an order: the results of `sortBy`, their parts, and the results of views that follow them. */

import { withPrototype } from '../core/base/objects'
import { bTreeSlice } from '../core/collections/b-tree'
import { champGet, champUpdate, emptyChamp } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import type { Scalar } from '../core/collections/key'
import { type Computed, hasSameValue, incremental } from './incremental'
import {
  emptyTree,
  type Item,
  type Items,
  type ItemTree,
  itemChanges,
  moved,
  piecesOf,
  positionOf,
  someDifference,
} from './item-tree'
import type { Order } from './rank'
import { type Listed, sortedList } from './sorted-list'
import type { Span } from './span'
import { type AnyShow, newSeries, type Table, tableMethods } from './table'

/** The caches that the versions of one sorted table share. */
interface SortedSeries {
  /** The last part whose items were needed by key. */
  indexed?: SortedTable
  /** The parts that were taken with a method of the list. The most recently used one is last. */
  named?: Map<string, Parts>
  reorder?: (result: Table, input: Table) => SortedTable
}

/** The versions of one part of a sorted table. */
export interface Parts {
  newest?: SortedTable
}

/** Bounds that follow the user's input would fill the cache forever. */
const namedMax = 512

/** A table whose rows are items. A tree holds the same items in order. */
export interface SortedTable extends Listed {
  readonly map: Items
  readonly order: Order
  readonly series: SortedSeries
}

const methods: Partial<SortedTable> & ThisType<SortedTable & { items: Items }> = {
  isSet: false,
  get map(): Items {
    if (this.items.size < this.tree.root.count) {
      const { indexed } = this.series
      const owner = {}
      let items: Items = indexed?.map ?? emptyChamp()
      for (const [key, [, item]] of itemChanges(this.order, indexed?.tree ?? emptyTree(), this.tree))
        items = champUpdate(items, key, () => item, owner)
      this.items = items
      this.series.indexed = this
    }
    return this.items
  },
  createFacade() {
    return sortedList(this)
  },
  inOrder(result) {
    this.series.reorder ??= incremental(startReordering, reordered)
    return this.series.reorder(result, this)
  },
  groupSorter() {
    const { order, show } = this
    return incremental(
      () => sortedTable(emptyTree(), order, show, {}),
      ({ map, state }, group) =>
        edited(state, replace => {
          eachDifference(map as Items, group.map as Items, (_, old, item) => replace(old, item))
          return group.map as Items
        }),
    )
  },
  indexOf(key: Scalar): number {
    const item = champGet(this.map, key)
    return item === undefined ? -1 : positionOf(this.tree.root, this.order, item)
  },
  namedPart(name: string, span: Span): SortedTable {
    this.series.named ??= new Map()
    const { named } = this.series
    const parts = named.get(name) ?? {}
    named.delete(name)
    named.set(name, parts)
    if (named.size > namedMax) named.delete(named.keys().next().value as string)
    return partOf(this, parts, span)
  },
}

const SortedRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly tree: ItemTree,
      readonly order: Order,
      readonly show: AnyShow,
      readonly series: SortedSeries,
      readonly items: Items,
      readonly cache: undefined = undefined,
      readonly facade: undefined = undefined,
    ) {}
  },
  /* @__PURE__ */ tableMethods(methods),
)

/** A part passes no `items`. They are collected when they are first needed. */
function sortedTable(tree: ItemTree, order: Order, show: AnyShow, series: SortedSeries, items?: Items): SortedTable {
  return new SortedRecord(tree, order, show, series, items ?? emptyChamp()) as unknown as SortedTable
}

export function isSorted(table: Table | undefined): table is SortedTable {
  return table?.inOrder !== undefined
}

/** Returns the next version. `update` returns its items, and passes each replaced item through `replace`. */
export function edited(
  table: SortedTable,
  update: (replace: (old?: Item, item?: Item) => Item | undefined) => Items,
): SortedTable {
  const removed: Item[] = []
  const added: Item[] = []
  const items = update((old, item) => {
    if (old !== undefined) removed.push(old)
    if (item !== undefined) added.push(item)
    return item
  })
  const { tree, order, show, series } = table
  return items === table.map
    ? table
    : sortedTable(moved(tree, order, items, removed, added), order, show, series, items)
}

/** Returns the rows of a span. That is the newest table of `parts` if it has the same rows. */
export function partOf(table: SortedTable, parts: Parts, span: Span): SortedTable {
  const { tree, order, show } = table
  const [start, end] = span(tree, order)
  table.cache ??= new WeakMap()
  const known = table.cache.get(parts) as { start: number; end: number; part: SortedTable } | undefined
  if (known?.start === start && known.end === end) parts.newest = known.part
  else {
    if (parts.newest === undefined || !hasRows(parts.newest, tree, start, end))
      parts.newest = sortedTable(bTreeSlice(tree, start, end), order, show, parts.newest?.series ?? {})
    table.cache.set(parts, { start, end, part: parts.newest })
  }
  return parts.newest
}

function hasRows({ tree: { root }, order, show }: SortedTable, tree: ItemTree, start: number, end: number): boolean {
  const differs = (a?: Item, b?: Item): boolean => !a || !b || !hasSameValue(show, a, b, a.key)
  return root.count === end - start && !someDifference(order, piecesOf(root), piecesOf(tree.root, start, end), differs)
}

/** Starts a series of sorted tables, and returns the empty one. `read` returns the value of an item's row. */
export function sortedSeries(order: Order, read: AnyShow['value']): SortedTable {
  const { show } = newSeries(false, (item, key) => read((item as Item).row, key))
  return sortedTable(emptyTree(), order, show, {})
}

function startReordering(result: Table, input: Table): SortedTable {
  return sortedSeries((input as SortedTable).order, result.show.value)
}

/** Sorts the rows of a view's result by the ranks that they have in its input. Lazy rows stay unread. */
function reordered({ map, other, state }: Computed<SortedTable>, result: Table, input: Table): SortedTable {
  return edited(state, replace => {
    const owner = {}
    let items = state.map
    const update = (key: Scalar): void => {
      const row = champGet(result.map, key)
      const rank = champGet(input.map as Items, key)?.rank
      const next = (old: Item | undefined): Item | undefined => {
        if (row === undefined) return replace(old)
        const isSame = old !== undefined && Object.is(old.row, row) && !state.order.compare(old.rank, rank)
        return isSame ? old : replace(old, { key, rank, row, entry: undefined })
      }
      items = champUpdate(items, key, next, owner)
    }
    eachDifference(map, result.map, update)
    if (map.size > 0) eachDifference(other, input.map, update)
    return items
  })
}
