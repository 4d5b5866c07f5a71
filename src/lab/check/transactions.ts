/** Checks the isolation of list-append transactions. Registers and predicates are not supported. */

import { InvariantError, show } from '../../core/base/error'
import { satisfied } from './completeness'
import type { History, Operation } from './history'
import {
  type Cycle,
  type CycleStep,
  type Forbidden,
  forbiddenWalks,
  hasCycle,
  type Walks,
  weakestCycle,
} from './transactions-cycles'
import { type Dependencies, dependencies, edgeKind, type KeptOrder } from './transactions-graph'
import {
  type Anomaly,
  type Append,
  anomaly,
  type ListRead,
  named,
  placeText,
  type Transaction,
  type Transactions,
  textOf,
  transactionsOf,
} from './transactions-history'
import { type ListOrder, type ListOrders, listOrders } from './transactions-lists'
import type { Verdict } from './verdict'

/**
 * A transaction isolation level. Each level includes the previous ones.
 *
 * - `read committed`: transactions read only complete, committed transactions.
 * - `snapshot isolation`: each reads from one snapshot, and only one of two concurrent appenders to a list commits.
 * - `serializable`: transactions appear to run one at a time.
 * - `strict serializable`: that order also respects real time.
 */
export type IsolationLevel = 'read committed' | 'snapshot isolation' | 'serializable' | 'strict serializable'

/**
 * The four isolation levels, weakest first.
 *
 * @example
 * ```ts
 * import { isolationLevels } from 'meldkit/check'
 *
 * isolationLevels[0] // => 'read committed'
 * ```
 */
export const isolationLevels: readonly IsolationLevel[] = [
  'read committed',
  'snapshot isolation',
  'serializable',
  'strict serializable',
]

/** Options of {@link checkTransactions}. */
export interface TransactionOptions {
  /**
   * An extra order to respect: `process` (the "strong session" form of a level) or `realtime` (the "strong" form).
   * Default: none, except that strict serializability always uses real time.
   */
  readonly order?: KeptOrder
}

/** The result of {@link isolationReport}. */
export interface IsolationReport {
  /** The levels that the history satisfies, weakest first. */
  readonly holds: readonly IsolationLevel[]
  /** The weakest anomaly of each violated level, named as in {@link checkTransactions}. */
  readonly anomalies: readonly string[]
}

const forbidden: Readonly<Record<IsolationLevel, Forbidden>> = {
  'read committed': 'values',
  'snapshot isolation': 'apart',
  serializable: 'all',
  'strict serializable': 'all',
}

// Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental observations" (VLDB 2020). We differ:
// unread appends count as later than all read ones, and snapshot isolation is decided by one search for cycles without
// two consecutive `rw` edges (Cerone and Gotsman, "Analysing snapshot isolation", PODC 2016). O(v + n log n) for n
// operations and v values read. An unknown transaction counts as committed if one of its appends was read.
/**
 * Checks the isolation level of transactions that append unique values to lists and read whole lists.
 *
 * Each operation is named `txn`. Its `input` is a list of {@link TransactionStep}s, and its `output` repeats them with
 * the lists that were read. `anomaly` is the weakest one found:
 *
 * - At every level: `G0` (cycle of appends), `G1a` (aborted read), `dirty update`, `G1b` (intermediate read), `G1c`
 *   (cycle of appends and reads), `internal inconsistency`, `incompatible order`, `duplicate`, `value out of thin air`.
 * - From snapshot isolation up: `lost update`, `G-single` (read skew), `G-nonadjacent`, and `internal inconsistency`
 *   for a non-repeatable read.
 * - From serializable up: `G2` (such as write skew).
 *
 * A cycle that depends on process order or real time has the suffix `-process` or `-realtime`. For serializable levels,
 * `ok` includes a valid `order`. Verdicts are exact, except that snapshot isolation can miss violations among appends
 * that were never read.
 *
 * @throws InvariantError `argument` if the history, a transaction or an option is invalid, or a value is appended to a
 * list twice.
 *
 * @example
 * ```ts
 * import { checkTransactions, type Operation } from 'meldkit/check'
 *
 * const done = { key: '', name: 'txn', outcome: 'ok', call: 0, return: 1 } as const
 * const history: Operation[] = [
 *   { ...done, process: 'alice', output: [['r', 'x', []], ['append', 'y', 1]] },
 *   { ...done, process: 'bob', output: [['r', 'y', []], ['append', 'x', 1]] },
 * ]
 * checkTransactions(history, 'snapshot isolation').kind // => 'ok'
 * const verdict = checkTransactions(history, 'serializable')
 * verdict.kind === 'violation' && verdict.anomaly // => 'G2'
 * ```
 *
 * @see docs/check.md#transactions
 */
