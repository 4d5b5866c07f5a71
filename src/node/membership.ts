/**
 * The part that knows the members: it learns later epochs from peers, passes them on, and refuses removed members.
 *
 * Left out: changing them, which is an operation on strong data (`strong-move.ts`).
 */

import type { Judge } from './incoming'
import { areAble, type Members, membersRecord, votersOf } from './members'
import { encodeMembers } from './members-codec'
import type { MembersRequest } from './node-event'
import type { MembersMessage, NodeMessage } from './node-message'
import type { Part, Turn } from './part'
import { hiddenFor, peersOf } from './partial-state'
import { note, partFor, persistVote, send, setTimer, votingWith } from './turn'

/** How often a node asks another whether it knows of a later epoch, and looks after a change that nobody has ended. */
const lookMs = 2000

/** Makes the part. `isReliable`: see `SyncOptions`. */
export function membershipPart(
  isReliable: boolean,
  judge: Judge | undefined,
): Part<unknown, MembersMessage, MembersRequest> {
  const keepLooking = (turn: Turn): void => {
    if (!isReliable || turn.members.next !== undefined) lookLater(turn)
  }
  return {
    name: 'members',
    requests: ['members'],
    start: keepLooking,
    request: (turn, event) => partFor(turn, 'strong')?.request?.(turn, event),
    refuses: isRefused,
    message: (turn, from, message) => hearMembers(turn, judge, from, message),
    timer(turn) {
      const voters = votersOf(turn.members)
      const others = [...peersOf(turn, 'eventual').keys(), ...voters].filter(name => name !== turn.self)
      const peer = others[turn.moment.random % Math.max(1, others.length)]
      if (peer !== undefined) askFor(turn, peer)
      // The member that began a joint epoch may be gone.
      if (turn.members.next !== undefined && voters.includes(turn.self))
        partFor(turn, 'strong')?.timer?.(turn, ['strong', 'move'])
      keepLooking(turn)
    },
    connected(turn, { peer }) {
      // Answers from an earlier connection may show what the peer cannot read any more.
      if (hiddenFor(turn, peer).length > 0)
        turn.voting = votingWith(turn.voting, { held: turn.voting.held.filter(({ to }) => to !== peer) })
      askFor(turn, peer)
    },
    followUp(turn) {
      if (!turn.isMembersNew) return false
      turn.isMembersNew = false
      if (isReliable) tellPeers(turn, peersOf(turn, 'eventual').keys())
      for (const part of turn.parts) part.membersChanged?.(turn)
      return true
    },
  }
}

/** Takes over later members: persisted before anything is answered in their epoch. */
export function adopt(turn: Turn, members: Members): boolean {
  if (members.epoch <= turn.members.epoch) return false
  turn.members = members
  turn.isRemoved = members.removed.includes(turn.self)
  persistVote(turn, membersRecord, encodeMembers(members))
  note(turn, members.next === undefined ? 'settled epoch' : 'joint epoch')
  if (turn.isRemoved) note(turn, 'removed')
  for (const part of turn.parts) part.epochChanged?.(turn)
  for (const part of turn.parts) part.epochEntered?.(turn)
  turn.isMembersNew = true
  return true
}

/** What others say of members. */
function hearMembers(turn: Turn, judge: Judge | undefined, from: string, message: MembersMessage): void {
  const { members } = turn
  if ('epoch' in message) {
    if (message.epoch < members.epoch) send(turn, from, { to: 'members', members })
    else if (message.epoch > members.epoch) askFor(turn, from)
  } else if (message.members.epoch <= members.epoch || !areAble(message.members)) return
  else if (isBelieved(turn, judge, from)) adopt(turn, message.members)
  else {
    note(turn, 'members not believed')
    for (const name of votersOf(members)) if (name !== turn.self) askFor(turn, name)
  }
}

/**
 * Whether a peer is believed who the later members are, where changes are judged: a member, one that this store was opened with, and one
 * that may change them. The last two bring a member up to date that has missed so many changes that it knows nobody any more. Who has no
 * vote takes the word of anybody, unless it can ask a member.
 */
function isBelieved({ self, members, eventual, voting }: Turn, judge: Judge | undefined, from: string): boolean {
  const voters = votersOf(members)
  const isGiven = voting.given.includes(from) && !members.removed.includes(from)
  if (judge === undefined || voters.includes(from) || isGiven) return true
  if (judge({ of: 'members', from, writers: [from], data: [], value: {} }) === undefined) return true
  return !voters.includes(self) && !voters.some(name => eventual.sync.peers.has(name))
}

/** Asks a node for the members that it knows, if they are later ones. */
export function askFor(turn: Turn, peer: string): void {
  send(turn, peer, { to: 'members', epoch: turn.members.epoch })
}

/**
 * Whether nothing is heard of what a removed one says. It is told so, but for what it tells of members: two that are removed would
 * tell each other without end.
 */
function isRefused(turn: Turn, from: string, message: NodeMessage): boolean {
  if (!turn.members.removed.includes(from)) return false
  const told = message as MembersMessage
  if (told.to === 'members' && 'members' in told) return told.members.epoch <= turn.members.epoch
  note(turn, 'removed member refused')
  if (!turn.isRemoved) send(turn, from, { to: 'members', members: turn.members })
  return true
}

/**
 * Looks for later epochs after a while. Where connections are reliable, peers tell of them when they connect and when they hear of one, so
 * only a joint epoch is looked at.
 */
function lookLater(turn: Turn): void {
  setTimer(turn, ['members'], lookMs)
}

/** Tells all peers of the members, after they have changed. */
function tellPeers(turn: Turn, peers: Iterable<string>): void {
  const { members } = turn
  for (const name of peers) send(turn, name, { to: 'members', members })
  if (members.next !== undefined) lookLater(turn)
}
