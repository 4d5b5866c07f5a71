/**
 * The error class for incorrect use of the library, and helpers that build its messages.
 *
 * Expected outcomes, such as a missed quorum, are values (`outcome.ts`). Malformed bytes cause a `DecodeError`. Each
 * message states what was expected, what was received, and what to do.
 */

import { isError } from './realms'

/** The `code` of an {@link InvariantError}. Compare the code in programs, because messages may change. */
export type InvariantCode =
  | 'argument'
  | 'clock-exhausted'
  | 'closed'
  | 'counter-exhausted'
  | 'duration'
  | 'edit-outside-change'
  | 'editor-done'
  | 'forked-replica'
  | 'history'
  | 'law'
  | 'operation-id'
  | 'permission'
  | 'replica-id'
  | 'rule'
  | 'schema'
  | 'session'
  | 'simulation'
  | 'value'

/**
 * Thrown when a call has an invalid argument or is not allowed in the current state. The call has changed nothing.
 *
 * @example
 * ```ts
 * import { InvariantError, replicaId } from 'meldkit'
 *
 * try {
 *   replicaId('a@b')
 * } catch (error) {
 *   error instanceof InvariantError && error.code // => 'replica-id'
 * }
 * ```
 */
export class InvariantError extends Error {
  override readonly name: string = 'InvariantError'

  constructor(
    readonly code: InvariantCode,
    message: string,
    /** The invalid values or the validator's issues, for use in code. */
    readonly detail?: unknown,
  ) {
    super(message)
  }
}

/** Formats a value for a message: as JSON if possible, and cut at 80 characters. Never throws. */
export function show(value: unknown): string {
  try {
    const shown = typeof value === 'object' || typeof value === 'string' ? JSON.stringify(value) : String(value)
    return shown.length > 80 ? `${shown.slice(0, 77)}...` : shown
  } catch {
    return 'an unserializable object'
  }
}

/** Throws an `InvariantError` unless `fact` holds. State the positive fact; build the message only when it fails. */
export function invariant(fact: boolean, code: InvariantCode, message: () => string, detail?: unknown): asserts fact {
  if (!fact) throw new InvariantError(code, message(), detail)
}

/**
 * Marks a message for developers, and returns it. A production bundle replaces it with the details, or else its
 * interpolated values, and a link to that section of docs/errors.md (see scripts/build/short-messages.mjs). Do not use
 * it for text that users see or programs read, such as the reason of an outcome.
 */
export function explained(_section: string, message: string, ..._details: unknown[]): string {
  return message
}

/** The kind of a value: `a Map`, `a bigint`, `an Error`, `undefined`. */
export function kindOf(value: unknown): string {
  if (value === undefined || value === null) return String(value)
  // Not the value's own `constructor`, which may be a field like any other.
  const prototype = Object.getPrototypeOf(value) as { readonly constructor?: { readonly name?: unknown } } | null
  const name = typeof value === 'object' ? prototype?.constructor?.name : typeof value
  return typeof name === 'string' && name !== '' && name !== 'Object'
    ? `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`
    : 'an object with a custom prototype'
}

/** Like `show`, but names the kind of a value that JSON would misrepresent, such as a Map, a Date or a bigint. */
export function showKind(value: unknown): string {
  const kind = kindOf(value)
  return kind === 'a bigint' || (/^an? [A-Z]/.test(kind) && !Array.isArray(value)) ? kind : show(value)
}

/** Formats a path such as `a.b[0]`. A long path is cut in the middle. */
export function pathText(path: readonly (string | number)[]): string {
  const text = path
    .map((step, i) => {
      if (typeof step === 'number' || !/^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(step))
        return `[${JSON.stringify(step)}]`
      return i === 0 ? step : `.${step}`
    })
    .join('')
  return text.length > 200 ? `${text.slice(0, 100)}…${text.slice(-100)}` : text
}

/** Runs `write`, and prefixes an error about an invalid value with a label: `customers: Cannot save …`. */
export function named<Result>(label: () => string, write: () => Result): Result {
  try {
    return write()
  } catch (error) {
    const name = error instanceof InvariantError && error.code === 'value' ? label() : ''
    if (name === '') throw error
    // Rethrow the same error, so that its stack still points to the write.
    const { message, stack = '' } = error as InvariantError
    const whole = `${name}: ${message}`
    throw Object.assign(error as InvariantError, { message: whole, stack: stack.replace(message, () => whole) })
  }
}

/** Returns the message of anything that was thrown. A browser's `QuotaExceededError` may have only its name. */
export const messageOf = (error: unknown): string => (isError(error) && error.message) || String(error)
