/** Groups rows by one key or by several. `join` uses a grouping as its index. */

import { invariant, show as showValue } from '../core/base/error'
import { type Champ, champUpdate, emptyChamp } from '../core/collections/champ'
import { champFrom } from '../core/collections/champ-build'
import type { Scalar } from '../core/collections/key'
import { type GroupTable, groupTable, written } from './group-table'
import { incremental, updateResults } from './incremental'
import { newSeries, publish, rowOf, type Table, tableOf, viewOf, withRows } from './table'
import type { ViewInput } from './view-types'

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
 * @remarks
 * The first call visits every row, in O(n). After that, d changed rows among n cost O(d log n) for each key of a row.
 *
 * To apply a view to each group, pass that view to `mapValues`, or call it with one group. A view keeps a cache for
 * each group, so a changed row costs one callback there too. Empty groups disappear.
 *
 * @see docs/views.md#group-rows
 */
export function groupBy<Value, GroupKey extends Scalar, Key extends Scalar = string>(
  keyOf: (value: Value, key: Key) => GroupKey,
): <Input extends ViewInput<Key, Value>>(input: Input) => ReadonlyMap<GroupKey, Input> {
  const remedy = 'Return a string, number, boolean or null. For several groups per row, use groupByEach.'
  return grouped((value, key) => checkedKey('groupBy: keyOf returned', keyOf(value as Value, key as Key), key, remedy))
}

/**
 * Creates a function that puts each row into one group for each of its keys, such as its tags.
 *
 * A repeated key counts once, and a row without keys is in no group. Throws like {@link groupBy}.
 *
 * @example
 * ```ts
 * import { groupByEach, lwwMap, reconcile, replica, view } from 'meldkit'
 *
 * const Tags = lwwMap<readonly string[]>()
 * const byTag = groupByEach((tags: readonly string[]) => tags)
 * const [tags] = reconcile(Tags, replica(Tags, 'alice'), { i1: ['bug', 'ui'], i2: ['bug'] })
 * byTag(view(Tags, tags)).get('bug')?.size // => 2
 * ```
 *
 * @remarks
 * The first call visits every row, in O(n). After that, d changed rows among n cost O(d log n) for each key of a row.
 *
 * @see docs/views.md#group-rows
 */
export function groupByEach<Value, GroupKey extends Scalar, Key extends Scalar = string>(
  keysOf: (value: Value, key: Key) => (Iterable<GroupKey> & object) | null | undefined,
): <Input extends ViewInput<Key, Value>>(input: Input) => ReadonlyMap<GroupKey, Input> {
  const remedy = 'Use strings, numbers, booleans or null.'
  return grouped((value, key) => {
    const keys = keysOf(value as Value, key as Key) ?? []
    invariant(typeof keys === 'object' && Symbol.iterator in keys, 'argument', () => {
      return `groupByEach: keysOf returned ${showValue(keys)} for the row ${showValue(key)}. Return an array or a set.`
    })
    return [...keys].map(each => checkedKey('groupByEach: keysOf returned the key', each, key, remedy))
  })
}

/** The key of a row's group, or the keys of its groups. */
type Membership = Scalar | readonly Scalar[]

/** All groups, and the groups of each row. */
export interface Grouping {
  /** Each row of this table is the table of one group, which is never empty. */
  readonly groups: Table
  readonly memberships: Champ<Scalar, Membership>
  /** The model for new groups. */
  readonly blank: Table
}

class Groups implements Grouping {
  constructor(
    readonly groups: Table,
    readonly memberships: Grouping['memberships'],
    readonly blank: Table,
  ) {}
}

export function emptyGrouping(isSet: boolean, sort?: (group: Table) => Table): Grouping {
  const groups = newSeries(false, sort ? group => publish(sort(group as Table)) : publish)
  return new Groups(groups, emptyChamp(), newSeries(isSet))
}

function grouped<View>(membershipOf: (value: unknown, key: Scalar) => Membership): View {
  const groupingOf = incremental(
    input => emptyGrouping(input.isSet, input.groupSorter?.()),
    ({ map: from, state }, { map, show, groupSorter }) => {
      const moves: Moves = new Map()
      // The groups of a sorted table hold its rows with their ranks, so a new rank is a change too.
      const compared = groupSorter ? state.blank.show : show
      const memberships = updateResults(state.memberships, compared, from, map, (row, key, old) => {
        if (row === undefined) return moveRow(moves, key, old, undefined, undefined)
        const value = show.value(row, key)
        return moveRow(moves, key, old, membershipOf(value, key), groupSorter ? row : rowOf(value))
      })
      return regrouped(state, memberships, moves)
    },
  )
  return viewOf(input => groupingOf(tableOf(input)).groups)
}

/** The writes of one update, by group. The row `undefined` removes a key. */
export type Moves = Map<Scalar, Writes>

class Writes {
  constructor(
    readonly keys: Scalar[],
    readonly rows: unknown[],
    public growth: number,
  ) {}
}

/** Records that a row leaves the groups `from` and is stored in the groups `to`. Returns `to`. */
export function moveRow(
  moves: Moves,
  key: Scalar,
  from: Membership | undefined,
  to: Membership | undefined,
  row: unknown,
): Membership | undefined {
  record(moves, from, key, undefined)
  record(moves, to, key, row)
  return to
}

function record(moves: Moves, groups: Membership | undefined, key: Scalar, row: unknown): void {
  if (groups === undefined) return
  if (typeof groups === 'object' && groups !== null) {
    for (const group of groups) record(moves, group, key, row)
    return
  }
  const writes = moves.get(groups)
  const growth = row === undefined ? -1 : 1
  // `slice` has the same purpose as the class: see `Call` in incremental.ts.
  if (writes === undefined) moves.set(groups, new Writes([key].slice(), [row].slice(), growth))
  else if (!Object.is(writes.keys.at(-1), key)) {
    writes.keys.push(key)
    writes.rows.push(row)
    writes.growth += growth
  } else if (row !== undefined && writes.rows.at(-1) === undefined) {
    // The row stays in this group. In the remaining case, it names the group twice.
    writes.rows[writes.rows.length - 1] = row
    writes.growth++
  }
}

/** Applies the moves of one update. */
export function regrouped({ groups, blank }: Grouping, memberships: Grouping['memberships'], moves: Moves): Grouping {
  const owner = {}
  let all = groups.map as Champ<Scalar, GroupTable>
  moves.forEach(({ keys, rows, growth }, groupKey) => {
    const edit = (group: GroupTable | undefined): GroupTable | undefined => {
      if (group === undefined) return groupTable(champFrom(keys, rows), blank, {})
      return group.size + growth === 0 ? undefined : written(group, keys, rows, group.size + growth)
    }
    all = champUpdate(all, groupKey, edit, owner)
  })
  return new Groups(withRows(groups, all), memberships, blank)
}

/** Returns the result of a callback for the row `key`, after checking that it can be the key of a map. */
export function checkedKey(cause: string, result: unknown, key: Scalar, remedy: string): Scalar {
  const type = typeof result
  const isKey =
    type === 'string' || type === 'boolean' || result === null || (type === 'number' && !Number.isNaN(result))
  invariant(isKey, 'argument', () => `${cause} ${showValue(result)} for the row ${showValue(key)}. ${remedy}`)
  // -0 and 0 are one key, which must not depend on the row that came first.
  return result === 0 ? 0 : (result as Scalar)
}
