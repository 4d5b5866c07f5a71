/** Computes the durability of a change from what members report as saved. The store does the waiting. */

import type { Dot } from '../../clocks/dot'
import { counterOf, type VersionVector } from '../../clocks/version-vector'
import { invariant, show } from '../../core/base/error'

/**
 * The durability of a change.
 *
 * - `saved`: on the disk of the store that made it.
 * - a number: on the disks of that many members.
 * - `majority`, `all`: on the disks of more than half of the members, or of all members.
 * - `engine`: in the stream of an engine, which has confirmed that it is durable.
 */
export type ReceiptLevel = 'saved' | 'majority' | 'all' | 'engine' | number

/** A node's knowledge of which changes are saved where. */
export interface SavedKnowledge {
  /** The changes on this node's own disk. */
  readonly own: VersionVector
  /** The members of the current epoch, which may include this node. */
  readonly members: readonly string[]
  /** Returns the changes that a member has reported as saved in the current epoch. */
  readonly savedBy: (member: string) => VersionVector | undefined
}

/** The replicas that are known to have saved a change. */
export interface ReceiptState {
  readonly isSaved: boolean
  /** The members that have saved it. */
  readonly by: readonly string[]
  readonly membersCount: number
  /** True if the change is in an engine's stream. Absent without an engine. */
  readonly isInEngine?: boolean
}

// O(members × log writers). The knowledge only grows within an epoch, and each epoch starts from zero.
/**
 * Returns the replicas that are known to have saved a change.
 *
 * @param dot The last dot of the change.
 *
 * @example
 * ```ts
 * import { receiptOf, replicaId } from 'meldkit'
 * import { versionVector } from 'meldkit/clocks'
 *
 * const own = versionVector({ 'ann#2': 3 })
 * const known = { own, members: ['ann', 'bob'], savedBy: (member: string) => (member === 'ann' ? own : undefined) }
 * receiptOf({ id: replicaId('ann', 2), counter: 3 }, known).by // => ['ann']
 * ```
 */
export function receiptOf({ id, counter }: Dot, { own, members, savedBy }: SavedKnowledge): ReceiptState {
  const has = (vector: VersionVector | undefined) => vector !== undefined && counterOf(vector, id) >= counter
  return { isSaved: has(own), by: members.filter(member => has(savedBy(member))), membersCount: members.length }
}

/**
 * Returns true if a change has reached a durability level.
 *
 * @throws InvariantError `argument` if the level is a number but not a positive integer.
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
  // Without members, `all` is never reached.
  if (level === 'all') return membersCount > 0 && by.length === membersCount
  if (level === 'majority') return by.length * 2 > membersCount
  invariant(Number.isSafeInteger(level) && level >= 1, 'argument', () => {
    return `Receipt: the level must be "saved", "majority", "all", "engine" or a positive integer, got ${show(level)}.`
  })
  return by.length >= level
}