export function checkTransactions(history: History, level: IsolationLevel, options: TransactionOptions = {}): Verdict {
  const { order } = options
  checkOptions(level, order)
  const isStrict = level === 'strict serializable'
  const guarantee = isStrict || order === undefined ? level : `${level} in ${order} order`
  const transactions = transactionsOf(history)
  const lists = listOrders(transactions)
  const { found, steps, walks } = judge(transactions, lists, level, isStrict ? 'realtime' : order)
  if (found !== undefined) return { kind: 'violation', guarantee, steps, ...found }
  if (forbidden[level] !== 'all' || walks === undefined) return satisfied(history, { guarantee, steps })
  return satisfied(history, { guarantee, steps, order: sortedBy(walks, transactions.all, lists.happened) })
}

/**
 * Reports which isolation levels a history satisfies. Costs and throws like four calls of {@link checkTransactions}.
 *
 * @example
 * ```ts
 * import { isolationReport, type Operation } from 'meldkit/check'
 *
 * const done = { key: '', name: 'txn', outcome: 'ok' } as const
 * const history: Operation[] = [
 *   { ...done, process: 'alice', input: [['append', 'x', 1]], call: 0, return: 1 },
 *   { ...done, process: 'bob', output: [['r', 'x', null]], call: 2, return: 3 },
 * ]
 * isolationReport(history).holds // => ['read committed', 'snapshot isolation', 'serializable']
 * isolationReport(history).anomalies // => ['G-single-realtime']
 * ```
 */
export function isolationReport(history: History): IsolationReport {
  const transactions = transactionsOf(history)
  const orders = listOrders(transactions)
  const holds: IsolationLevel[] = []
  const anomalies = new Set<string>()
  for (const level of isolationLevels) {
    const { found } = judge(transactions, orders, level, level === 'strict serializable' ? 'realtime' : undefined)
    if (found === undefined) holds.push(level)
    else anomalies.add(found.anomaly)
  }
  return { holds, anomalies: [...anomalies] }
}

function checkOptions(level: IsolationLevel, order: KeptOrder | undefined): void {
  if (!isolationLevels.includes(level)) refuse('level', isolationLevels, level)
  if (order !== undefined && order !== 'process' && order !== 'realtime')
    refuse('order', ['process', 'realtime'], order)
}

function refuse(what: string, allowed: readonly string[], got: unknown): never {
  throw new InvariantError(
    'argument',
    `Transactions: the ${what} must be one of ${show(allowed)}, got ${show(got)}.`,
    got,
  )
}

interface Judgement {
  readonly found?: Anomaly
  readonly steps: number
  /** The acyclic graph, if there is no anomaly. */
  readonly walks?: Walks
}

/** The weakest anomaly that the level forbids. */
function judge({ all }: Transactions, lists: ListOrders, level: IsolationLevel, kept?: KeptOrder): Judgement {
  const { orders, happened, anomalies } = lists
  if (anomalies[0] !== undefined) return { found: anomalies[0], steps: all.length }
  const graph = dependencies(all, happened, orders, kept)
  const steps = graph.nodes + graph.from.length
  const walks = forbiddenWalks(graph, forbidden[level])
  const [torn] = level === 'read committed' ? [] : snapshotAnomalies(orders)
  if (torn === undefined && !hasCycle(walks)) return { steps, walks }
  const found = weakestOf(graph, level, torn, kept)
  return { found: 'steps' in found ? cycleEvidence(found, all, orders) : found, steps }
}

/** A lost update or non-repeatable read is weaker and clearer than a cycle with `rw` edges, so it is preferred. */
function weakestOf(graph: Dependencies, level: IsolationLevel, torn: Anomaly | undefined, kept?: KeptOrder) {
  const ofValues = torn && weakestCycle(graph, 'values')
  return (
    ofValues ?? torn ?? (weakestCycle(graph, forbidden[level], kept) as NonNullable<ReturnType<typeof weakestCycle>>)
  )
}

/** Sorts the committed transactions topologically. Components are numbered in the reverse of that order. */
function sortedBy(
  { component }: Walks,
  all: readonly Transaction[],
  happened: readonly boolean[],
): readonly Operation[] {
  const placeOf = ({ at }: Transaction) => component[2 * at] as number
  const those = all.filter(({ at }) => happened[at])
  return those.sort((a, b) => placeOf(b) - placeOf(a)).map(({ operation }) => operation)
}


/**
 * Explains each edge of a cycle. The reads that reveal the order of appends are included, so that the reported
 * transactions are a violation by themselves.
 */
