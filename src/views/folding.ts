/** The view behind `fold` and all other aggregates. */

import { withPrototype } from '../core/base/objects'
import { type AnyChamp, emptyChamp } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { type GroupTable, isGroup } from './group-table'
import { type Computed, eachChange, incremental, nearEnough, trackOf } from './incremental'
import { emptySums, type SumNode, sumsOf, totalOf, withAmount } from './sum-trie'
import { type AnyShow, type Table, tableOf, viewOf } from './table'

/** A monoid whose `of` may return `undefined` to skip a row. */
interface Aggregate<Value, Sum, Key> {
  readonly zero: Sum
  readonly of: (value: Value, key: Key) => Sum | undefined
  readonly plus: (a: Sum, b: Sum) => Sum
}

/** A call that no cache holds. While it is the newest of its series, the next call may overwrite it. */
interface Scratch<Sum> extends Computed<SumNode<Sum>> {
  group: GroupTable
  state: SumNode<Sum>
  readonly owner: object
}

const ScratchRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly group: GroupTable,
      readonly state: unknown,
      readonly owner: object,
    ) {}
  },
  {
    other: /* @__PURE__ */ emptyChamp(),
    get map(): AnyChamp {
      return (this as Scratch<unknown>).group.map
    },
  },
)

/** Creates the view. `finish` receives the total, and the number of rows that were not skipped. */
export function folding<Value, Sum, Key extends Scalar, Result>(
  { zero, of, plus }: Aggregate<Value, Sum, Key>,
  finish: (total: Sum, rows: number) => Result,
): (input: unknown) => Result {
  const amountOf = (show: AnyShow, row: unknown, key: Scalar): Sum | undefined =>
    row !== undefined && show.shows(row) ? of(show.value(row, key) as Value, key as Key) : undefined
  const advance = ({ map: from, state }: Computed<SumNode<Sum>>, { map, show }: Table, owner: object): SumNode<Sum> => {
    if (from.size === 0) return sumsOf(map, (row, key) => amountOf(show, row, key), owner)
    // All callbacks run first, so one that throws leaves the trie as it was.
    const amounts: [Scalar, Sum | undefined][] = []
    eachChange(show, from, map, (row, key) => amounts.push([key, amountOf(show, row, key)]))
    return amounts.reduce((sums, entry) => withAmount(sums, entry[0], entry[1], owner), state)
  }
  const resultOf = (sums: SumNode<Sum>): Result => finish(totalOf(sums, zero, plus), sums.size)
  const tracks = new WeakMap<object, unknown>()
  const versionOf = incremental(emptySums<Sum>, (before, input) => advance(before, input, {}), tracks)

  // Among many small groups, each version lasts long. Collecting copies of their tries would be most of the cost.
  const inPlace = (group: GroupTable): Result => {
    const track = trackOf(tracks, emptySums<Sum>, group, group)
    const { newest } = track
    if ('group' in newest) {
      const scratch = newest as Scratch<Sum>
      const { previous, key, row } = group.version
      scratch.state =
        previous === scratch.group.version
          ? withAmount(scratch.state, key, amountOf(group.show, row, key), scratch.owner)
          : advance(scratch, group, scratch.owner)
      scratch.group = group
    } else {
      const owner = {}
      track.newest = track.second = new ScratchRecord(group, advance(newest, group, owner), owner) as Scratch<Sum>
    }
    return resultOf(track.newest.state)
  }

  const id = {}
  return viewOf(input => {
    const table = tableOf(input)
    if (!isGroup(table) || table.size >= nearEnough) return resultOf(versionOf(table))
    return groupResult(table, id, inPlace)
  })
}

/** Caches a result in its group. The first primitive needs no `WeakMap`, because it keeps nothing else alive. */
function groupResult(group: GroupTable, id: object, compute: (group: GroupTable) => unknown): unknown {
  if (group.firstView === id) return group.firstResult
  if (group.cache?.has(id)) return group.cache.get(id)
  const result = compute(group)
  if (group.firstView === undefined && typeof result !== 'object') {
    group.firstView = id
    group.firstResult = result
  } else {
    group.cache ??= new WeakMap()
    group.cache.set(id, result)
  }
  return result
}
