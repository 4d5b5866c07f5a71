/**
 * A counter that never falls below a bound, although replicas decrement without coordination.
 *
 * The amount above the bound is divided into quotas, called rights. A replica spends or transfers only its own rights,
 * so none is spent twice. Requesting rights from other replicas is up to the application.
 */

import { counterMax } from '../clocks/dot'
import { type ReplicaId, replicaId } from '../clocks/replica-id'
import {
  countReplicas,
  eachReplica,
  emptyReplicaMap,
  foldReplicasOnce,
  getOf,
  isLargeMap,
  joinReplicaMaps,
  mapDifferentReplicas,
  mapReplicas,
  mapReplicasOnce,
  type ReplicaMap,
  replicaMapOf,
  setOf,
} from '../clocks/replica-map'
import type { Reader } from '../codec/format'
import { readReplicaMap, writeReplicaMap } from '../codec/replica-map'
import { recordFrom } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { memoByIdentity, once } from '../core/base/memo'
import { type Crdt, latticeParts, type Scope } from './contract'
import { checkStep, checkTotal } from './counter-rows'

/**
 * One replica's totals in a `boundedCounter`, as of its write number `at`. Only that replica writes the row, and the
 * totals only grow.
 */
export interface BoundedCounterRow {
  readonly at: number
  /** The rights that the replica created by incrementing. */
  readonly granted: number
  /** The rights that the replica spent by decrementing. */
  readonly used: number
  /** The rights that the replica transferred, by recipient. */
  readonly given: ReplicaMap<number>
}

/** The state of a `boundedCounter`: one row for each replica that ever wrote. */
export type BoundedCounterState = ReplicaMap<BoundedCounterRow>

/** The value of a `boundedCounter`: the count, and the remaining quota (`rights`) of each replica that has one. */
export interface BoundedCounterValue {
  readonly value: number
  readonly rights: { readonly [replica: string]: number }
}

/**
 * The result of `decrement` or `transfer`. If it is `short`, nothing was written, and `rights` is this replica's quota.
 */
export type Spending = { readonly kind: 'ok' } | { readonly kind: 'short'; readonly rights: number }

/** The edit methods of a `boundedCounter`. Amounts are safe integers of at least 0. */
export interface BoundedCounterEdit {
  /** Adds `by` to the count and to this replica's quota. Default: 1. */
  increment(by?: number): void
  /** Subtracts `by` (default: 1) from the count and this replica's quota. Returns `short` if the quota is too small. */
  decrement(by?: number): Spending
  /** Moves part of this replica's quota to the replica with the id `to`. Returns `short` if the quota is too small. */
  transfer(to: string, amount: number): Spending
}

/** The type that {@link boundedCounter} returns. */
export interface BoundedCounter extends Crdt<BoundedCounterState, BoundedCounterValue, BoundedCounterEdit, 'lattice'> {}

// Unlike Balegas et al. (SRDS 2015), this uses rows with write ids instead of a matrix of maxima. A delta includes the
// rows that it depends on, so the bound also holds when deltas arrive out of order.
/**
 * Creates a counter that never falls below `min`, even offline, because each replica can only spend its own quota.
 *
 * A quota belongs to a replica id, so a store usually loses its quota when it restarts.
 *
 * @param min The lower bound and initial value. All replicas must declare the same one. Default: 0.
 * @throws InvariantError `value` when `min` is not a safe integer, an amount is not a safe integer of at least 0, or a
 * replica's total would exceed 2^53 - 1.
 * @throws InvariantError `replica-id` when `transfer` receives an invalid id.
 *
 * @example
 * ```ts
 * import { boundedCounter, eventual } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ seats: eventual(boundedCounter()) })
 * store.seats.change(seats => seats.increment(2))
 * store.seats.change(seats => seats.decrement(3)) // exceeds the quota, so nothing changes
 * store.seats.value.value // => 2
 * ```
 *
 * @remarks
 * Undo refunds a decrement and removes the unspent part of an increment. It cannot revert a transfer.
 *
 * The state never shrinks. It has one row per replica, of about 6 bytes plus 3 per recipient, not counting the ids. An
 * edit takes longer with each replica that ever transferred rights. Reading `rights` visits all rows; reading `value`
 * does not.
 *
 * The quotas add up to `value - min`. `why` lists no writes.
 *
 * @see docs/types/counters.md#boundedcounter
 */
