/**
 * Validates and indexes transactions over lists, and infers the order of their appends.
 *
 * The format is that of Jepsen's list-append workload, so recorded histories need no translation.
 */

import { show } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { entryOf } from './collections'
import { type History, isOk, type Operation, operationText, refuse, spanText } from './history'
import { valueKey } from './register-history'
import { refuseNoOutput, wellFormed } from './validation'
import { type Anomaly, anomaly } from './verdict'

/**
 * One step of a transaction: an append to the list at a key, or a read of that list. A read has null as input; as
 * output, null means an empty list.
 */
export type TransactionStep =
  | readonly [name: 'append', key: string | number, value: unknown]
  | readonly [name: 'r', key: string | number, list: readonly unknown[] | null]

/** A transaction that succeeded or has an unknown outcome. */
export interface Transaction {
  readonly operation: Operation
  /** Its number, by time of call. */
  readonly at: number
}

/** A value in the list of a key. */
export interface Append {
  readonly by: Transaction
  readonly value: unknown
  /** How many values the same transaction had appended to the same list before. */
  readonly nth: number
  /** True for its transaction's last append to this list. No other transaction may read a list that ends earlier. */
  isLast: boolean
  /** Its index in the list, or Infinity if it was never read. */
  index: number
}

/** A read by a successful transaction. */
export interface ListRead {
  readonly by: Transaction
  readonly list: readonly unknown[]
  /** All appends of the same transaction to this list, in order. */
  readonly own: readonly Append[]
  /** The number of those before the read. */
  readonly ownBefore: number
}

/** All operations on one list. */
interface ListPart {
  readonly key: string | number
  /** The appends that may have committed, by `valueKey`. */
  readonly appends: ReadonlyMap<unknown, Append>
  readonly reads: readonly ListRead[]
  /** The transactions of failed appends, by `valueKey`. */
  readonly failed: ReadonlyMap<unknown, Pick<Transaction, 'operation'>>
}

/** The transactions of a history, by time of call, and what they did to each list. */
export interface Transactions {
  readonly all: readonly Transaction[]
  readonly lists: readonly ListPart[]
}

interface MutableList extends ListPart {
  readonly appends: Map<unknown, Append>
  readonly reads: ListRead[]
  readonly failed: Map<unknown, Pick<Transaction, 'operation'>>
}

/**
 * Validates and indexes the transactions. O(n log n + s) for s steps.
 *
 * @throws InvariantError `argument` for a malformed history or transaction, or a value appended twice to one list.
 */
export function transactionsOf(history: History): Transactions {
  const all: Transaction[] = []
  const lists = new Map<unknown, MutableList>()
  const listOf = (key: string | number): MutableList =>
    getOrAdd(lists, key, () => ({ key, appends: new Map(), reads: [], failed: new Map() }))
  for (const operation of wellFormed(history)) {
    const steps = stepsOf(operation)
    if (operation.outcome === 'failed') {
      for (const [name, key, value] of steps)
        if (name === 'append') listOf(key).failed.set(valueKey(value), { operation })
      continue
    }
    const by = { operation, at: all.length }
    all.push(by)
    takeSteps(by, steps, listOf)
  }
  return { all, lists: [...lists.values()] }
}

function takeSteps(by: Transaction, steps: readonly TransactionStep[], listOf: (key: string | number) => MutableList) {
  const own = new Map<MutableList, Append[]>()
  for (const [name, key, value] of steps) {
    const list = listOf(key)
    const before = entryOf(own, list)
    if (name === 'r') {
      if (isOk(by.operation))
        list.reads.push({ by, list: (value as readonly unknown[] | null) ?? [], own: before, ownBefore: before.length })
      continue
    }
    const other = list.appends.get(valueKey(value))
    if (other !== undefined)
      refuse(
        `Transactions: a value must be appended once to a list, got ${show(value)} for ${show(key)} in ` +
          `"${operationText(by.operation)}" and "${operationText(other.by.operation)}". Append unique values.`,
      )
    const append = { by, value, nth: before.length, isLast: true, index: Infinity }
    const last = before.at(-1)
    if (last !== undefined) last.isLast = false
    before.push(append)
    list.appends.set(valueKey(value), append)
  }
}

