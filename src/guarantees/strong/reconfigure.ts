/**
 * Changes the members by joint consensus: enter a joint epoch, transfer all data, then settle on the new members.
 *
 * The member list is a strong register, so each epoch is decided once. Any member can finish a change that another has
 * begun. `quorum/systems/configuration.ts` has the rules of epochs.
 */

import { failed, ok, unknown } from '../../core/base/outcome'
import { membersKey, votersOf } from '../../protocol/base/members'
import { note, reply } from '../../protocol/kernel/effects'
import type { Transfers } from '../../protocol/kernel/part'
import { adopt } from '../membership/epochs'
import { setVoting } from '../membership/operations'
import { sendMembers } from '../membership/part'
import { advance, followOwn, roundEnded } from './clients/client-queue'
import { applyEarlyChanges } from './clients/clients'
import { carriedBefore, isRenewed, membersFromJson } from './consensus/members-register'
import { enqueueOwn } from './consensus/proposer'
import { replyTo } from './consensus/work'
import {
  acceptorOf,
  type Ended,
  isFieldRequest,
  type Reconfiguration,
  type StrongContext,
  type StrongSettings,
  setStrong,
  type WaitingOperation,
  workOn,
} from './state/strong-state'
import { type StrongMessage, stateIn } from './wire/messages'

/** Handles a finished operation: replies to its callers, or takes the next step of a change of members. */
export function settleEnded(context: StrongContext, settings: StrongSettings, ended: Ended): void {
  const { run, outcome } = ended
  const { kind } = run.work
  // Any operation in a joint epoch reaches the new members too, so it counts as the transfer of its key.
  if (outcome.kind === 'ok' && run.epoch === context.members.epoch) carried(context, run.key)
  if (kind === 'round') {
    settleRound(context, settings, ended)
    return
  }
  followOwn(context, ended)
  const hasOwnReply = isFieldRequest(run.work) || (kind === 'members' && outcome.kind !== 'ok')
  if (kind === 'batch') settings.rowServer().batchEnded(context, settings, ended)
  else if (hasOwnReply) reply(context, run.id, replyTo(run, outcome))
  else if (outcome.kind !== 'ok') {
    if (kind !== 'renew') interruptMove(context, outcome.reason)
  } else if (kind !== 'transfer') adoptDecided(context, settings, run, outcome.value.result)
}

/** Answers the clients of a round, which may have changed the members, and serves the next ones. */
function settleRound(context: StrongContext, settings: StrongSettings, ended: Ended): void {
  const { key } = ended.run
  const members = roundEnded(context, ended)
  if (members !== undefined && adopt(context, members)) {
    announce(context)
    if (members.next !== undefined) startTransfers(context, settings, [])
  }
  applyEarlyChanges(context, settings, key)
  advance(context, key)
}

/** Replies `unknown` to the callers of a change of members, after one of its steps has failed. */
function interruptMove(context: StrongContext, reason: string): void {
  const { move } = context.strong
  if (move === undefined) return
  for (const client of move.clients) reply(context, client.id, unknown(client.id, reason))
  // Completed transfers remain valid. The membership timer retries the rest.
  setStrong(context, { move: { ...move, clients: [] } })
}

/** Adopts the members that an operation has agreed on. In a joint epoch, its caller waits for the transfers. */
function adoptDecided(context: StrongContext, settings: StrongSettings, run: Ended['run'], result: unknown): void {
  const { kind } = run.work
  const decided = membersFromJson(result) ?? context.members
  if (isRenewed(result)) setVoting(context, { renewed: decided.epoch })
  if (adopt(context, decided)) announce(context)
  if (kind === 'settle') return
  const clients = kind === 'members' ? [run] : []
  if (context.members.next !== undefined) startTransfers(context, settings, clients)
  else for (const client of clients) replyMembers(context, client)
}

/** Starts a change to the same members, unless this member has done so already. */
export function renew(context: StrongContext): void {
  enqueueOnce(context, membersKey, 'renew')
}

function enqueueOnce(context: StrongContext, key: string, kind: 'renew' | 'transfer'): void {
  if (!workOn(context, key).some(work => work.kind === kind)) enqueueOwn(context, key, { kind })
}

