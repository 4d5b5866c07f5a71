/**
 * What the sizes of a quorum datum are worth among the members that there are: half of five is not half of three.
 *
 * Left out: asking anybody (`guarantees/quorum/coordinator.ts`).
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

/** Each read and write asks, and members seldom change. */
const problemsOf = /* @__PURE__ */ memoByIdentity((datum: Quorum<AnyCrdt>) =>
  memoByIdentity((members: readonly string[]) => {
    const { level, because, missing } = quorumLevel(datum, members)
    return level === 'stale' ? `${because} ${missing}` : undefined
  }),
)

/** Why a store cannot keep a quorum datum among these members, and what to do about it; undefined when it can. */
export function quorumProblem(datum: Quorum<AnyCrdt>, members: readonly string[]): string | undefined {
  return problemsOf(datum)(members)
}

/**
 * The quorums among these members. Where the sizes do not meet there, nothing is read or written but while members
 * change; then majorities keep what is there.
 */
export function quorumsAmong(datum: Quorum<AnyCrdt>, members: readonly string[]): QuorumSystem {
  if (quorumProblem(datum, members) !== undefined) return majorities(members)
  return counts(members, { read: sizeAmong(datum.read, members), write: sizeAmong(datum.write, members) })
}

/** How many of these members a size means. */
export function sizeAmong(size: QuorumSize, { length }: Pick<readonly string[], 'length'>): number {
  if (size === 'all') return length
  return size === 'majority' ? majorityOf(length) : size
}
