/** Groups rows by a computed key. `join` uses the same structure as its index. */
import { invariant, show as showValue } from '../core/base/error'
import { type AnyChamp, type Champ, champUpdate, emptyChamp } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { type Entries, eachChange, incremental, newSeries, perSeries, rowOf } from './incremental'

/** The rows of one group. It has at least one. */
export interface Group {
  readonly rows: AnyChamp
  /** Shared by all versions of the group, so that other views recognize them. It is filled on the first read. */
  readonly series: { wrap?: (rows: AnyChamp) => object }
}

/** All groups, and the group key of each row. */
export interface Grouping {
  groups: Champ<Scalar, Group>
  groupKeys: Champ<Scalar, Scalar>
  /** The token of the update that created this copy. */
  readonly owner: object
}

/** Returns a copy that {@link moveRow} may change, or an empty grouping. */
export function editGrouping(before?: Grouping): Grouping {
  return { groups: before?.groups ?? emptyChamp(), groupKeys: before?.groupKeys ?? emptyChamp(), owner: {} }
}

/**
 * Creates a function that groups a replicated map or set by `keyOf`, and moves only changed entries.
 *
 * `keyOf` must be pure. Each group is a map or set that other views accept, and an unchanged group keeps its identity.
 *
 * @throws InvariantError `argument` if the input is not a replicated map or set, or if `keyOf` does not return
 * a string, number, boolean or `null`.
 *
 * @example
 * ```ts
 * import { groupBy, lwwMap, reconcile, replica, view } from 'meldkit'
 *
 * const Prices = lwwMap<number>()
 * const byRange = groupBy((price: number) => (price < 5 ? 'cheap' : 'dear'))
 * const [prices] = reconcile(Prices, replica(Prices, 'alice'), { tea: 2, jam: 7, rye: 1 })
 * byRange(view(Prices, prices)) // => { cheap: { tea: 2, rye: 1 }, dear: { jam: 7 } }
 * ```
 *
 * @see docs/views.md#group
 */
export function groupBy<Value, GroupKey extends Scalar, Key extends Scalar = string>(
  keyOf: (value: Value, key: Key) => GroupKey,
): <Input extends Entries<Key, Value>>(input: Input) => ReadonlyMap<GroupKey, Input> {
  return perSeries((show, isSet) => {
    const wrap = newSeries(false, group => {
      const { rows, series } = group as Group
      series.wrap ??= newSeries(isSet)
      return series.wrap(rows)
    })
    const groupingOf = incremental<[AnyChamp], Grouping>(editGrouping(), (before, from, to) => {
      const grouping = editGrouping(before)
      eachChange(show, from[0], to[0], (row, key) => {
        if (row === undefined) return moveRow(grouping, key, undefined, undefined)
        const value = show.value(row, key)
        moveRow(grouping, key, checkedKey('groupBy', keyOf(value as Value, key as Key), key), rowOf(value))
      })
      return grouping
    })
    return map => wrap(groupingOf(map).groups)
  }) as never
}

/** Stores a row in the group `groupKey`, or in none if that is `undefined`, and removes it from its previous group. */
export function moveRow(grouping: Grouping, key: Scalar, groupKey: Scalar | undefined, row: unknown): void {
  const leave = (previous: Scalar | undefined): Scalar | undefined => {
    if (previous !== undefined && previous !== groupKey) setRow(grouping, previous, key, undefined)
    return groupKey
  }
  grouping.groupKeys = champUpdate(grouping.groupKeys, key, leave, grouping.owner)
  if (groupKey !== undefined) setRow(grouping, groupKey, key, row)
}

function setRow(grouping: Grouping, groupKey: Scalar, key: Scalar, row: unknown): void {
  const edit = (group: Group | undefined): Group | undefined => {
    const rows = champUpdate(group?.rows ?? emptyChamp(), key, () => row, grouping.owner)
    if (rows.size === 0) return undefined
    return rows === group?.rows ? group : { rows, series: group?.series ?? {} }
  }
  grouping.groups = champUpdate(grouping.groups, groupKey, edit, grouping.owner)
}

/** Returns the result of `keyOf` for the row `key`, after checking that it can be the key of a map. */
export function checkedKey(caller: string, result: unknown, key: Scalar): Scalar {
  const type = typeof result
  const isKey =
    type === 'string' || type === 'boolean' || result === null || (type === 'number' && !Number.isNaN(result))
  invariant(isKey, 'argument', () => {
    const cause = `keyOf returned ${showValue(result)} for the row ${showValue(key)}`
    return `${caller}: ${cause}. Return a string, number, boolean or null.`
  })
  // -0 and 0 are one key, which must not depend on the row that came first.
  return result === 0 ? 0 : (result as Scalar)
}