export function boundedCounter(min = 0): BoundedCounter {
  invariant(Number.isSafeInteger(min), 'value', () => `The minimum must be a safe integer, got ${show(min)}.`)
  return {
    ...latticeParts('boundedCounter', emptyReplicaMap<BoundedCounterRow>(), 'boundedCounter'),
    join: (a, b) => joinReplicaMaps(a, b, laterRow),
    view: memoByIdentity((state: BoundedCounterState) => valueOfRows(state, min)),
    edit: editOf,
    alive: state => countReplicas(state) > 0,
    since: (newer, older) =>
      withBacking(
        newer,
        mapDifferentReplicas(newer, older, (row, old = noRow) => (row.at > old.at ? row : undefined)).ids,
      ),
    write: (writer, state) =>
      writeReplicaMap(writer, state, (_, row) => {
        writer.uint(row.at)
        writer.uint(row.granted)
        writer.uint(row.used)
        writeReplicaMap(writer, row.given, (_, amount) => writer.uint(amount))
      }),
    read(reader) {
      const state = readReplicaMap(reader, id => readRow(reader, id))
      for (const rights of rightsOf(state).values()) if (rights < 0) reader.refuse('rights of at least 0', rights)
      return state
    },
  }
}

/**
 * O(log w) for w writers if the previous version was read. With hundreds of writers, `rights` is computed on first
 * read.
 */
function valueOfRows(state: BoundedCounterState, min: number): BoundedCounterValue {
  const { granted, used } = totalOf(state)
  // Beyond safe integers, the order of addition matters, and it must be the same on every replica.
  if (!isLargeMap(state) || Math.abs(min) + granted + used > Number.MAX_SAFE_INTEGER) return wholeValue(state, min)
  const whole = once(() => wholeValue(state, min))
  return inspectable({
    value: min + granted - used,
    get rights() {
      return whole().rights
    },
  })
}

function wholeValue(state: BoundedCounterState, min: number): BoundedCounterValue {
  const held = [...rightsOf(state)].filter(([, amount]) => amount !== 0).sort(([a], [b]) => (a < b ? -1 : 1))
  const value = held.reduce((sum, [, amount]) => sum + amount, min)
  return Object.freeze({ value, rights: recordFrom(held) as BoundedCounterValue['rights'] })
}

type Total = Pick<BoundedCounterRow, 'granted' | 'used'>

function addTotals(totals: readonly Total[]): Total {
  return totals.reduce((a, b) => ({ granted: a.granted + b.granted, used: a.used + b.used }), noRow)
}

const totalOf = /* @__PURE__ */ foldReplicasOnce<BoundedCounterRow, Total>(addTotals, addTotals)

function editOf(scope: Scope<BoundedCounterState>): BoundedCounterEdit {
  const spend = (amount: number, write?: (own: BoundedCounterRow) => BoundedCounterRow): Spending => {
    const rights = rightsHeld(scope)
    if (checkStep(amount) > rights) return { kind: 'short', rights }
    if (amount > 0 && write !== undefined) emitRow(scope, write)
    return { kind: 'ok' }
  }
  return {
    increment(by = 1) {
      if (checkStep(by) > 0) emitRow(scope, own => ({ ...own, granted: checkTotal(own.granted + by) }))
    },
    decrement: (by = 1) => spend(by, own => ({ ...own, used: checkTotal(own.used + by) })),
    transfer(to, amount) {
      const id = replicaId(to)
      const give = (own: BoundedCounterRow): BoundedCounterRow => ({
        ...own,
        given: setOf(own.given, id, checkTotal((getOf(own.given, id) ?? 0) + amount)),
      })
      // A transfer to the replica itself writes nothing.
      return spend(amount, id === scope.writer ? undefined : give)
    },
  }
}

