/**
 * The quorums of a set of members, and the steps of a membership change.
 */

import { InvariantError, invariant } from '../core/base/error'
import { type Configuration, configuration, jointConfiguration } from '../quorum/systems/configuration'
import { majorities } from '../quorum/systems/counts'
import { type Members, membersOf } from './members'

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
