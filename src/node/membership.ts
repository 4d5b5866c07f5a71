/**
 * How members change: old ones, joint epoch, all registers carried over, new ones.
 *
 * Who decides is the register of the members, so each epoch is decided once. Any member carries on a change that another has begun.
 * Left out: the rules of epochs themselves (`quorum/configuration.ts`).
 */

import { failed, ok, unknown } from '../base/outcome'
import { versionOf } from '../clock/causal-context'
import { emptyReplicaMap } from '../clock/replica-map'
import { type VersionVector, versionLeq } from '../clock/version-vector'
import { champGet } from '../collections/champ'
import { areAble, type Members, membersKey, membersRecord, votersOf } from './members'
import { carriedBefore, membersFromJson } from './members-change'
import type { DataClass, NodeMessage, StrongMessage } from './node-message'
import { peersOf } from './partial-state'
import { transferQuorum } from './quorum-data'
import { quorumInNewEpoch } from './quorum-data-events'
import type { QuorumParts } from './quorum-data-replica'
import { enqueue, ownId, reply, strongInNewEpoch } from './strong'
import { takeEarly } from './strong-client'
import { encodeMembers } from './strong-codec'
import { advance, followOwn, roundEnded } from './strong-queue'
import { replyTo } from './strong-reply'
import { type StrongParts, strongWith, type WaitingOperation } from './strong-state'
import { type Ended, note, persist, send, type Turn } from './turn'

/** How often a node asks another whether it knows of a later epoch, and looks after a change that nobody has ended. */
const lookMs = 2000
export const membersTimer = 'members'

/** All that is kept by the members, and carried over when they change. */
export interface KeptParts {
  readonly strong: StrongParts
  readonly quorum: QuorumParts
}

/** Takes over later members: persisted before anything is answered in their epoch. */
export function adopt(turn: Turn, { quorum }: KeptParts, members: Members): boolean {
  if (members.epoch <= turn.members.epoch) return false
  turn.members = members
  turn.isRemoved = members.removed.includes(turn.self)
  const token = persist(turn, membersRecord, encodeMembers(members))
  turn.strong = strongWith(turn.strong, { token })
  note(turn, members.next === undefined ? 'settled epoch' : 'joint epoch')
  if (turn.isRemoved) note(turn, 'removed')
  strongInNewEpoch(turn)
  quorumInNewEpoch(turn, quorum)
  const { move } = turn.strong
  if (move !== undefined && move.epoch < members.epoch) endMove(turn)
  turn.isMembersNew = true
  return true
}

