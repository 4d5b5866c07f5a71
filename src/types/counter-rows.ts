/**
 * The state that counters share: a row for each writer, of which the later wins, with a baseline that was cleared away.
 *
 * A row has a running sum and no dots to remove, since increments concurrent with a removal must survive it: a removal
 * sets the baseline to the sum as its author saw it. Left out: what a counter lets its users do; see the files of the
 * types.
 *
 * Source: Baquero, Almeida & Lerche, "The problem with embedded CRDT counters and a solution" (PaPoC 2016). We differ:
 * a row keeps one running sum with the dot that made it, and clearing sets a baseline per row, so the join takes the
 * later of each.
 */

import { hasSeen } from '../clocks/causal-context'
import { counterMax } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import {
  emptyReplicaMap,
  everyReplica,
  foldReplicasOnce,
  getOf,
  joinReplicaMaps,
  mapDifferentReplicas,
  mapOfOne,
  mapReplicas,
  type ReplicaMap,
} from '../clocks/replica-map'
import type { Reader, Writer } from '../codec/format'
import { readReplicaMap, writeReplicaMap } from '../codec/replica-map'
import { InvariantError, invariant, show } from '../core/base/error'
import type { AnyCrdt, Crdt, Gap, Scope } from './contract'

/**
 * One replica's row in a counter: its `sum` as of its dot `at`, and the cleared `baseSum` as of its dot `baseAt` (0 if
 * never cleared).
 */
export interface CounterRow {
  readonly at: number
  /** Increments minus decrements. `at` determines it, because only the replica itself changes its sum. */
  readonly sum: number
  readonly baseAt: number
  readonly baseSum: number
}

/** The state of a counter: one row for each replica that ever wrote. */
export type CounterState = ReplicaMap<CounterRow>

/** The descriptor of a counter; decoders refuse sums below `sumMin`. */
export function counterType<Edit>(
  tag: string,
  edit: (scope: Scope<CounterState>) => Edit,
  sumMin = -Number.MAX_SAFE_INTEGER,
): Crdt<CounterState, number, Edit, 'causal'> {
  return {
    tag,
    version: 1,
    kind: 'causal',
    children: [],
    bottom: emptyReplicaMap(),
    join: (a, b) => joinReplicaMaps(a, b, joinRows),
    view: countOf,
    edit,
    clear: clearRows,
    alive: state => !everyReplica(state, row => !isOpen(row)),
    // A cleared row must stay: its writer may not have seen the removal and count on from its old sum, of which only
    // the baseline tells how much is gone. A row does not know the dot of its removal, so not when that is stable.
    compact: state => state,
    since: (newer, older, gap) =>
      gap.resend
        ? mapReplicas(newer, (row, id) => rowSince(row, id, gap, getOf(older, id)))
        : mapDifferentReplicas(newer, older, (row, old, id) => rowSince(row, id, gap, old)),
    write: (writer, state) => writeReplicaMap(writer, state, writeRow),
    read: reader => readReplicaMap(reader, id => readRow(reader, id, sumMin)),
  }
}

/** What a counter shows. O(w) for w writers, and O(log w) for a version after one that was counted. */
export function countOf(state: CounterState): number {
  const { sum, moved } = totalOf(state)
  // Beyond exact numbers the order of addition matters, and it must be the same everywhere.
  return moved <= Number.MAX_SAFE_INTEGER ? sum : state.values.reduce((total, row) => total + countOfRow(row), 0)
}

/** The sum of what rows show, and of their amounts without signs. */
interface Total {
  readonly sum: number
  readonly moved: number
}

const totalOf = /* @__PURE__ */ foldReplicasOnce<CounterRow, Total>(
  rows => {
    let sum = 0
    let moved = 0
    for (const row of rows) {
      const count = countOfRow(row)
      sum += count
      moved += Math.abs(count)
    }
    return { sum, moved }
  },
  totals => totals.reduce((a, b) => ({ sum: a.sum + b.sum, moved: a.moved + b.moved })),
)

/** The delta that takes away all that a state shows. */
export function clearRows(state: CounterState): CounterState {
  return mapReplicas(state, row => (isOpen(row) ? makeRow(0, 0, row.at, row.sum) : undefined))
}

