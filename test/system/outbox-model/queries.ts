// A naive implementation of filters and their order, which shares no code with the product.

import type { ListQuery } from 'meldkit/store'

export type Rows = ReadonlyMap<string, unknown>

/** A filter that is plain data. */
export type Query = Omit<ListQuery, 'keys'> & { readonly keys?: readonly string[] }

/** The map with the child rows of a list, and their property with the parent's key. Default: their own key. */
export interface Children {
  readonly field: string
  readonly by?: string
}

/** These are all letters beyond ASCII that the model writes. */
const plainLetters: Readonly<Record<string, string>> = { é: 'e', ä: 'a', ß: 'ss' }

const plain = (text: string): string => text.toLowerCase().replace(/[éäß]/g, letter => plainLetters[letter]!)

const bounds: Readonly<Record<string, (value: number, bound: number) => boolean>> = {
  $gt: (value, bound) => value > bound,
  $gte: (value, bound) => value >= bound,
  $lt: (value, bound) => value < bound,
  $lte: (value, bound) => value <= bound,
}

const operators: Readonly<Record<string, (value: unknown, operand: unknown) => boolean>> = {
  $has: (value, operand) => Array.isArray(value) && value.some(item => meets(item, operand)),
  $isNull: (value, operand) => (value === null || value === undefined) === operand,
  $not: (value, operand) => !meets(value ?? null, operand),
  $search: (value, operand) =>
    plain(operand as string)
      .split(' ')
      .every(word => word === '' || (typeof value === 'string' && plain(value).includes(word))),
}

function meets(value: unknown, condition: unknown): boolean {
  if (Array.isArray(condition)) return condition.includes(value)
  if (typeof condition !== 'object' || condition === null) return value === condition
  return Object.entries(condition).every(([name, part]) => {
    if (name in operators) return operators[name]!(value, part)
    return name in bounds
      ? typeof value === typeof part && bounds[name]!(value as number, part)
      : meets(Object(value)[name], part)
  })
}

/** Ignores the limit. */
export const selects = ({ keys, prefix = '', where = {} }: Query, key: string, row: unknown): boolean =>
  (keys?.includes(key) ?? true) && key.startsWith(prefix) && [row].flat().some(value => meets(value, where))

export const isWindow = ({ sortBy, limit }: Query): boolean => sortBy !== undefined || limit !== undefined

/** Values without an order come first. */
function compare(a: unknown, b: unknown): number {
  const typeOf = (value: unknown): number => ['boolean', 'number', 'string'].indexOf(typeof value)
  if (typeOf(a) !== typeOf(b) || typeOf(a) < 0) return typeOf(a) - typeOf(b)
  return a === b ? 0 : (a as string) < (b as string) ? -1 : 1
}

function ranksIn({ sortBy, ignoreCase }: Query, rows: Rows, key: string): unknown[] {
  const valueAt = (path: string) => path.split('.').reduce((value, name) => Object(value)[name], rows.get(key))
  const ranks = sortBy ? [sortBy].flat().map(valueAt) : [key]
  return ranks.map(rank => (ignoreCase && typeof rank === 'string' ? plain(rank) : rank))
}

function compareRanks({ descending }: Query, a: readonly unknown[], b: readonly unknown[]): number {
  const isReversed = (at: number) => (Array.isArray(descending) ? descending[at] : descending)
  return a.map((rank, at) => (isReversed(at) ? -1 : 1) * compare(rank, b[at])).find(order => order !== 0) ?? 0
}

export const hasSameRank = (query: Query, key: string, a: Rows, b: Rows): boolean =>
  compareRanks(query, ranksIn(query, a, key), ranksIn(query, b, key)) === 0

/** Returns the keys of all matching rows, in order. */
export function listOf(query: Query, rows: Rows): string[] {
  return [...rows.keys()]
    .filter(key => selects(query, key, rows.get(key)))
    .sort((a, b) => compareRanks(query, ranksIn(query, rows, a), ranksIn(query, rows, b)) || compare(a, b))
}
