/** Computes the row updates that a follower needs. `../selection/` decides which rows it holds. */

import type { ReplicaId } from '../../clocks/replica-id'
import { addWriters } from '../../codec/size-writer'
import { memoByIdentity } from '../../core/base/memo'
import { champEntries, champGet } from '../../core/collections/champ'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { historyOf } from '../base/field-set'
import { contactOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import { isPlainEdit } from '../replicated/partial-copies'
import type { ReadRule } from '../selection/rights'
import { eachMoved, eachRow, has, type Selection } from '../selection/selection'
import type { Selector } from '../selection/selector'
import { eachInSlices, type Slices } from '../selection/slices'
import type { Cells, Change } from '../selection/version'
import type { Digests, PatchEnd, RowHashes } from '../wire/row-messages'
import { bucketOf, cellsIn, digestsOf, type RowMap, rowBuckets, withoutPast } from './fields'

/** One follower's view of one map. */
export interface Reader {
  readonly map: RowMap
  readonly rule: ReadRule
  /** False if the rule allows all rows, because the application has declared none. */
  readonly isRuled: boolean
  /** True if it gets rows without their deleted text. */
  readonly isStripped: boolean
}

const openRule = /* @__PURE__ */ memoByIdentity(({ name }: RowMap): ReadRule => ({ field: name }))

export function readerOf(context: StepContext, peer: string, map: RowMap): Reader {
  const { readers, hidden = [] } = contactOf(context, peer).event
  const rule = readers?.get(map.name)
  const isRuled = rule !== undefined
  return { map, rule: rule ?? openRule(map), isRuled, isStripped: isRuled || hidden.includes(historyOf(map.of)) }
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
  readonly cleared?: PatchEnd['cleared']
}

/** The change that a patch covers. */
export interface PatchSpan {
  readonly selector: Selector
  readonly change: Change
  /** The delta that leads from the one version to the other, if it is known. */
  readonly gain: Delta<AnyCrdt> | undefined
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

/** Hashing a row costs about as much as testing this many. */
const hashCost = 4

function* digestsInSlices(span: PatchSpan, map: RowMap, rows: Entry[], count: number): Slices<Map<number, number>> {
  const digests = new Map<number, number>()
  yield* eachInSlices(rows, span.selector.sliceRows, row => {
    digestsOf(map, [row], count, digests)
    return hashCost
  })
  return digests
}

/** Returns the rows in the buckets whose hashes differ from those of the follower. */
export function* firstUpdate(
  reader: Reader,
  span: PatchSpan,
  selection: Selection,
  held?: Digests,
  finer?: RowHashes,
): Slices<RowUpdate> {
  const { map, isStripped } = reader
  const all: Entry[] = []
  yield* eachRow(span.selector, span.change.to, selection, (cell, key) => all.push([key, formOf(reader, cell)]))
  const count = held?.hashes.length ?? 1
  const digests = held && (yield* digestsInSlices(span, map, all, count))
  const differing = new Set(held?.hashes.flatMap((hash, at) => (hash === (digests?.get(at) ?? 0) ? [] : at)) ?? [0])
  const compared = new Set(finer?.buckets)
  for (const at of compared) differing.delete(at)
  const rowsIn = (buckets: ReadonlySet<number>): Entry[] => all.filter(([key]) => buckets.has(bucketOf(key, count)))
  const cleared = [{ map: map.name, count, buckets: [...differing] }]
  if (finer === undefined) return { ...updateOf(map, isStripped, rowsIn(differing)), cleared }
  const rows = rowsIn(compared)
  const ours = yield* digestsInSlices(span, map, rows, rowBuckets)
  const theirs = new Map(finer.hashes.map(({ bucket, hash }) => [bucket, hash]))
  const differs = (bucket: number): boolean => ours.get(bucket) !== theirs.get(bucket)
  const lacking = rows.filter(([key]) => differs(bucketOf(key, rowBuckets)))
  cleared.push({ map: map.name, count: rowBuckets, buckets: [...theirs.keys()].filter(differs) })
  return { ...updateOf(map, isStripped, rowsIn(differing).concat(lacking)), cleared }
}

/** Returns all cells, for another store of the same user, such as a tab. */
export const offeredUpdate = (map: RowMap, cells: Cells): RowUpdate => updateOf(map, false, [...champEntries(cells)])

/** The rows of one map that a follower has after a patch. */
export interface Holding {
  readonly selection: Selection
  /** The selected rows that it lacks, because they were withdrawn from a repeated patch. */
  readonly withdrawn?: ReadonlySet<string> | undefined
}

/**
 * Returns a follower's update for the changed rows, filters and rights, or undefined if they do not affect it.
 *
 * @param writers gains the writers of deletions, so that the follower's next stamps are later.
 */
export function* nextUpdate(
  reader: Reader,
  { selector, change, gain }: PatchSpan,
  { selection: before, withdrawn }: Holding,
  after: Selection,
  writers: Set<ReplicaId>,
): Slices<RowUpdate | undefined> {
  const { map, isStripped } = reader
  const cells = change.to.cellsOf(map.name)
  let update: RowUpdate | undefined
  const add = (key: string, was: unknown, now: unknown): void => {
    update ??= updateOf(map, isStripped, [])
    if (now === undefined) addDropped(update, key, champGet(cells, key), writers)
    else addChanged(update, reader, gain, key, was, now)
  }
  // Withdrawn rows are left to the loop below.
  yield* eachMoved(selector, change, before, after, (key, was, now) => withdrawn?.has(key) || add(key, was, now))
  for (const key of withdrawn ?? []) {
    const cell = champGet(cells, key)
    if (has(change.to, after, key, cell)) add(key, undefined, cell)
  }
  return update
}

/** Withdraws a row. If its `cell` shows that it was deleted, `writers` gains those of the deletion. */
function addDropped({ map, dropped }: RowUpdate, key: string, cell: unknown, writers: Set<ReplicaId>): void {
  dropped.push(key)
  if (cell !== undefined && !map.show.shows(cell)) addWriters(writers, map.cell, cell)
}

/** Adds a new or changed row: only its edit if the follower can merge that, and otherwise the whole row. */
function addChanged(
  update: RowUpdate,
  reader: Reader,
  gain: PatchSpan['gain'],
  key: string,
  was: unknown,
  now: unknown,
): void {
  // Only an `orMap` has edits inside a row. The rows of other maps are single values, and are sent whole.
  const isEditable = reader.map.type.tag === 'orMap' && was !== undefined
  const edit = isEditable && gain && editFor(reader, gain, key)
  if (edit) {
    update.edits.push([key, edit])
    return
  }
  update.whole.push([key, formOf(reader, now)])
  if (isEditable) update.held.push([key, formOf(reader, was)])
}

/** Returns the edit of a row in a delta. Undefined if there is none, or if it needs history that the follower lacks. */
function editFor({ map, isStripped }: Reader, gain: Delta<AnyCrdt>, key: string): unknown {
  const edit = champGet(cellsIn(gain.state, map), key)
  const lacksHistory = isStripped && map.cell.withoutHistory !== undefined
  return edit && lacksHistory && !isPlainEdit(edit, gain.seen) ? undefined : edit
}
