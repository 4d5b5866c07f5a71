/**
 * Saves the filters of a store with `keepRows`. Each has a record `filters/<hash>` with its id and the time of its last
 * use, which is 0 while it has subscribers. Earlier releases ignore these records.
 */

import { hashKey } from '../../core/collections/key'
import { persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { type Filter, type Filters, parseFilter } from '../selection/filter'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import type { OwnFilter } from './state'

/** The checksum seed: `flt1` in ASCII. */
const mark = 0x666c7431
const prefix = 'filters/'

const keyOf = ({ id }: Filter): string =>
  prefix + [0, 1].map(round => (hashKey(id, round) >>> 0).toString(36)).join('-')

/** @param usedMs is `Infinity` for a filter that is still in use. */
export function saveFilter(context: StepContext, filter: Filter, usedMs: number): void {
  const record = checked(mark, ({ head }) => {
    head.value(filter.id)
    head.uint(usedMs === Infinity ? 0 : Math.max(1, Math.floor(usedMs)))
  })
  persist(context, keyOf(filter), record)
}

export function deleteFilter(context: StepContext, filter: Filter): void {
  persist(context, keyOf(filter), undefined)
}

const decodeFilter = (record: Uint8Array, parse: typeof parseFilter): OwnFilter =>
  opened(
    record,
    mark,
    ({ head }) => ({ filter: parse(head.value()), subscribers: 0, usedMs: head.uint() || Infinity }),
    noLimits,
  )

/** Returns the saved filters. It deletes the records that are damaged or unwanted. `loaded` are parsed already. */
export function loadFilters(
  context: StepContext,
  { records, damaged }: NodeStart,
  isWanted: (filter: Filter) => boolean,
  loaded: Filters = new Map(),
): OwnFilter[] {
  const parse = (id: unknown): Filter => {
    const known = loaded.get(id as string)
    return known ? { ...known, cut: undefined } : parseFilter(id)
  }
  const filters: OwnFilter[] = []
  for (const key of [...records.keys(), ...damaged]) {
    if (!key.startsWith(prefix)) continue
    const record = records.get(key)
    const saved = record && tryDecode(() => decodeFilter(record, parse))
    if (saved !== undefined && isWanted(saved.filter)) filters.push(saved)
    else persist(context, key, undefined)
  }
  return filters
}
