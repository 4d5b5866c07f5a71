/**
 * Serves the strong operations of clients. Clients take turns to write, and `client-queue.ts` has their queue.
 *
 * To a client, a member acts as a single acceptor. It answers `prepare` with the state to build on, and `accept` once
 * the change is agreed on. The client's ballots are ignored. Real acceptors could not authorize a client: it could
 * resend an old value that they still hold, and overwrite a newer one under a higher ballot.
 */

import type { ChangeFilter } from '../../../protocol/base/change-filter'
import { membersKey } from '../../../protocol/base/members'
import { nowMs } from '../../../protocol/kernel/effects'
import { applyOnce, type CasRow, type CasState } from '../../../quorum/protocols/cas-state'
import { hasVote, isVoter, reconcileEpochs } from '../../membership/operations'
import { deadlineOf } from '../consensus/deadlines'
import type { RegisterValue } from '../register/register-value'
import { trimRows } from '../register/results'
import {
  acceptedValue,
  type QueuedClient,
  queueOf,
  type StrongContext,
  type StrongSettings,
  setQueue,
} from '../state/strong-state'
import { rejectChange, type StrongMessage, signal, writerOf } from '../wire/messages'
import { advance, enter, isDuplicate, recordTurnTime, refuse, withdrawRequest } from './client-queue'
import { answeredRequest, forwardAnswer, forwardRequest, isForwardable, routeRequest } from './forward'
import { checkChange, classifyProposal, isReadOnly } from './permissions'

type Request = Extract<StrongMessage, { readonly kind: 'proxy ask' | 'ask' }>

/** Routes a message about whole registers. Only what concerns no client goes on to `toConsensus`. */
export function routeMessage(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
  toConsensus: (context: StrongContext, settings: StrongSettings, from: string, message: StrongMessage) => void,
): void {
  const isFromMember = isVoter(context, from)
  if (message.kind === 'refusal') {
    const wasQueued = withdrawRequest(context, from, message.name)
    if (wasQueued || !isFromMember) return
  }
  const request = answeredRequest(context, from, message)
  if (request !== undefined) forwardAnswer(context, request, message)
  else if (message.kind === 'proxy ask') {
    const to = isForwardable(context, settings, from, message) ? routeRequest(context, message) : undefined
    if (to === undefined) serveClient(context, settings, from, message)
    else forwardRequest(context, settings, from, to, message)
  } else if (message.kind === 'ask' && !isFromMember) serveClient(context, settings, from, message)
  else toConsensus(context, settings, from, message)
}

/** Queues a client's request at this member. `from` is the client, or the member that has forwarded it. */
function serveClient(context: StrongContext, settings: StrongSettings, from: string, message: Request): void {
  const { running, waiting } = context.strong
  const { epoch, key, name, ask } = message
  if (epoch !== context.members.epoch) {
    reconcileEpochs(context, from, epoch)
    return
  }
  const isKnown = key === membersKey || settings.keys.includes(key)
  if (!isKnown || !hasVote(context) || running.length + waiting.length >= settings.operationsMax) {
    signal(context, from, 'refusal', name)
    return
  }
  // Earlier releases send `ask` to all members. They could use only one member's turn, so they get none.
  const asksAll = message.kind === 'ask'
  if (asksAll) signal(context, from, 'proxy offer', name)
  const via = isVoter(context, from) ? from : undefined
  const changeFilter = via === undefined ? settings.changeFilter : undefined
  const isRead = asksAll || ask.ballot.counter === 0 || getsNoTurn(context, changeFilter, from, message)
  // A forwarded client is known only by its writer id.
  const clientId = via === undefined ? from : `${via} ${writerOf(name)}`
  const client: QueuedClient = {
    from: clientId,
    via,
    name,
    isRead,
    asksAll,
    sinceMs: nowMs(context),
    deadlineAtMs: deadlineOf(context, message),
  }
  if (isDuplicate(context, key, client)) return
  enter(context, key, client, ask.kind)
  if (ask.kind === 'accept') {
    // A client that skips `prepare` builds on its last change, which was agreed on.
    const isAgreed = asksAll || name.call === 1
    addProposal(context, settings, key, client, ask.value, isAgreed)
  }
  advance(context, key)
}