export const noRow: BoundedCounterRow = { at: 0, granted: 0, used: 0, given: /* @__PURE__ */ emptyReplicaMap() }

function laterRow(a: BoundedCounterRow, b: BoundedCounterRow): BoundedCounterRow {
  return b.at > a.at ? b : a
}

/**
 * Emits the writer's next row, and the rows of the replicas that gave it rights. It needs those even if its own
 * increments suffice, because one of them may be rejected.
 */
function emitRow(scope: Scope<BoundedCounterState>, write: (own: BoundedCounterRow) => BoundedCounterRow): void {
  const { writer } = scope
  const state = scope.peek()
  const row: BoundedCounterRow = { ...write(getOf(state, writer) ?? noRow), at: scope.take() }
  scope.emit(withBacking(setOf(state, writer, row), [writer, ...receivedBy(state, writer).ids]))
}

/**
 * Returns the rows of `writers` and the rows that they depend on. A row that spends more than it created depends on the
 * replicas that gave it rights. So a delta always includes the rights that it spends.
 */
export function withBacking(state: BoundedCounterState, writers: readonly ReplicaId[]): BoundedCounterState {
  const wanted = new Set(writers)
  const rows: [ReplicaId, BoundedCounterRow][] = []
  // The loop also visits what it adds.
  for (const id of wanted) {
    const row = getOf(state, id)
    if (row === undefined) continue
    rows.push([id, row])
    if (balanceOf(row) < 0) for (const giver of receivedBy(state, id).ids) wanted.add(giver)
  }
  return replicaMapOf(rows)
}

const giversOf = /* @__PURE__ */ mapReplicasOnce((row: BoundedCounterRow) =>
  countReplicas(row.given) > 0 ? row : undefined,
)

/** Returns the amounts that a replica was given, by giver. O(g log w) for g writers that ever transferred. */
function receivedBy(state: BoundedCounterState, id: ReplicaId): ReplicaMap<number> {
  return mapReplicas(giversOf(state), ({ given }) => getOf(given, id))
}

/** The rights that the writer may spend. */
function rightsHeld(scope: Scope<BoundedCounterState>): number {
  const { writer } = scope
  const state = scope.peek()
  return sumOf(receivedBy(state, writer), balanceOf(getOf(state, writer) ?? noRow))
}

const sumGiven = /* @__PURE__ */ memoByIdentity(sumOf)

/** Returns a replica's rights, excluding those that it received. */
function balanceOf(row: BoundedCounterRow): number {
  return row.granted - row.used - sumGiven(row.given)
}

/** Returns the rights of each replica. They are negative if it has spent rights that it lacks. */
export function rightsOf(state: BoundedCounterState): ReadonlyMap<ReplicaId, number> {
  const rights = new Map<ReplicaId, number>()
  const add = (amount: number, id: ReplicaId) => rights.set(id, (rights.get(id) ?? 0) + amount)
  eachReplica(state, (row, id) => {
    add(balanceOf(row), id)
    eachReplica(row.given, add)
  })
  return rights
}

function sumOf(amounts: ReplicaMap<number>, start = 0): number {
  return amounts.values.reduce((sum, amount) => sum + amount, start)
}

function readRow(reader: Reader, id: ReplicaId): BoundedCounterRow {
  const at = reader.uint()
  if (at === 0 || at > counterMax) reader.refuse('a dot counter from 1 to 2^50 - 1', at)
  const granted = reader.uint()
  const used = reader.uint()
  const given = readReplicaMap(reader, to => {
    const amount = reader.uint()
    return amount > 0 && to !== id ? amount : reader.refuse('rights given to another replica', amount)
  })
  if (granted + used + countReplicas(given) === 0) reader.refuse('a non-empty row', 0)
  return { at, granted, used, given }
}
