/** Checks the isolation of list-append transactions. Registers and predicates are not supported. */

import { show } from '../../core/base/error'
import { firstOf, unique } from './collections'
import { type History, type Operation, refuse } from './history'
import {
  type Cycle,
  type CycleStep,
  type Forbidden,
  forbiddenWalks,
  hasCycle,
  type Walks,
  weakestCycle,
} from './transactions-cycles'
import { dependencies, edgeKind, type KeptOrder } from './transactions-graph'
import {
  type Append,
  anomalyOf,
  itemText,
  type ListOrder,
  type ListRead,
  listOrders,
  named,
  type Transaction,
  transactionsOf,
} from './transactions-history'
import { type Anomaly, satisfied, type Verdict, violation } from './verdict'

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
  checkOption('level', isolationLevels, level)
  if (order !== undefined) checkOption('order', ['process', 'realtime'], order)
  return isolationChecker(history)(level, order)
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
  const check = isolationChecker(history)
  const holds: IsolationLevel[] = []
  const anomalies: string[] = []
  for (const level of isolationLevels) {
    const verdict = check(level)
    if (verdict.kind === 'violation') anomalies.push(verdict.anomaly)
    else holds.push(level)
  }
  return { holds, anomalies: unique(anomalies) }
}

function checkOption(what: string, allowed: readonly string[], got: string): void {
  if (!allowed.includes(got))
    refuse(`Transactions: the ${what} must be one of ${show(allowed)}, got ${show(got)}.`, got)
}

/** Infers the order of appends once, and returns a check for the weakest anomaly that a level forbids. */
function isolationChecker(history: History): (level: IsolationLevel, order?: KeptOrder) => Verdict {
  const transactions = transactionsOf(history)
  const { all } = transactions
  const { orders, happened, anomalies } = listOrders(transactions)
  return (level, order) => {
    const isStrict = level === 'strict serializable'
    const guarantee = isStrict || order === undefined ? level : `${level} in ${order} order`
    if (anomalies[0]) return violation(guarantee, all.length, anomalies[0])
    const kept = isStrict ? 'realtime' : order
    const cycles = forbidden[level]
    const graph = dependencies(all, happened, orders, kept)
    const steps = graph.nodes + graph.from.length
    const walks = forbiddenWalks(graph, cycles)
    const direct =
      cycles === 'values' ? undefined : firstOf(orders, list => nonRepeatableRead(list) ?? lostUpdate(list))
    if (!direct && !hasCycle(walks))
      return satisfied(history, guarantee, steps, cycles === 'all' ? sortedBy(walks, all, happened) : undefined)
    // A lost update or non-repeatable read is weaker and clearer than a cycle with `rw` edges, so it is preferred.
    const cycle = direct ? weakestCycle(graph, 'values') : weakestCycle(graph, cycles, kept)
    return violation(guarantee, steps, cycle ? cycleEvidence(cycle, all, orders) : (direct as Anomaly))
  }
}

/** Sorts the committed transactions topologically. Components are numbered in the reverse of that order. */
function sortedBy(
  { component }: Walks,
  all: readonly Transaction[],
  happened: readonly boolean[],
): readonly Operation[] {
  const rankOf = ({ at }: Transaction) => component[2 * at] as number
  const committed = all.filter(({ at }) => happened[at])
  return committed.sort((a, b) => rankOf(b) - rankOf(a)).map(({ operation }) => operation)
}

/**
 * Explains each edge of a cycle. The reads that reveal the order of appends are included, so that the reported
 * transactions are a violation by themselves.
 */
function cycleEvidence({ name, steps }: Cycle, all: readonly Transaction[], orders: readonly ListOrder[]): Anomaly {
  const inCycle = new Set(steps.map(({ from }) => all[from] as Transaction))
  const involved = [...inCycle]
  const reasons = steps.map(step => {
    const [a, b] = [all[step.from], all[step.to]] as [Transaction, Transaction]
    const [why, witness] = reasonOf(step, a, b, orders, inCycle)
    if (witness !== undefined) involved.push(witness.by)
    return `${named(a)} comes before ${named(b)}, ${why}`
  })
  return anomalyOf(name, involved, `No valid order exists: ${reasons.join('; ')}.`)
}

