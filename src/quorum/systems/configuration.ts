/**
 * Quorum systems with epochs (version numbers), and the rules for changing members.
 *
 * N counts the configured members, reachable or not. Quorums of consecutive systems need not overlap, so a change
 * passes through a joint epoch that needs quorums of both. Each request and answer names its epoch. The caller chooses
 * configurations, in one process or with CASPaxos, and distributes them.
 *
 * Source: Ongaro, Ousterhout, "In Search of an Understandable Consensus Algorithm" (USENIX ATC 2014), section 6, and
 * Lynch, Shvartsman, "RAMBO: A Reconfigurable Atomic Memory Service for Dynamic Networks" (DISC 2002), for registers.
 * We differ: there is no log, so a joint epoch ends only after a state transfer to the next system.
 */

import { invariant, show } from '../../core/base/error'
import { checkWhole } from './checks'
import { type MemberSet, type QuorumRule, type QuorumSystem, systemOf } from './quorums'
import { joint } from './standard'

/** A quorum system with its epoch, a version number that grows when the members change. */
export interface Configuration {
  /** A safe integer from 1. The configuration with the larger epoch wins. */
  readonly epoch: number
  readonly system: QuorumSystem
  /** In a joint epoch, the system that follows it. */
  readonly next?: QuorumSystem
}

/**
 * The result of checking a message's sender and epoch against a configuration.
 *
 * - `counts`: the sender is a member in the same epoch.
 * - `earlier epoch`: the sender must learn this configuration first.
 * - `later epoch`: the receiver must learn the sender's configuration and restart its phase.
 * - `no member`: the sender is not a member.
 */
export type Standing = 'counts' | 'earlier epoch' | 'later epoch' | 'no member'

/**
 * Creates the first configuration of a quorum system, or restores a stored one.
 *
 * @throws InvariantError `argument` if the epoch is not a safe integer from 1.
 *
 * @example
 * ```ts
 * import { configuration, majorities } from 'meldkit/quorum'
 *
 * configuration(majorities(['ann', 'bob', 'cy'])).epoch // => 1
 * ```
 */
export function configuration(system: QuorumSystem, epoch = 1): Configuration {
  return { epoch: checkWhole('Configuration: the epoch', epoch, 1, Number.MAX_SAFE_INTEGER), system }
}

// The transfer must read in the joint epoch: a replica in it no longer acknowledges writes of the previous epoch, so
// none is missed.
/**
 * Starts a change of members, and returns the joint epoch in which operations need a quorum of both systems.
 *
 * During that epoch, read every key from the current system and store it on a write quorum of the next. Then call
 * `settledConfiguration`.
 *
 * @throws InvariantError `argument` if the current epoch is already joint, or there are more than 64 members in total.
 *
 * @example
 * ```ts
 * import { configuration, jointConfiguration, majorities } from 'meldkit/quorum'
 *
 * const { epoch, system } = jointConfiguration(configuration(majorities(['a', 'b', 'c'])), majorities(['b', 'c', 'd']))
 * epoch // => 2
 * system.writes.suffices(new Set(['a', 'b'])) // => false
 * system.writes.suffices(new Set(['b', 'c'])) // => true
 * ```
 */
export function jointConfiguration(current: Configuration, next: QuorumSystem): Configuration {
  const { epoch, system } = current
  invariant(current.next === undefined, 'argument', () => {
    return `Configuration: epoch ${epoch} is already joint. Call settledConfiguration first.`
  })
  return { ...configuration(joint(system, next), epoch + 1), next }
}

/**
 * Returns true if a joint epoch can end, because a write quorum of the next system holds the data.
 *
 * @param transferred The members that durably hold all transferred data, including its sources.
 *
 * @example
 * ```ts
 * import { canSettle, configuration, jointConfiguration, majorities } from 'meldkit/quorum'
 *
 * const moving = jointConfiguration(configuration(majorities(['a', 'b', 'c'])), majorities(['c', 'd', 'e']))
 * canSettle(moving, new Set(['a', 'b', 'c'])) // => false
 * canSettle(moving, new Set(['c', 'd'])) // => true
 * ```
 */
export function canSettle({ next }: Configuration, transferred: MemberSet): boolean {
  return next?.writes.suffices(transferred) ?? false
}

