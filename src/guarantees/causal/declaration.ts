/**
 * Causal data: eventual data whose changes arrive in causal order.
 */

import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** As eventual, and nobody sees an effect before its causes. */
export interface Causal<T extends AnyCrdt> {
  readonly guarantee: 'causal'
  readonly type: T
}

/**
 * Declares a datum like an eventual one, of which nobody sees an effect before its causes.
 *
 * Under concurrency: by the rule of the type. Causes are looked for among all causal data of a store: a replica that shows a
 * change shows all that its author had seen.
 *
 * @example
 * ```ts
 * import { addWinsSet, causal } from 'meldkit'
 *
 * causal(addWinsSet<string>()).guarantee // => 'causal'
 * ```
 */
export function causal<T extends AnyCrdt>(type: T): Causal<T> {
  return { guarantee: 'causal', type }
}

/** What the documentation and the planner say about this guarantee. */
export const causalFacts = {
  read: 'value',
  write: 'receipt',
  accepts: 'every type',
  promise: 'Like `eventual`, but a change never appears before the changes it depends on.',
  mechanism: 'Merges changes in causal order.',
  partition: 'Works. Changes merge after reconnecting.',
  price: 'Reads may be out of date, and a change may wait for an earlier one.',
} as const satisfies GuaranteeFacts