/** Returns the steps of the output if there is one, otherwise those of the input. */
function stepsOf(operation: Operation): readonly TransactionStep[] {
  const { name, input, output, outcome } = operation
  if (name !== 'txn') refuseSteps('operations must be called txn', operation)
  const requested = input === undefined ? undefined : checkSteps(operation, input)
  const returned = outcome !== 'ok' || output === undefined ? undefined : checkSteps(operation, output)
  if (requested !== undefined && returned !== undefined) {
    const isSame =
      requested.length === returned.length &&
      requested.every((step, i) => isAnswer(step, returned[i] as TransactionStep))
    if (!isSame) refuseSteps('the output must repeat the steps of the input, with the lists that were read', operation)
  }
  if (outcome === 'ok' && returned === undefined && requested?.some(([step]) => step === 'r')) refuseNoOutput(operation)
  return returned ?? requested ?? refuseSteps('a transaction needs its steps as input', operation)
}

function isAnswer(requested: TransactionStep, returned: TransactionStep): boolean {
  const isSameStep = requested[0] === returned[0] && requested[1] === returned[1]
  return isSameStep && (requested[0] === 'r' || valueKey(requested[2]) === valueKey(returned[2]))
}

function checkSteps(operation: Operation, steps: unknown): readonly TransactionStep[] {
  if (!Array.isArray(steps)) refuseSteps('steps must be a list', operation)
  for (const step of steps as readonly unknown[]) {
    const [name, key, value] = Array.isArray(step) ? (step as readonly unknown[]) : []
    const isStep =
      (name === 'append' && value !== undefined) ||
      (name === 'r' && (value === null || value === undefined || Array.isArray(value)))
    const isKey = typeof key === 'string' || typeof key === 'number'
    if (!isStep || !isKey) {
      refuseSteps(`a step must be ["append", key, value] or ["r", key, list or null], got ${show(step)}`, operation)
    }
  }
  return steps as readonly TransactionStep[]
}

function refuseSteps(rule: string, operation: Operation): never {
  refuse(`Transactions: ${rule}, in "${operationText(operation)}".`, operation)
}

/** Names a transaction by process and time. Its steps are too long for a sentence, and are listed separately. */
export function named({ operation }: Pick<Transaction, 'operation'>): string {
  return `${operation.process} ${spanText(operation)}`
}

export function anomalyOf(name: string, involved: readonly Pick<Transaction, 'operation'>[], why: string): Anomaly {
  const operations = involved.map(({ operation }) => operation)
  return anomaly(name, operations, why)
}

export function itemText(key: string | number, value: unknown): string {
  return `${show(value)} in ${show(key)}`
}

// Infers the order of appends from the longest read of each list, of which every other read must be a prefix. A read
// that fits no order is an anomaly at every isolation level.

export interface ListOrder {
  readonly part: ListPart
  /** The values that were read, in order. */
  readonly versions: readonly Append[]
  /** Undefined if no read returned a value. */
  readonly longest: ListRead | undefined
  /** Committed values that were never read. They follow `versions`, in unknown order. */
  readonly unseen: readonly Append[]
}

export interface ListOrders {
  readonly orders: readonly ListOrder[]
  /** By transaction: true if it committed. An unknown one did if any of its appends was read. */
  readonly happened: readonly boolean[]
  readonly anomalies: readonly Anomaly[]
}

/** O(v) for v values in all reads. */
export function listOrders({ all, lists }: Transactions): ListOrders {
  const happened = all.map(({ operation }) => isOk(operation))
  const anomalies: Anomaly[] = []
  const read: Omit<ListOrder, 'unseen'>[] = []
  for (const part of lists) {
    const longest = longestOf(part.reads)
    const impossible = longest && impossibleList(part, longest)
    if (impossible !== undefined) {
      anomalies.push(impossible)
      continue
    }
    const versions = (longest?.list ?? []).map(value => part.appends.get(valueKey(value)) as Append)
    for (const [index, append] of versions.entries()) {
      append.index = index
      happened[append.by.at] = true
    }
    const odd = oddRead(part, versions, longest)
    if (odd !== undefined) anomalies.push(odd)
    read.push({ part, versions, longest })
  }
  const isUnseen = ({ index, by }: Append) => index === Infinity && happened[by.at] === true
  const orders = read.map(order => ({ ...order, unseen: [...order.part.appends.values()].filter(isUnseen) }))
  return { orders, happened, anomalies }
}

