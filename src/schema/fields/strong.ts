/**
 * Strong data: behaves like a single copy.
 */

import { invariant, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts, Unreachable } from '../facts'

/** The declaration of a strong field. Its reads and changes are linearizable. */
export interface Strong<T extends AnyCrdt> {
  readonly guarantee: 'strong'
  readonly type: T
  /** The group of fields that can change together. Undefined if the field has none. */
  readonly group: string | undefined
  readonly otherwise: Unreachable
}

/** Options of `strong`. */
export interface StrongOptions {
  /** A name shared by fields that must change atomically: 1 to 64 characters, without `/`. Default: no group. */
  readonly group?: string
  /**
   * The behavior without a majority. All fields of a group need the same one. Default: `'fail'`.
   *
   * - `fail`: an operation without a deadline fails as soon as connecting has failed. It waits 2.4 s if other members
   *   may still dial this one, or if the transport reports no failures.
   * - `queue`: operations wait in order while the store is open. A deadline or signal still ends the wait. The outcome
   *   is then `failed` if no member was asked to store anything, and otherwise `unknown`.
   */
  readonly otherwise?: Unreachable
}

/**
 * Declares a field that behaves like a single copy. A majority of the members agrees on each read and change.
 *
 * @throws InvariantError `argument` if the group name is invalid.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 *
 * const schema = { stock: strong(register(10)) }
 * ```
 *
 * @see docs/guarantees/strong.md
 */
export function strong<T extends AnyCrdt>(type: T, { group, otherwise = 'fail' }: StrongOptions = {}): Strong<T> {
  invariant(group === undefined || /^[^/]{1,64}$/.test(group), 'argument', () => {
    return `Strong: a group name must have 1 to 64 characters without "/", got ${show(group)}.`
  })
  return { guarantee: 'strong', type, group, otherwise }
}

/** The description for the documentation and the planner. */
export const strongFacts = {
  read: 'asked',
  write: 'asked',
  accepts: 'every type, as one value',
  promise: 'Behaves like a single copy: changes take effect one after another, and a read returns the latest.',
  mechanism: 'A majority of the members, or an engine, agrees on each change.',
  partition: 'Works where a majority is reachable. Elsewhere the outcome is `failed` or `unknown`.',
  price: 'Round trips for reads and writes, and no result without a majority.',
} as const satisfies GuaranteeFacts
