/** Declares quorum fields: reads and writes each involve a set number of members. */

import { invariant, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { type Level, levelOf } from '../../quorum/systems/level'
import type { QuorumSystem } from '../../quorum/systems/quorums'
import { counts, majorities, majorityOf } from '../../quorum/systems/standard'
import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts, Unreachable } from '../facts'

/** The number of members that must take part in a read or write. */
export type QuorumSize = number | 'majority' | 'all'

export function isQuorumSize(size: unknown): size is QuorumSize {
  return size === 'majority' || size === 'all' || (Number.isSafeInteger(size) && (size as number) >= 1)
}

/** The timing of read repair: after the read returns (`background`), or before it (`awaited`). */
export type QuorumRepair = 'background' | 'awaited'

/** The declaration of a quorum field. */
export interface Quorum<T extends AnyCrdt> {
  readonly guarantee: 'quorum'
  readonly type: T
  readonly read: QuorumSize
  readonly write: QuorumSize
  readonly repair: QuorumRepair
  readonly otherwise: Unreachable
}

/** Options of `quorum`. */
export interface QuorumOptions {
  /** The number of members that must answer a read. Default: `'majority'`. */
  readonly read?: QuorumSize
  /** The number of members that must store a write. Default: `'majority'`. */
  readonly write?: QuorumSize
  /**
   * The timing of read repair. With `awaited`, a read waits until enough members have its result, so no later read is
   * older. That takes a second round trip if members differ. Default: `'background'`.
   */
  readonly repair?: QuorumRepair
  /** The behavior without a quorum: `fail` or `queue`, as for strong fields. Default: `'fail'`. */
  readonly otherwise?: Unreachable
}

/**
 * Declares a field whose reads return the last acknowledged write, or a newer one.
 *
 * A read takes one round trip to the members, and a write takes two.
 *
 * @throws InvariantError `argument` if a size is not a positive integer, `majority` or `all`.
 *
 * @example
 * ```ts
 * import { quorum, register } from 'meldkit'
 *
 * const schema = { banner: quorum(register(''), { read: 1, write: 'all' }) }
 * ```
 *
 * @see docs/guarantees/quorum.md
 */
export function quorum<T extends AnyCrdt>(type: T, options: QuorumOptions = {}): Quorum<T> {
  const { read = 'majority', write = 'majority', repair = 'background', otherwise = 'fail' } = options
  for (const [name, size] of Object.entries({ read, write })) {
    invariant(isQuorumSize(size), 'argument', () => {
      return `Quorum: ${name} must be a positive integer, "majority" or "all", got ${show(size)}.`
    })
  }
  return { guarantee: 'quorum', type, read, write, repair, otherwise }
}

/** The description for the documentation and the planner. */
export const quorumFacts = {
  read: 'asked',
  write: 'asked',
  accepts: 'every type',
  promise: 'A read returns the last acknowledged write, or a newer one.',
  mechanism: 'Reads from R of N members and writes to W of them.',
  partition: 'Works where enough members are reachable. Elsewhere the outcome is `failed` or `unknown`.',
  price: 'One or two round trips for each operation. Two writers may still overwrite each other.',
} as const satisfies GuaranteeFacts

// O(members).
/**
 * Computes the consistency level that a quorum field has with the given members.
 *
 * `stale` means that a read may miss an acknowledged write. A store rejects such sizes.
 *
 * @throws InvariantError `argument` if there are no members, more than 64, or duplicates.
 *
 * @example
 * ```ts
 * import { quorum, quorumLevel, register } from 'meldkit'
 *
 * const banner = quorum(register(''), { read: 1, write: 2 })
 * quorumLevel(banner, ['a', 'b']).level // => 'regular'
 * quorumLevel(banner, ['a', 'b', 'c']).missing // => 'Use read: 2 or write: 3.'
 * ```
 *
 * @see docs/guarantees/quorum.md#choose-the-sizes
 */
export function quorumLevel(field: Quorum<AnyCrdt>, members: readonly string[]): Level {
  const { type, repair } = field
  const read = sizeAmong(field.read, members)
  const write = sizeAmong(field.write, members)
  const count = members.length
  if (read > count || write > count) {
    const [name, size] = read > count ? ['read', read] : ['write', write]
    return {
      level: 'stale',
      because: `The quorum needs ${size} members, but the store has ${count}.`,
      missing: `Use ${name}: 'all'.`,
    }
  }
  const versioning = type.tag === 'register' ? 'query phase' : 'join'
  const level = levelOf({ system: counts(members, { read, write }), versioning, repair })
  if (level.level !== 'stale') return level
  return { ...level, missing: `Use read: ${count - write + 1} or write: ${count - read + 1}.` }
}

/** Memoized, because every read and write checks this, and members rarely change. */
const problemsOf = /* @__PURE__ */ memoByIdentity((field: Quorum<AnyCrdt>) =>
  memoByIdentity((members: readonly string[]) => {
    const { level, because, missing } = quorumLevel(field, members)
    return level === 'stale' ? `${because} ${missing}` : undefined
  }),
)

/** Returns why a field's sizes do not work with these members, with a fix. Returns undefined if they work. */
export function quorumProblem(field: Quorum<AnyCrdt>, members: readonly string[]): string | undefined {
  return problemsOf(field)(members)
}

/**
 * Returns the quorum system for these members. Invalid sizes block reads and writes, but a change of members must still
 * transfer the data, so it falls back to majorities.
 */
export function quorumsAmong(field: Quorum<AnyCrdt>, members: readonly string[]): QuorumSystem {
  if (quorumProblem(field, members) !== undefined) return majorities(members)
  return counts(members, { read: sizeAmong(field.read, members), write: sizeAmong(field.write, members) })
}

export function sizeAmong(size: QuorumSize, { length }: Pick<readonly string[], 'length'>): number {
  if (size === 'all') return length
  return size === 'majority' ? majorityOf(length) : size
}
