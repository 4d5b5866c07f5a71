/**
 * The state of all counters: one row per writer, with a running sum and a baseline.
 *
 * Clearing a counter sets each baseline to the sum that its author saw, so concurrent increments survive. Sum and
 * baseline each have the id of a write (a dot), and a merge keeps the later of each.
 *
 * Source: Baquero, Almeida & Lerche, "The problem with embedded CRDT counters and a solution" (PaPoC 2016). The single
 * running sum and the baseline are ours.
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
import { isUint } from '../core/base/objects'
import { buildingBlock } from './block'
import type { AnyCrdt, Crdt, Facets, Gap, Horizon, Scope } from './contract'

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

/** Creates a counter type. Decoding rejects sums below `sumMin`. */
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
    ...buildingBlock('counter', emptyReplicaMap<CounterRow>()),
    join: (a, b) => joinReplicaMaps(a, b, joinRows),
    view: countOf,
    edit,
    reasons: counterReasons,
    clear: clearRows,
    alive: state => !everyReplica(state, row => !isOpen(row)),
    // A cleared row must stay. Its writer may continue from the old sum, and only the baseline records how much was
    // cleared. The row does not store which change cleared it, so we cannot know when all replicas have seen that
    // change.
    compact: (state, { isFinal }: Horizon) => (isFinal && !everyReplica(state, isOpen) ? openRows(state) : state),
    since: (newer, older, gap) =>
      gap.resend
        ? mapReplicas(newer, (row, id) => rowSince(row, id, gap, getOf(older, id)))
        : mapDifferentReplicas(newer, older, (row, old, id) => rowSince(row, id, gap, old)),
    write: (writer, state) => writeReplicaMap(writer, state, writeRow),
    read: reader => readReplicaMap(reader, id => readRow(reader, id, sumMin)),
  }
}

/** Each writer contributes what its row alone would show. */
function counterReasons(type: AnyCrdt): Pick<Facets<CounterState>, 'why'> {
  return {
    why({ ids, values }) {
      const winners = ids.flatMap((id, i) => {
        const row = values[i] as CounterRow
        const alone = { ids: [id], values: [row] }
        return type.alive(alone) ? [{ dot: `${row.at}@${id}`, value: type.view(alone) }] : []
      })
      return { winners, losers: [] }
    },
  }
}

/** Returns the counter's value. O(w) for w writers, or O(log w) if the previous version was read. */
export function countOf(state: CounterState): number {
  const { sum, moved } = totalOf(state)
  // Beyond safe integers, the order of addition matters, and it must be the same on every replica.
  return moved <= Number.MAX_SAFE_INTEGER ? sum : state.values.reduce((total, row) => total + countOfRow(row), 0)
}

/** The sum of the rows' counts, and the sum of their absolute values. */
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

const openRows = (state: CounterState): CounterState => mapReplicas(state, row => (isOpen(row) ? row : undefined))

/** Returns the delta that resets a counter to zero. */
export function clearRows(state: CounterState): CounterState {
  return mapReplicas(state, row => (isOpen(row) ? makeRow(0, 0, row.at, row.sum) : undefined))
}

/** Returns true for a counter without `reset`. Its rows can be combined, because only their total matters. */
export function isFoldable({ tag }: AnyCrdt): boolean {
  return tag === 'pnCounter' || tag === 'gCounter'
}

/** Removes the baseline from a row. */
export function wholeRow({ at, sum }: CounterRow): CounterRow | undefined {
  return at === 0 ? undefined : makeRow(at, sum, 0, 0)
}

/** Validates the amount of an increment or decrement. */
export function checkStep(by: number): number {
  invariant(
    isUint(by),
    'value',
    () => `An amount must be a safe integer of at least 0, got ${show(by)}. Nothing was written.`,
  )
  return by
}

/** Adds a positive or negative amount. Writes nothing for 0. */
export function addCount(scope: Scope<CounterState>, by: number): void {
  if (by !== 0) emitCount(scope, by)
}

/** Adds to the writer's own row, under a fresh dot. */
export function emitCount(scope: Scope<CounterState>, by: number): void {
  const state = scope.peek()
  const sum = checkTotal((getOf(state, scope.writer) ?? noRow).sum + by)
  const delta = mapOfOne([scope.writer], makeRow(scope.take(), sum, 0, 0))
  scope.emit(delta, joinReplicaMaps(state, delta, joinRows))
}

export function checkTotal(sum: number): number {
  if (Number.isSafeInteger(sum)) return sum
  throw new InvariantError('value', `A replica's total must be a safe integer, got ${show(sum)}. Nothing was written.`)
}

export const noRow: CounterRow = /* @__PURE__ */ makeRow(0, 0, 0, 0)

export function makeRow(at: number, sum: number, baseAt: number, baseSum: number): CounterRow {
  return { at, sum, baseAt, baseSum }
}

/** Keeps the later sum and the later baseline. */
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

/**
 * Returns true if the row was written after it was last cleared. A baseline may arrive before the sum that it clears.
 */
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

function writeRow(writer: Writer, row: CounterRow, id: ReplicaId): void {
  if (row.at > 0) writer.holds?.(id, row.at, row.at)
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
