/** A left join of two maps. */

import { champEach, champGet, champUpdate } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { cellReplacer, cellSeries } from './cells'
import { checkedKey, emptyGrouping, type Grouping, type Moves, moveRow, regrouped } from './group-by'
import { type Computed, eachChange, incremental, updateResults } from './incremental'
import { publish, type Table, tableOf, withRows } from './table'
import type { KeyOfEntries, Sorted, SortedRows, ViewInput } from './view-types'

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
 * @remarks
 * The first call runs `keyOf` for every row, in O(n). After that, d changed rows among n cost O(d log n), counting each
 * row whose match changed.
 *
 * A numeric id such as `7` or `7n` matches the key `'7'`, and `'7'` matches the group `7`. If both keys exist, the one
 * of the same type wins.
 *
 * To find out if the result changed, it computes changed rows at once, until one differs. If the callback throws, you
 * get the error when you read that row.
 *
 * @see docs/views.md#join-two-maps
 */
export function join<Left, Right, Result, Key extends Scalar = string>(
  keyOf: (row: Left, key: Key) => Scalar | bigint | undefined,
  combine: (row: Left, match: Right | undefined, key: Key) => Result,
): <Input extends ViewInput<Key, Left>>(
  left: Input,
  right: ViewInput<Scalar, Right>,
) => Input extends Sorted<infer Id, unknown>
  ? 0 extends 1 & Input
    ? never
    : SortedRows<Id, Result>
  : ReadonlyMap<KeyOfEntries<Input> & Scalar, Result> {
  const step = joinStep(keyOf as KeyOf, combine as Combine)
  return (left: unknown, right: unknown) => publish(step(left, right)) as never
}

type KeyOf = (row: unknown, key: Scalar) => unknown
type Combine = (row: unknown, match: unknown, key: Scalar) => unknown

/** A row of the right map, with the key that is needed to read its value. */
type Match = readonly [row: unknown, key: Scalar]

interface Joined {
  readonly cells: Table
  /** The left rows, grouped by the id that they refer to. */
  readonly index: Grouping
}

/** Creates a join that also accepts tables, and returns one. */
export function joinStep(keyOf: KeyOf, combine: Combine): (left: unknown, right: unknown) => Table {
  const joinedOf = incremental<Joined>(
    ({ show: left }, { show: right }) => ({
      cells: cellSeries((row, key, match) =>
        combine(left.value(row, key), match && right.value(...(match as Match)), key),
      ),
      index: emptyGrouping(false),
    }),
    (before, left, right) => advance(keyOf, before, left, right),
  )
  return (left, right) => {
    const table = tableOf(left)
    const { cells } = joinedOf(table, tableOf(right))
    return table.inOrder?.(cells) ?? cells
  }
}

function advance(keyOf: KeyOf, { map, other, state }: Computed<Joined>, left: Table, right: Table): Joined {
  const replace = cellReplacer(state.cells.show)
  const matches = new Map<Scalar, Match | undefined>()
  const matchOf = (id: Scalar): Match | undefined => {
    if (!matches.has(id)) matches.set(id, rowAt(right, id) ?? rowAt(right, otherSpelling(id)))
    return matches.get(id)
  }

  // 1. Changed left rows get a new cell (a lazily computed result), and move in the index.
  const owner = {}
  const moves: Moves = new Map()
  let ids = state.index.memberships
  let cells = updateResults(state.cells.map, left.show, map, left.map, (row, key, old) => {
    const id = row === undefined ? undefined : checkedId(keyOf(left.show.value(row, key), key), key)
    ids = champUpdate(ids, key, oldId => moveRow(moves, key, oldId, id, row), owner)
    return replace(row, key, old, id === undefined ? undefined : matchOf(id))
  })
  const index = regrouped(state.index, ids, moves)

  // 2. So do the rows that refer to a changed right row. On the first call, step 1 has covered all of them.
  const refresh = (id: Scalar): void => {
    const group = champGet(index.groups.map, id) as Table | undefined
    if (group === undefined) return
    const match = matchOf(id)
    champEach(group.map, (row, key) => {
      cells = champUpdate(cells, key, old => replace(row, key, old, match), owner)
    })
  }
  if (map.size > 0)
    eachChange(right.show, other, right.map, (_, key) => {
      refresh(key)
      const id = otherSpelling(key)
      if (id !== undefined && rowAt(right, id) === undefined) refresh(id)
    })
  return { cells: withRows(state.cells, cells), index }
}

function checkedId(id: unknown, key: Scalar): Scalar | undefined {
  if (typeof id === 'bigint') return Number.isSafeInteger(Number(id)) ? Number(id) : String(id)
  const remedy = 'Return a string or number, or undefined for no match.'
  return id === undefined ? undefined : checkedKey('join: keyOf returned', id, key, remedy)
}

/** Turns `7` into `'7'`, and back. Replicated maps have string keys, but groups and sets can have numbers. */
function otherSpelling(id: Scalar): Scalar | undefined {
  if (typeof id === 'number') return String(id)
  const number = Number(id)
  return !Number.isNaN(number) && String(number) === id ? number : undefined
}

function rowAt({ map, show }: Table, key: Scalar | undefined): Match | undefined {
  const row = key === undefined ? undefined : champGet(map, key)
  return row !== undefined && show.shows(row) ? [row, key as Scalar] : undefined
}
