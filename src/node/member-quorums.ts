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

/** Whether members make a quorum system; those that a peer has made up may not. */
export function areAble(members: Members): boolean {
  return made(() => configurationOf(members)) !== undefined
}

/** What is made of members that come from a peer; undefined when a rule forbids it. */
export function made<Whole>(make: () => Whole): Whole | undefined {
  try {
    return make()
  } catch (error) {
    if (error instanceof InvariantError) return undefined
    throw error
  }
}

/** The joint epoch towards other members. Names that were removed once do not come back. */
export function jointMembers({ epoch, members, removed }: Members, next: readonly string[]): Members {
  invariant(next.length > 0, 'argument', () => 'Members: at least one must stay. Add another member first.')
  const back = next.find(name => removed.includes(name))
  invariant(
    back === undefined,
    'argument',
    () => `Members: ${back} was removed before. Open that store with a new replica name.`,
  )
  const joint = membersOf(epoch + 1, members, next, removed)
  // What is decided cannot be taken back, so it must make a quorum system: this throws where it does not.
  configurationOf(joint)
  return joint
}

/** The epoch after a joint one. */
export function settledMembers({ epoch, members, next = members, removed }: Members): Members {
  const gone = members.filter(name => !next.includes(name))
  return membersOf(epoch + 1, next, undefined, [...removed, ...gone])
}
