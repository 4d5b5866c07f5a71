/**
 * Changes the members: old ones, joint epoch, all data transferred, new ones.
 *
 * The register of the members decides, so each epoch is decided once. Any member finishes a change that another has
 * begun. Left out: the rules of epochs (`quorum/systems/configuration.ts`).
 */

import { failed, ok, unknown } from '../../core/base/outcome'
import { note, reply, send, votingWith } from '../../node/effects'
import { membersKey, votersOf } from '../../node/members'
import type { Transfers } from '../../node/part'
import { adopt } from '../membership/epochs'
import { ownId } from '../membership/operations'
import { advance, followOwn, roundEnded } from './client-queue'
import { takeEarly } from './clients'
import { carriedBefore, isRenewed, membersFromJson } from './members-register'
import type { StrongMessage } from './messages'
import { enqueue, replyTo } from './proposer'
import type { Ended, StrongContext, StrongSettings, WaitingOperation } from './state'
import { strongWith } from './state'

/** What came of operations is told to clients, and leads to the next part of a change of members. */
export function settleEnded(context: StrongContext, settings: StrongSettings, ended: Ended): void {
  const { run, outcome } = ended
  const { work } = run
  // What is done in a joint epoch is with its next members, too: so a key that many write is carried over by them.
  if (outcome.kind === 'ok' && run.epoch === context.members.epoch) carried(context, run.key)
  if (work.kind === 'round') {
    const members = roundEnded(context, ended)
    if (members !== undefined && adopt(context, members)) {
      announce(context)
      if (members.next !== undefined) startMove(context, settings, [])
    }
    takeEarly(context, settings, run.key)
    advance(context, run.key)
    return
  }
  followOwn(context, { run, outcome })
  if (work.kind === 'batch') {
    settings.rowServer().batchEnded(context, settings, ended)
    return
  }
  if (work.kind === 'read' || work.kind === 'update') {
    reply(context, run.id, replyTo(run, outcome))
    return
  }
  const { move } = context.strong
  if (outcome.kind !== 'ok') {
    if (work.kind === 'members') reply(context, run.id, replyTo(run, outcome))
    if (work.kind === 'members' || work.kind === 'renew') return
    for (const { id } of move?.clients ?? []) reply(context, id, unknown(id, outcome.reason))
    // What is carried over stays so. The rest is tried again when it is looked for.
    if (move !== undefined) context.strong = strongWith(context.strong, { move: { ...move, clients: [] } })
    return
  }
  if (work.kind === 'transfer') return
  const decided = membersFromJson(outcome.value.result) ?? context.members
  if (isRenewed(outcome.value.result)) context.voting = votingWith(context.voting, { renewed: decided.epoch })
  const isAdopted = adopt(context, decided)
  if (isAdopted) announce(context)
  if (work.kind === 'settle') return
  const clients = work.kind === 'members' ? [run] : []
  if (context.members.next !== undefined) startMove(context, settings, clients)
  else for (const client of clients) replyMembers(context, client)
}

/** Starts a change to the same members, unless this member has done so already. */
export function renew(context: StrongContext): void {
  const { running, waiting } = context.strong
  if ([...running, ...waiting].some(({ work }) => work.kind === 'renew')) return
  enqueue(context, { id: ownId(context), key: membersKey, work: { kind: 'renew' }, isRetry: false })
}

/** Tells a client what its change has led to; another one may have come before it. */
function replyMembers(context: StrongContext, { id, work }: WaitingOperation): void {
  const { epoch, members } = context.members
  const isDone =
    work.kind !== 'members' ||
    (work.add.every(name => members.includes(name)) && !work.remove.some(name => members.includes(name)))
  const other = failed('The members changed concurrently. Check members.list(), then retry.')
  reply(context, id, isDone ? ok({ kind: 'members', epoch, members }) : other)
}

