/** The input of every checker: the calls that processes made and their outcomes, from a simulator or a real system. */

import { jsonText } from '../../codec/byte-values'
import { InvariantError } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { compare, groupsOf } from './collections'

/** One operation of a process on an object, from call to return. */
export interface Operation {
  /**
   * The name of the caller. A process has one open operation at a time, and continues under a new name after an
   * `unknown` outcome.
   */
  readonly process: string
  /** The name of the object, such as a register or one key of a store. */
  readonly key: string
  /** The name of the operation in the model, such as `read`, `write` or `cas`. */
  readonly name: string
  /** The argument, as JSON or bytes. A write must have one; use null for an empty value. */
  readonly input?: unknown
  /** The result, as JSON or bytes. A successful read must have one; an explicit `undefined` counts as null. */
  readonly output?: unknown
  /**
   * `ok`: took effect between call and return. `failed`: had no effect and never will. `unknown`: may take effect at
   * any time after the call, even after the history ends.
   */
  readonly outcome: 'ok' | 'failed' | 'unknown'
  /**
   * The time of the call, on one clock for the whole history. Only the order matters, except in staleness and expiry
   * checks.
   */
  readonly call: number
  /** The time of the return, at or after `call`. Ignored if the outcome is `unknown`. */
  readonly return?: number
  /** For white-box checks: the version vector that a read observed, or that a writer had seen before its write. */
  readonly seen?: Readonly<Record<string, number>>
  /** For white-box checks: the id of a write, as replica and counter. */
  readonly dot?: readonly [replica: string, counter: number]
  /**
   * For white-box checks: the version of the written or read value. Versions of a key are ordered by counter, then by
   * writer.
   */
  readonly version?: readonly [counter: number, writer: string]
}

/** A list of recorded operations, in any order. */
export type History = readonly Operation[]

/**
 * Returns the time by which an operation has ended, or infinity if its outcome is unknown.
 *
 * @example
 * ```ts
 * import { endOf } from 'meldkit/check'
 *
 * endOf({ process: 'alice', key: 'x', name: 'write', outcome: 'unknown', call: 10 }) // => Infinity
 * ```
 */
export function endOf({ outcome, return: end }: Operation): number {
  return outcome === 'unknown' || end === undefined ? Infinity : end
}

/**
 * Formats an operation as one line, with control characters escaped.
 *
 * @example
 * ```ts
 * import { type Operation, operationText } from 'meldkit/check'
 *
 * const write: Operation = { process: 'alice', key: 'x', name: 'write', input: 3, outcome: 'ok', call: 10, return: 14 }
 * operationText(write) // => 'alice: write x 3 (10 to 14)'
 * ```
 */
export function operationText(operation: Operation): string {
  const [call, result] = operationParts(operation, jsonText)
  return escapeControls(`${operation.process}: ${call}${result} ${spanText(operation)}`)
}

/** Formats the call and the result of an operation, such as `read x` and ` → 3`. */
export function operationParts(
  { key, name, input, output, outcome }: Operation,
  format: (value: unknown) => string | undefined,
): readonly [call: string, result: string] {
  const call = `${name}${key === '' ? '' : ` ${key}`}${input === undefined ? '' : ` ${format(input)}`}`
  if (outcome !== 'ok') return [call, ` → ${outcome}`]
  return [call, output === undefined ? '' : ` → ${format(output)}`]
}

export function spanText(operation: Operation): string {
  const end = endOf(operation)
  return `(${operation.call} to ${end === Infinity ? 'open' : end})`
}

export const isOk = ({ outcome }: Operation): boolean => outcome === 'ok'
export const isRead = ({ name }: Operation): boolean => name === 'read'
export const isWrite = ({ name }: Operation): boolean => name === 'write'

/** Sorts by call time, then by end. O(n log n). */
export function byCall(history: History): History {
  return history.slice().sort((a, b) => a.call - b.call || compare(endOf(a), endOf(b)))
}

export const byProcess = (history: History): readonly History[] => groupsOf(history, operation => operation.process)
export const byKey = (history: History): readonly History[] => groupsOf(history, operation => operation.key)

/** Throws InvariantError `argument`. */
export function refuse(message: string, detail?: unknown): never {
  throw new InvariantError('argument', message, detail)
}