function cycleEvidence({ name, steps }: Cycle, all: readonly Transaction[], orders: readonly ListOrder[]): Anomaly {
  const inCycle = new Set(steps.map(({ from }) => all[from] as Transaction))
  const operations: Operation[] = [...inCycle].map(({ operation }) => operation)
  const reasons = steps.map(step => {
    const [a, b] = [all[step.from], all[step.to]] as [Transaction, Transaction]
    const { why, witness } = reasonOf(step, a, b, orders, inCycle)
    if (witness !== undefined) operations.push(witness.by.operation)
    return `${named(a.operation)} comes before ${named(b.operation)}, ${why}`
  })
  return anomaly(name, operations, `No valid order exists: ${reasons.join('; ')}.`)
}

interface Reason {
  readonly why: string
  /** A read that shows the order of two appends. */
  readonly witness?: ListRead
}

function reasonOf(
  { kind, list }: CycleStep,
  a: Transaction,
  b: Transaction,
  orders: readonly ListOrder[],
  inCycle: ReadonlySet<Transaction>,
): Reason {
  if (kind === edgeKind.process) return { why: 'which the same process called later' }
  if (kind === edgeKind.realtime) return { why: 'which was called after it had ended' }
  const order = orders[list] as ListOrder
  const { key, reads } = order.part
  if (kind === edgeKind.ww) return appendReason(order, a, b, inCycle)
  if (kind === edgeKind.wr) {
    const read = reads.find(({ by, list: read }) => by === b && lastOf(order, read.length)?.by === a) as ListRead
    return { why: `which read its ${placeText(key, lastOf(order, read.list.length)?.value)}` }
  }
  const next = (read: ListRead) => order.versions[read.list.length] ?? order.unseen.find(({ by }) => by === b)
  const read = reads.find(one => one.by === a && next(one)?.by === b) as ListRead
  return { why: `whose ${placeText(key, next(read)?.value)} it did not see` }
}

/** The two values are adjacent, or the second was never read and so follows all that were. */
function appendReason(
  { part, versions, unseen, longest }: ListOrder,
  a: Transaction,
  b: Transaction,
  inCycle: ReadonlySet<Transaction>,
): Reason {
  const place = versions.findIndex(({ by }, i) => by === a && versions[i + 1]?.by === b)
  const isRead = place >= 0
  const first = versions[isRead ? place : versions.length - 1] as Append
  const second = (isRead ? versions[place + 1] : unseen.find(({ by }) => by === b)) as Append
  const length = isRead ? place + 2 : versions.length
  const witness = part.reads.find(({ by, list }) => inCycle.has(by) && list.length >= length) ?? (longest as ListRead)
  const saw = isRead ? 'read them' : `read only the first`
  const why = `which appended ${textOf(second.value)} to ${textOf(part.key)} after its ${textOf(first.value)}, as ${named(witness.by.operation)} ${saw}`
  return { why, witness }
}

function lastOf({ versions }: ListOrder, length: number): Append | undefined {
  return versions[length - 1]
}


/** Finds the first non-repeatable read or lost update in each list. Neither needs the graph. O(reads). */
function snapshotAnomalies(orders: readonly ListOrder[]): readonly Anomaly[] {
  return orders.flatMap(order => changingList(order) ?? lostUpdate(order) ?? [])
}

/** Identifies the snapshot of a read by the number of values from other transactions. */
function versionOf({ list, ownBefore }: ListRead): number {
  return list.length - ownBefore
}

function changingList({ part, versions }: ListOrder): Anomaly | undefined {
  // The reads of one transaction are adjacent.
  for (let i = 1; i < part.reads.length; i++) {
    const [before, read] = [part.reads[i - 1], part.reads[i]] as [ListRead, ListRead]
    if (before.by !== read.by || versionOf(before) === versionOf(read)) continue
    const longer = versionOf(before) < versionOf(read) ? read : before
    const others = versions.slice(0, longer.list.length).filter(({ by }) => by !== read.by)
    const change = others[Math.min(versionOf(before), versionOf(read))] as Append
    const writer = change.by.operation
    const reader = read.by.operation
    const why = `${named(reader)} read ${textOf(part.key)} twice, once with and once without ${textOf(change.value)}, which ${named(writer)} appended.`
    return anomaly('internal inconsistency', [writer, reader], why)
  }
  return
}

function lostUpdate({ part }: ListOrder): Anomaly | undefined {
  const updates = new Map<number, Transaction>()
  for (const read of part.reads) {
    if (read.own.length === 0) continue
    const version = versionOf(read)
    const other = updates.get(version)
    if (other !== undefined && other !== read.by) {
      const [a, b] = [other.operation, read.by.operation]
      const known = version === 0 ? 'still empty' : `up to ${textOf(read.list[version - 1])}`
      const why = `${named(a)} and ${named(b)} both read ${textOf(part.key)} ${known} and appended to it, and neither saw the other's append.`
      return anomaly('lost update', [a, b], why)
    }
    updates.set(version, read.by)
  }
  return
}
