/**
 * Adopts later epochs, resumes unfinished changes of members, and rejects removed members. A store loads this code when
 * the members change.
 */

import type { ChangeFilter } from '../../protocol/base/change-filter'
import { formQuorums, type Members, membersRecord, votersOf } from '../../protocol/base/members'
import { note, partFor, persistVote } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import { peersOf } from '../../protocol/state/partial-state'
import { encodeMembers } from '../../protocol/wire/members-codec'
import type { MembersMessage, NodeMessage } from '../../protocol/wire/node-message'
import { changeBy } from './operations'
import { askFor, type Epochs, sendMembers } from './part'

export const epochs: Epochs = { receiveLater, look, interceptRemoved }

/** Adopts a later member list. It is saved before any answer of its epoch is sent. */
export function adopt(context: StepContext, members: Members, from: string = context.self): boolean {
  if (members.epoch <= context.members.epoch) return false
  context.members = members
  context.isRemoved = members.removed.includes(context.self)
  persistVote(context, membersRecord, encodeMembers(members))
  note(context, members.next === undefined ? 'settled epoch' : 'joint epoch')
  if (context.isRemoved) note(context, 'removed')
  for (const part of context.parts) part.epochChanged?.(context)
  for (const part of context.parts) part.epochEntered?.(context)
  context.membersFrom = from
  return true
}

/** Handles a later member list from a peer. It adopts the list, or asks the current members to confirm it. */
function receiveLater(
  context: StepContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  later: Members,
): void {
  if (!formQuorums(later)) return
  if (isTrusted(context, changeFilter, from)) adopt(context, later, from)
  else {
    note(context, 'members not believed')
    for (const name of votersOf(context.members)) if (name !== context.self) askFor(context, name)
  }
}

/**
 * Returns true if a peer is trusted to report a later member list.
 *
 * With a change filter, it must be a member, one of the members passed to `open`, or allowed to change the members. The
 * last two can update a member whose whole list is outdated. A client trusts any peer while no member is connected.
 */
function isTrusted(
  { self, members, eventual, voting }: StepContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
): boolean {
  const voters = votersOf(members)
  const isGiven = voting.given.includes(from) && !members.removed.includes(from)
  if (changeFilter === undefined || voters.includes(from) || isGiven) return true
  if (changeFilter(changeBy(from, 'members', [])) === undefined) return true
  return !voters.includes(self) && !voters.some(name => eventual.sync.peers.has(name))
}

/** Polls a random peer for later epochs, and resumes an unfinished change of members. */
function look(context: StepContext): void {
  const voters = votersOf(context.members)
  const others = [...peersOf(context, 'eventual').keys(), ...voters].filter(name => name !== context.self)
  const peer = others[context.moment.random % Math.max(1, others.length)]
  if (peer !== undefined) askFor(context, peer)
  // The member that began the change may have crashed.
  if (context.members.next !== undefined && voters.includes(context.self))
    partFor(context, 'strong')?.timer?.(context, ['strong', 'move'])
}

/**
 * Intercepts a removed member's message, and returns true if it is dropped. The sender receives the current member
 * list, unless it sent a list itself: two removed members would answer each other forever.
 */
function interceptRemoved(context: StepContext, from: string, message: NodeMessage): boolean {
  const received = message as MembersMessage
  if (received.to === 'members' && 'members' in received) return received.members.epoch <= context.members.epoch
  note(context, 'removed member refused')
  if (!context.isRemoved) sendMembers(context, from)
  return true
}