/** Tells all who are concerned, the removed ones included. */
function announce(context: StrongContext): void {
  const { members } = context
  for (const to of new Set([...votersOf(members), ...members.removed])) {
    if (to !== context.self) send(context, to, { to: 'members', members })
  }
}

/** Carries all registers and quorum data over to the next members. */
export function startMove(
  context: StrongContext,
  settings: StrongSettings,
  clients: readonly WaitingOperation[],
): void {
  const others = transfersIn(context)
  const { move, running, waiting } = context.strong
  const carried = move?.carried ?? []
  const all = new Set([membersKey, ...settings.keys, ...others.flatMap(({ keys }) => keys), ...heldIn(context)])
  const left = [...all].filter(key => !carried.includes(key))
  const { epoch } = context.members
  context.strong = strongWith(context.strong, {
    move: { epoch, left, carried, clients: [...(move?.clients ?? []), ...clients] },
  })
  if (left.length === 0) settle(context)
  const isUnderWay = (key: string) =>
    [...running, ...waiting].some(each => each.key === key && each.work.kind === 'transfer')
  for (const key of left) {
    const isRegister = context.strong.acceptors.get(key)?.value !== undefined || settings.keys.includes(key)
    const owner = others.find(each => each.keys.includes(key) || (!isRegister && each.held(context).includes(key)))
    if (owner !== undefined) owner.start(context, key)
    else if (!isUnderWay(key)) enqueue(context, { id: ownId(context), key, work: { kind: 'transfer' }, isRetry: false })
  }
}

/**
 * Whether a joint epoch is to end before something is carried over that this member has a part of: whoever carries out
 * the change may have another schema. Then this member does it, and does not hear the ask, which comes again.
 *
 * What was acknowledged is at one of any majority of the old members, so it is not left behind.
 */
export function isTooEarly(context: StrongContext, settings: StrongSettings, message: StrongMessage): boolean {
  const { members, strong } = context
  if (message.kind !== 'ask' || message.key !== membersKey || message.epoch !== members.epoch) return false
  const { ask } = message
  const carried = ask.kind === 'accept' ? carriedBefore(members, ask.value.value) : undefined
  if (carried === undefined) return false
  const isLeft = (key: string) => !carried.includes(key) && !strong.move?.carried.includes(key)
  if (!heldIn(context).some(isLeft)) return false
  note(context, 'more to carry over')
  startMove(context, settings, [])
  return true
}

/** All is carried over: the new members are alone from now on. */
function settle(context: StrongContext): void {
  const { running, waiting, move } = context.strong
  const { epoch } = context.members
  if ([...running, ...waiting].some(({ work }) => work.kind === 'settle' && work.epoch === epoch)) return
  enqueue(context, {
    id: ownId(context),
    key: membersKey,
    work: { kind: 'settle', epoch, carried: move?.carried ?? [] },
    isRetry: false,
  })
}

/** A key is with the next members. */
export function carried(context: StrongContext, key: string): void {
  const { move } = context.strong
  if (move?.epoch !== context.members.epoch || !move.left.includes(key)) return
  const left = move.left.filter(each => each !== key)
  context.strong = strongWith(context.strong, { move: { ...move, left, carried: [...move.carried, key] } })
  if (left.length === 0) settle(context)
}

/** A later epoch has begun, whoever made it. */
export function endMove(context: StrongContext): void {
  const { move } = context.strong
  context.strong = strongWith(context.strong, { move: undefined })
  for (const client of move?.clients ?? []) replyMembers(context, client)
}

/** The keys of which this member holds data, whether its schema has them or not. */
function heldIn(context: StrongContext): readonly string[] {
  const { acceptors, lost } = context.strong
  const registers = [...acceptors].filter(([, { value }]) => value !== undefined).map(([key]) => key)
  return [...registers, ...lost, ...transfersIn(context).flatMap(each => each.held(context))]
}

const transfersIn = ({ parts }: StrongContext): readonly Transfers[] => parts.flatMap(part => part.transfers ?? [])
