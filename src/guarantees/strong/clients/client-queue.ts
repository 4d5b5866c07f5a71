/**
 * The queue of clients that use a strong register through this member.
 *
 * Writers take turns. Each receives the newest state, including changes that are not agreed on yet, and its result goes
 * to the next writer. All changes made during one CASPaxos round are proposed together in the next. A change is done
 * once the agreed state records its operation. If another proposer came in between, the clients redo their changes.
 * `clients.ts` checks the requests.
 */

import { admit, afterUnevenRound } from '../../../core/base/admission'
import { findLast } from '../../../core/collections/arrays'
import { type Members, membersKey } from '../../../protocol/base/members'
import { note, nowMs, send, setTimer } from '../../../protocol/kernel/effects'
import { isSameAsk } from '../../../protocol/wire/formats'
import type { AskName } from '../../../protocol/wire/node-message'
import { ballotOf } from '../../../quorum/protocols/acceptor'
import type { CasState } from '../../../quorum/protocols/cas-state'
import { isLineBusy } from '../../membership/in-transit'
import { capSize } from '../../membership/operations'
import { roundTripMs } from '../../membership/round-trips'
import { answerVoteRequest } from '../consensus/acceptor'
import { isExpiring, refuseOverloaded } from '../consensus/deadlines'
import { membersIn } from '../consensus/members-register'
import { enqueueOwn, isOwnChange, startNext } from '../consensus/proposer'
import { leaderAfterRound, leadMs, restMs, slowTurnMsMax } from '../consensus/proxies'
import { receiveStrong } from '../consensus/responses'
import { queuedNoticeMs } from '../consensus/retries'
import type { RegisterValue } from '../register/register-value'
import { isSameState } from '../register/state-diff'
import {
  acceptorOf,
  agreedState,
  asksAll,
  type ClientQueue,
  type Ended,
  hasQueue,
  mapOperations,
  type QueuedClient,
  queueOf,
  type RoundWork,
  runningOn,
  type StrongContext,
  type StrongSettings,
  setQueue,
  turnMsMax,
  turnMsMin,
  turnTimes,
  workOn,
} from '../state/strong-state'
import {
  answerMessage,
  repeats,
  requestReread,
  rowOf,
  type StrongAnswer,
  type StrongMessage,
  signal,
  stateIn,
  writerOf,
} from '../wire/messages'
import { dropForwarded } from './forward'
import { denyHiddenData, hasHiddenData } from './permissions'

/** How often a busy queue is checked. */
const checkMs = 50

/** The minimum time for which a client that missed its turn goes last. */
const silentMs = 1000
/** A client that contacts all members has this long to choose one. Otherwise they would all start competing rounds. */
const offerMs = 5
/**
 * The limit of changes per round. It is well below 128, the number of writers whose last operation a register
 * remembers.
 */
const changesMax = 64
/** The limit of clients that are remembered as slow, or as having to redo a change. */
const clientsMax = 1000

/** Returns the register's running or waiting round for clients. */
function pendingRound(context: StrongContext, key: string): RoundWork | undefined {
  return findLast(workOn(context, key), work => work.kind === 'round')
}

const hasOwnChange = (context: StrongContext, key: string): boolean => workOn(context, key).some(isOwnChange)

/** Returns all clients that wait for an answer. */
function pendingClients(context: StrongContext, key: string): readonly QueuedClient[] {
  const { waiting, made, early, readers } = queueOf(context, key)
  const round = pendingRound(context, key)
  return waiting.concat(made, early, readers, round?.made ?? [], round?.readers ?? [])
}

/** Returns true if no client is building on the newest state. */
function isIdle(context: StrongContext, key: string): boolean {
  const { holder, made } = queueOf(context, key)
  return !holder && made.length === 0 && !pendingRound(context, key)
}

/** Removes readers and waiting writers, and ends their turn. Returns false if none matches. */
function removeClients(context: StrongContext, key: string, isGone: (client: QueuedClient) => boolean): boolean {
  const { waiting, readers, holder } = queueOf(context, key)
  const endsTurn = holder && isGone(holder)
  if (!endsTurn && ![...readers, ...waiting].some(isGone)) return false
  const stays = (each: QueuedClient) => !isGone(each)
  setQueue(context, key, {
    readers: readers.filter(stays),
    waiting: waiting.filter(stays),
    holder: endsTurn ? undefined : holder,
  })
  return true
}

