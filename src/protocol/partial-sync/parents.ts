/**
 * Sends followers the maps with the rule `parent`. A server withdraws the children of a removed row, but two caches
 * that combine without it must find them by themselves.
 */

import { champGet } from '../../core/collections/champ'
import type { DataClass } from '../base/data-class'
import { isHidden } from '../base/field-set'
import { persist, send } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { confirmedOf, contactOf } from '../kernel/outbox-context'
import { filterOf, isCovered } from '../selection/filter'
import { scalarAt } from '../selection/properties'
import { liveRow } from '../selection/version'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { type ParentMap, parentMaps, type RowsMessage } from '../wire/row-messages'
import { knowsParents } from './earlier-releases'
import { cellsIn, mapsOf, type RowMap, type RowsSettings, type Table } from './fields'
import { type Cache, cachedMaps, type RowsContext, setRows } from './state'

/** The checksum seed of the record: `par1` in ASCII. Earlier releases skip it. */
const mark = 0x70617231
const recordKey = 'rows/parents'

export function loadParents(context: RowsContext, { records }: NodeStart): void {
  const bytes = records.get(recordKey)
  const parents = bytes && tryDecode(() => opened(bytes, mark, parentMaps.read, noLimits))
  if (parents) setRows(context, { parents })
}

/** Sends a follower the parents of this store's rules and of its upstream's. An empty list ends a removed rule. */
export function sendParents(context: RowsContext, peer: string): void {
  const { readers, hidden = [] } = contactOf(context, peer).event
  if (!knowsParents(context, peer) || (readers === undefined && context.rows.parents.length === 0)) return
  const own = [...(readers?.values() ?? [])].flatMap(({ field: map, parent }) =>
    parent ? { map, parent: parent.rule.field, by: parent.by ?? [] } : [],
  )
  const parents = [...own, ...context.rows.parents].filter(
    ({ map, parent }) => !isHidden(hidden, map) && !isHidden(hidden, parent),
  )
  send<RowsMessage>(context, peer, { to: 'rows', body: { kind: 'parents', parents } })
}

export function receiveParents(
  context: RowsContext,
  settings: RowsSettings,
  from: string,
  parents: readonly ParentMap[],
): void {
  // A neighbor's list may be older.
  if (from === context.outbox.upstream || context.rows.parents.length === 0) setParents(context, settings, parents)
}

/** Keeps at most one parent for each map of this store. */
export function setParents(context: RowsContext, settings: RowsSettings, all: readonly ParentMap[]): void {
  const parents = settings.maps.flatMap(({ name }) => all.find(({ map }) => map === name) ?? [])
  if (JSON.stringify(parents) === JSON.stringify(context.rows.parents)) return
  setRows(context, { parents })
  if (settings.eventual.isVolatile) return
  persist(context, recordKey, parents.length > 0 ? checked(mark, to => parentMaps.write(to, parents)) : undefined)
}

/**
 * Returns a test for the rows of a combined cache that have lost their parent, or one of its ancestors. A parent that
 * the newer cache has not asked for is taken to exist.
 */
export function orphanTest(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  combined: Table,
  newer: Pick<Cache, 'table' | 'loaded'>,
): (map: RowMap, key: string) => boolean {
  const maps = mapsOf(settings, of)
  const cached = cachedMaps(context, settings, of)
  const cellIn = (table: readonly unknown[], map: RowMap, key: string): unknown => champGet(cellsIn(table, map), key)
  function isRemoved(map: RowMap, key: string): boolean {
    const isWhole = !cached.includes(map)
    const cell = cellIn(isWhole ? confirmedOf(context, of).state : newer.table, map, key)
    if (cell !== undefined) return !map.show.shows(cell)
    return isWhole || isCovered(filterOf(map.name, { keys: [key] }), newer.loaded)
  }
  function isOrphan(map: RowMap, key: string, depth: number): boolean {
    const rule = context.rows.parents.find(each => each.map === map.name)
    const parent = rule && maps.find(({ name }) => name === rule.parent)
    // Only a faulty peer names a cycle.
    if (!rule || !parent || depth === maps.length) return false
    const row = liveRow(map, cellIn(combined, map, key), key)
    const parentKey = row === undefined ? undefined : rule.by.length > 0 ? scalarAt(row, rule.by) : key
    return typeof parentKey === 'string' && (isRemoved(parent, parentKey) || isOrphan(parent, parentKey, depth + 1))
  }
  return (map, key) => isOrphan(map, key, 0)
}
