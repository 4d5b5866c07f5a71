/** Checks written rows against `readRows` and `parent`. An *orphan* is a row whose parent is absent or deleted. */

import { once } from '../../core/base/memo'
import { champGet } from '../../core/collections/champ'
import { splitRowReason } from '../../protocol/base/change-filter'
import { isReadable, mayRead, parentKeyOf, type Rights, rightsIn } from '../../protocol/selection/rights'
import { advanceIndex, type RowIndex, tryToUpdate } from '../../protocol/selection/row-index'
import { cellsWithKeys, childrenOf, type Indexes, searchIn } from '../../protocol/selection/search'
import { liveRow, type Version } from '../../protocol/selection/version'
import { type Rules, unreadableRowReason } from '../../runtime/access/rule-check'
import { type Field, fieldByLabel, type Plan } from '../../runtime/plan'
import { splitsRow } from './incomplete-rows'
import type { RuleOf } from './read-rules'
import { notWhole } from './room-value'
import type { RoomVersions } from './room-versions'
import type { StoredRow } from './stored-rows'

/** The rules for one author, and the server's means to check them. */
export interface RowGuard {
  readonly plan: Plan
  readonly rules: Rules
  readonly ruleOf: RuleOf
  readonly isWhole: (field: Field) => boolean
  readonly indexesOf: (map: Field) => Indexes
}

/** A hidden parent and an absent one get the same reason. */
const noParentReason = 'The parent of this row does not exist, or there is no permission to read it.'
const orphansReason =
  'There is no permission to create this row, because other rows still name its key as their parent.'

export function relatedRowProblem(
  guard: RowGuard,
  map: Field,
  versions: () => RoomVersions,
  rows: () => readonly StoredRow[],
): string | undefined {
  const { plan, rules, ruleOf } = guard
  const declared = rules.readers?.get(map.label)
  const children = declaredChildren(rules, map)
  if (!declared?.readRows && !declared?.parent && children.length === 0) return undefined
  const { before, after } = versions()
  const info = before.infoOf(map.name)
  const rights = once(() => rightsIn(before, ruleOf(map)))
  const created: StoredRow[] = []
  // An edit of a row that the server has lost can wait for that row, if it gets this reason.
  const reasonFor = (row: StoredRow, reason: string): string =>
    declared && map.datum.guarantee !== 'strong' && splitsRow(map.type, row) ? splitRowReason : reason
  for (const row of rows()) {
    const { key } = row
    const was = info.rowIn(row.before, key)
    const now = info.rowIn(row.after, key)
    // The change may restore the row's parent. That parent is checked by itself.
    if (was !== undefined && ![before, after].some(version => mayRead(version, rights(), key, was, row.before)))
      return unreadableRowReason
    if (now === undefined) continue
    // A row that is created as deleted counts too, because its author could restore it.
    if (was === undefined) created.push(row)
    if (declared?.parent && !hasParent(versions(), rights(), row, now)) return reasonFor(row, noParentReason)
  }
  if (created.length === 0) return undefined
  const keys = new Set(created.map(({ key }) => key))
  for (const label of children) {
    const child = fieldByLabel(plan, label) as Field
    if (!guard.isWhole(child)) throw notWhole(map, child)
    const taken = keyWithChildren(guard, before, child, keys)
    const row = created.find(({ key }) => key === taken)
    if (row !== undefined) return reasonFor(row, orphansReason)
  }
  return undefined
}

function declaredChildren({ readers }: Rules, map: Field): readonly string[] {
  const labels: string[] = []
  for (const [label, { parent }] of readers ?? []) if (parent?.map === map.label) labels.push(label)
  return labels
}

/** Returns true if the parent of a written row is readable, and the change does not leave that row as an orphan. */
function hasParent({ before, after }: RoomVersions, rights: Rights, stored: StoredRow, row: unknown): boolean {
  const { rule } = rights
  const parent = rights.parent as Rights
  const { field } = parent.rule
  const key = parentKeyOf(rule, stored.key, row, stored.after)
  if (key === undefined || before.field(field) === undefined) return false
  if (isReadable(after, parent, key)) return true
  const remains = liveRow(after.infoOf(field), champGet(after.cellsOf(field), key), key) !== undefined
  return (remains || !after.infoOf(rule.field).show.shows(stored.after)) && isReadable(before, parent, key)
}

/** Each scan also builds a part of the missing index, so that one long upload needs at most this many. */
const scansMax = 32

/** Returns one of some keys that a row names as its parent. A deleted row counts if its content can be restored. */
function keyWithChildren(guard: RowGuard, version: Version, map: Field, keys: ReadonlySet<string>): string | undefined {
  const rule = guard.ruleOf(map)
  const { rowIn } = version.infoOf(map.name)
  const search = searchIn(guard.indexesOf(map), version)
  const cells = version.cellsOf(map.name)
  const { byPath, sliceRows } = search.indexes
  const ownIndexes = (): RowIndex[] => [...byPath.values()].filter(({ field }) => field === map.name)
  for (const index of ownIndexes()) tryToUpdate(index, cells, sliceRows)
  // New keys should have no children, so the index is always better than a scan.
  const parents = { ...cellsWithKeys(search, rule.parent?.rule.field as string, keys), size: 0 }
  let found: string | undefined
  for (const [key, cell] of childrenOf(search, rule, parents).entries()) {
    const row = rowIn(cell, key)
    const parent = row === undefined ? undefined : parentKeyOf(rule, key, row, cell)
    if (parent === undefined || !keys.has(parent)) continue
    found = parent
    break
  }
  for (const index of ownIndexes())
    if (index.backlog) advanceIndex(index, cells, Math.max(sliceRows, Math.ceil(cells.size / scansMax)))
  return found
}
