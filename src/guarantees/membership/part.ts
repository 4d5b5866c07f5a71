/**
 * The part that knows the members: it learns later epochs from peers, passes them on, and refuses removed members.
 *
 * Left out: changing them, which is an operation on strong data (`guarantees/strong/reconfigure.ts`).
 */

import type { ChangeFilter } from '../../node/change-filter'
import { note, partFor, persistVote, send, setTimer, votingWith } from '../../node/effects'
import { type Members, membersRecord, votersOf } from '../../node/members'
import type { MembersRequest } from '../../node/node-event'
import type { MembersMessage, NodeMessage } from '../../node/node-message'
import type { Part, StepContext } from '../../node/part'
import { hiddenFor, peersOf } from '../../node/replicated/partial-state'
import { encodeMembers } from '../../node/wire/members-codec'

/** How often a node asks another whether it knows of a later epoch, and looks after a change that nobody has ended. */
const lookMs = 2000

/** Makes the part. `isReliable`: see `SyncOptions`. */
export function membershipPart(
  isReliable: boolean,
  changeFilter: ChangeFilter | undefined,
  areAble: (members: Members) => boolean,
): Part<unknown, MembersMessage, MembersRequest> {
  const keepLooking = (context: StepContext): void => {
    if (!isReliable || context.members.next !== undefined) lookLater(context)
  }
  return {
    name: 'members',
    requests: ['members'],
    start: keepLooking,
    request: (context, event) => partFor(context, 'strong')?.request?.(context, event),
    refuses: isRefused,
    message: (context, from, message) => receiveMembers(context, changeFilter, areAble, from, message),
    timer(context) {
      const voters = votersOf(context.members)
      const others = [...peersOf(context, 'eventual').keys(), ...voters].filter(name => name !== context.self)
      const peer = others[context.moment.random % Math.max(1, others.length)]
      if (peer !== undefined) askFor(context, peer)
      // The member that began a joint epoch may be gone.
      if (context.members.next !== undefined && voters.includes(context.self))
        partFor(context, 'strong')?.timer?.(context, ['strong', 'move'])
      keepLooking(context)
    },
    connected(context, { peer, role }) {
      // Answers from an earlier connection may show what the peer cannot read any more.
      if (hiddenFor(context, peer).length > 0)
        context.voting = votingWith(context.voting, { held: context.voting.held.filter(({ to }) => to !== peer) })
      // One question brings both up to date, and a client asks first.
      if (role !== 'client' || !isReliable) askFor(context, peer)
    },
    followUp(context) {
      if (!context.isMembersNew) return false
      context.isMembersNew = false
      if (isReliable) tellPeers(context, peersOf(context, 'eventual').keys())
      for (const part of context.parts) part.membersChanged?.(context)
      return true
    },
  }
}

/** Takes over later members: persisted before anything is answered in their epoch. */
export function adopt(context: StepContext, members: Members): boolean {
  if (members.epoch <= context.members.epoch) return false
  context.members = members
  context.isRemoved = members.removed.includes(context.self)
  persistVote(context, membersRecord, encodeMembers(members))
  note(context, members.next === undefined ? 'settled epoch' : 'joint epoch')
  if (context.isRemoved) note(context, 'removed')
  for (const part of context.parts) part.epochChanged?.(context)
  for (const part of context.parts) part.epochEntered?.(context)
  context.isMembersNew = true
  return true
}

/** What others say of members. */
function receiveMembers(
  context: StepContext,
  changeFilter: ChangeFilter | undefined,
  areAble: (members: Members) => boolean,
  from: string,
  message: MembersMessage,
): void {
  const { members } = context
  if ('epoch' in message) {
    if (message.epoch < members.epoch) send(context, from, { to: 'members', members })
    else if (message.epoch > members.epoch) askFor(context, from)
  } else if (message.members.epoch <= members.epoch || !areAble(message.members)) return
  else if (isBelieved(context, changeFilter, from)) adopt(context, message.members)
  else {
    note(context, 'members not believed')
    for (const name of votersOf(members)) if (name !== context.self) askFor(context, name)
  }
}

/**
 * Whether a peer is believed who the later members are, where changes are filtered: a member, one that this store was opened with, and one
 * that may change them. The last two bring a member up to date that has missed so many changes that it knows nobody any more. Who has no
 * vote takes the word of anybody, unless it can ask a member.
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

/** Asks a node for the members that it knows, if they are later ones. */
export function askFor(context: StepContext, peer: string): void {
  send(context, peer, { to: 'members', epoch: context.members.epoch })
}

/**
 * Whether nothing is heard of what a removed one says. It is told so, but for what it tells of members: two that are removed would
 * tell each other without end.
 */
function isRefused(context: StepContext, from: string, message: NodeMessage): boolean {
  if (!context.members.removed.includes(from)) return false
  const told = message as MembersMessage
  if (told.to === 'members' && 'members' in told) return told.members.epoch <= context.members.epoch
  note(context, 'removed member refused')
  if (!context.isRemoved) send(context, from, { to: 'members', members: context.members })
  return true
}

/**
 * Looks for later epochs after a while. Where connections are reliable, peers tell of them when they connect and when they hear of one, so
 * only a joint epoch is looked at.
 */
function lookLater(context: StepContext): void {
  setTimer(context, ['members'], lookMs)
}

/** Tells all peers of the members, after they have changed. */
function tellPeers(context: StepContext, peers: Iterable<string>): void {
  const { members } = context
  for (const name of peers) send(context, name, { to: 'members', members })
  if (members.next !== undefined) lookLater(context)
}