/** Whether a type is a counter that nobody can set back: then it does not matter whose row counts what. */
export function isFoldable({ tag }: AnyCrdt): boolean {
  return tag === 'pnCounter' || tag === 'gCounter'
}

/** The row without its baseline: it shows all that its writer has counted. */
export function wholeRow({ at, sum }: CounterRow): CounterRow | undefined {
  return at === 0 ? undefined : makeRow(at, sum, 0, 0)
}

/** How far a counter moves, checked. */
export function checkStep(by: number): number {
  invariant(
    Number.isSafeInteger(by) && by >= 0,
    'value',
    () => `An amount must be a safe integer of at least 0, got ${show(by)}. Nothing was written.`,
  )
  return by
}

/** Adds to the writer's row, also a negative number; nothing for 0. */
export function addCount(scope: Scope<CounterState>, by: number): void {
  if (by !== 0) emitCount(scope, by)
}

/** Adds to the writer's own row, under a fresh dot. */
export function emitCount(scope: Scope<CounterState>, by: number): void {
  const state = scope.peek()
  const sum = (getOf(state, scope.writer) ?? noRow).sum + by
  if (!Number.isSafeInteger(sum))
    throw new InvariantError(
      'value',
      `A replica's total must be a safe integer, got ${show(sum)}. Nothing was written.`,
    )
  const delta = mapOfOne([scope.writer], makeRow(scope.take(), sum, 0, 0))
  scope.emit(delta, joinReplicaMaps(state, delta, joinRows))
}

export const noRow: CounterRow = /* @__PURE__ */ makeRow(0, 0, 0, 0)

export function makeRow(at: number, sum: number, baseAt: number, baseSum: number): CounterRow {
  return { at, sum, baseAt, baseSum }
}

/** The later sum and the later baseline, each by its dot. */
function joinRows(a: CounterRow, b: CounterRow): CounterRow {
  // Sums differ under equal dots only if two servers have decided differently about a change.
  const total = b.at - a.at || b.sum - a.sum
  const base = b.baseAt - a.baseAt || b.baseSum - a.baseSum
  if (total * base < 0) return total > 0 ? withBaseline(b, a) : withBaseline(a, b)
  return total + base > 0 ? b : a
}

function withBaseline(row: CounterRow, base: CounterRow): CounterRow {
  return makeRow(row.at, row.sum, base.baseAt, base.baseSum)
}

/** Whether something counts since the baseline; a baseline may be ahead of the sum that arrived here. */
export function isOpen(row: CounterRow): boolean {
  return row.at > row.baseAt
}

export function countOfRow(row: CounterRow): number {
  return isOpen(row) ? row.sum - row.baseSum : 0
}

function rowSince(row: CounterRow, id: ReplicaId, gap: Gap, old: CounterRow = noRow): CounterRow | undefined {
  const hasSum = row.at > old.at || (row.at > 0 && hasSeen(gap.claimed, id, row.at))
  const hasBase = row.baseAt > old.baseAt || (gap.resend && row.baseAt > 0)
  return hasSum || hasBase ? withBaseline(hasSum ? row : noRow, hasBase ? row : noRow) : undefined
}

function writeRow(writer: Writer, row: CounterRow): void {
  writeSum(writer, row.at, row.sum)
  writeSum(writer, row.baseAt, row.baseSum)
}

function writeSum(writer: Writer, at: number, sum: number): void {
  writer.uint(at)
  if (at > 0) writer.value(sum)
}

function readRow(reader: Reader, id: ReplicaId, sumMin: number): CounterRow {
  const at = reader.uint()
  const sum = readSum(reader, at, sumMin)
  const baseAt = reader.uint()
  const baseSum = readSum(reader, baseAt, sumMin)
  if (at > 0 ? !reader.hasSeen(id, at) : baseAt === 0)
    reader.refuse('a sum as of a dot that was seen, or a baseline', at)
  if (baseAt > counterMax) reader.refuse('a dot counter of at most 2^50 - 1', baseAt)
  return makeRow(at, sum, baseAt, baseSum)
}

function readSum(reader: Reader, at: number, sumMin: number): number {
  const sum = at && reader.value()
  return Number.isSafeInteger(sum) && (sum as number) >= sumMin
    ? (sum as number)
    : reader.refuse('a sum that this counter can have', sum)
}
