/**
 * The error class for incorrect use of the library, and helpers that build its messages.
 *
 * Expected outcomes, such as a missed quorum, are values (`outcome.ts`). Malformed bytes cause a `DecodeError`. Each
 * message states what was expected, what was received, and what to do.
 */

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

/**
 * The text of a value for a message: JSON where it can be, cut at 80 characters, never a throw.
 */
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
 * Returns `message`. A production bundle has the details in its place, or else the values in the message, and a link to
 * the section of docs/errors.md (see scripts/short-messages.mjs). Not for texts that users see or programs read, such
 * as the reason of an outcome.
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

/**
 * The text of a value as `show` has it, but for what JSON shows nothing or something else of: a Map, a Date, a bigint.
 */
export function showKind(value: unknown): string {
  const kind = kindOf(value)
  return kind === 'a bigint' || (/^an? [A-Z]/.test(kind) && !Array.isArray(value)) ? kind : show(value)
}

/** The text of a path; a long one is cut in the middle. */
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

/** Runs `write`. What it says of a refused value begins with the place: `customers: Cannot save …`. */
export function named<Result>(place: () => string, write: () => Result): Result {
  try {
    return write()
  } catch (error) {
    const name = error instanceof InvariantError && error.code === 'value' ? place() : ''
    if (name === '') throw error
    // The same error, so that its stack still leads to the line that wrote.
    const { message, stack = '' } = error as InvariantError
    const whole = `${name}: ${message}`
    throw Object.assign(error as InvariantError, { message: whole, stack: stack.replace(message, () => whole) })
  }
}
