/**
 * Saves the rows that a client holds. A record is replaced as a whole, so a row that is dropped also leaves the disk.
 * `<class>` is `eventual` or `causal`.
 *
 * | record | holds |
 * |---|---|
 * | `rows/<class>/<digits>` | an encoded version with the rows whose hashes start with these digits |
 * | `rows/<class>/filters` | the loaded filters that are basic |
 * | `rows/<class>/position` | the position of the last patch |
 * | `windows/<class>` | the other loaded filters, with their cuts |
 * | `windows/<class>/rows` | the position and the number of the rows that those belong to |
 * | `stale/<class>` | the stale rows; without it, all are |
 * | `rows/kept/<class>` | the keys of the kept rows |
 * | `rows/kept/<class>/rows` | the position and the number of the rows that those belong to |
 *
 * Releases before 0.3 skip the last five, and 0.3 the last two. So they can change the rows without those records.
 * The windows and the kept rows then no longer count.
 */

import { sameBytes } from '../../codec/byte-values'
import { DecodeError } from '../../codec/format'
import { memoByIdentity } from '../../core/base/memo'
import { champEntries, champOf } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import { champUnder } from '../../core/collections/champ-join'
import { hashKey } from '../../core/collections/key'
import { decode, encodeQuickly } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import { carriedIn } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { confirmedOf, syncedOf } from '../kernel/outbox-context'
import { type Filter, type Filters, isBasic } from '../selection/filter'
import type { Cells } from '../selection/version'
import type { NodeState } from '../state/node-state'
import { schemasOf } from '../state/schema-state'
import { endDelay } from '../storage/delayed-writes'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { type Format, listOf, number, recordOf, text } from '../wire/formats'
import { loadedFilters, staleRows } from '../wire/row-messages'
import {
  cellsIn,
  cellsOfAll,
  hasMap,
  mapsOf,
  type RowMap,
  type RowsSettings,
  type Table,
  tableOf,
  versionOfCells,
} from './fields'
import { type CacheDisk, filtersOf, noFilters, type RowsContext, rowId, setCache, type WithRows } from './state'

/** The checksum seed of these records: `row1` in ASCII. */
const mark = 0x726f7731

const keyOf = (of: DataClass, name: string): string => `rows/${of}/${name}`
const staleKey = (of: DataClass): string => `stale/${of}`

const countRows = (table: Table): number => table.reduce((sum, cells) => sum + (cells?.size ?? 0), 0)

/** Digits are those of the trie, five bits each, so that the rows of a record are one of its nodes. */
function digitsOf(key: string, count: number): string {
  const hash = hashKey(key, 0)
  return Array.from({ length: count }, (_, level) => ((hash >>> (5 * level)) & 31).toString(32)).join('')
}

/** A record holds about 1 to 32 rows. With fewer, a start would spend more time on the records than on their rows. */
const digitsFor = (rows: number): number => (rows <= 1024 ? 1 : rows <= 32_768 ? 2 : 3)

type Written = { readonly key: string; readonly value: Uint8Array | undefined }

type Saved = NonNullable<CacheDisk['saved']>

const savedNames: readonly (keyof Saved)[] = ['table', 'loaded', 'position', 'stale', 'kept']

const stampOf = ({ position, table }: Pick<Saved, 'position' | 'table'>): Uint8Array =>
  checked(mark, to => listOf(number).write(to, [position, countRows(table)]))

const byKind = /* @__PURE__ */ memoByIdentity((loaded: Filters) => {
  const all = [...loaded.values()]
  return { basic: all.filter(isBasic), windows: all.filter(filter => !isBasic(filter)) }
})

/** A list that counts only beside the rows that it was saved with. The record `<key>/rows` has their stamp. */
interface StampedList<Item> {
  readonly key: string
  readonly format: Format<readonly Item[]>
}

const windowList = (of: DataClass): StampedList<Filter> => ({ key: `windows/${of}`, format: loadedFilters })

const keptRows = /* @__PURE__ */ listOf(/* @__PURE__ */ recordOf({ field: text, key: text }))

/** Without this list, a restart would take a kept row for one that the upstream sends, and show it. */
const keptList = (of: DataClass): StampedList<{ field: string; key: string }> => ({
  key: `rows/kept/${of}`,
  format: keptRows,
})