/** Replies to a change of members, which fails if a concurrent change has won. */
function replyMembers(context: StrongContext, { id, work }: WaitingOperation): void {
  const { epoch, members } = context.members
  const isDone =
    work.kind !== 'members' ||
    (work.add.every(name => members.includes(name)) && !work.remove.some(name => members.includes(name)))
  const other = failed('The members changed concurrently. Check members.list(), then retry.')
  reply(context, id, isDone ? ok({ kind: 'members', epoch, members }) : other)
}

/** Sends the new member list to all current and removed members. */
function announce(context: StrongContext): void {
  const { members } = context
  for (const to of new Set([...votersOf(members), ...members.removed])) {
    if (to !== context.self) sendMembers(context, to)
  }
}

/** Transfers all strong and quorum fields to the new members. */
export function startTransfers(
  context: StrongContext,
  settings: StrongSettings,
  clients: readonly WaitingOperation[],
): void {
  const others = transfersIn(context)
  const { move } = context.strong
  const carried = move?.carried ?? []
  const all = new Set([membersKey, ...settings.keys, ...others.flatMap(({ keys }) => keys), ...heldIn(context)])
  const left = [...all].filter(key => !carried.includes(key))
  const { epoch } = context.members
  setMove(context, { epoch, left, carried, clients: [...(move?.clients ?? []), ...clients] })
  for (const key of left) {
    const isRegister = acceptorOf(context, key)?.value !== undefined || settings.keys.includes(key)
    const owner = others.find(each => each.keys.includes(key) || (!isRegister && each.held(context).includes(key)))
    if (owner !== undefined) owner.start(context, key)
    else enqueueOnce(context, key, 'transfer')
  }
}

/**
 * Returns true if a request would end the joint epoch before a key that this member holds was transferred. Its sender
 * may have a schema without that key.
 *
 * Every majority of the old members includes a holder of each acknowledged key, so none is left behind.
 */
export function isTooEarly(context: StrongContext, message: StrongMessage): boolean {
  const { members, strong } = context
  if (message.kind !== 'ask' || message.key !== membersKey || message.epoch !== members.epoch) return false
  const carried = carriedBefore(members, stateIn(message)?.value)
  if (carried === undefined) return false
  const isLeft = (key: string) => !carried.includes(key) && !strong.move?.carried.includes(key)
  return heldIn(context).some(isLeft)
}

/** Starts the transfers that a request came too early for. The request is ignored until it is resent. */
export function transferRemaining(context: StrongContext, settings: StrongSettings): void {
  note(context, 'more to carry over')
  startTransfers(context, settings, [])
}

/** Ends the joint epoch, once all keys are transferred. */
function settle(context: StrongContext, { epoch, carried }: Reconfiguration): void {
  if (workOn(context, membersKey).some(work => work.kind === 'settle' && work.epoch === epoch)) return
  enqueueOwn(context, membersKey, { kind: 'settle', epoch, carried })
}

function setMove(context: StrongContext, move: Reconfiguration): void {
  setStrong(context, { move })
  if (move.left.length === 0) settle(context, move)
}

/** Records that a key has reached the new members. */
export function carried(context: StrongContext, key: string): void {
  const { move } = context.strong
  if (move?.epoch !== context.members.epoch || !move.left.includes(key)) return
  const left = move.left.filter(each => each !== key)
  setMove(context, { ...move, left, carried: [...move.carried, key] })
}

/** Replies to the waiting callers once a later epoch has begun, on any member. */
export function endReconfiguration(context: StrongContext): void {
  const { move } = context.strong
  if (move === undefined || move.epoch >= context.members.epoch) return
  setStrong(context, { move: undefined })
  for (const client of move.clients) replyMembers(context, client)
}

/** The keys of which this member holds data, whether its schema has them or not. */
function heldIn(context: StrongContext): readonly string[] {
  const { acceptors, lost } = context.strong
  const registers = [...acceptors].filter(([, { value }]) => value !== undefined).map(([key]) => key)
  return [...registers, ...lost, ...transfersIn(context).flatMap(each => each.held(context))]
}

const transfersIn = (context: StrongContext): readonly Transfers[] =>
  context.parts.flatMap(part => part.transfers ?? [])
