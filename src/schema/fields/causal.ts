/**
 * Causal data: eventual data whose changes arrive in causal order.
 */

import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** The declaration of a causal field. */
export interface Causal<T extends AnyCrdt> {
  readonly guarantee: 'causal'
  readonly type: T
}

/**
 * Declares a field like `eventual`, except that a change never appears before the changes it depends on.
 *
 * The order holds across all causal fields of a store.
 *
 * @example
 * ```ts
 * import { causal, list } from 'meldkit'
 *
 * const schema = { comments: causal(list<string>()) }
 * ```
 *
 * @see docs/guarantees/causal.md
 */
export function causal<T extends AnyCrdt>(type: T): Causal<T> {
  return { guarantee: 'causal', type }
}

/** The description for the documentation and the planner. */
export const causalFacts = {
  read: 'value',
  write: 'receipt',
  accepts: 'every type',
  promise: 'Like `eventual`, but a change never appears before the changes it depends on.',
  mechanism: 'Merges changes in causal order.',
  partition: 'Works. Changes merge after reconnecting.',
  price: 'Reads may be out of date, and a change may wait for an earlier one.',
} as const satisfies GuaranteeFacts
