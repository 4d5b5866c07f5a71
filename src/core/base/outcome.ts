/**
 * The id and the three outcomes of an operation that involves other replicas.
 *
 * Over a network, an operation that did not succeed has either certainly failed or may still take effect. Code that
 * confuses the two charges a card twice. So `unknown` is a separate value, with the operation id for a retry. There is
 * no `unwrap` that throws, because it would merge the two cases again.
 */

import type { Brand } from './brand'
import { invariant, show } from './error'

// Operation ids, which identify an attempt so that an unknown outcome can be resolved later.
//
// A retry reuses the id of the first attempt, so a store that remembers ids applies it at most once. The format is
// `replica/number`, split at the last `/`. `base` does not know replica ids, so it checks only what this format needs.

/** The id of an operation, such as `alice/3`. Retry with the same id to apply the operation at most once. */
export type OperationId = Brand<string, 'OperationId'>

/** The longest accepted text form, in UTF-16 code units: a replica id of 128, the slash and 16 digits. */
export const operationIdLengthMax = 145

const textForm = /^(.+)\/([1-9][0-9]{0,15})$/s
const loneSurrogate = /\p{Surrogate}/u

/**
 * Creates an operation id from a replica id and a sequence number.
 *
 * @param replica A well-formed string of 1 to 128 UTF-16 code units.
 * @param number A safe integer of at least 1. A replica must never reuse one.
 * @throws InvariantError `operation-id` when an argument is invalid.
 *
 * @example
 * ```ts
 * import { operationId } from 'meldkit'
 *
 * operationId('alice', 3) // => 'alice/3'
 * ```
 */
export function operationId(replica: string, number: number): OperationId {
  const named = typeof replica === 'string' && replica !== '' && replica.length <= 128 && !loneSurrogate.test(replica)
  invariant(named, 'operation-id', () => {
    return `Operation id: the replica must be a well-formed string of 1 to 128 UTF-16 code units, got ${show(replica)}.`
  })
  invariant(Number.isSafeInteger(number) && number >= 1, 'operation-id', () => {
    return `Operation id: the number must be a safe integer of at least 1, got ${show(number)}. Numbers start at 1.`
  })
  return `${replica}/${number}` as OperationId
}

/**
 * Validates a string from storage or user input, and returns it as an operation id.
 *
 * @throws InvariantError `operation-id` when the string is not in the exact format of `operationId`.
 *
 * @example
 * ```ts
 * import { operationId, parseOperationId } from 'meldkit'
 *
 * parseOperationId('alice/3') === operationId('alice', 3) // => true
 * ```
 */
export function parseOperationId(text: string): OperationId {
  const parts = typeof text === 'string' && text.length <= operationIdLengthMax ? textForm.exec(text) : null
  invariant(parts !== null, 'operation-id', () => {
    return `Operation id: expected "replica/number" with a number of at least 1, such as "alice/3", got ${show(text)}.`
  })
  return operationId(parts[1]!, Number(parts[2]))
}

/**
 * Splits an operation id into its replica and number.
 *
 * @example
 * ```ts
 * import { operationIdParts, parseOperationId } from 'meldkit'
 *
 * operationIdParts(parseOperationId('alice/3')) // => { replica: 'alice', number: 3 }
 * ```
 */
export function operationIdParts(id: OperationId): { readonly replica: string; readonly number: number } {
  const slash = id.lastIndexOf('/')
  return { replica: id.slice(0, slash), number: Number(id.slice(slash + 1)) }
}

/** The replies that an operation received, if it counted them. A field may be absent, but is never undefined. */
export interface Answers {
  /** The number of replies required. */
  readonly needed?: number
  /** The number of replies received. */
  readonly got?: number
  /** The replicas that accepted. */
  readonly by?: readonly string[]
  /** The replicas that declined. */
  readonly refused?: readonly string[]
}

/** The outcome of an operation that succeeded. */
export interface Ok<Value> extends Answers {
  readonly kind: 'ok'
  readonly value: Value
}

/** The outcome of an operation that had no effect and never will. It is safe to try again. */
export interface Failed extends Answers {
  readonly kind: 'failed'
  readonly reason: string
}

/** The outcome of an operation that may have taken effect, or still may. Retry with the same `operation` id. */
export interface Unknown extends Answers {
  readonly kind: 'unknown'
  readonly operation: OperationId
  readonly reason: string
}

/** The result of an operation that involves other replicas. Check `kind`: `ok`, `failed` or `unknown`. */
export type Outcome<Value> = Ok<Value> | Failed | Unknown

/**
 * Creates an `ok` outcome.
 *
 * @example
 * ```ts
 * import { ok } from 'meldkit'
 *
 * ok(9, { needed: 2, got: 3 }) // => { kind: 'ok', value: 9, needed: 2, got: 3 }
 * ```
 */
export function ok<Value>(value: Value, answers?: Answers): Ok<Value> {
  return { ...answers, kind: 'ok', value }
}

/**
 * Creates a `failed` outcome, for an operation that had no effect and never will.
 *
 * @param reason A readable sentence with the cause and what to do.
 *
 * @example
 * ```ts
 * import { failed } from 'meldkit'
 *
 * failed('No quorum.', { needed: 2, got: 1 }).kind // => 'failed'
 * ```
 */
export function failed(reason: string, answers?: Answers): Failed {
  return { ...answers, kind: 'failed', reason }
}

/**
 * Creates an `unknown` outcome, for an operation that may have taken effect or still may.
 *
 * @param operation The id to retry with.
 * @param reason A readable sentence with the cause.
 *
 * @example
 * ```ts
 * import { operationId, unknown } from 'meldkit'
 *
 * unknown(operationId('alice', 3), 'No answer within 2 s.').operation // => 'alice/3'
 * ```
 */
export function unknown(operation: OperationId, reason: string, answers?: Answers): Unknown {
  return { ...answers, kind: 'unknown', operation, reason }
}

/**
 * Transforms the value of an `ok` outcome. Returns `failed` and `unknown` outcomes unchanged.
 *
 * @example
 * ```ts
 * import { failed, mapOutcome, ok } from 'meldkit'
 *
 * mapOutcome(ok(9), stock => stock > 0) // => { kind: 'ok', value: true }
 * mapOutcome(failed('No quorum.'), () => true) // => { kind: 'failed', reason: 'No quorum.' }
 * ```
 */
export function mapOutcome<Value, Next>(outcome: Outcome<Value>, change: (value: Value) => Next): Outcome<Next> {
  return outcome.kind === 'ok' ? { ...outcome, value: change(outcome.value) } : outcome
}
