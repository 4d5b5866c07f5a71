/**
 * Eventual data: always available, and all replicas end up with the same value.
 */

import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** The declaration of an eventual field. */
export interface Eventual<T extends AnyCrdt> {
  readonly guarantee: 'eventual'
  readonly type: T
}

/**
 * Declares a field that you can always read and write, even offline. All replicas end up with the same value.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 *
 * const schema = { likes: eventual(pnCounter()) }
 * ```
 *
 * @see docs/guarantees/eventual.md
 */
export function eventual<T extends AnyCrdt>(type: T): Eventual<T> {
  return { guarantee: 'eventual', type }
}

/** The description for the documentation and the planner. */
export const eventualFacts = {
  read: 'value',
  write: 'receipt',
  accepts: 'every type',
  promise: 'Accepts every change immediately, even offline. All replicas end up with the same value.',
  mechanism: 'Merges changes on arrival. Anti-entropy repairs gaps.',
  partition: 'Works. Changes merge after reconnecting.',
  price: 'Reads may be out of date, and a reply may arrive before the message it answers.',
} as const satisfies GuaranteeFacts