function scheduleCheck(context: StrongContext, key: string, afterMs = checkMs): void {
  setQueue(context, key, { isTimed: true })
  setTimer(context, ['strong', 'queue', key], afterMs)
}

/** Returns true if the queue has this request already. */
export function isDuplicate(context: StrongContext, key: string, { from, name }: QueuedClient): boolean {
  const { holder } = queueOf(context, key)
  const isRepeated = (each: QueuedClient) => repeats(from, name, each)
  if (pendingClients(context, key).some(isRepeated)) return true
  return holder !== undefined && !holder.isInterrupted && isRepeated(holder)
}

/** Adds a client's request to the queue. */
export function enter(context: StrongContext, key: string, client: QueuedClient, kind: 'prepare' | 'accept'): void {
  const { from } = client
  const { waiting, holder, early, readers, newest, again } = queueOf(context, key)
  // The cached state is stale if this member has accepted another since. It can be dropped while no client builds on
  // it.
  const held = acceptorOf(context, key)?.value
  if (newest && isIdle(context, key) && !(held && isSameState(held, newest))) resetQueueState(context, key, undefined)
  // A client runs one operation per register, so a new request replaces its earlier one.
  const isOther = (each: QueuedClient) => each.from !== from
  const others = { early: early.filter(isOther), readers: readers.filter(isOther), waiting: waiting.filter(isOther) }
  if (kind === 'prepare' && client.isRead) others.readers.push(client)
  else if (kind === 'prepare') {
    // A client that retries keeps its position.
    const position = waiting.findIndex(each => each.from === from)
    others.waiting.splice(position >= 0 ? position : again.includes(from) ? 0 : waiting.length, 0, client)
    setQueue(context, key, {
      holder: holder?.from === from ? undefined : holder,
      again: again.filter(each => each !== from),
    })
  }
  setQueue(context, key, others)
}

/** Handles another member's message, and tracks which member is running rounds for its clients. */
export function receiveFromMember(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): void {
  if (message.kind !== 'ask') {
    receiveStrong(context, from, message)
    return
  }
  const { key, name } = message
  const before = acceptorOf(context, key)
  answerVoteRequest(context, settings, from, message)
  if (from === context.self || acceptorOf(context, key) === before) return
  // A round for clients has an id from `ownId`, which starts with the member's name.
  followLeader(context, key, from, stateIn(message), name.operation.startsWith(`${from} `))
}

/** Updates the queue after this member has promised a ballot to another member, or accepted a state from it. */
function followLeader(
  context: StrongContext,
  key: string,
  from: string,
  state: CasState<RegisterValue> | undefined,
  isRound: boolean,
): void {
  const before = queueOf(context, key).leader
  const leader = isRound ? leaderAfterRound(context, key, from) : before
  if (leader !== before) setQueue(context, key, { leader })
  if (!hasQueue(context, key)) return
  const lastMs = nowMs(context)
  const { other, newest, base } = queueOf(context, key)
  const isKnown = state === undefined || [newest, base].some(each => each !== undefined && isSameState(each, state))
  // A running round detects the new state by itself.
  if (!isKnown && !pendingRound(context, key)) resetQueueState(context, key, undefined)
  if (!isRound) return
  const isSame = other?.name === from && lastMs - other.lastMs < restMs(context)
  setQueue(context, key, { other: { name: from, sinceMs: isSame ? other.sinceMs : lastMs, lastMs } })
}

/** Returns how long to leave the register to the leading member. The member with the oldest request waits least. */
function waitMs(context: StrongContext, { other, waiting, readers, early, made }: ClientQueue): number {
  const now = nowMs(context)
  const [reader] = readers
  if (reader && waiting.length + early.length + made.length === 0 && readers.every(asksAll))
    return Math.max(0, reader.sinceMs + offerMs - now)
  if (other === undefined || [...early, ...made, ...readers].some(asksAll)) return 0
  const oldestMs = now - Math.min(now, ...[waiting, readers, early].flatMap(([first]) => first?.sinceMs ?? []))
  const ledMs = leadMs(context) - Math.min(leadMs(context) / 2, oldestMs / 8)
  return Math.max(0, Math.min(other.sinceMs + ledMs, other.lastMs + restMs(context)) - now)
}

/** Another member has taken the lead during a round. Instead of outbidding it, this one waits until it leads again. */
function yieldToLeader(context: StrongContext, key: string, { made, readers }: RoundWork, leader: string): void {
  const now = nowMs(context)
  note(context, 'another member leads')
  resetQueueState(context, key, undefined)
  setQueue(context, key, {
    // The other member may have adopted these changes. The next round shows whether it did.
    made,
    readers: [...readers, ...queueOf(context, key).readers],
    other: { name: leader, sinceMs: now, lastMs: now },
  })
}

