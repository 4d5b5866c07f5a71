/**
 * A *dot* identifies one write by its replica and a counter, like an ID in Yjs. Each replica counts 1, 2, 3 without
 * gaps.
 *
 * In memory, the two fields are stored directly on the write. The text form `3@alice` is for JSON, errors and docs.
 */
import { invariant, show } from '../core/base/error'
import { type ReplicaId, replicaId } from './replica-id'

/** The unique id of one write: a replica id and a counter from 1 to 2^50 - 1. */
export interface Dot {
  readonly id: ReplicaId
  readonly counter: number
}

// The wire format adds three flag bits, and a JavaScript number holds 53 bits exactly.
/**
 * The largest counter of a dot, 2^50 - 1.
 *
 * @example
 * ```ts
 * import { counterMax } from 'meldkit/clocks'
 *
 * counterMax === 2 ** 50 - 1 // => true
 * ```
 */
export const counterMax = 0x3ffffffffffff

/**
 * Creates a dot, the unique id of one write.
 *
 * @throws InvariantError `argument` if the counter is not an integer from 1 to 2^50 - 1.
 * @throws InvariantError `replica-id` if the id is invalid.
 *
 * @example
 * ```ts
 * import { dot, dotText } from 'meldkit/clocks'
 *
 * dotText(dot('alice', 3)) // => '3@alice'
 * ```
 */
export function dot(id: string, counter: number): Dot {
  invariant(
    isCounter(counter),
    'argument',
    () =>
      `Dot counter must be an integer from 1 to 2^50 - 1, got ${show(counter)}. ` +
      'Counters start at 1; 0 means nothing seen.',
  )
  return { id: replicaId(id), counter }
}

export function isCounter(counter: number): boolean {
  return Number.isSafeInteger(counter) && counter >= 1 && counter <= counterMax
}

/** Formats a dot as `counter@replica`. */
export function dotText(of: Dot): string {
  return `${of.counter}@${of.id}`
}

/** Compares two dots for sorting: by replica id (UTF-16 code units), then by counter. Encodings use this order. */
export function compareDots(a: Dot, b: Dot): number {
  return a.id === b.id ? a.counter - b.counter : a.id < b.id ? -1 : 1
}
