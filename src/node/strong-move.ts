/**
 * Changes the members: old ones, joint epoch, all data transferred, new ones.
 *
 * The register of the members decides, so each epoch is decided once. Any member finishes a change that another has begun.
 * Left out: the rules of epochs (`quorum/configuration.ts`).
 */

import { failed, ok, unknown } from '../base/outcome'
import { versionOf } from '../clock/causal-context'
import { emptyReplicaMap } from '../clock/replica-map'
import type { VersionVector } from '../clock/version-vector'
import { versionLeq } from '../clock/version-vector'
import { membersKey, votersOf } from './members'
import { carriedBefore, membersFromJson } from './members-change'
import { adopt } from './membership'
import type { DataClass } from './node-message'
import { ownId } from './operations'
import type { Transfers } from './part'
import { peersOf } from './partial-state'
import { enqueue, replyTo } from './strong'
import { takeEarly } from './strong-client'
import type { StrongMessage } from './strong-message'
import { advance, followOwn, roundEnded } from './strong-queue'
import type { Ended, StrongContext, StrongParts, WaitingOperation } from './strong-state'
import { strongWith } from './strong-state'
import { note, reply, send } from './turn'

/** What came of operations is told to clients, and leads to the next part of a change of members. */
export function settleEnded(turn: StrongContext, parts: StrongParts, ended: Ended): void {
  const { run, outcome } = ended
  const { work } = run
  // What is done in a joint epoch is with its next members, too: so a key that many write is carried over by them.
  if (outcome.kind === 'ok' && run.epoch === turn.members.epoch) carried(turn, run.key)
  if (work.kind === 'round') {
    const members = roundEnded(turn, ended)
    if (members !== undefined && adopt(turn, members)) {
      announce(turn)
      if (members.next !== undefined) startMove(turn, parts, [])
    }
    takeEarly(turn, parts.judge, run.key)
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
  const isAdopted = adopt(turn, decided)
  if (isAdopted) announce(turn)
  if (work.kind === 'settle') return
  if (turn.members.next !== undefined) startMove(turn, parts, [run])
  else replyMembers(turn, run)
}

/** Tells a client what its change has led to; another one may have come before it. */
function replyMembers(turn: StrongContext, { id, work }: WaitingOperation): void {
  const { epoch, members } = turn.members
  const isDone =
    work.kind !== 'members' ||
    (work.add.every(name => members.includes(name)) && !work.remove.some(name => members.includes(name)))
  const other = failed('Another change of the members was made. Look at them and ask again.')
  reply(turn, id, isDone ? ok({ kind: 'members', epoch, members }) : other)
}

/** Tells all who are concerned, the removed ones included. */
function announce(turn: StrongContext): void {
  const { members } = turn
  for (const to of new Set([...votersOf(members), ...members.removed])) {
    if (to !== turn.self) send(turn, to, { to: 'members', members })
  }
}

/** Carries all registers and quorum data over to the next members. */
export function startMove(turn: StrongContext, parts: StrongParts, clients: readonly WaitingOperation[]): void {
  const others = transfersIn(turn)
  const { move, running, waiting } = turn.strong
  const carried = move?.carried ?? []
  const all = new Set([membersKey, ...parts.keys, ...others.flatMap(({ keys }) => keys), ...heldIn(turn)])
  const left = [...all].filter(key => !carried.includes(key))
  const { epoch } = turn.members
  turn.strong = strongWith(turn.strong, {
    move: { epoch, left, carried, clients: [...(move?.clients ?? []), ...clients] },
  })
  if (left.length === 0) settle(turn)
  const isUnderWay = (key: string) =>
    [...running, ...waiting].some(each => each.key === key && each.work.kind === 'transfer')
  for (const key of left) {
    const owner = others.find(({ keys }) => keys.includes(key))
    if (owner !== undefined) owner.start(turn, key)
    else if (!isUnderWay(key)) enqueue(turn, { id: ownId(turn), key, work: { kind: 'transfer' }, isRetry: false })
  }
}

/**
 * Whether a joint epoch is to end before something is carried over that this member has a part of: whoever carries out the change may
 * have another schema. Then this member does it, and does not hear the ask, which comes again.
 *
 * What was acknowledged is at one of any majority of the old members, so it is not left behind.
 */
export function isTooEarly(turn: StrongContext, parts: StrongParts, message: StrongMessage): boolean {
  const { members, strong } = turn
  if (message.kind !== 'ask' || message.key !== membersKey || message.epoch !== members.epoch) return false
  const { ask } = message
  const carried = ask.kind === 'accept' ? carriedBefore(members, ask.value.value) : undefined
  if (carried === undefined) return false
  if (isOwed(turn, 'eventual') || isOwed(turn, 'causal')) return true
  const isLeft = (key: string) => !carried.includes(key) && !strong.move?.carried.includes(key)
  if (!heldIn(turn).some(isLeft)) return false
  note(turn, 'more to carry over')
  startMove(turn, parts, [])
  return true
}

/** Returns whether no majority of the next members has saved the restored writers yet. Without them they cannot serve returning clients. */
function isOwed(turn: StrongContext, of: DataClass): boolean {
  const { owed } = turn[of].retired
  const { next } = turn.members
  if (owed === undefined || next === undefined) return false
  const savedAt = (name: string): VersionVector =>
    name === turn.self ? versionOf(turn[of].disk.saved) : (peersOf(turn, of).get(name)?.saved ?? emptyReplicaMap())
  return next.filter(name => versionLeq(owed, savedAt(name))).length <= next.length / 2
}

/** All is carried over: the new members are alone from now on. */
function settle(turn: StrongContext): void {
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
export function carried(turn: StrongContext, key: string): void {
  const { move } = turn.strong
  if (move?.epoch !== turn.members.epoch || !move.left.includes(key)) return
  const left = move.left.filter(each => each !== key)
  turn.strong = strongWith(turn.strong, { move: { ...move, left, carried: [...move.carried, key] } })
  if (left.length === 0) settle(turn)
}

/** A later epoch has begun, whoever made it. */
export function endMove(turn: StrongContext): void {
  const { move } = turn.strong
  turn.strong = strongWith(turn.strong, { move: undefined })
  for (const client of move?.clients ?? []) replyMembers(turn, client)
}

/** The keys of which this member holds data, whether its schema has them or not. */
function heldIn(turn: StrongContext): readonly string[] {
  const { acceptors, lost } = turn.strong
  const registers = [...acceptors].filter(([, { value }]) => value !== undefined).map(([key]) => key)
  return [...registers, ...lost, ...transfersIn(turn).flatMap(each => each.held(turn))]
}

const transfersIn = ({ parts }: StrongContext): readonly Transfers[] => parts.flatMap(part => part.transfers ?? [])