/** Returns the next writer. A client that missed its last turn goes last. */
function nextOf(context: StrongContext, queue: ClientQueue): QueuedClient | undefined {
  const isSilent = (client: QueuedClient) => {
    const known = queue.slow.get(client.from)
    if (known?.state !== 'silent') return false
    return nowMs(context) - known.sinceMs < Math.max(silentMs, 2 * limitMs(context, queue, client))
  }
  return queue.waiting.find(each => !isSilent(each)) ?? queue.waiting[0]
}

/** Returns the length of a turn while other clients wait. A slow client gets twice its last turn or its round trip. */
function limitMs(context: StrongContext, queue: ClientQueue, { from, via }: QueuedClient): number {
  const usualMs = Math.min(turnMsMax, Math.max(turnMsMin, turnTimes * queue.tookMs))
  const ownMs = slowAnswerMs(queue, from) ?? roundTripMs(context, via ?? from)
  return Math.max(usualMs, Math.min(slowTurnMsMax, 2 * ownMs))
}

/** Returns how long the last answer of a slow client took. Returns undefined for a silent client, or a quick one. */
function slowAnswerMs({ slow }: ClientQueue, from: string): number | undefined {
  const known = slow.get(from)
  return known?.state === 'answered' ? known.tookMs : undefined
}

const isTransferring = ({ holder, busyMs }: ClientQueue): boolean => holder !== undefined && busyMs > holder.sinceMs

/** Returns how long the current turn may last. A long value that has missed one turn gets the time that it took. */
function allowedTurnMs(context: StrongContext, key: string, holder: QueuedClient): number {
  const queue = queueOf(context, key)
  const isAwaited = queue.waiting.length > 0 || hasOwnChange(context, key)
  const neededMs = 2 * (slowAnswerMs(queue, holder.from) ?? 0)
  const transferMs = queue.busyMs - holder.sinceMs + slowTurnMsMax
  if (!isAwaited) return Math.max(slowTurnMsMax, neededMs, transferMs)
  return Math.max(limitMs(context, queue, holder), isTransferring(queue) ? Math.min(neededMs, transferMs) : 0)
}

/** Records how long a client took to answer, within its turn or after it. */
export function recordTurnTime(context: StrongContext, key: string, from: string, isTurn: boolean): void {
  const { holder, tookMs: usualMs, slow } = queueOf(context, key)
  const late = slow.get(from)
  const silentSinceMs = late?.state === 'silent' ? late.sinceMs : undefined
  const sinceMs = isTurn ? holder?.sinceMs : silentSinceMs
  if (sinceMs === undefined) return
  const tookMs = nowMs(context) - sinceMs
  if (isTurn) setQueue(context, key, { holder: undefined, tookMs: usualMs + (tookMs - usualMs) / 8 })
  if (late !== undefined) setQueue(context, key, { slow: new Map(slow).set(from, { state: 'answered', tookMs }) })
}

/** Ends a turn that has lasted too long. */
function endTurn(context: StrongContext, key: string, { from, sinceMs }: QueuedClient): void {
  note(context, 'turn of a client over')
  const slow = new Map(queueOf(context, key).slow)
  slow.delete(from)
  setQueue(context, key, {
    holder: undefined,
    slow: capSize(slow.set(from, { state: 'silent', sinceMs }), clientsMax),
  })
}

/** Refuses the writers at the front that have too little time left for a turn. */
function refuseLate(context: StrongContext, key: string): void {
  const { pace, waiting } = queueOf(context, key)
  refuseWaiting(context, key, admit(pace, waiting, 1, nowMs(context)).refused)
}

function refuseWaiting(context: StrongContext, key: string, refused: readonly QueuedClient[]): void {
  if (refused.length === 0) return
  const { waiting } = queueOf(context, key)
  setQueue(context, key, { waiting: waiting.filter(each => !refused.includes(each)) })
  for (const client of refused) refuseOverloaded(context, senderOf(client), key, client.name)
}

/** Records how long a writer needs: an average turn, and the time until its change was agreed on. */
function measureWrite(context: StrongContext, key: string, { sinceMs }: QueuedClient): void {
  const { pace, tookMs: turnMs } = queueOf(context, key)
  const tookMs = turnMs + nowMs(context) - sinceMs
  setQueue(context, key, { pace: afterUnevenRound(pace, { tookMs, load: 1, allowedMs: tookMs }) })
}

