/**
 * Transactions over lists, as a history records them: which values each appended, and which lists it read.
 *
 * The form is that of Jepsen's list-append workload, so recorded histories need no translation.
 */

import { show } from '../../core/base/error'
import { entryOf, getOrAdd } from './collections'
import { refuseNoOutput } from './completeness'
import { type History, isOk, type Operation, operationText, refuse, spanText } from './history'
import { valueKey } from './register-history'
import { type Anomaly, anomaly } from './verdict'
import { wellFormed } from './well-formed'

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
export interface ListPart {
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
 * @throws InvariantError `argument` when it is no history, an operation is no transaction over lists, or a value was
 * appended twice to one list.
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
        `Transactions: a value must be appended once to a list, got ${show(value)} for ${show(key)} in "${operationText(by.operation)}" and "${operationText(other.by.operation)}". Append unique values.`,
      )
    const append = { by, value, nth: before.length, isLast: true, place: Infinity }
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