/**
 * Ends a joint epoch, and returns the configuration of the next system alone.
 *
 * @throws InvariantError `argument` if the epoch is not joint, or too few members of the next system hold the data.
 *
 * @example
 * ```ts
 * import { configuration, jointConfiguration, majorities, settledConfiguration } from 'meldkit/quorum'
 *
 * const moving = jointConfiguration(configuration(majorities(['a', 'b', 'c'])), majorities(['c', 'd', 'e']))
 * settledConfiguration(moving, new Set(['c', 'e'])).epoch // => 3
 * settledConfiguration(moving, new Set(['a', 'b'])) // => throws InvariantError
 * ```
 */
export function settledConfiguration(current: Configuration, transferred: MemberSet): Configuration {
  const { epoch, next } = current
  invariant(next !== undefined && canSettle(current, transferred), 'argument', () => {
    if (next === undefined) return `Configuration: epoch ${epoch} is not joint. Call jointConfiguration first.`
    const members = show(next.members)
    return `Configuration: epoch ${epoch} cannot end, too few of ${members} hold the data. Transfer it first.`
  })
  return configuration(next, epoch + 1)
}

/**
 * Returns the joint epoch in which a replica that lost its data rejoins under a new name. The old name is removed when
 * the epoch ends.
 *
 * @param fresh A name that no member has ever had.
 * @throws InvariantError `argument` if `lost` is not a member, `fresh` already is one, or the current epoch is joint.
 *
 * @example
 * ```ts
 * import { configuration, majorities, replacedConfiguration } from 'meldkit/quorum'
 *
 * replacedConfiguration(configuration(majorities(['a', 'b', 'c'])), 'b', 'b2').next?.members // => ['a', 'b2', 'c']
 * ```
 */
export function replacedConfiguration(current: Configuration, lost: string, fresh: string): Configuration {
  const { members, reads, writes } = current.system
  invariant(members.includes(lost) && !members.includes(fresh), 'argument', () => {
    return (
      `Configuration: expected to replace one of ${show(members)} by another, ` +
      `got ${show(lost)} and ${show(fresh)}.`
    )
  })
  const renamed = (rule: QuorumRule): QuorumRule => {
    if (typeof rule !== 'string') return { ...rule, of: rule.of.map(renamed) }
    return rule === lost ? fresh : rule
  }
  return jointConfiguration(current, systemOf(renamed(reads.rule), renamed(writes.rule)))
}

/**
 * Checks the sender and epoch of a request or answer against a configuration. Count it only if the result is `counts`.
 *
 * @example
 * ```ts
 * import { configuration, majorities, standingOf } from 'meldkit/quorum'
 *
 * const current = configuration(majorities(['ann', 'bob', 'cy']), 4)
 * standingOf(current, 'bob', 4) // => 'counts'
 * standingOf(current, 'bob', 3) // => 'earlier epoch'
 * standingOf(current, 'dan', 4) // => 'no member'
 * ```
 */
export function standingOf({ epoch, system }: Configuration, from: string, theirs: number): Standing {
  if (theirs !== epoch) return theirs < epoch ? 'earlier epoch' : 'later epoch'
  return system.members.includes(from) ? 'counts' : 'no member'
}

/**
 * Returns the configuration with the larger epoch, or `ours` if the epochs are equal.
 *
 * @throws InvariantError `argument` if they have the same epoch but differ. Two processes have then assigned that
 * epoch, and neither may continue.
 *
 * @example
 * ```ts
 * import { configuration, majorities, newerConfiguration } from 'meldkit/quorum'
 *
 * const [one, two] = [configuration(majorities(['a']), 1), configuration(majorities(['a', 'b', 'c']), 2)]
 * newerConfiguration(one, two) === two // => true
 * ```
 */
export function newerConfiguration(ours: Configuration, theirs: Configuration): Configuration {
  if (ours.epoch !== theirs.epoch) return ours.epoch < theirs.epoch ? theirs : ours
  invariant(ruleText(ours) === ruleText(theirs), 'argument', () => {
    return (
      `Configuration: epoch ${ours.epoch} has two definitions: ${ruleText(ours)} and ${ruleText(theirs)}. ` +
      'Let one process assign all epochs.'
    )
  })
  return ours
}

function ruleText({ system, next }: Configuration): string {
  return JSON.stringify([system, next].map(of => [of?.reads.rule, of?.writes.rule]))
}