function longestOf(reads: readonly ListRead[]): ListRead | undefined {
  let longest: ListRead | undefined
  for (const read of reads) if (read.list.length > (longest?.list.length ?? 0)) longest = read
  return longest
}

/** Checks one read for values that were never appended, are duplicated, or break their transaction's order. */
function impossibleList(part: ListPart, read: ListRead): Anomaly | undefined {
  const seen = new Set<Append>()
  const counts = new Map<Transaction, number>()
  const reader = read.by
  for (const [index, value] of read.list.entries()) {
    const append = part.appends.get(valueKey(value))
    const what = `${itemText(part.key, value)}, which ${named(reader)} read`
    if (append === undefined) return unwritten(part, read, index)
    const writer = append.by
    if (seen.has(append)) return anomalyOf('duplicate', [writer, reader], `${what}, occurs twice.`)
    const count = counts.get(append.by) ?? 0
    if (append.nth !== count) {
      const why = `${what}, occurs without, or before, an earlier append by ${named(writer)}.`
      return anomalyOf('incompatible order', [writer, reader], why)
    }
    seen.add(append)
    counts.set(append.by, count + 1)
  }
  return
}

function unwritten({ key, appends, failed }: ListPart, { by, list }: ListRead, index: number): Anomaly {
  const reader = by
  const what = itemText(key, list[index])
  const loser = failed.get(valueKey(list[index]))
  if (loser === undefined) {
    return anomalyOf('value out of thin air', [reader], `${named(reader)} read ${what}, which was never appended.`)
  }
  const later = list.slice(index + 1).find(value => appends.has(valueKey(value)))
  const aborted = `${what}, appended by ${named(loser)}, which failed`
  if (later === undefined) return anomalyOf('G1a', [loser, reader], `${named(reader)} read ${aborted}.`)
  const next = (appends.get(valueKey(later)) as Append).by
  const why = `${named(next)} appended ${show(later)} after ${aborted}, as ${named(reader)} read.`
  return anomalyOf('dirty update', [loser, next, reader], why)
}

/** The first read that does not fit the order, or shows part of a transaction. */
function oddRead(part: ListPart, versions: readonly Append[], longest: ListRead | undefined): Anomaly | undefined {
  const values = (longest?.list ?? []).map(valueKey)
  for (const read of part.reads) {
    const differs = read.list.findIndex((value, index) => valueKey(value) !== values[index])
    if (differs >= 0) return impossibleList(part, read) ?? incompatible(part, read, longest as ListRead, differs)
    const odd = ownMissing(part, read) ?? intermediate(part, read, versions[read.list.length - 1])
    if (odd !== undefined) return odd
  }
  return
}

function incompatible({ key, appends }: ListPart, read: ListRead, longest: ListRead, index: number): Anomaly {
  const readers = [read, longest].map(({ by }) => by)
  const values = [read.list[index], longest.list[index]]
  const writers = values.map(value => (appends.get(valueKey(value)) as Append).by)
  const [a, b] = readers.map(named)
  const [ofA, ofB] = values.map(show)
  const why = `${a} read ${ofA} as value ${index + 1} of ${show(key)}, and ${b} read ${ofB} there.`
  return anomalyOf('incompatible order', [...readers, ...writers], why)
}

/** A transaction sees what it has appended, and not what it will append. */
function ownMissing({ key }: ListPart, { by, list, own, ownBefore }: ListRead): Anomaly | undefined {
  const wrong = own.find(({ nth, index }) => nth < ownBefore !== index < list.length)
  if (wrong === undefined) return
  const isMissing = wrong.nth < ownBefore
  const what = `${itemText(key, wrong.value)}, which it had ${isMissing ? 'appended before' : 'not appended yet'}`
  const why = `${named(by)} ${isMissing ? 'did not read' : 'read'} ${what}.`
  return anomalyOf('internal inconsistency', [by], why)
}

/** The last value that was read must be the last one that its transaction appended. */
function intermediate({ key }: ListPart, { by }: ListRead, last: Append | undefined): Anomaly | undefined {
  if (last === undefined || last.isLast || last.by === by) return
  const writer = named(last.by)
  const reader = named(by)
  const why =
    `${reader} read ${itemText(key, last.value)} as the last value, ` +
    `but ${writer} appended more in the same transaction.`
  return anomalyOf('G1b', [last.by, by], why)
}
