/**
 * Computes the row updates that a follower (a client, or a server that is the client of another) needs. A *cell* is the
 * CRDT state of one row.
 *
 * The sender keeps no list of a follower's rows. Filters and read rules are pure, so it evaluates them on the version
 * of the last patch.
 */

import { type CausalContext, emptyContext } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { memoByIdentity } from '../../core/base/memo'
import { champEach, champEntries, champGet } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { historyOf } from '../field-set'
import { contactOf } from '../outbox/context'
import type { StepContext } from '../part'
import { isPlainEdit } from '../replicated/partial-copies'
import { type Filter, type Filters, matches } from '../selection/filter'
import { addWriters, bucketOf, type Cells, cellsIn, contentOf, digestsOf, type RowMap, withoutPast } from './fields'
import type { RowReader } from './markers'
import type { Digests, PatchEnd } from './messages'

/** One follower's view of one map. */
export interface Reader {
  readonly map: RowMap
  readonly canRead: RowReader | undefined
  /** True if it gets rows without their deleted text. */
  readonly isStripped: boolean
}

export function readerOf(context: StepContext, peer: string, map: RowMap): Reader {
  const { readers, hidden = [] } = contactOf(context, peer).event
  const canRead = readers?.get(map.name)
  return { map, canRead, isStripped: canRead !== undefined || hidden.includes(historyOf(map.of)) }
}

export type Entry = readonly [key: string, cell: unknown]

/** The update of one map for one follower. */
export interface RowUpdate {
  readonly map: RowMap
  readonly isStripped: boolean
  readonly whole: Entry[]
  readonly edits: Entry[]
  /** The follower's cells for the rows in `whole` that it has. */
  readonly held: Entry[]
  readonly dropped: string[]
  readonly cleared?: PatchEnd['cleared'][number]
}

/** The filters on one map, for quick lookups. */
interface Selection {
  readonly byKey: ReadonlyMap<string, readonly Filter[]>
  /** Those without keys. */
  readonly scanning: readonly Filter[]
}

function selectionOf(filters: Iterable<Filter>, { name, properties }: RowMap): Selection {
  const [byKey, scanning] = [new Map<string, Filter[]>(), [] as Filter[]]
  for (const given of filters) {
    if (given.field !== name) continue
    // A follower with another schema version gets more rows, and tests the other properties itself.
    const filter = { ...given, where: given.where.filter(([property]) => properties?.includes(property) !== false) }
    if (filter.keys === undefined) scanning.push(filter)
    for (const key of filter.keys ?? []) byKey.get(key)?.push(filter) ?? byKey.set(key, [filter])
  }
  return { byKey, scanning }
}

const selections = /* @__PURE__ */ memoByIdentity((filters: Filters) =>
  memoByIdentity((map: RowMap) => selectionOf(filters.values(), map)),
)

// These run for each row of a scan, and for each follower of a change, so they allocate nothing.

function fitsKey({ byKey, scanning }: Selection, key: string): boolean {
  for (const { prefix } of scanning) if (key.startsWith(prefix)) return true
  return byKey.has(key)
}

function fitsRow({ byKey, scanning }: Selection, key: string, row: unknown): boolean {
  if (row === undefined) return false
  for (const filter of scanning) if (matches(filter, key, row)) return true
  if (byKey.size > 0) for (const filter of byKey.get(key) ?? []) if (matches(filter, key, row)) return true
  return false
}

/** Returns the row in a cell if a filter selects it. The row is built only if its key fits. */
function selectedRow(selection: Selection, { show }: RowMap, key: string, cell: unknown): unknown {
  const row = fitsKey(selection, key) ? contentOf(show, key, cell) : undefined
  return fitsRow(selection, key, row) ? row : undefined
}

/** The rows of one map that a follower holds. A change tests all of these, so each is one flat object. */
export interface Holder extends Pick<Reader, 'map' | 'canRead'> {
  readonly peer: string
  /** Undefined stands for all rows. */
  readonly selection: Selection | undefined
}

export function holderOf(peer: string, { map, canRead }: Reader, filters: Filters | undefined): Holder {
  const selection = filters && selections(filters)(map)
  const isAll = selection?.scanning.some(({ prefix, where }) => prefix === '' && where.length === 0)
  return { peer, map, canRead, selection: isAll ? undefined : selection }
}

/** Returns true if a follower holds one of the changed rows, before or after its change. */
export function holdsAny({ selection, canRead }: Holder, { rows }: Difference): boolean {
  for (let at = 0; at < rows.length; at++) {
    const { 0: key, 1: row } = rows[at] as Entry
    const isSelected = selection === undefined || fitsRow(selection, key, row)
    if (isSelected && (canRead === undefined || (row !== undefined && canRead(key, row)))) return true
  }
  return false
}

/** Returns true if one of some filters selects the row in a cell. */
export const isSelected = (filters: Filters, map: RowMap, key: string, cell: unknown): boolean =>
  selectedRow(selections(filters)(map), map, key, cell) !== undefined

