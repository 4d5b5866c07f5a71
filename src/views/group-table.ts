/**
 * The table of one group. It postpones writes to its trie until the trie is read.
 *
 * An aggregate needs only the last write, and a join reads its index only when the other map changes. Both save a
 * copy of the group's root for each change.
 */

import { withPrototype } from '../core/base/objects'
import { type AnyChamp, champUpdate } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { type Table, tableMethods } from './table'

/** The rows of a group: a trie, or an earlier version and one write. The row `undefined` removes the key. */
class Version {
  constructor(
    public trie: AnyChamp | undefined,
    public previous: Version | undefined,
    readonly key: Scalar,
    readonly row: unknown,
    /** The number of postponed writes, at most. */
    public pending: number,
  ) {}
}

export interface GroupTable extends Table {
  readonly version: Version
  readonly size: number
  /** The first aggregate that was computed from this table, and its result. */
  firstView: object | undefined
  firstResult: unknown
}

/** Postponed writes keep replaced rows in memory. */
const pendingMax = 24

const methods: ThisType<GroupTable> = {
  get map(): AnyChamp {
    return trieOf(this.version)
  },
}

const GroupRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly version: Version,
      readonly size: number,
      readonly show: Table['show'],
      readonly isSet: boolean,
      readonly series: object,
      readonly cache: undefined = undefined,
      readonly facade: undefined = undefined,
      readonly firstView: undefined = undefined,
      readonly firstResult: undefined = undefined,
    ) {}
  },
  /* @__PURE__ */ tableMethods(methods),
)

export const isGroup = (table: Table): table is GroupTable => 'version' in table

/** Returns a group in `series` whose rows are read like those of `model`. */
export function groupTable(trie: AnyChamp, model: Table, series: object): GroupTable {
  const version = new Version(trie, undefined, null, undefined, 0)
  return new GroupRecord(version, trie.size, model.show, model.isSet, series) as unknown as GroupTable
}

/** Returns the group after some writes, which leave it with `size` rows. */
export function written(
  group: GroupTable,
  keys: readonly Scalar[],
  rows: readonly unknown[],
  size: number,
): GroupTable {
  const { version, show, isSet, series } = group
  if (keys.length > 1) {
    const owner = {}
    return groupTable(
      keys.reduce<AnyChamp>((trie, key, i) => champUpdate(trie, key, () => rows[i], owner), group.map),
      group,
      series,
    )
  }
  if (version.pending >= Math.min(pendingMax, size / 2)) trieOf(version)
  const next = new Version(undefined, version, keys[0] as Scalar, rows[0], version.pending + 1)
  return new GroupRecord(next, size, show, isSet, series) as unknown as GroupTable
}

function trieOf(version: Version): AnyChamp {
  if (version.trie === undefined) {
    version.trie = applied(version, {})
    version.previous = undefined
    version.pending = 0
  }
  return version.trie
}

function applied({ trie, previous, key, row }: Version, owner: object): AnyChamp {
  return trie ?? champUpdate(applied(previous as Version, owner), key, () => row, owner)
}
