/** Turns the arguments of `range` and `limit` into indexes of a sorted list. */

import { invariant, show } from '../core/base/error'
import { bTreeBisect } from '../core/collections/b-tree-search'
import type { ItemTree } from './item-tree'
import type { Order, SortKey } from './rank'
import type { RangeOptions } from './view-types'

/** Selects the rows from the index `start` up to before `end`. */
export type Span = (tree: ItemTree, order: Order) => readonly [start: number, end: number]

export function rangeSpan(from: SortKey, to: SortKey, { inclusive = false }: RangeOptions = {}): Span {
  const first = copyOf(from)
  const last = copyOf(to)
  return (tree, order) => {
    const start = first === undefined ? 0 : indexOfBound(tree, order, first, false)
    return [start, last === undefined ? tree.root.count : Math.max(start, indexOfBound(tree, order, last, inclusive))]
  }
}

/** A loop over days often advances one `Date`, which must not move the ranges that it has created. */
function copyOf(bound: unknown): unknown {
  if (Array.isArray(bound)) return bound.map(copyOf)
  return Object.prototype.toString.call(bound) === '[object Date]' ? new Date(+(bound as object)) : bound
}

function indexOfBound(tree: ItemTree, order: Order, bound: unknown, skipsEqual: boolean): number {
  const prepared = order.prepare('range', bound)
  return bTreeBisect(tree, item => {
    const side = order.compareToBound(item.rank, prepared)
    return skipsEqual ? side > 0 : side >= 0
  })
}

export function limitSpan(count: number, offset = 0): Span {
  checkCount('count', count)
  checkCount('offset', offset)
  return ({ root }) => [Math.min(offset, root.count), Math.min(offset + count, root.count)]
}

function checkCount(name: string, value: number): void {
  invariant((Number.isInteger(value) && value >= 0) || value === Infinity, 'argument', () => {
    return `limit: the ${name} is ${show(value)}. Use a whole number from 0.`
  })
}

/** Returns a cache key for arguments. If different arguments share one, that costs only the identity of results. */
export function spanName(argument: unknown): string {
  if (Array.isArray(argument)) return `[${argument.map(spanName)}]`
  if (typeof argument === 'object' && argument !== null) return `date ${(argument as Partial<Date>).getTime?.()}`
  return typeof argument === 'string' ? JSON.stringify(argument) : String(argument)
}
