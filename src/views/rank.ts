/** Ranks, which are the values that rows are sorted by, and their orders. */

import { invariant, show } from '../core/base/error'
import type { Scalar } from '../core/collections/key'

/** A scalar, or an array of scalars in which later items break ties. {@link SortKey} has all kinds of ranks. */
export type Rank = Scalar | readonly Scalar[]

/** A value to sort by. In an array, later items break ties. */
export type SortKey = Scalar | bigint | Date | undefined | readonly SortKey[]

/** The options of {@link sortBy} for one direction. {@link SortOrder} has all options. */
export interface SortOptions<R extends Rank> {
  /** True to sort the largest ranks first. Ties still ascend by key. Default: false. */
  readonly descending?: boolean
  /**
   * A total order of ranks. Default: by type, then numbers by value, strings by UTF-16 code units, and arrays item by
   * item.
   */
  readonly compare?: (a: R, b: R) => number
}

/** The end of a sorted list that holds the rows without a rank. */
export type MissingAt = 'first' | 'last' | undefined

/** Options for {@link sortBy}. */
export interface SortOrder<R, Missing extends MissingAt = MissingAt> {
  /** True to sort the largest ranks first, or one flag for each item of an array rank. Ties still ascend by key. */
  readonly descending?: boolean | readonly boolean[]
  /** Puts `null`, `undefined`, NaN and invalid dates at one end, in both directions. `compare` never receives them. */
  readonly missing?: Missing
  /** A total order of ranks, or one for each item of an array rank. */
  readonly compare?:
    | ((a: Missing extends string ? NonNullable<R> : R, b: Missing extends string ? NonNullable<R> : R) => number)
    | readonly (((a: never, b: never) => number) | undefined)[]
}

/** A rank in which each date is replaced by its time. */
export type PlainRank = Scalar | bigint | undefined | readonly PlainRank[]

/** Checks and copies a rank. `key` names its row, if it has one. */
export function plainRank(caller: string, rank: unknown, key?: Scalar): PlainRank {
  if (typeof rank === 'number' || typeof rank === 'string') return rank
  if (isList(rank)) return Array.from(rank, item => plainRank(caller, item, key))
  const plain = primitiveOf(rank)
  invariant(Object(plain) !== plain && typeof plain !== 'symbol', 'argument', () => {
    const row = key === undefined ? '' : ` in the row ${show(key)}`
    return `${caller}: cannot order ${show(rank)}${row}. Use a string, number, boolean or Date, or an array of them.`
  })
  return plain as PlainRank
}

/** `valueOf` returns the time of a date from any realm. */
function primitiveOf(rank: unknown): unknown {
  return typeof rank === 'object' && typeof rank?.valueOf === 'function' ? rank.valueOf() : rank
}

/** True for `null`, `undefined`, NaN and invalid dates. */
export function isMissing(rank: unknown): boolean {
  return rank === null || rank === undefined || Number.isNaN((rank as Partial<Date>).getTime?.() ?? rank)
}

/** A total order: null, booleans, numbers, NaN, strings, undefined. Arrays compare item by item, a prefix first. */
export function compareRanks(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number' && (a < b || a > b)) return a < b ? -1 : 1
  if (a === b) return 0
  if (isList(a) || isList(b)) return compareLists(a, b, [], compareRanks, 1)
  return kindOf(a) - kindOf(b) || ((a as string) < (b as string) ? -1 : (a as string) > (b as string) ? 1 : 0)
}

function kindOf(rank: unknown): number {
  if (typeof rank === 'string') return 4
  if (typeof rank === 'number' || typeof rank === 'bigint') return Number.isNaN(rank) ? 3 : 2
  return rank === null ? 0 : rank === undefined ? 5 : 1
}

type Compare = (a: unknown, b: unknown) => number

/** Compares items by `leading`, and later ones by `rest`. A prefix comes first if `sign` is 1. */
function compareLists(a: unknown, b: unknown, leading: readonly Compare[], rest: Compare, sign: number): number {
  const as = listOf(a)
  const bs = listOf(b)
  for (let i = 0; i < as.length && i < bs.length; i++) {
    const order = (leading[i] ?? rest)(as[i], bs[i])
    if (order) return order
  }
  return sign * (as.length - bs.length)
}

/** The order of one sorted view. */
export interface Order {
  /** Turns the result of a callback, or a bound, into the form that is compared. */
  readonly prepare: (caller: string, rank: unknown, key?: Scalar) => unknown
  readonly compare: Compare
  /** Like `compare`, but an array rank equals a bound that is its prefix. */
  readonly compareToBound: Compare
}

/** Checks the options of `sortBy`, and returns their order. */
export function orderOf(options: SortOrder<unknown>): Order {
  const { descending, missing } = options
  const custom = options.compare as Compare | readonly (Compare | undefined)[] | undefined
  checkOrder(options)
  const sign = !isList(descending) && descending ? -1 : 1
  if (typeof custom === 'function') {
    const compare = directed(custom, sign, missing)
    return { prepare: (_, rank) => rank, compare, compareToBound: compare }
  }
  const customs = [...(custom ?? [])]
  const flags = isList(descending) ? descending : []
  const leading = Array.from({ length: Math.max(flags.length, customs.length) }, (_, i) =>
    directed(customs[i] ?? compareRanks, flags[i] ? -1 : sign, missing),
  )
  const rest = directed(compareRanks, sign, missing)
  const compare: Compare = leading.length === 0 && !missing ? rest : (a, b) => compareLists(a, b, leading, rest, sign)
  const prepareItems: Order['prepare'] = (caller, rank, key) =>
    Array.from(listOf(rank), (item, i) => (customs[i] ? item : plainRank(caller, item, key)))
  return {
    prepare: custom ? prepareItems : plainRank,
    compare,
    compareToBound: (rank, bound) =>
      compare(isList(rank) || isList(bound) ? listOf(rank).slice(0, listOf(bound).length) : rank, bound),
  }
}

function checkOrder({ descending, missing, compare }: SortOrder<unknown>): void {
  invariant(missing === undefined || missing === 'first' || missing === 'last', 'argument', () => {
    return `sortBy: missing is ${show(missing)}. Use 'first' or 'last'.`
  })
  invariant(
    listOf(compare).every(each => each === undefined || typeof each === 'function'),
    'argument',
    () => {
      return `sortBy: compare is ${show(compare)}. Use a function, or an array with one for each item of the rank.`
    },
  )
  if (!isList(descending)) return
  invariant(
    descending.every(flag => flag === undefined || typeof flag === 'boolean'),
    'argument',
    () => {
      return 'sortBy: descending has an item that is not a boolean. Use flags such as [true, false].'
    },
  )
  invariant(typeof compare !== 'function', 'argument', () => {
    return 'sortBy: one compare function cannot have several directions. Pass an array such as [undefined, compare].'
  })
}

function directed(compare: Compare, sign: number, missing: MissingAt): Compare {
  if (missing === undefined) return sign === 1 ? compare : (a, b) => -compare(a, b)
  const end = missing === 'last' ? 1 : -1
  return (a, b) => {
    if (isMissing(a)) return isMissing(b) ? 0 : end
    return isMissing(b) ? -end : sign * compare(a, b)
  }
}

const listOf = (rank: unknown): readonly unknown[] => (isList(rank) ? rank : [rank])

// Array.isArray does not narrow readonly arrays.
function isList(rank: unknown): rank is readonly unknown[] {
  return Array.isArray(rank)
}
