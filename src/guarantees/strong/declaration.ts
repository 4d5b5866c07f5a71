/**
 * Strong data: behaves like a single copy.
 */

import { invariant, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts, Unreachable } from '../facts'

/** Linearizable: reads and writes are agreed on by a majority of the members, and fail without one. */
export interface Strong<T extends AnyCrdt> {
  readonly guarantee: 'strong'
  readonly type: T
  /** Data of one group are agreed on together; undefined for a datum of its own. */
  readonly group: string | undefined
  readonly otherwise: Unreachable
}

/** How a strong datum is kept. */
export interface StrongOptions {
  /** Data of one group share a register, so that one change may concern several of them. */
  readonly group?: string
  /** What a read or change does that finds no majority. `fail` if left out. */
  readonly otherwise?: Unreachable
}

/**
 * Declares a datum that behaves as if there were one copy of it.
 *
 * Under concurrency: changes take effect one after another, each between its call and its answer; a majority of the members agrees
 * on each. Without a majority there is no answer but `failed` or `unknown`. A `register` holds a plain value; of every other
 * type the whole state is agreed on, with each change.
 *
 * Data of one `group` share a register; its name has 1 to 64 characters, without `/`.
 * @throws InvariantError `argument` when the group's name is not of that form.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 *
 * strong(register(10), { group: 'stock' }).group // => 'stock'
 * ```
 */
export function strong<T extends AnyCrdt>(type: T, { group, otherwise = 'fail' }: StrongOptions = {}): Strong<T> {
  invariant(group === undefined || /^[^/]{1,64}$/.test(group), 'argument', () => {
    return `Strong: a group has a name of 1 to 64 characters without "/", got ${show(group)}.`
  })
  return { guarantee: 'strong', type, group, otherwise }
}

/** What the documentation and the planner say about this guarantee. */
export const strongFacts = {
  read: 'asked',
  write: 'asked',
  accepts: 'register; every other type as a whole',
  promise: 'Behaves like a single copy: changes take effect one after another, and a read returns the latest.',
  mechanism: 'A majority of the members, or an engine, agrees on each change.',
  partition: 'Works where a majority is reachable. Elsewhere the outcome is `failed` or `unknown`.',
  price: 'Round trips for reads and writes, and no result without a majority.',
} as const satisfies GuaranteeFacts