/**
 * Starts the next turn and the next round, where possible. `isDue` lets a client go before this member's own changes.
 */
export function advance(context: StrongContext, key: string, isDue = false): void {
  const isOwn = hasOwnChange(context, key)
  refuseLate(context, key)
  let queue = queueOf(context, key)
  const first = nextOf(context, queue)
  // This member's own changes run between rounds, and would invalidate a turn that starts before them.
  if (first !== undefined && queue.newest && !queue.holder && (isDue || !isOwn) && queue.made.length < changesMax) {
    setQueue(context, key, {
      waiting: queue.waiting.filter(each => each !== first),
      holder: { ...first, sinceMs: nowMs(context) },
    })
    sendState(context, key, first, queue.newest)
    queue = queueOf(context, key)
  }
  const { base, newest, made, early, readers, waiting } = queue
  const mustRead = newest === undefined && waiting.length + early.length > 0
  const needsRound = mustRead || made.length + readers.length > 0
  const isWanted = needsRound && !pendingRound(context, key)
  const laterMs = isWanted ? waitMs(context, queue) : 0
  if (laterMs > 0) {
    scheduleCheck(context, key, Math.min(checkMs, Math.ceil(laterMs)))
    return
  }
  if (isWanted) {
    setQueue(context, key, { base: newest, made: [], readers: [], leader: undefined })
    enqueueOwn(context, key, { kind: 'round', base, next: newest, made, readers })
  } else if (isOwn) startNext(context, key)
  const isBusy = needsRound || queue.holder !== undefined || waiting.length > 0
  if (isBusy && !queue.isTimed) scheduleCheck(context, key)
}

/** Answers the clients of a finished round. Returns the new members if the round changed them. */
export function roundEnded(context: StrongContext, { run, outcome, leader }: Ended): Members | undefined {
  const { key } = run
  if (leader !== undefined) {
    yieldToLeader(context, key, run.work as RoundWork, leader)
    return undefined
  }
  const { next, made, readers } = run.work as RoundWork
  const agreed = agreedState(outcome)
  const isKept = agreed !== undefined && next !== undefined && isSameState(agreed, next)
  if (isKept && made[0] !== undefined) measureWrite(context, key, made[0])
  for (const each of made) {
    const isDone = each.isRead ? isKept : rowOf(agreed, each.name) !== undefined
    if (isDone) answer(context, each, { kind: 'accepted' })
    else refuse(context, key, each)
  }
  // A client that gets no answer tries another member.
  if (agreed !== undefined) for (const each of readers) sendState(context, key, each, agreed)
  if (!isKept) {
    if (made.length > 0) note(context, 'changes of clients made again')
    resetQueueState(context, key, agreed)
    if (agreed === undefined) setQueue(context, key, { waiting: [], early: [] })
  }
  return key === membersKey && made.length > 0 ? membersIn(agreed?.value) : undefined
}

/** Replaces the newest state. Clients that built on the old one must redo their changes. */
export function resetQueueState(context: StrongContext, key: string, state: CasState<RegisterValue> | undefined): void {
  const { made, holder } = queueOf(context, key)
  setQueue(context, key, { base: state, newest: state, made: [], holder: undefined })
  for (const each of holder === undefined ? made : [...made, holder]) refuse(context, key, each)
}

/** Updates the queue after this member's own read or change. */
export function followOwn(context: StrongContext, { run, outcome }: Ended): void {
  const { key } = run
  if (!hasQueue(context, key)) return

  // A state from a leader omits most recorded operations, so clients cannot build on it.
  const agreed = run.route.kind === 'direct' ? agreedState(outcome) : undefined
  // Changes sent without a turn wait for a round, which starts only while no state is known.
  if (isIdle(context, key) && queueOf(context, key).early.length === 0) resetQueueState(context, key, agreed)
  advance(context, key, run.work.kind === 'update' && !runningOn(context, key))
}

