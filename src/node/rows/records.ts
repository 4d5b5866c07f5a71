/**
 * Saves the rows that a client holds. A record is replaced as a whole, so a row that is dropped also leaves the disk.
 * `<class>` is `eventual` or `causal`.
 *
 * | record | holds |
 * |---|---|
 * | `rows/<class>/<digits>` | an encoded version with the rows whose hashes start with these digits |
 * | `rows/<class>/filters` | the loaded filters |
 * | `rows/<class>/position` | the position of the last patch |
 * | `stale/<class>` | the stale rows; without it, all are |
 */

import { DecodeError } from '../../codec/format'
import { champEntries, champOf } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import { champUnder } from '../../core/collections/champ-join'
import { hashKey } from '../../core/collections/key'
import { decode, encodeQuickly } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import { carriedIn } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import { persist } from '../effects'
import type { NodeStart } from '../node-event'
import type { DataClass } from '../node-message'
import type { NodeState } from '../node-state'
import { confirmedOf, syncedOf } from '../outbox/context'
import { noLimits } from '../replicated/load'
import { schemasOf } from '../schema/state'
import { checked, opened, tryDecode } from '../wire/blobs'
import { number } from '../wire/formats'
import { type Cells, cellsIn, cellsOfAll, hasMap, mapsOf, type RowsSettings, tableOf, versionOfCells } from './fields'
import { filters, staleRows } from './messages'
import { type CacheDisk, filtersOf, noFilters, type RowsContext, setCache, type WithRows } from './state'

/** The checksum seed of these records: `row1` in ASCII. */
const mark = 0x726f7731

const keyOf = (of: DataClass, name: string): string => `rows/${of}/${name}`
const staleKey = (of: DataClass): string => `stale/${of}`

/** Digits are those of the trie, five bits each, so that the rows of a record are one of its nodes. */
function digitsOf(key: string, count: number): string {
  const hash = hashKey(key, 0)
  return Array.from({ length: count }, (_, level) => ((hash >>> (5 * level)) & 31).toString(32)).join('')
}

/** A record holds at most about 16 rows. */
const digitsFor = (rows: number): number => (rows <= 512 ? 1 : rows <= 16_384 ? 2 : 3)

type Written = { readonly key: string; readonly value: Uint8Array | undefined }

/** Returns the records that differ from those of `disk`, and the disk with them. */
export function changedRecords(
  node: Pick<NodeState, 'outbox' | DataClass> & WithRows,
  settings: RowsSettings,
  of: DataClass,
  disk: CacheDisk,
): readonly [readonly Written[], CacheDisk] {
  const { table, loaded, position, stale } = node.rows[of]
  const { type } = settings[of]
  const maps = mapsOf(settings, of)
  const digits = Math.max(disk.digits, digitsFor(table.reduce((sum, cells) => sum + (cells?.size ?? 0), 0)))
  const saved = digits === disk.digits ? disk.saved : undefined
  const names = new Set<string>()
  for (const map of maps)
    eachDifference(cellsIn(saved?.table ?? [], map), cellsIn(table, map), key => names.add(digitsOf(key, digits)))
  const records = new Map<string, Uint8Array | undefined>(saved ? [] : Array.from(disk.keys, key => [key, undefined]))
  for (const name of names) {
    const prefix = Array.from(name, digit => Number.parseInt(digit, 32))
    // An inner node of the trie is not a valid map, so it is rebuilt.
    const part = tableOf(maps, map => champOf(champEntries(champUnder(cellsIn(table, map), prefix) as Cells)))
    const version = part.length > 0 ? versionOfCells(type, confirmedOf(node, of), part) : undefined
    records.set(keyOf(of, name), version && encodeQuickly(type, version))
  }
  const keys = new Set(records.size > 0 ? disk.keys : [])
  for (const [key, value] of records) value === undefined ? keys.delete(key) : keys.add(key)
  const next = { saved: { table, loaded, position, stale }, keys: records.size > 0 ? keys : disk.keys, digits }
  if (loaded !== saved?.loaded)
    records.set(
      keyOf(of, 'filters'),
      checked(mark, to => filters.write(to, [...loaded.values()])),
    )
  if (position !== saved?.position)
    records.set(
      keyOf(of, 'position'),
      checked(mark, to => number.write(to, position)),
    )
  if (!saved || stale !== saved.stale)
    records.set(staleKey(of), stale && checked(mark, to => staleRows.write(to, stale)))
  return [Array.from(records, ([key, value]) => ({ key, value })), next]
}

/**
 * Rows and confirmed state must match on disk. So rows wait while changes are being batched, and are written with them.
 */
export function saveRows(context: RowsContext, settings: RowsSettings, of: DataClass): void {
  const { table, loaded, position, stale, disk } = context.rows[of]
  const { saved } = disk
  const isSaved =
    table === saved?.table && loaded === saved.loaded && position === saved.position && stale === saved.stale
  if (isSaved || settings[of].isVolatile || context[of].disk.gathered !== undefined) return
  const [records, next] = changedRecords(context, settings, of, disk)
  for (const { key, value } of records) persist(context, key, value)
  setCache(context, of, { disk: next })
}

/**
 * Rows are a cache, so a damaged record loses only its own. No filter then counts as loaded until the server has
 * compared the rows.
 */
export function loadRows(context: RowsContext, settings: RowsSettings, of: DataClass, start: NodeStart): void {
  const { type } = settings[of]
  const maps = mapsOf(settings, of)
  const prefix = keyOf(of, '')
  const parts: Delta<AnyCrdt>[] = []
  const [keys, damaged] = [new Set<string>(), [] as string[]]
  let [loaded, position, digits, isExact] = [noFilters, 0, 1, true]
  for (const key of [...start.records.keys(), ...start.damaged]) {
    if (!key.startsWith(prefix)) continue
    const name = key.slice(prefix.length)
    const bytes = start.records.get(key) ?? new Uint8Array()
    try {
      if (name === 'filters') loaded = filtersOf(opened(bytes, mark, filters.read, noLimits))
      else if (name === 'position') position = opened(bytes, mark, number.read)
      else {
        keys.add(key)
        digits = Math.max(digits, name.length)
        const part = decode(type, bytes, { ...noLimits, schemas: schemasOf(context) })
        parts.push(part)
        isExact &&= carriedIn(type, part.state).length === 0
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      damaged.push(key)
    }
  }
  const table = tableOf(maps, map => cellsOfAll(parts, map), context.rows[of].table)
  const known = [...loaded.values()].filter(({ field }) => damaged.length === 0 && hasMap(maps, field))
  if (known.length < loaded.size || damaged.length > 0) [loaded, isExact] = [filtersOf(known), false]
  if (damaged.length > 0) context.damaged = [...context.damaged, ...damaged]
  const record = isExact ? start.records.get(staleKey(of)) : undefined
  const stale = record && tryDecode(() => opened(record, mark, staleRows.read, noLimits))
  const disk = { saved: isExact ? { table, loaded, position, stale } : undefined, keys, digits: Math.min(3, digits) }
  setCache(context, of, { table, loaded, position, stale, disk, seen: syncedOf(context, of).seen })
}
