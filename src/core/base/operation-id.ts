/**
 * Operation ids, which identify an attempt so that an unknown outcome can be resolved later.
 *
 * A retry reuses the id of the first attempt, so a store that remembers ids applies it at most once. The format is
 * `replica/number`, split at the last `/`. `base` does not know replica ids, so it checks only what this format needs.
 */
import type { Brand } from './brand'
import { invariant, show } from './error'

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