/** Ends an overdue turn, and sends heartbeats to the waiting clients. */
export function checkQueue(context: StrongContext, key: string): void {
  const now = nowMs(context)
  const queue = queueOf(context, key)
  const { holder, seen, tickMs } = queue
  const busyMs = holder && isLineBusy(context, senderOf(holder)) ? now : queue.busyMs
  setQueue(context, key, { isTimed: false, seen: holder, tickMs: now, busyMs })
  refuseWaiting(
    context,
    key,
    queue.waiting.filter(each => isExpiring(context, each)),
  )
  // A turn survives one check. If this process was stalled, the client's answer may already be waiting.
  if (holder !== undefined && holder === seen && now - holder.sinceMs >= allowedTurnMs(context, key, holder))
    endTurn(context, key, holder)
  advance(context, key)
  const all = pendingClients(context, key)
  for (const { from, via, name, sinceMs } of hasMajority(context, key) ? all : []) {
    // The first heartbeat goes out at the next check, and later ones at intervals.
    const noticesAt = (ms: number) => (ms <= sinceMs ? -1 : Math.floor((ms - sinceMs) / queuedNoticeMs))
    if (noticesAt(now) > noticesAt(tickMs)) signal(context, via ?? from, 'queued', name)
  }
  if (all.length > 0 && !queueOf(context, key).isTimed) scheduleCheck(context, key)
}

/**
 * Returns true if the other members seem to answer, or this one is waiting for its own disk. Otherwise the heartbeats
 * stop, so that clients try another member.
 */
function hasMajority({ strong, voting, saved }: StrongContext, key: string): boolean {
  return voting.token > saved || !strong.running.some(run => run.key === key && run.retries.misses > 1)
}

/**
 * Withdraws a request, because its client chose another member or the forwarding member cancelled it. Returns false if
 * it is not queued.
 */
export function withdrawRequest(context: StrongContext, from: string, name: AskName): boolean {
  for (const key of context.strong.queues.keys()) {
    const { holder } = queueOf(context, key)
    const isTurn = holder !== undefined && isSameAsk(holder.name, name)
    if (!removeClients(context, key, each => senderOf(each) === from && isSameAsk(each.name, name))) continue
    // The sender may be waiting for an answer in transit.
    if (isLineBusy(context, from) && !isTurn) requestReread(context, from, name)
    advance(context, key)
    return true
  }
  return false
}

/** Returns the peer that receives a client's answers: the client, or the member that forwarded its request. */
export const senderOf = ({ via, from }: QueuedClient): string => via ?? from

/** Removes a peer that has disconnected or lost its read permission from all queues. */
export function leaveQueues(context: StrongContext, peer: string): void {
  dropForwarded(context, peer)
  const isOther = ({ from }: QueuedClient) => from !== peer
  mapOperations(context, each => {
    const { work } = each
    return work.kind === 'round' ? { ...each, work: { ...work, readers: work.readers.filter(isOther) } } : each
  })
  for (const [key, queue] of context.strong.queues) {
    const { holder, again, slow } = queue
    // The upload continues on the next connection, and would be refused without its turn.
    if (holder?.from === peer && isTransferring(queue)) {
      setQueue(context, key, { holder: { ...holder, isInterrupted: true }, readers: queue.readers.filter(isOther) })
      continue
    }
    if (slow.has(peer)) setQueue(context, key, { slow: new Map([...slow].filter(([name]) => name !== peer)) })
    if (!removeClients(context, key, each => !isOther(each)) && !again.includes(peer)) continue
    setQueue(context, key, { again: again.filter(name => name !== peer) })
    advance(context, key)
  }
}

/** Makes a client read the register again. It then finds its change applied, or redoes it. */
export function refuse(context: StrongContext, key: string, client: QueuedClient): void {
  const { again } = queueOf(context, key)
  if (!again.includes(client.from)) setQueue(context, key, { again: [...again.slice(-clientsMax), client.from] })
  requestReread(context, senderOf(client), client.name)
}

function answer(context: StrongContext, client: QueuedClient, response: StrongAnswer): void {
  send<StrongMessage>(context, senderOf(client), answerMessage(client.name, response))
}

/** Sends a state with only two recorded operations: the client's own, and the newest, which identifies the state. */
function sendState(context: StrongContext, key: string, client: QueuedClient, state: CasState<RegisterValue>): void {
  const { name } = client
  if (hasHiddenData(context, senderOf(client), key, state.value)) {
    denyHiddenData(context, senderOf(client), name)
    return
  }
  const writer = writerOf(name)
  const last = state.rows.at(-1)
  // The result of another writer may come from a hidden field.
  const rows = state.rows.flatMap(row => (row.writer === writer ? row : row === last ? { ...row, result: null } : []))
  answer(context, client, { kind: 'promised', accepted: ballotOf(state.places + 1, ''), value: { ...state, rows } })
}