/**
 * Returns true for a read-only client's first request for a turn. Its retry gets one, because the update may change
 * nothing.
 */
function getsNoTurn(
  context: StrongContext,
  changeFilter: ChangeFilter | undefined,
  from: string,
  { key, name, ask }: Request,
): boolean {
  if (ask.kind !== 'prepare' || name.call > 1) return false
  return isReadOnly(changeFilter, key, from, acceptedValue(context, key))
}

/** Applies the changes that were sent without a turn, once a round has read the current state. */
export function applyEarlyChanges(context: StrongContext, settings: StrongSettings, key: string): void {
  const { early, newest } = queueOf(context, key)
  if (early.length === 0 || newest === undefined) return
  setQueue(context, key, { early: [] })
  for (const { asked, ...client } of early) addProposal(context, settings, key, client, asked, true)
}

/**
 * Checks a client's proposed state, and adds it to the next round. `isAgreed` is true if the state that it is based on
 * was certainly agreed on.
 */
function addProposal(
  context: StrongContext,
  settings: StrongSettings,
  key: string,
  client: QueuedClient,
  asked: CasState<RegisterValue>,
  isAgreed: boolean,
): void {
  const queue = queueOf(context, key)
  const { from, via, name } = client
  const changeFilter = via === undefined ? settings.changeFilter : undefined
  const { newest: found, holder } = queue
  const isTurn = holder?.from === from && holder.name.attempt === name.attempt && holder.name.call === name.call - 1
  recordTurnTime(context, key, from, isTurn)
  if (found === undefined) {
    if (isAgreed) setQueue(context, key, { early: [...queue.early, { ...client, asked }] })
    else refuse(context, key, client)
    return
  }
  // A change without a turn must not overtake waiting clients. One from an expired turn or another member's turn may
  // build on a state that was never agreed on, which cannot be detected.
  const isFree = isTurn || (isAgreed && holder === undefined && queue.waiting.length === 0)
  const standing = classifyProposal(asked, name, found)
  if (standing !== 'next') {
    // A change that is recorded already needs no turn.
    const mayPass = standing === 'made' || (standing === 'same' && isFree)
    if (mayPass) joinRound(context, key, client, standing === 'same', found)
    else refuse(context, key, client)
    return
  }
  const wanted = { key, from, found: found.value, asked: asked.value }
  const { data = [], reason } = checkChange(context, settings, changeFilter, wanted)
  // Rejecting a read-only client needs no turn.
  const mayPass = isFree || (reason !== undefined && isReadOnly(changeFilter, key, from, found.value))
  if (!mayPass) refuse(context, key, client)
  else if (reason === undefined) applyProposal(context, key, client, found, asked, data.length > 0)
  else if (data.length > 0) rejectChange(context, via ?? from, name, reason, data)
  // A client without write permission may still run an update that changes nothing. It is not recorded.
  else joinRound(context, key, client, true, found)
}

/** Records an allowed change on top of the state `found`, for the next round. */
function applyProposal(
  context: StrongContext,
  key: string,
  client: QueuedClient,
  found: CasState<RegisterValue>,
  asked: CasState<RegisterValue>,
  changesData: boolean,
): void {
  const value = changesData || asked.version > found.version ? asked.value : found.value
  // Each row records a writer's last operation and its result. The last row is this change, so it is not trimmed.
  const trimOthers = (rows: readonly CasRow[]) => [...trimRows(rows, value).slice(0, -1), ...rows.slice(-1)]
  const change = () => ({ value, result: asked.rows.at(-1)?.result, rows: trimOthers })
  const applied = applyOnce(found, change, { id: client.name.operation, since: found.places, rowsMax: 128 })
  if (applied.kind === 'done') joinRound(context, key, client, false, applied.state)
  else refuse(context, key, client)
}

/** Lets a client wait for the next round, which proposes the state `newest`. */
function joinRound(
  context: StrongContext,
  key: string,
  client: QueuedClient,
  isRead: boolean,
  newest: CasState<RegisterValue>,
): void {
  setQueue(context, key, { newest, made: [...queueOf(context, key).made, { ...client, isRead }] })
}
