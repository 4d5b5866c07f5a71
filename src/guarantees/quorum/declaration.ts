/**
 * Quorum data: each read and write says how many members take part.
 */

import { invariant, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts, Unreachable } from '../facts'

/** How many members take part. */
export type QuorumSize = number | 'majority' | 'all'

export function isQuorumSize(size: unknown): size is QuorumSize {
  return size === 'majority' || size === 'all' || (Number.isSafeInteger(size) && (size as number) >= 1)
}

/** When a read tells members what they lack: after its answer, or before it, so that no later read is older. */
export type QuorumRepair = 'background' | 'awaited'

/** Regular data: a read meets the last acknowledged write. */
export interface Quorum<T extends AnyCrdt> {
  readonly guarantee: 'quorum'
  readonly type: T
  readonly read: QuorumSize
  readonly write: QuorumSize
  readonly repair: QuorumRepair
  readonly otherwise: Unreachable
}

/** How many members take part in reads and writes. */
export interface QuorumOptions {
  /** `majority` if left out. */
  readonly read?: QuorumSize
  /** `majority` if left out. */
  readonly write?: QuorumSize
  /**
   * What a read does about members that lack what it found. `background` if left out: it tells them and answers at once. `awaited`: it
   * answers when enough members have it, a second round trip where they differ, and then no read is older than one before it.
   */
  readonly repair?: QuorumRepair
  /** What an operation does that finds too few members. `fail` if left out. */
  readonly otherwise?: Unreachable
}

/**
 * Declares a datum that is read from some members and written to some, of which at least one is the same.
 *
 * Under concurrency: a register keeps the later write; other types join what was written. A read may miss a write that was not yet
 * acknowledged, and see it the next time.
 *
 * Whether the two sizes meet depends on how many members there are: `quorumLevel` says what they are worth. Cost: a read takes a round trip
 * to the members, a write two.
 *
 * @throws InvariantError `argument` when a size is neither a whole number of at least 1 nor `majority` nor `all`.
 *
 * @example
 * ```ts
 * import { quorum, register } from 'meldkit'
 *
 * const motd = quorum(register(''), { read: 1, write: 'all' })
 * ;[motd.read, motd.write] // => [1, 'all']
 * ```
 */
export function quorum<T extends AnyCrdt>(type: T, options: QuorumOptions = {}): Quorum<T> {
  const { read = 'majority', write = 'majority', repair = 'background', otherwise = 'fail' } = options
  for (const [name, size] of Object.entries({ read, write })) {
    invariant(isQuorumSize(size), 'argument', () => {
      return `Quorum: expected ${name} to be a number of members from 1, "majority" or "all", got ${show(size)}.`
    })
  }
  return { guarantee: 'quorum', type, read, write, repair, otherwise }
}

/** What the documentation and the planner say about this guarantee. */
export const quorumFacts = {
  read: 'asked',
  write: 'asked',
  accepts: 'every type',
  promise: 'A read returns the last acknowledged write, or a newer one.',
  mechanism: 'Reads from R of N members and writes to W, in one epoch.',
  partition: 'Works where enough members are reachable. Elsewhere the outcome is `failed` or `unknown`.',
  price: 'One or two round trips for each operation. Two writers may still overwrite each other.',
} as const satisfies GuaranteeFacts
