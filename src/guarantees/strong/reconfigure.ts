/**
 * Changes the members by joint consensus: enter a joint epoch, transfer all data, then settle on the new members.
 *
 * The member list is a strong register, so each epoch is decided once. Any member can finish a change that another has
 * begun. `quorum/systems/configuration.ts` has the rules of epochs.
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

/** Handles a finished operation: replies to its callers, or takes the next step of a change of members. */
export function settleEnded(context: StrongContext, settings: StrongSettings, ended: Ended): void {
  const { run, outcome } = ended
  const { work } = run
  // Any operation in a joint epoch reaches the new members too, so it counts as the transfer of its key.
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
    // Completed transfers remain valid. The membership timer retries the rest.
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
    if (to !== context.self) send(context, to, { to: 'members', members })
  }
}

/** Transfers all strong and quorum fields to the new members. */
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
 * Returns true if a request would end the joint epoch before a key that this member holds was transferred. Its sender
 * may have a schema without that key. This member then starts the transfer, and ignores the request until it is resent.
 *
 * Every majority of the old members includes a holder of each acknowledged key, so none is left behind.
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

/** Ends the joint epoch, once all keys are transferred. */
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

/** Records that a key has reached the new members. */
export function carried(context: StrongContext, key: string): void {
  const { move } = context.strong
  if (move?.epoch !== context.members.epoch || !move.left.includes(key)) return
  const left = move.left.filter(each => each !== key)
  context.strong = strongWith(context.strong, { move: { ...move, left, carried: [...move.carried, key] } })
  if (left.length === 0) settle(context)
}

/** Replies to the waiting callers once a later epoch has begun, on any member. */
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
