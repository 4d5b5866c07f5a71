/**
 * How far a change has come: on which disks it is, as far as this node has been told.
 *
 * Levels are data, and what is reached is a pure function of what members say that they have saved. Left out: waiting for a
 * level, which is the shell's.
 */
import { invariant, show } from '../core/base/error'
import type { Dot } from '../core/clock/dot'
import { counterOf, type VersionVector } from '../core/clock/version-vector'

/**
 * How safe a change is.
 *
 * - `saved`: on the disk of the node that made it.
 * - a number: on the disks of so many members.
 * - `majority`, `all`: on the disks of more than half of the members, of all of them.
 * - `engine`: in the stream of an engine, which has said that it will not be lost.
 */
export type ReceiptLevel = 'saved' | 'majority' | 'all' | 'engine' | number

/** What is known about who has saved what. */
export interface SavedKnowledge {
  /** What the node itself has on its disk. */
  readonly own: VersionVector
  /** The members of the current epoch; the node itself may be one. */
  readonly members: readonly string[]
  /** What a member has said in the current epoch that it has on its disk. */
  readonly savedBy: (member: string) => VersionVector | undefined
}

/** Who has a change on disk, as far as is known. */
export interface ReceiptState {
  readonly isSaved: boolean
  /** The members that have it. */
  readonly by: readonly string[]
  readonly membersCount: number
  /** Whether it is in the stream of an engine; absent where there is none. */
  readonly isInEngine?: boolean
}

/**
 * Who is known to have a change on disk.
 *
 * O(members × log writers). What is known only grows within an epoch; a new epoch counts anew.
 *
 * @param dot the last dot of the change.
 *
 * @example
 * ```ts
 * import { isReached, receiptOf, replicaId } from 'meldkit'
 * import { versionVector } from 'meldkit/clocks'
 *
 * const saved = new Map([['ann', versionVector({ 'ann#2': 3 })], ['bob', versionVector({})]])
 * const known = { own: versionVector({ 'ann#2': 3 }), members: ['ann', 'bob'], savedBy: member => saved.get(member) }
 * const receipt = receiptOf({ id: replicaId('ann', 2), counter: 3 }, known)
 * receipt.by // => ['ann']
 * isReached(receipt, 'saved') // => true
 * isReached(receipt, 'majority') // => false
 * ```
 */
export function receiptOf({ id, counter }: Dot, { own, members, savedBy }: SavedKnowledge): ReceiptState {
  const has = (vector: VersionVector | undefined) => vector !== undefined && counterOf(vector, id) >= counter
  return { isSaved: has(own), by: members.filter(member => has(savedBy(member))), membersCount: members.length }
}

/**
 * Whether a change is as safe as a level says.
 *
 * @throws InvariantError `argument` when the level is a number but no safe integer of at least 1.
 *
 * @example
 * ```ts
 * import { isReached } from 'meldkit'
 *
 * isReached({ isSaved: true, by: ['ann', 'bob'], membersCount: 3 }, 'majority') // => true
 * isReached({ isSaved: true, by: ['ann', 'bob'], membersCount: 3 }, 'all') // => false
 * ```
 */
export function isReached({ isSaved, by, membersCount, isInEngine }: ReceiptState, level: ReceiptLevel): boolean {
  if (level === 'saved') return isSaved
  if (level === 'engine') return isInEngine === true
  // Without members nobody can say that all have it.
  if (level === 'all') return membersCount > 0 && by.length === membersCount
  if (level === 'majority') return by.length * 2 > membersCount
  invariant(Number.isSafeInteger(level) && level >= 1, 'argument', () => {
    return `Receipt: a level is saved, majority, all, engine, or a number of members from 1, got ${show(level)}.`
  })
  return by.length >= level
}
