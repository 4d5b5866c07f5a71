/** Joins each row of one map to the row of another map that it refers to. */
import { memoByIdentity } from '../core/base/memo'
import { type AnyChamp, type Champ, champEach, champGet, champUpdate, emptyChamp } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { checkedKey, editGrouping, type Grouping, moveRow } from './group-by'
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
  updateResults,
} from './incremental'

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

      // 1. Changed left rows get a new cell, and move in the index.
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
