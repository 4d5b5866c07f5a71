/** Splits a history of reads and writes by key, for the register checkers that need no search. */

import { checkValue } from '../../codec/check-value'
import { getOrAdd } from '../../core/base/objects'
import { isObject } from './collections'
import { type History, isRead, type Operation, operationText, refuse } from './history'
import { requireValue, wellFormed } from './validation'

/** Options of the register checkers. */
export interface RegisterOptions {
  /** The value of every key before its first write. Default: null. */
  readonly initial?: unknown
}

/** The operations on one key, each list by time of call. */
export interface RegisterPart {
  readonly key: string
  /** Successful reads. */
  readonly reads: readonly Operation[]
  /** Successful and unknown writes. */
  readonly writes: readonly Operation[]
  readonly failed: readonly Operation[]
}

/**
 * Keys are in the order of their first call. O(n log n).
 *
 * @throws InvariantError `argument` if the history is malformed or has an operation other than `read` and `write`.
 */
export function registerParts(history: History): readonly RegisterPart[] {
  const parts = new Map<string, { key: string; reads: Operation[]; writes: Operation[]; failed: Operation[] }>()
  for (const operation of wellFormed(history)) {
    const { key, name, outcome } = operation
    const part = getOrAdd(parts, key, () => ({ key, reads: [], writes: [], failed: [] }))
    if (name !== 'read' && name !== 'write')
      refuse(
        `Register history: operations must be read or write, got "${operationText(operation)}". ` +
          'Use checkLinearizable with a model for other operations.',
        operation,
      )
    requireValue(operation)
    if (name === 'write') (outcome === 'failed' ? part.failed : part.writes).push(operation)
    else if (outcome === 'ok') part.reads.push(operation)
  }
  return [...parts.values()]
}

/** Returns the `valueKey` of a read's output or a write's input. */
export function valueKeyOf(operation: Operation): unknown {
  return valueKey(isRead(operation) ? operation.output : operation.input)
}

/**
 * Returns a Map key that is equal for equal JSON. A leading quote keeps strings apart from serialized objects.
 *
 * @throws InvariantError `value` if an object or array is not JSON.
 */
export function valueKey(value: unknown): unknown {
  if (typeof value === 'string') return `"${value}`
  return isObject(value) ? JSON.stringify(checkValue(value)) : (value ?? null)
}
