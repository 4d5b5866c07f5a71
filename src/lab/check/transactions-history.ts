/**
 * Transactions over lists, as a history records them: which values each appended, and which lists it read.
 *
 * The form is that of Jepsen's list-append workload, so recorded histories need no translation.
 */

import { InvariantError, invariant, show } from '../../core/base/error'
import { entryOf } from './causal-registers'
import { refuseNoOutput } from './completeness'
import { endOf, type History, type Operation, operationText } from './history'
import { valueKey } from './register-history'
import type { Violation } from './verdict'
import { byCall, inOrder } from './well-formed'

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
  place: number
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
  readonly failed: ReadonlyMap<unknown, Operation>
}

/** The transactions of a history, by time of call, and what they did to each list. */
export interface Transactions {
  readonly all: readonly Transaction[]
  readonly lists: readonly ListPart[]
}

interface Growing extends ListPart {
  readonly appends: Map<unknown, Append>
  readonly reads: ListRead[]
  readonly failed: Map<unknown, Operation>
}

/**
 * Validates and indexes the transactions. O(n log n + s) for s steps.
 *
 * @throws InvariantError `argument` when it is no history, an operation is no transaction over lists, or a value was
 * appended twice to one list.
 */
export function transactionsOf(history: History): Transactions {
  const all: Transaction[] = []
  const lists = new Map<unknown, Growing>()
  const listOf = (key: string | number): Growing => {
    const name = valueKey(key)
    const list = lists.get(name) ?? { key, appends: new Map(), reads: [], failed: new Map() }
    lists.set(name, list)
    return list
  }
  for (const operation of inOrder(history)) {
    const steps = stepsOf(operation)
    if (operation.outcome === 'failed') {
      for (const [name, key, value] of steps) if (name === 'append') listOf(key).failed.set(valueKey(value), operation)
      continue
    }
    const by = { operation, at: all.length }
    all.push(by)
    takeSteps(by, steps, listOf)
  }
  return { all, lists: [...lists.values()] }
}

function takeSteps(by: Transaction, steps: readonly TransactionStep[], listOf: (key: string | number) => Growing) {
  const { outcome, output } = by.operation
  const isTold = outcome === 'ok' && output !== undefined
  const own = new Map<Growing, Append[]>()
  for (const [name, key, value] of steps) {
    const list = listOf(key)
    const before = entryOf(own, list)
    if (name === 'r') {
      if (isTold)
        list.reads.push({ by, list: (value as readonly unknown[] | null) ?? [], own: before, ownBefore: before.length })
      continue
    }
    const other = list.appends.get(valueKey(value))
    if (other !== undefined) refuseTwice(by.operation, other.by.operation, key, value)
    const append = { by, value, nth: before.length, isLast: true, place: Number.POSITIVE_INFINITY }
    const last = before[before.length - 1]
    if (last !== undefined) last.isLast = false
    before.push(append)
    list.appends.set(valueKey(value), append)
  }
}

/** Returns the steps of the output if there is one, otherwise those of the input. */
function stepsOf(operation: Operation): readonly TransactionStep[] {
  const { name, input, output, outcome } = operation
  if (name !== 'txn') refuse('operations must be called txn', operation)
  const asked = input === undefined ? undefined : checkSteps(operation, input)
  const told = outcome !== 'ok' || output === undefined ? undefined : checkSteps(operation, output)
  if (asked !== undefined && told !== undefined) {
    const isSame = asked.length === told.length && asked.every((step, i) => isAnswer(step, told[i] as TransactionStep))
    if (!isSame) refuse('the output must repeat the steps of the input, with the lists that were read', operation)
  }
  if (outcome === 'ok' && told === undefined && asked?.some(([step]) => step === 'r')) refuseNoOutput(operation)
  return told ?? asked ?? refuse('a transaction needs its steps as input', operation)
}

function isAnswer(asked: TransactionStep, told: TransactionStep): boolean {
  const isSameStep = asked[0] === told[0] && asked[1] === told[1]
  return isSameStep && (asked[0] === 'r' || valueKey(asked[2]) === valueKey(told[2]))
}

function checkSteps(operation: Operation, steps: unknown): readonly TransactionStep[] {
  if (!Array.isArray(steps)) refuse('steps must be a list', operation)
  for (const step of steps as readonly unknown[]) {
    const [name, key, value] = Array.isArray(step) ? (step as readonly unknown[]) : []
    const isStep =
      (name === 'append' && value !== undefined) ||
      (name === 'r' && (value === null || value === undefined || Array.isArray(value)))
    const isKey = typeof key === 'string' || typeof key === 'number'
    if (!isStep || !isKey) {
      refuse(`a step must be ["append", key, value] or ["r", key, list or null], got ${show(step)}`, operation)
    }
  }
  return steps as readonly TransactionStep[]
}

function refuse(rule: string, operation: Operation): never {
  throw new InvariantError('argument', `Transactions: ${rule}, in "${operationText(operation)}".`, operation)
}

function refuseTwice(operation: Operation, other: Operation, key: string | number, value: unknown): void {
  invariant(false, 'argument', () => {
    const texts = `"${operationText(operation)}" and "${operationText(other)}"`
    return `Transactions: a value must be appended once to a list, got ${show(value)} for ${show(key)} in ${texts}. Append unique values.`
  })
}


export type Anomaly = Pick<Violation, 'anomaly' | 'operations' | 'explanation'>

export function anomaly(name: string, operations: readonly Operation[], explanation: string): Anomaly {
  return { anomaly: name, operations: byCall([...new Set(operations)]), explanation }
}

/** Names a transaction by process and time. Its steps are too long for a sentence, and are listed separately. */
export function named(operation: Operation): string {
  const end = endOf(operation)
  return `${operation.process} (${operation.call} to ${end === Number.POSITIVE_INFINITY ? 'open' : end})`
}

export function placeText(key: string | number, value: unknown): string {
  return `${textOf(value)} in ${textOf(key)}`
}

export function textOf(value: unknown): string {
  return show(value)
}