/**
 * Returns the changed records of a list. An empty one has none.
 *
 * @param changed its items, or undefined if they are the saved ones.
 */
function stampedRecords<Item>(
  { key, format }: StampedList<Item>,
  now: Saved,
  length: number,
  changed: readonly Item[] | undefined,
): Written[] {
  if (length === 0) return changed ? [key, `${key}/rows`].map(key => ({ key, value: undefined })) : []
  const stamp = { key: `${key}/rows`, value: stampOf(now) }
  return changed ? [{ key, value: checked(mark, to => format.write(to, changed)) }, stamp] : [stamp]
}

/** Returns the items of a list. Undefined if its records are damaged, or belong to other rows. */
function savedItems<Item>(
  { records }: NodeStart,
  { key, format }: StampedList<Item>,
  stamp: Uint8Array,
): readonly Item[] | undefined {
  const record = records.get(key)
  if (record === undefined) return []
  const isCurrent = sameBytes(records.get(`${key}/rows`) ?? new Uint8Array(), stamp)
  return isCurrent ? tryDecode(() => opened(record, mark, format.read, noLimits)) : undefined
}

/** Returns the changed records of the loaded filters. */
function filterRecords(of: DataClass, now: Saved, saved: Saved | undefined): Written[] {
  const { basic, windows } = byKind(now.loaded)
  const old = saved && byKind(saved.loaded)
  const differs = (a: readonly Filter[], b?: readonly Filter[]): boolean =>
    a !== b && (a.length !== b?.length || a.some((filter, at) => filter !== b[at]))
  const changed = differs(windows, old?.windows) ? windows : undefined
  const records = stampedRecords(windowList(of), now, windows.length, changed)
  if (!differs(basic, old?.basic)) return records
  return [{ key: keyOf(of, 'filters'), value: checked(mark, to => loadedFilters.write(to, basic)) }, ...records]
}

function keptRecords(of: DataClass, now: Saved, saved: Saved | undefined): Written[] {
  const { kept } = now
  const isSaved = kept === saved?.kept || (kept.size === 0 && saved?.kept.size === 0)
  const changed = isSaved ? undefined : Array.from(kept.values(), ([{ name }, key]) => ({ field: name, key }))
  return stampedRecords(keptList(of), now, kept.size, changed)
}

/** Returns the records that differ from those of `disk`, and the disk with them. */
export function changedRecords(
  node: Pick<NodeState, 'outbox' | DataClass> & WithRows,
  settings: RowsSettings,
  of: DataClass,
  disk: CacheDisk,
): { readonly records: readonly Written[]; readonly disk: CacheDisk } {
  const { table, loaded, position, stale, kept } = node.rows[of]
  const { type } = settings[of]
  const maps = mapsOf(settings, of)
  const digits = Math.max(disk.digits, digitsFor(countRows(table)))
  const saved = digits === disk.digits ? disk.saved : undefined
  const names = new Set<string>()
  for (const map of maps)
    eachDifference(cellsIn(saved?.table ?? [], map), cellsIn(table, map), key => names.add(digitsOf(key, digits)))
  const records = new Map<string, Uint8Array | undefined>(saved ? [] : Array.from(disk.keys, key => [key, undefined]))
  for (const name of names) {
    const prefix = Array.from(name, digit => Number.parseInt(digit, 32))
    // An inner node of the trie is not a valid map, so it is rebuilt.
    const rows = tableOf(maps, map => champOf(champEntries(champUnder(cellsIn(table, map), prefix) as Cells)))
    const version = rows.length > 0 ? versionOfCells(type, confirmedOf(node, of), rows) : undefined
    records.set(keyOf(of, name), version && encodeQuickly(type, version))
  }
  const keys = new Set(records.size > 0 ? disk.keys : [])
  for (const [key, value] of records) {
    if (value === undefined) keys.delete(key)
    else keys.add(key)
  }
  const next = { saved: { table, loaded, position, stale, kept }, keys: records.size > 0 ? keys : disk.keys, digits }
  for (const { key, value } of filterRecords(of, next.saved, saved)) records.set(key, value)
  if (position !== saved?.position)
    records.set(
      keyOf(of, 'position'),
      checked(mark, to => number.write(to, position)),
    )
  if (!saved || stale !== saved.stale)
    records.set(staleKey(of), stale && checked(mark, to => staleRows.write(to, stale)))
  for (const { key, value } of keptRecords(of, next.saved, saved)) records.set(key, value)
  return { records: Array.from(records, ([key, value]) => ({ key, value })), disk: next }
}

