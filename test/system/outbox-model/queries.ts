// A naive implementation of filters and their order, which shares no code with the product.

import type { WindowQuery } from 'meldkit/store'

export type Rows = ReadonlyMap<string, unknown>

const bounds: Readonly<Record<string, (value: number, bound: number) => boolean>> = {
  $gt: (value, bound) => value > bound,
  $gte: (value, bound) => value >= bound,
  $lt: (value, bound) => value < bound,
  $lte: (value, bound) => value <= bound,
}

function meets(value: unknown, condition: unknown): boolean {
  if (Array.isArray(condition)) return condition.includes(value)
  if (typeof condition !== 'object' || condition === null) return value === condition
  return Object.entries(condition).every(([name, part]) =>
    name in bounds
      ? typeof value === typeof part && bounds[name]!(value as number, part)
      : meets(Object(value)[name], part),
  )
}

/** Ignores the limit. */
export const selects = ({ keys, prefix = '', where = {} }: WindowQuery, key: string, row: unknown): boolean =>
  (keys?.includes(key) ?? true) && key.startsWith(prefix) && [row].flat().some(value => meets(value, where))

export const isWindow = ({ sortBy, limit }: WindowQuery): boolean => sortBy !== undefined || limit !== undefined

/** Values without an order come first. */
function compare(a: unknown, b: unknown): number {
  const typeOf = (value: unknown): number => ['boolean', 'number', 'string'].indexOf(typeof value)
  if (typeOf(a) !== typeOf(b) || typeOf(a) < 0) return typeOf(a) - typeOf(b)
  return a === b ? 0 : (a as string) < (b as string) ? -1 : 1
}

const rankIn = ({ sortBy }: WindowQuery, rows: Rows, key: string): unknown =>
  sortBy ? sortBy.split('.').reduce((value, name) => Object(value)[name], rows.get(key)) : key

export const hasSameRank = (query: WindowQuery, key: string, a: Rows, b: Rows): boolean =>
  compare(rankIn(query, a, key), rankIn(query, b, key)) === 0

/** Returns the keys of all matching rows, in order. */
export function listOf(query: WindowQuery, rows: Rows): string[] {
  return [...rows.keys()]
    .filter(key => selects(query, key, rows.get(key)))
    .sort(
      (a, b) => (query.descending ? -1 : 1) * compare(rankIn(query, rows, a), rankIn(query, rows, b)) || compare(a, b),
    )
}
