/** The members of an epoch, their quorums, and the steps of a membership change. */

import { InvariantError, invariant } from '../../core/base/error'
import { type Configuration, configuration, jointConfiguration } from '../../quorum/systems/configuration'
import { majorities } from '../../quorum/systems/standard'

/** The members of an epoch. A larger epoch replaces a smaller one. */
export interface Members {
  /** 0 until the node knows any members. */
  readonly epoch: number
  readonly members: readonly string[]
  /** The future members during a joint epoch, when both lists vote (as in Raft). Otherwise undefined. */
  readonly next: readonly string[] | undefined
  /** Former members, oldest first. Their names cannot be reused. */
  readonly removed: readonly string[]
}

/** The key of the consensus register that holds the members. No strong field may have this name. */
export const membersKey = '/members'
/** The storage key of the members that this node knows. */
export const membersRecord = 'members'

/** Returns true for the records that other members rely on. */
export const isReliedOn = (key: string): boolean => /^(strong\/|quorum\/|members$|recovery\/report)/.test(key)

/** The only constructor of `Members`, so that all share a hidden class. */
export function membersOf(
  epoch: number,
  members: readonly string[],
  next: readonly string[] | undefined = undefined,
  removed: readonly string[] = [],
): Members {
  return { epoch, members, next, removed }
}

/** The value before any members are known. */
export const noMembers: Members = /* @__PURE__ */ membersOf(0, [])

/** Returns the members that vote. In a joint epoch, these are both the current and the next members. */
export function votersOf({ members, next }: Members): readonly string[] {
  return next === undefined ? members : [...members, ...next.filter(name => !members.includes(name))]
}

export function isAlone({ self, members }: { readonly self: string; readonly members: Members }): boolean {
  const voters = votersOf(members)
  return voters.length === 1 && voters[0] === self
}

/** The quorum system of an epoch. */
export function configurationOf({ epoch, members, next }: Members): Configuration {
  if (next === undefined) return configuration(majorities(members), epoch)
  return jointConfiguration(configuration(majorities(members), epoch - 1), majorities(next))
}

/** Returns true if the members form a valid quorum system. A list received from a peer may not. */
export function formQuorums(members: Members): boolean {
  return unlessInvalid(() => configurationOf(members)) !== undefined
}

/** Runs `make` on input from a peer, and returns undefined if it violates an invariant. */
export function unlessInvalid<Whole>(make: () => Whole): Whole | undefined {
  try {
    return make()
  } catch (error) {
    if (error instanceof InvariantError) return undefined
    throw error
  }
}

/** Returns the joint epoch that starts a change to the `next` members. Removed names cannot be reused. */
export function jointMembers({ epoch, members, removed }: Members, next: readonly string[]): Members {
  invariant(next.length > 0, 'argument', () => 'Members: at least one must stay. Add another member first.')
  const reused = next.find(name => removed.includes(name))
  invariant(
    reused === undefined,
    'argument',
    () => `Members: ${reused} was removed before. Open that store with a new replica name.`,
  )
  const joint = membersOf(epoch + 1, members, next, removed)
  // Throws if they form no quorum system. After agreement it would be too late.
  configurationOf(joint)
  return joint
}

/** Returns the epoch that follows a joint one, with only the next members. */
export function settledMembers({ epoch, members, next = members, removed }: Members): Members {
  const leaving = members.filter(name => !next.includes(name))
  return membersOf(epoch + 1, next, undefined, [...removed, ...leaving])
}
