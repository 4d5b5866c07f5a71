/** The result of a checker. It is not a boolean, because an undecided search must not pass as a success. */

import { escapeControls } from '../../core/base/log-text'
import { unique } from './collections'
import { byCall, type History, isOk, type Operation } from './history'

/** The verdict for a history that satisfies the guarantee. */
export interface Satisfied {
  readonly kind: 'ok'
  /** The name of the guarantee, such as `linearizability`. */
  readonly guarantee: string
  /** The work done, in the checker's own steps. */
  readonly steps: number
  /** An order of the operations that explains every result, if the checker computes one. */
  readonly order?: readonly Operation[]
}

/** The verdict of a checker that reached its limit or had nothing to check. The guarantee may or may not hold. */
export interface Undecided {
  readonly kind: 'unknown'
  readonly guarantee: string
  readonly steps: number
  /** The reason why the checker stopped, with advice. */
  readonly reason: string
  /** True if there was nothing to check, as when no operation succeeded. */
  readonly isVacuous?: true
}

/** The verdict for a history that definitely violates the guarantee. */
export interface Violation {
  readonly kind: 'violation'
  readonly guarantee: string
  readonly steps: number
  /** The kind of violation, such as `stale read`. Each checker has a fixed set of names. */
  readonly anomaly: string
  /** The smallest set of operations found that violates the guarantee on its own, sorted by call time. */
  readonly operations: readonly Operation[]
  /** A readable explanation, with operations formatted by `operationText`. */
  readonly explanation: string
}

/** The result of a checker. Its `kind` is `ok`, `unknown` or `violation`. */
export type Verdict = Satisfied | Undecided | Violation

/**
 * Formats a verdict as one line, for a terminal or a test failure.
 *
 * @example
 * ```ts
 * import { checkRegister, verdictText } from 'meldkit/check'
 *
 * verdictText(checkRegister([])) // => 'linearizability: ok'
 * ```
 */
export function verdictText(verdict: Verdict): string {
  if (verdict.kind === 'ok') return `${verdict.guarantee}: ok`
  if (verdict.kind === 'unknown') return escapeControls(`${verdict.guarantee}: unknown. ${verdict.reason}`)
  return escapeControls(`${verdict.guarantee}: violated (${verdict.anomaly}). ${verdict.explanation}`)
}

/** The evidence for a violation. */
export type Anomaly = Pick<Violation, 'anomaly' | 'operations' | 'explanation'>

/** Sorts the operations, and drops duplicates. */
export function anomaly(name: string, operations: History, explanation: string): Anomaly {
  return { anomaly: name, operations: byCall(unique(operations)), explanation }
}

export function violation(guarantee: string, steps: number, found: Anomaly): Violation {
  return { kind: 'violation', guarantee, steps, ...found }
}

export function undecided(guarantee: string, steps: number, reason: string): Undecided {
  return { kind: 'unknown', guarantee, steps, reason }
}

/** Returns the verdict of a checker that had nothing to check. */
export function vacuous(guarantee: string, steps: number, cause: string): Undecided {
  return { ...undecided(guarantee, steps, `There is nothing to check: ${cause}.`), isVacuous: true }
}

/** Returns the `ok` verdict, or `unknown` if there are operations and none succeeded, which proves nothing. */
export function satisfied(history: History, guarantee: string, steps: number, order?: History): Verdict {
  if (history.length === 0 || history.some(isOk)) return { kind: 'ok', guarantee, steps, ...(order && { order }) }
  return vacuous(guarantee, steps, 'no operation succeeded')
}

export function verdictOf(
  history: History,
  guarantee: string,
  found: Anomaly | undefined,
  steps = history.length,
): Verdict {
  return found ? violation(guarantee, steps, found) : satisfied(history, guarantee, steps)
}
