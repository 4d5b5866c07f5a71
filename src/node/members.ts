/**
 * Who the members are, as plain data: what a register of its own keeps, and what every message of strong data is fenced by.
 *
 * Left out: how they change (`guarantees/membership/part.ts`).
 */
import { InvariantError, invariant } from '../core/base/error'
import { type Configuration, configuration, jointConfiguration } from '../quorum/configuration'
import { majorities } from '../quorum/counts'

/** The members of an epoch. A larger epoch replaces a smaller one. */
export interface Members {
  /** 0 for a node that knows nobody yet. */
  readonly epoch: number
  readonly members: readonly string[]
  /** The members to be, while the epoch is joint; undefined in a settled one. */
  readonly next: readonly string[] | undefined
  /** Those that were members and are not any more, oldest first: their names are not given again. */
  readonly removed: readonly string[]
}

/** The register that decides on the members; no strong datum may have its name. */
export const membersKey = '/members'
/** The record of the members as they are known here. */
export const membersRecord = 'members'

/** Returns true for the records that other members rely on. */
export const isReliedOn = (key: string): boolean => /^(strong\/|quorum\/|members$|recovery\/report)/.test(key)

/** Makes all of them, so that they share a hidden class. */
export function membersOf(
  epoch: number,
  members: readonly string[],
  next: readonly string[] | undefined = undefined,
  removed: readonly string[] = [],
): Members {
  return { epoch, members, next, removed }
}

/** The members as long as none are known. */
export const nobody: Members = /* @__PURE__ */ membersOf(0, [])

/** All who have a vote now: of a joint epoch, the members of both sides. */
export function votersOf({ members, next }: Members): readonly string[] {
  return next === undefined ? members : [...members, ...next.filter(name => !members.includes(name))]
}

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

export function isAlone({ self, members }: { readonly self: string; readonly members: Members }): boolean {
  const voters = votersOf(members)
  return voters.length === 1 && voters[0] === self
}