/**
 * Rows and confirmed state must match on disk. So rows wait while changes are being batched, and are written with them.
 */
export function saveRows(context: RowsContext, settings: RowsSettings, of: DataClass): void {
  const cache = context.rows[of]
  const { disk } = cache
  const isSaved = savedNames.every(name => cache[name] === disk.saved?.[name])
  if (isSaved || settings[of].isVolatile) return
  if (context[of].disk.gathered !== undefined) {
    // An offline start should find the filters that were just loaded.
    if (cache.loaded !== disk.saved?.loaded) endDelay(context, of)
    return
  }
  const { records, disk: next } = changedRecords(context, settings, of, disk)
  for (const { key, value } of records) persist(context, key, value)
  setCache(context, of, { disk: next })
}

/**
 * Rows are a cache, so a damaged record loses only its own. No filter then counts as loaded until the server has
 * compared the rows.
 */
export function loadRows(context: RowsContext, settings: RowsSettings, of: DataClass, start: NodeStart): void {
  const maps = mapsOf(settings, of)
  const { versions, filters, position, keys, digits, damaged, hasCarried } = readRecords(context, settings, of, start)
  const table = tableOf(maps, map => cellsOfAll(versions, map), context.rows[of].table)
  const stamp = stampOf({ position, table })
  const windows = savedItems(start, windowList(of), stamp)
  const found = savedItems(start, keptList(of), stamp)
  const kept = new Map<string, readonly [RowMap, string]>()
  for (const { field, key } of found ?? []) {
    const map = maps.find(({ name }) => name === field)
    if (map) kept.set(rowId(map, key), [map, key])
  }
  const all = windows?.length ? filtersOf([...filters.values(), ...windows]) : filters
  const known = [...all.values()].filter(({ field }) => damaged.length === 0 && hasMap(maps, field))
  const isIntact = known.length === all.size && damaged.length === 0
  const loaded = isIntact ? all : filtersOf(known)
  if (damaged.length > 0) context.damaged = [...context.damaged, ...damaged]
  // Unless the records hold exactly what was loaded, all are written again.
  const isExact = isIntact && !hasCarried && windows !== undefined && found !== undefined
  const record = isExact ? start.records.get(staleKey(of)) : undefined
  const stale = record && tryDecode(() => opened(record, mark, staleRows.read, noLimits))
  const saved = { table, loaded, position, stale, kept }
  const disk = { saved: isExact ? saved : undefined, keys, digits: Math.min(3, digits) }
  const { seen } = syncedOf(context, of)
  setCache(context, of, { ...saved, disk, seen, startSeen: seen })
}

/** The content of the records `rows/<class>/…`. */
interface RowRecords {
  readonly versions: Delta<AnyCrdt>[]
  filters: Filters
  position: number
  /** The keys of the records with rows, and the most digits in one. */
  readonly keys: Set<string>
  digits: number
  readonly damaged: string[]
  /** True if a record has a map that only another version of the schema declares. */
  hasCarried: boolean
}

function readRecords(context: RowsContext, settings: RowsSettings, of: DataClass, start: NodeStart): RowRecords {
  const { type } = settings[of]
  const prefix = keyOf(of, '')
  const found: RowRecords = {
    versions: [],
    filters: noFilters,
    position: 0,
    keys: new Set(),
    digits: 1,
    damaged: [],
    hasCarried: false,
  }
  for (const key of [...start.records.keys(), ...start.damaged]) {
    if (!key.startsWith(prefix)) continue
    const name = key.slice(prefix.length)
    const record = start.records.get(key) ?? new Uint8Array()
    try {
      if (name === 'filters') found.filters = filtersOf(opened(record, mark, loadedFilters.read, noLimits))
      else if (name === 'position') found.position = opened(record, mark, number.read)
      else {
        found.keys.add(key)
        found.digits = Math.max(found.digits, name.length)
        const version = decode(type, record, { ...noLimits, schemas: schemasOf(context) })
        found.versions.push(version)
        found.hasCarried ||= carriedIn(type, version.state).length > 0
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      found.damaged.push(key)
    }
  }
  return found
}