/** What others say of members. */
export function hearMembers(
  turn: Turn,
  parts: KeptParts,
  from: string,
  message: Extract<NodeMessage, { to: 'members' }>,
): void {
  const { members } = turn
  if ('epoch' in message) {
    if (message.epoch < members.epoch) send(turn, from, { to: 'members', members })
    else if (message.epoch > members.epoch) askFor(turn, from)
  } else if (message.members.epoch <= members.epoch || !areAble(message.members)) return
  else if (isBelieved(turn, parts.strong, from)) adopt(turn, parts, message.members)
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
function isBelieved({ self, members, eventual, strong }: Turn, { judge }: StrongParts, from: string): boolean {
  const voters = votersOf(members)
  const isGiven = strong.given.includes(from) && !members.removed.includes(from)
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
export function isRefused(turn: Turn, from: string, message: NodeMessage): boolean {
  if (!turn.members.removed.includes(from)) return false
  if (message.to === 'members' && 'members' in message) return message.members.epoch <= turn.members.epoch
  note(turn, 'removed member refused')
  if (!turn.isRemoved) send(turn, from, { to: 'members', members: turn.members })
  return true
}

/** What came of operations is told to clients, and leads to the next part of a change of members. */
export function settleEnded(turn: Turn, parts: KeptParts, ended: Ended): void {
  const { run, outcome } = ended
  const { work } = run
  // What is done in a joint epoch is with its next members, too: so a key that many write is carried over by them.
  if (outcome.kind === 'ok' && run.epoch === turn.members.epoch) carried(turn, run.key)
  if (work.kind === 'round') {
    const members = roundEnded(turn, ended)
    if (members !== undefined && adopt(turn, parts, members)) {
      announce(turn)
      if (members.next !== undefined) startMove(turn, parts, [])
    }
    takeEarly(turn, parts.strong.judge, run.key)
    advance(turn, run.key)
    return
  }
  followOwn(turn, { run, outcome })
  if (work.kind === 'read' || work.kind === 'update') {
    reply(turn, run.id, replyTo(run, outcome))
    return
  }
  const { move } = turn.strong
  if (outcome.kind !== 'ok') {
    if (work.kind === 'members') {
      reply(turn, run.id, replyTo(run, outcome))
      return
    }
    for (const { id } of move?.clients ?? []) reply(turn, id, unknown(id, outcome.reason))
    // What is carried over stays so. The rest is tried again when it is looked for.
    if (move !== undefined) turn.strong = strongWith(turn.strong, { move: { ...move, clients: [] } })
    return
  }
  if (work.kind === 'transfer') return
  const decided = membersFromJson(outcome.value.result) ?? turn.members
  const isAdopted = adopt(turn, parts, decided)
  if (isAdopted) announce(turn)
  if (work.kind === 'settle') return
  if (turn.members.next !== undefined) startMove(turn, parts, [run])
  else replyMembers(turn, run)
}

/** Tells a client what its change has led to; another one may have come before it. */
function replyMembers(turn: Turn, { id, work }: WaitingOperation): void {
  const { epoch, members } = turn.members
  const isDone =
    work.kind !== 'members' ||
    (work.add.every(name => members.includes(name)) && !work.remove.some(name => members.includes(name)))
  const other = failed('Another change of the members was made. Look at them and ask again.')
  reply(turn, id, isDone ? ok({ kind: 'members', epoch, members }) : other)
}

/** Tells all who are concerned, the removed ones included. */
function announce(turn: Turn): void {
  const { members } = turn
  for (const to of new Set([...votersOf(members), ...members.removed])) {
    if (to !== turn.self) send(turn, to, { to: 'members', members })
  }
}

/** Carries all registers and quorum data over to the next members. */
function startMove(turn: Turn, parts: KeptParts, clients: readonly WaitingOperation[]): void {
  const { strong, quorum } = parts
  const { move, running, waiting } = turn.strong
  const carried = move?.carried ?? []
  const all = new Set([membersKey, ...strong.keys, ...quorum.data.keys(), ...heldIn(turn, parts)])
  const left = [...all].filter(key => !carried.includes(key))
  const { epoch } = turn.members
  turn.strong = strongWith(turn.strong, {
    move: { epoch, left, carried, clients: [...(move?.clients ?? []), ...clients] },
  })
  if (left.length === 0) settle(turn)
  const isUnderWay = (key: string) =>
    [...running, ...waiting, ...turn.quorum.running].some(each => each.key === key && each.work.kind === 'transfer')
  for (const key of left) {
    if (isUnderWay(key)) continue
    if (quorum.data.has(key)) transferQuorum(turn, quorum, { id: ownId(turn), key })
    else enqueue(turn, { id: ownId(turn), key, work: { kind: 'transfer' }, isRetry: false })
  }
}

/** What this member has a part of, whether its schema has it or not. */
function heldIn({ strong, quorum }: Turn, { quorum: { data } }: KeptParts): readonly string[] {
  const registers = [...strong.acceptors].filter(([, { value }]) => value !== undefined).map(([key]) => key)
  const copies = [...data.keys()].filter(key => champGet(quorum.replica.copies, key) !== undefined)
  return [...registers, ...strong.lost, ...copies, ...quorum.lost]
}

/**
 * Whether a joint epoch is to end before something is carried over that this member has a part of: whoever carries out the change may
 * have another schema. Then this member does it, and does not hear the ask, which comes again.
 *
 * What was acknowledged is at one of any majority of the old members, so it is not left behind.
 */
export function isTooEarly(turn: Turn, parts: KeptParts, message: StrongMessage): boolean {
  const { members, strong } = turn
  if (message.kind !== 'ask' || message.key !== membersKey || message.epoch !== members.epoch) return false
  const { ask } = message
  const carried = ask.kind === 'accept' ? carriedBefore(members, ask.value.value) : undefined
  if (carried === undefined) return false
  if (isOwed(turn, 'eventual') || isOwed(turn, 'causal')) return true
  const isLeft = (key: string) => !carried.includes(key) && !strong.move?.carried.includes(key)
  if (!heldIn(turn, parts).some(isLeft)) return false
  note(turn, 'more to carry over')
  startMove(turn, parts, [])
  return true
}

/** Returns whether no majority of the next members has saved the restored writers yet. Without them they cannot serve returning clients. */
function isOwed(turn: Turn, of: DataClass): boolean {
  const { owed } = turn[of].retired
  const { next } = turn.members
  if (owed === undefined || next === undefined) return false
  const savedAt = (name: string): VersionVector =>
    name === turn.self ? versionOf(turn[of].disk.saved) : (peersOf(turn, of).get(name)?.saved ?? emptyReplicaMap())
  return next.filter(name => versionLeq(owed, savedAt(name))).length <= next.length / 2
}

/** All is carried over: the new members are alone from now on. */
function settle(turn: Turn): void {
  const { running, waiting, move } = turn.strong
  const { epoch } = turn.members
  if ([...running, ...waiting].some(({ work }) => work.kind === 'settle' && work.epoch === epoch)) return
  enqueue(turn, {
    id: ownId(turn),
    key: membersKey,
    work: { kind: 'settle', epoch, carried: move?.carried ?? [] },
    isRetry: false,
  })
}

/** A key is with the next members. */
export function carried(turn: Turn, key: string): void {
  const { move } = turn.strong
  if (move?.epoch !== turn.members.epoch || !move.left.includes(key)) return
  const left = move.left.filter(each => each !== key)
  turn.strong = strongWith(turn.strong, { move: { ...move, left, carried: [...move.carried, key] } })
  if (left.length === 0) settle(turn)
}

/** A later epoch has begun, whoever made it. */
function endMove(turn: Turn): void {
  const { move } = turn.strong
  turn.strong = strongWith(turn.strong, { move: undefined })
  for (const client of move?.clients ?? []) replyMembers(turn, client)
}

/**
 * Looks for later epochs after a while. Where connections are reliable, peers tell of them when they connect and when they hear of one, so
 * only a joint epoch is looked at.
 */
export function lookLater(turn: Turn): void {
  turn.effects.push({ kind: 'timer', timer: membersTimer, afterMs: lookMs })
}

/** Looks for later epochs, and ends a joint one whose mover is gone. */
export function lookAtMembers(
  turn: Turn,
  parts: KeptParts & { readonly isReliable: boolean },
  peers: readonly string[],
): void {
  const others = peers.filter(name => name !== turn.self)
  const peer = others[turn.moment.random % Math.max(1, others.length)]
  if (peer !== undefined) askFor(turn, peer)
  if (turn.members.next !== undefined && votersOf(turn.members).includes(turn.self)) startMove(turn, parts, [])
  if (!parts.isReliable || turn.members.next !== undefined) lookLater(turn)
}

/** Tells all peers of the members, after they have changed. */
export function tellPeers(turn: Turn, peers: Iterable<string>): void {
  const { members } = turn
  for (const name of peers) send(turn, name, { to: 'members', members })
  if (members.next !== undefined) lookLater(turn)
}
