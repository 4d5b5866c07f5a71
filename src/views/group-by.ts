/** `groupBy`, and `join`, which uses a grouping as its index. */

import { invariant, show as showValue } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { type AnyChamp, type Champ, champEach, champGet, champUpdate, emptyChamp } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import {
  type AnyShow,
  type Cell,
  cellReader,
  cellReplacer,
  type Entries,
  eachChange,
  incremental,
  inputOf,
  type KeyOfEntries,
  newSeries,
  perSeries,
  rowOf,
  updateResults,
} from './incremental'

/** The rows of one group. It has at least one. */
export interface Group {
  readonly rows: AnyChamp
  /** Shared by all versions of the group, so that other views recognize them. It is filled on the first read. */
  readonly series: { wrap?: (rows: AnyChamp) => object }
}

/** All groups, and the group key of each row. */
interface Grouping {
  groups: Champ<Scalar, Group>
  groupKeys: Champ<Scalar, Scalar>
  /** Identifies the update that created this copy, and that may change it in place. */
  readonly owner: object
}

/** Returns a copy that {@link moveRow} may change, or an empty grouping. */
function editGrouping(before?: Grouping): Grouping {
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
function moveRow(grouping: Grouping, key: Scalar, groupKey: Scalar | undefined, row: unknown): void {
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
function checkedKey(caller: string, result: unknown, key: Scalar): Scalar {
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

interface Joined {
  readonly cells: Champ<Scalar, Cell>
  /** The left rows, grouped by the right key that they refer to. */
  readonly index: Grouping
}

/**
 * Creates a function that combines each row of a replicated map with the row of a second map that `keyOf` names.
 *
 * It is a left join: the result has the keys of the first map, and `combine` receives `undefined` if no row matches.
 * A row is combined when it is first read, and again only if it or its match changed. Both callbacks must be pure.
 *
 * @throws InvariantError `argument` if an input is not a replicated map or set, or if `keyOf` returns an object or NaN.
 *
 * @example
 * ```ts
 * import { join, lwwMap, reconcile, replica, struct, view } from 'meldkit'
 *
 * const Team = struct({ owners: lwwMap<string>(), names: lwwMap<string>() })
 * const named = join((owner: string) => owner, (_, name: string | undefined) => name ?? 'unknown')
 * const [team] = reconcile(Team, replica(Team, 'alice'), { owners: { t1: 'u1', t2: 'u9' }, names: { u1: 'Ann' } })
 * const { owners, names } = view(Team, team)
 * named(owners, names) // => { t1: 'Ann', t2: 'unknown' }
 * ```
 *
 * @see docs/views.md#join
 */
export function join<Left, Right, Result, Key extends Scalar = string>(
  keyOf: (row: Left, key: Key) => Scalar | undefined,
  combine: (row: Left, match: Right | undefined, key: Key) => Result,
): <Input extends Entries<Key, Left>>(
  left: Input,
  right: Entries<Scalar, Right>,
) => ReadonlyMap<KeyOfEntries<Input> & Scalar, Result> {
  const bySeries = memoByIdentity((left: AnyShow) =>
    memoByIdentity((right: AnyShow) => joinSeries(left, right, keyOf as KeyOf, combine as Combine)),
  )
  return (leftInput, rightInput) => {
    const left = inputOf(leftInput)
    const right = inputOf(rightInput)
    return bySeries(left.show)(right.show)(left.map, right.map) as never
  }
}

type KeyOf = (row: unknown, key: Scalar) => unknown
type Combine = (row: unknown, match: unknown, key: Scalar) => unknown

/** A row of the right map, with the key that is needed to read its value. */
type Match = readonly [row: unknown, key: Scalar]

function joinSeries(
  left: AnyShow,
  right: AnyShow,
  keyOf: KeyOf,
  combine: Combine,
): (a: AnyChamp, b: AnyChamp) => object {
  const reader = cellReader((row, key, match) =>
    combine(left.value(row, key), match && right.value(...(match as Match)), key),
  )
  const matchIn = (rights: AnyChamp, key: Scalar | undefined): Match | undefined => {
    const row = key === undefined ? undefined : champGet(rights, key)
    return row !== undefined && right.shows(row) ? [row, key as Scalar] : undefined
  }
  const empty: Joined = { cells: emptyChamp(), index: editGrouping() }
  const joinedOf = incremental<[AnyChamp, AnyChamp], Joined>(
    empty,
    (before, [oldLefts, oldRights], [lefts, rights]) => {
      const index = editGrouping(before.index)
      const replace = cellReplacer(reader)

      // 1. Changed left rows get a new cell (a lazily computed result), and move in the index.
      let cells = updateResults(before.cells, left, oldLefts, lefts, (row, key, old) => {
        const named = row === undefined ? undefined : keyOf(left.value(row, key), key)
        const rightKey = named === undefined ? undefined : checkedKey('join', named, key)
        moveRow(index, key, rightKey, row)
        return replace(row, key, old, matchIn(rights, rightKey))
      })

      // 2. So do the rows that refer to a changed right row. On the first call, step 1 has covered all of them.
      if (oldLefts.size > 0)
        eachChange(right, oldRights, rights, (row, rightKey) => {
          const match = row === undefined ? undefined : [row, rightKey]
          champEach(champGet(index.groups, rightKey)?.rows ?? emptyChamp(), (leftRow, key) => {
            cells = champUpdate(cells, key, old => replace(leftRow, key, old, match), index.owner)
          })
        })
      return { cells, index }
    },
  )
  const wrap = newSeries(false, reader.value)
  return (lefts, rights) => wrap(joinedOf(lefts, rights).cells)
}