function isHeld({ map, canRead }: Reader, selection: Selection, key: string, cell: unknown): boolean {
  const row = selectedRow(selection, map, key, cell)
  return row !== undefined && (canRead === undefined || canRead(key, row, cell))
}

/** Visits the cells that a selection may select. Only filters without keys need a scan. */
function eachCandidate(
  { byKey, scanning }: Selection,
  cells: Cells,
  visit: (cell: unknown, key: string) => void,
): void {
  if (scanning.length > 0) champEach(cells, visit)
  else for (const key of byKey.keys()) visit(champGet(cells, key), key)
}

const updateOf = (map: RowMap, isStripped: boolean, whole: Entry[]): RowUpdate => ({
  map,
  isStripped,
  whole,
  edits: [],
  held: [],
  dropped: [],
})

const formOf = ({ map, isStripped }: Reader, cell: unknown): unknown => (isStripped ? withoutPast(map, cell) : cell)

/** Returns the rows in the buckets whose hashes differ from those of the follower. */
export function firstUpdate(reader: Reader, filters: Filters, cells: Cells, held: Digests | undefined): RowUpdate {
  const { map, isStripped } = reader
  const selection = selections(filters)(map)
  const all: Entry[] = []
  eachCandidate(selection, cells, (cell, key) => {
    if (isHeld(reader, selection, key, cell)) all.push([key, formOf(reader, cell)])
  })
  const count = held?.hashes.length ?? 1
  const buckets = held ? digestsOf(map, all, count).flatMap((hash, at) => (hash === held.hashes[at] ? [] : at)) : [0]
  const differs = new Set(buckets)
  const whole = all.filter(([key]) => differs.has(bucketOf(key, count)))
  return { ...updateOf(map, isStripped, whole), cleared: { map: map.name, count, buckets } }
}

/** Returns all cells, for another store of the same user, such as a tab. */
export const offeredUpdate = (map: RowMap, cells: Cells): RowUpdate => updateOf(map, false, [...champEntries(cells)])

type Change = readonly [key: string, was: unknown, now: unknown]

/** How a map differs between two versions. All followers that had the older one share it. */
export interface Difference {
  readonly now: Cells
  readonly changes: readonly Change[]
  /** The changed rows, each before and after. */
  readonly rows: readonly Entry[]
  /** The delta that leads from the one to the other, if it is known. */
  readonly edits: Cells | undefined
  readonly dots: CausalContext
}

export function differenceOf(
  map: RowMap,
  was: Delta<AnyCrdt>,
  now: Delta<AnyCrdt>,
  gain: Delta<AnyCrdt> | undefined,
): Difference {
  const changes: Change[] = []
  eachDifference(cellsIn(was.state, map), cellsIn(now.state, map), (key, a, b) => changes.push([key, a, b]))
  // Only an `orMap` has edits inside a row. The rows of other maps are single values, and are sent whole.
  const edits = gain && map.type.tag === 'orMap' ? cellsIn(gain.state, map) : undefined
  const rows = changes.flatMap(([key, ...cells]) => cells.map((cell): Entry => [key, contentOf(map.show, key, cell)]))
  return { now: cellsIn(now.state, map), changes, rows, edits, dots: gain?.seen ?? emptyContext() }
}

/** A follower's filters at its last patch, and now. */
export type FilterStep = readonly [before: Filters, after: Filters]

/**
 * Returns a follower's update for the changed rows and filters, or undefined if they do not affect it.
 *
 * @param writers gains the writers of deletions, so that the follower's next stamps are later.
 */
export function nextUpdate(
  reader: Reader,
  [before, after]: FilterStep,
  { now: cells, changes, edits, dots }: Difference,
  writers: Set<ReplicaId>,
): RowUpdate | undefined {
  const { map, isStripped } = reader
  const [old, next] = [selections(before)(map), selections(after)(map)]
  let update: RowUpdate | undefined
  const compare = (key: string, was: unknown, now: unknown): void => {
    const [had, has] = [isHeld(reader, old, key, was), isHeld(reader, next, key, now)]
    if (had === has && (!has || was === now)) return
    update ??= updateOf(map, isStripped, [])
    const edit = had && edits && champGet(edits, key)
    if (!has) {
      update.dropped.push(key)
      if (now !== undefined && !map.show.shows(now)) addWriters(writers, map.cell, now)
    } else if (edit && (!isStripped || !map.cell.withoutHistory || isPlainEdit(edit, dots)))
      update.edits.push([key, edit])
    else {
      update.whole.push([key, formOf(reader, now)])
      if (had && map.type.tag === 'orMap') update.held.push([key, formOf(reader, was)])
    }
  }
  for (const [key, was, now] of changes) compare(key, was, now)
  if (before === after) return update
  const differing = [...before.values(), ...after.values()].filter(({ id }) => before.has(id) !== after.has(id))
  const [selection, changed] = [selectionOf(differing, map), new Set(changes.map(([key]) => key))]
  eachCandidate(selection, cells, (cell, key) => {
    if (selectedRow(selection, map, key, cell) !== undefined && !changed.has(key)) compare(key, cell, cell)
  })
  return update
}
