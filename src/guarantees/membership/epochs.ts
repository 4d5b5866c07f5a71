/**
 * Learns later epochs from peers, looks after joint ones, and refuses removed members. A store loads it when the
 * members change.
 */

import type { ChangeFilter } from '../../node/change-filter'
import { note, partFor, persistVote, send } from '../../node/effects'
import { areAble } from '../../node/member-quorums'
import { type Members, membersRecord, votersOf } from '../../node/members'
import type { MembersMessage, NodeMessage } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import { peersOf } from '../../node/replicated/partial-state'
import { encodeMembers } from '../../node/wire/members-codec'
import { askFor, type Epochs } from './part'

export const epochs: Epochs = { receiveLater, look, refusesRemoved }

/** Takes over later members: persisted before anything is answered in their epoch. */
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

/** Adopts the members of a later epoch, or checks them with the current members. */
function receiveLater(
  context: StepContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  later: Members,
): void {
  if (!areAble(later)) return
  if (isBelieved(context, changeFilter, from)) adopt(context, later, from)
  else {
    note(context, 'members not believed')
    for (const name of votersOf(context.members)) if (name !== context.self) askFor(context, name)
  }
}

/**
 * Whether a peer is believed who the later members are, where changes are filtered: a member, one that this store was
 * opened with, and one that may change them. The last two bring a member up to date that has missed so many changes
 * that it knows nobody any more. Who has no vote takes the word of anybody, unless it can ask a member.
 */
function isBelieved(
  { self, members, eventual, voting }: StepContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
): boolean {
  const voters = votersOf(members)
  const isGiven = voting.given.includes(from) && !members.removed.includes(from)
  if (changeFilter === undefined || voters.includes(from) || isGiven) return true
  if (changeFilter({ of: 'members', from, writers: [from], data: [], value: {} }) === undefined) return true
  return !voters.includes(self) && !voters.some(name => eventual.sync.peers.has(name))
}

/** Asks a random peer for later epochs, and continues a joint one. */
function look(context: StepContext): void {
  const voters = votersOf(context.members)
  const others = [...peersOf(context, 'eventual').keys(), ...voters].filter(name => name !== context.self)
  const peer = others[context.moment.random % Math.max(1, others.length)]
  if (peer !== undefined) askFor(context, peer)
  // The member that began a joint epoch may be gone.
  if (context.members.next !== undefined && voters.includes(context.self))
    partFor(context, 'strong')?.timer?.(context, ['strong', 'move'])
}

/**
 * Whether nothing is heard of what a removed one says. It is told so, but for what it tells of members: two that are
 * removed would tell each other without end.
 */
function refusesRemoved(context: StepContext, from: string, message: NodeMessage): boolean {
  const told = message as MembersMessage
  if (told.to === 'members' && 'members' in told) return told.members.epoch <= context.members.epoch
  note(context, 'removed member refused')
  if (!context.isRemoved) send(context, from, { to: 'members', members: context.members })
  return true
}
