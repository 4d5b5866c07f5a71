/**
 * Finds what a follower lacks of its rows.
 *
 * The sender keeps no list of a follower's rows. Filters and read rules are pure, so it evaluates them on the version of the last patch.
 */

import { memoByIdentity } from '../../core/base/memo'
import { type CausalContext, emptyContext } from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import { champEach, champEntries, champGet } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { isPlainEdit } from '../replicated/visible-news'
import { contentOf } from './cells'
import { addWriters, bucketOf, type Cells, cellsIn, digestsOf, type RowMap, withoutPast } from './fields'
import { type Filter, matches } from './filter'
import type { Digests, PatchEnd } from './messages'
import type { Filters } from './state'

/** One follower's view of one map. */
export interface Reader {
  readonly map: RowMap
  readonly canRead: ((key: string, row: unknown) => boolean) | undefined
  /** True if it gets rows without their deleted text. */
  readonly isStripped: boolean
}

export type Entry = readonly [key: string, cell: unknown]

/** What a follower gets of one map. */
export interface News {
  readonly map: RowMap
  readonly isStripped: boolean
  readonly whole: Entry[]
  readonly edits: Entry[]
  readonly dropped: string[]
  readonly cleared?: PatchEnd['cleared'][number]
}

/** The filters on one map, for quick lookups. */
interface Selection {
  readonly byKey: ReadonlyMap<string, readonly Filter[]>
  /** Those without keys. */
  readonly scanning: readonly Filter[]
}

function selectionOf(filters: Iterable<Filter>, { name }: RowMap): Selection {
  const [byKey, scanning] = [new Map<string, Filter[]>(), [] as Filter[]]
  for (const filter of filters) {
    if (filter.field !== name) continue
    if (filter.keys === undefined) scanning.push(filter)
    for (const key of filter.keys ?? []) byKey.get(key)?.push(filter) ?? byKey.set(key, [filter])
  }
  return { byKey, scanning }
}

const selections = /* @__PURE__ */ memoByIdentity((filters: Filters) =>
  memoByIdentity((map: RowMap) => selectionOf(filters.values(), map)),
)

/** Returns the row in a cell if a filter selects it. The row is built only if its key fits. */
function selectedRow({ byKey, scanning }: Selection, { show }: RowMap, key: string, cell: unknown): unknown {
  const named = byKey.get(key)
  if (named === undefined && !scanning.some(({ prefix }) => key.startsWith(prefix))) return undefined
  const row = contentOf(show, key, cell)
  const fits = (filter: Filter): boolean => matches(filter, key, row)
  return row !== undefined && (scanning.some(fits) || named?.some(fits)) ? row : undefined
}

/** Returns true if one of some filters selects the row in a cell. */
export const isSelected = (filters: Filters, map: RowMap, key: string, cell: unknown): boolean =>
  selectedRow(selections(filters)(map), map, key, cell) !== undefined

function isHeld({ map, canRead }: Reader, selection: Selection, key: string, cell: unknown): boolean {
  const row = selectedRow(selection, map, key, cell)
  return row !== undefined && (canRead === undefined || canRead(key, row))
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

const formOf = ({ map, isStripped }: Reader, cell: unknown): unknown => (isStripped ? withoutPast(map, cell) : cell)

/** Returns the rows in the buckets whose hashes differ from those of the follower. */
export function firstNews(reader: Reader, filters: Filters, cells: Cells, held: Digests | undefined): News {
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
  return { map, isStripped, whole, edits: [], dropped: [], cleared: { map: map.name, count, buckets } }
}

/** Returns all cells, for a neighbor of the same user. */
export const offeredNews = (map: RowMap, cells: Cells): News => ({
  map,
  isStripped: false,
  whole: [...champEntries(cells)],
  edits: [],
  dropped: [],
})

type Change = readonly [key: string, was: unknown, now: unknown]

/** How a map differs between two versions. All followers that had the older one share it. */
export interface Difference {
  readonly now: Cells
  readonly changes: readonly Change[]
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
  // The rows of other maps are single values.
  const edits = gain && map.type.tag === 'orMap' ? cellsIn(gain.state, map) : undefined
  return { now: cellsIn(now.state, map), changes, edits, dots: gain?.seen ?? emptyContext() }
}

/** A follower's filters at its last patch, and now. */
export type FilterStep = readonly [before: Filters, after: Filters]

/**
 * Returns what changed rows and changed filters mean for a follower, or undefined if nothing.
 *
 * @param writers gains the writers of deletions, so that the follower's next stamps are later.
 */
export function nextNews(
  reader: Reader,
  [before, after]: FilterStep,
  { now: cells, changes, edits, dots }: Difference,
  writers: Set<ReplicaId>,
): News | undefined {
  const { map, isStripped } = reader
  const [old, next] = [selections(before)(map), selections(after)(map)]
  let news: News | undefined
  const compare = (key: string, was: unknown, now: unknown): void => {
    const [had, has] = [isHeld(reader, old, key, was), isHeld(reader, next, key, now)]
    if (had === has && (!has || was === now)) return
    news ??= { map, isStripped, whole: [], edits: [], dropped: [] }
    const edit = had && edits && champGet(edits, key)
    if (!has) {
      news.dropped.push(key)
      if (now !== undefined && !map.show.shows(now)) addWriters(writers, map.cell, now)
    } else if (edit && (!isStripped || !map.cell.withoutHistory || isPlainEdit(edit, dots)))
      news.edits.push([key, edit])
    else news.whole.push([key, formOf(reader, now)])
  }
  for (const [key, was, now] of changes) compare(key, was, now)
  if (before === after) return news
  const differing = [...before.values(), ...after.values()].filter(({ id }) => before.has(id) !== after.has(id))
  const [selection, changed] = [selectionOf(differing, map), new Set(changes.map(([key]) => key))]
  eachCandidate(selection, cells, (cell, key) => {
    if (selectedRow(selection, map, key, cell) !== undefined && !changed.has(key)) compare(key, cell, cell)
  })
  return news
}
