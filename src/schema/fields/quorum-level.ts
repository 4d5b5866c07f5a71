/**
 * Resolves the read and write sizes of a quorum field against the current members, and checks that the quorums overlap.
 */
import { memoByIdentity } from '../../core/base/memo'
import { counts, majorities, majorityOf } from '../../quorum/systems/counts'
import { type Level, levelOf } from '../../quorum/systems/level'
import type { QuorumSystem } from '../../quorum/systems/quorums'
import type { AnyCrdt } from '../../types/contract'
import type { Quorum, QuorumSize } from './quorum'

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
  const [read, write, count] = [sizeAmong(field.read, members), sizeAmong(field.write, members), members.length]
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