/** `witness` is a read that shows the order of two appends. */
type Reason = readonly [why: string, witness?: ListRead]

function reasonOf(
  { kind, list }: CycleStep,
  a: Transaction,
  b: Transaction,
  orders: readonly ListOrder[],
  inCycle: ReadonlySet<Transaction>,
): Reason {
  if (kind === edgeKind.process) return ['which the same process called later']
  if (kind === edgeKind.realtime) return ['which was called after it had ended']
  const order = orders[list] as ListOrder
  const { part, versions, unseen } = order
  if (kind === edgeKind.ww) return appendReason(order, a, b, inCycle)
  const lengths = (reader: Transaction) => part.reads.filter(({ by }) => by === reader).map(read => read.list.length)
  if (kind === edgeKind.wr) {
    const last = lengths(b).map(length => versions[length - 1])
    return [`which read its ${itemText(part.key, last.find(append => append?.by === a)?.value)}`]
  }
  const next = lengths(a).map(length => versions[length] ?? unseen.find(({ by }) => by === b))
  return [`whose ${itemText(part.key, next.find(append => append?.by === b)?.value)} it did not see`]
}

/** The two values are adjacent, or the second was never read and so follows all that were. */
function appendReason(
  { part, versions, unseen, longest }: ListOrder,
  a: Transaction,
  b: Transaction,
  inCycle: ReadonlySet<Transaction>,
): Reason {
  const index = versions.findIndex(({ by }, i) => by === a && versions[i + 1]?.by === b)
  const isRead = index >= 0
  const first = versions[isRead ? index : versions.length - 1] as Append
  const second = (isRead ? versions[index + 1] : unseen.find(({ by }) => by === b)) as Append
  const length = isRead ? index + 2 : versions.length
  const witness = part.reads.find(({ by, list }) => inCycle.has(by) && list.length >= length) ?? (longest as ListRead)
  const saw = isRead ? 'read them' : `read only the first`
  const why =
    `which appended ${show(second.value)} to ${show(part.key)} after its ${show(first.value)}, ` +
    `as ${named(witness.by)} ${saw}`
  return [why, witness]
}

/** Identifies the snapshot of a read by the number of values from other transactions. */
function versionOf({ list, ownBefore }: ListRead): number {
  return list.length - ownBefore
}

function nonRepeatableRead({ part, versions }: ListOrder): Anomaly | undefined {
  // The reads of one transaction are adjacent.
  for (let i = 1; i < part.reads.length; i++) {
    const [before, read] = [part.reads[i - 1], part.reads[i]] as [ListRead, ListRead]
    if (before.by !== read.by || versionOf(before) === versionOf(read)) continue
    const longer = versionOf(before) < versionOf(read) ? read : before
    const others = versions.slice(0, longer.list.length).filter(({ by }) => by !== read.by)
    const change = others[Math.min(versionOf(before), versionOf(read))] as Append
    const writer = change.by
    const reader = read.by
    const why =
      `${named(reader)} read ${show(part.key)} twice, ` +
      `once with and once without ${show(change.value)}, which ${named(writer)} appended.`
    return anomalyOf('internal inconsistency', [writer, reader], why)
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
      const a = other
      const b = read.by
      const known = version === 0 ? 'still empty' : `up to ${show(read.list[version - 1])}`
      const why =
        `${named(a)} and ${named(b)} both read ${show(part.key)} ${known} and appended to it, ` +
        `and neither saw the other's append.`
      return anomalyOf('lost update', [a, b], why)
    }
    updates.set(version, read.by)
  }
  return
}
