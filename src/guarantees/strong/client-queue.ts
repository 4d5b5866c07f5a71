/**
 * The queue of clients (peers without a vote) that use a strong register through this member.
 *
 * Writers take turns. Each receives the newest state, including changes that are not agreed on yet, and its result goes
 * to the next writer. All changes made during one CASPaxos round are proposed together in the next. A change is done
 * once the agreed state records its operation. If another proposer came in between, the clients redo their changes.
 * `clients.ts` checks the requests.
 */

import { operationIdParts } from '../../core/base/operation-id'
import { note, send, setTimer } from '../../node/effects'
import { type Members, membersKey } from '../../node/members'
import type { AskName } from '../../node/node-message'
import { isSameAsk } from '../../node/wire/ask-name'
import { ballotOf } from '../../quorum/protocols/ballot'
import type { CasRow, CasState } from '../../quorum/protocols/cas-state'
import { ownId } from '../membership/operations'
import { roundTripMs } from '../membership/round-trips'
import { dropRelays } from './forward'
import { deniesHidden } from './hidden-entries'
import { leaderAfterRound, leadMs, restMs, slowTurnMsMax } from './leader'
import { membersFromJson } from './members-register'
import type { StrongAnswer, StrongMessage } from './messages'
import { queuedNoticeMs } from './patience'
import { enqueue, isOwnChange, pump, receiveStrong } from './proposer'
import type { RegisterValue } from './register-value'
import { isSameState } from './round'
import type { StrongContext } from './state'
import {
  type ClientQueue,
  type Ended,
  type QueuedClient,
  type RoundWork,
  type StrongSettings,
  strongWith,
  type WaitingOperation,
} from './state'

/** How often a busy queue is checked. */
const lookMs = 50
/** While other clients wait, a turn may last this multiple of the recent average, within these bounds. */
const turnTimes = 8
const turnMs = { least: 50, most: 500 }
/** The minimum time for which a client that missed its turn goes last. */
const silentMs = 1000
/** A client that contacts all members has this long to choose one. Otherwise they would all start competing rounds. */
const offerMs = 5
/** The limit of changes per round, well below the 128 that a register remembers. */
const madeMax = 64
/** The limit of clients that are remembered as slow, or as having to redo a change. */
const clientsMax = 1000

const emptyQueue: ClientQueue = {
  waiting: [],
  holder: undefined,
  seen: undefined,
  base: undefined,
  newest: undefined,
  made: [],
  early: [],
  readers: [],
  again: [],
  tookMs: turnMs.most / turnTimes,
  slow: new Map(),
  other: undefined,
  leader: undefined,
  lookedMs: 0,
  isTimed: false,
}

export function queueOf({ strong }: StrongContext, key: string): ClientQueue {
  return strong.queues.get(key) ?? emptyQueue
}

export function setQueue(context: StrongContext, key: string, parts: Partial<ClientQueue>): void {
  const queues = context.strong.queues.with(key, { ...queueOf(context, key), ...parts })
  context.strong = strongWith(context.strong, { queues })
}

/** Returns the register's running or waiting round for clients, and whether this member has a change of its own. */
function under(
  context: StrongContext,
  key: string,
): { readonly round: RoundWork | undefined; readonly isOwn: boolean } {
  const { running, waiting } = context.strong
  let round: RoundWork | undefined
  let isOwn = false
  for (const each of [...running, ...waiting]) {
    if (each.key !== key) continue
    if (each.work.kind === 'round') round = each.work
    else isOwn ||= isOwnChange(each.work)
  }
  return { round, isOwn }
}

/** Adds a client's request to the queue. Returns false for a duplicate. */
export function enter(context: StrongContext, key: string, client: QueuedClient, kind: 'prepare' | 'accept'): boolean {
  const { from, name } = client
  const before = queueOf(context, key)
  const { round } = under(context, key)
  const isEarlier = (each: QueuedClient) =>
    each.from === from && each.name.attempt === name.attempt && each.name.call >= name.call
  const { waiting, holder, made, early, readers } = before
  if ([...waiting, ...made, ...early, ...readers, ...(round?.made ?? []), ...(round?.readers ?? [])].some(isEarlier))
    return false
  if (holder !== undefined && isEarlier(holder)) return false
  // The cached state is stale if this member has accepted another since. It can be dropped while no client builds on
  // it.
  const isIdle = round === undefined && holder === undefined && made.length === 0
  const held = context.strong.acceptors.get(key)?.value
  if (isIdle && before.newest !== undefined && !(held && isSameState(held, before.newest)))
    setQueue(context, key, { base: undefined, newest: undefined })
  // A client runs one operation per register, so a new request replaces its earlier one.
  const isOther = (each: QueuedClient) => each.from !== from
  const others = readers.filter(isOther)
  if (!early.every(isOther)) setQueue(context, key, { early: early.filter(isOther) })
  if (kind === 'accept') {
    setQueue(context, key, { readers: others, waiting: waiting.filter(isOther) })
    return true
  }
  if (client.isRead) {
    setQueue(context, key, { readers: [...others, client], waiting: waiting.filter(isOther) })
    return true
  }
  const place = waiting.findIndex(each => each.from === from)
  // A client that retries keeps its position.
  const next =
    place >= 0 ? waiting.with(place, client) : before.again.includes(from) ? [client, ...waiting] : [...waiting, client]
  setQueue(context, key, {
    waiting: next,
    readers: others,
    holder: holder?.from === from ? undefined : holder,
    again: before.again.filter(each => each !== from),
  })
  return true
}

/** Handles another member's message, and tracks which member is running rounds for its clients. */
export function receiveFromMember(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): void {
  const key = message.kind === 'ask' && from !== context.self ? message.key : undefined
  const before = key === undefined ? undefined : context.strong.acceptors.get(key)
  receiveStrong(context, settings, from, message)
  if (message.kind !== 'ask' || key === undefined || context.strong.acceptors.get(key) === before) return
  const { ask, name } = message
  // A round for clients has an id from `ownId`, which starts with the member's name.
  const isRound = name.operation.startsWith(`${from} `)
  followLeader(context, key, from, ask.kind === 'accept' ? ask.value : undefined, isRound)
}

/** Another member has been promised a ballot here, or has had a state accepted. */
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
  if (!context.strong.queues.has(key)) return
  const { monotonicMs: lastMs } = context.moment
  const { other, newest, base } = queueOf(context, key)
  const isKnown = state === undefined || [newest, base].some(each => each !== undefined && isSameState(each, state))
  // A running round detects the new state by itself.
  if (!isKnown && under(context, key).round === undefined) beginWith(context, key, undefined)
  if (!isRound) return
  const isSame = other?.name === from && lastMs - other.lastMs < restMs(context)
  setQueue(context, key, { other: { name: from, sinceMs: isSame ? other.sinceMs : lastMs, lastMs } })
}

/** Returns how long to leave the register to the leading member. The member with the oldest request waits least. */
function waitMs(context: StrongContext, { other, waiting, readers, early, made }: ClientQueue): number {
  const now = context.moment.monotonicMs
  const [reader] = readers
  if (reader?.asksAll && waiting.length + early.length + made.length === 0 && readers.every(({ asksAll }) => asksAll))
    return Math.max(0, reader.sinceMs + offerMs - now)
  if (other === undefined || [...early, ...made, ...readers].some(({ asksAll }) => asksAll)) return 0
  const oldestMs = now - Math.min(now, ...[waiting, readers, early].flatMap(([first]) => first?.sinceMs ?? []))
  const ledMs = leadMs(context) - Math.min(leadMs(context) / 2, oldestMs / 8)
  return Math.max(0, Math.min(other.sinceMs + ledMs, other.lastMs + restMs(context)) - now)
}

/** Another member has taken the lead during a round. Instead of outbidding it, this one waits until it leads again. */
function giveWay(context: StrongContext, key: string, { made, readers }: RoundWork, leader: string): void {
  const now = context.moment.monotonicMs
  note(context, 'another member leads')
  beginWith(context, key, undefined)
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
    if (known === undefined || known.tookMs !== undefined) return false
    return context.moment.monotonicMs - known.sinceMs < Math.max(silentMs, 2 * limitMs(context, queue, client))
  }
  return queue.waiting.find(each => !isSilent(each)) ?? queue.waiting[0]
}

/** Returns the length of a turn while other clients wait. A slow client gets twice its last turn or its round trip. */
function limitMs(context: StrongContext, { tookMs, slow }: ClientQueue, { from, via }: QueuedClient): number {
  const usualMs = Math.min(turnMs.most, Math.max(turnMs.least, turnTimes * tookMs))
  const ownMs = slow.get(from)?.tookMs ?? roundTripMs(context, via ?? from)
  return Math.max(usualMs, Math.min(slowTurnMsMax, 2 * ownMs))
}

/** Records how long a client took to answer, within its turn or after it. */
export function turnTaken(context: StrongContext, key: string, from: string, isTurn: boolean): void {
  const { holder, tookMs: usualMs, slow } = queueOf(context, key)
  const late = slow.get(from)
  const sinceMs = isTurn ? holder?.sinceMs : late?.tookMs === undefined ? late?.sinceMs : undefined
  if (sinceMs === undefined) return
  const tookMs = context.moment.monotonicMs - sinceMs
  if (isTurn) setQueue(context, key, { holder: undefined, tookMs: usualMs + (tookMs - usualMs) / 8 })
  if (late !== undefined) setQueue(context, key, { slow: new Map(slow).set(from, { sinceMs, tookMs }) })
}

/** Ends a turn that has lasted too long. */
function endTurn(context: StrongContext, key: string, { from, sinceMs }: QueuedClient): void {
  note(context, 'turn of a client over')
  const slow = new Map(queueOf(context, key).slow)
  slow.delete(from)
  const [oldest] = slow.keys()
  if (slow.size >= clientsMax && oldest !== undefined) slow.delete(oldest)
  setQueue(context, key, { holder: undefined, slow: slow.set(from, { sinceMs, tookMs: undefined }) })
}

/**
 * Starts the next turn and the next round, where possible. `isDue` lets a client go before this member's own changes.
 */
export function advance(context: StrongContext, key: string, isDue = false): void {
  const { round, isOwn } = under(context, key)
  let queue = queueOf(context, key)
  const first = nextOf(context, queue)
  // This member's own changes run between rounds, and would invalidate a turn that starts before them.
  if (first !== undefined && queue.newest && !queue.holder && (isDue || !isOwn) && queue.made.length < madeMax) {
    setQueue(context, key, {
      waiting: queue.waiting.filter(each => each !== first),
      holder: { ...first, sinceMs: context.moment.monotonicMs },
    })
    giveState(context, key, first, queue.newest)
    queue = queueOf(context, key)
  }
  const { base, newest, made, early, readers, waiting } = queue
  const mustLook = newest === undefined && waiting.length + early.length > 0
  const isWanted = round === undefined && (mustLook || made.length > 0 || readers.length > 0)
  const laterMs = isWanted ? waitMs(context, queue) : 0
  if (laterMs > 0) setTimer(context, ['strong', 'queue', key], Math.min(lookMs, Math.ceil(laterMs)))
  else if (isWanted) {
    setQueue(context, key, { base: newest, made: [], readers: [], leader: undefined })
    const work: RoundWork = { kind: 'round', base, next: newest, made, readers }
    enqueue(context, { id: ownId(context), key, work, isRetry: false })
  } else if (isOwn) pump(context, key)
  const isBusy = queue.holder !== undefined || waiting.length + made.length + readers.length > 0 || mustLook
  if (laterMs > 0) setQueue(context, key, { isTimed: true })
  else if (isBusy && !queue.isTimed) {
    setQueue(context, key, { isTimed: true })
    setTimer(context, ['strong', 'queue', key], lookMs)
  }
}

/** Answers the clients of a finished round. Returns the new members if the round changed them. */
export function roundEnded(context: StrongContext, { run, outcome, leader }: Ended): Members | undefined {
  const { key } = run
  if (leader !== undefined) {
    giveWay(context, key, run.work as RoundWork, leader)
    return undefined
  }
  const { next, made, readers } = run.work as RoundWork
  const agreed = outcome.kind === 'ok' ? outcome.value.hint.promised?.state : undefined
  const isKept = agreed !== undefined && next !== undefined && isSameState(agreed, next)
  for (const each of made) {
    const isDone = each.isRead ? isKept : agreed !== undefined && rowOf(agreed, each) !== undefined
    if (isDone) answer(context, each, { kind: 'accepted' })
    else refuse(context, key, each)
  }
  // A client that gets no answer tries another member.
  if (agreed !== undefined) for (const each of readers) giveState(context, key, each, agreed)
  if (!isKept) {
    if (made.length > 0) note(context, 'changes of clients made again')
    beginWith(context, key, agreed)
    if (agreed === undefined) setQueue(context, key, { waiting: [], early: [] })
  }
  return key === membersKey && made.length > 0 ? membersFromJson(agreed?.value?.members) : undefined
}

/** Replaces the newest state. Clients that built on the old one must redo their changes. */
function beginWith(context: StrongContext, key: string, state: CasState<RegisterValue> | undefined): void {
  const { made, holder } = queueOf(context, key)
  setQueue(context, key, { base: state, newest: state, made: [], holder: undefined })
  for (const each of holder === undefined ? made : [...made, holder]) refuse(context, key, each)
}

/** Updates the queue after this member's own read or change. */
export function followOwn(context: StrongContext, { run, outcome }: Ended): void {
  const { key } = run
  if (!context.strong.queues.has(key)) return
  const { holder, made, early } = queueOf(context, key)
  // A state from a leader omits most recorded operations, so clients cannot build on it.
  const agreed = outcome.kind === 'ok' && run.proxies === undefined ? outcome.value.hint.promised?.state : undefined
  // Changes sent without a turn wait for a round, which starts only while no state is known.
  if (holder === undefined && made.length + early.length === 0 && under(context, key).round === undefined)
    setQueue(context, key, { base: agreed, newest: agreed })
  advance(context, key, run.work.kind === 'update' && !context.strong.running.some(each => each.key === key))
}

/** Ends an overdue turn, and sends heartbeats to the waiting clients. */
export function lookAtQueue(context: StrongContext, key: string): void {
  const now = context.moment.monotonicMs
  const queue = queueOf(context, key)
  const { holder, seen, lookedMs } = queue
  setQueue(context, key, { isTimed: false, seen: holder, lookedMs: now })
  // A turn survives one check. If this process was stalled, the client's answer may already be waiting.
  if (holder !== undefined && holder === seen) {
    const isAwaited = queue.waiting.length > 0 || under(context, key).isOwn
    if (now - holder.sinceMs >= (isAwaited ? limitMs(context, queue, holder) : slowTurnMsMax))
      endTurn(context, key, holder)
  }
  advance(context, key)
  const { round } = under(context, key)
  const { waiting, made, early, readers, isTimed } = queueOf(context, key)
  const all = [...waiting, ...made, ...early, ...readers, ...(round?.made ?? []), ...(round?.readers ?? [])]
  for (const { from, via, name, sinceMs } of hasMajority(context, key) ? all : []) {
    // The first heartbeat goes out at the next check, and later ones at intervals.
    const noticesAt = (ms: number) => (ms <= sinceMs ? -1 : Math.floor((ms - sinceMs) / queuedNoticeMs))
    if (noticesAt(now) > noticesAt(lookedMs))
      send<StrongMessage>(context, via ?? from, { to: 'strong', kind: 'queued', name })
  }
  if (all.length > 0 && !isTimed) {
    setQueue(context, key, { isTimed: true })
    setTimer(context, ['strong', 'queue', key], lookMs)
  }
}

/**
 * Returns true if the other members seem to answer, or this one is waiting for its own disk. Otherwise the heartbeats
 * stop, so that clients try another member.
 */
function hasMajority({ strong, voting, saved }: StrongContext, key: string): boolean {
  return voting.token > saved || !strong.running.some(run => run.key === key && run.patience.misses > 1)
}

/**
 * Withdraws a request, because its client chose another member or the forwarding member cancelled it. Returns false if
 * it is not queued.
 */
export function dropAsk(context: StrongContext, from: string, name: AskName): boolean {
  const isIt = (each: QueuedClient | undefined) =>
    each !== undefined && (each.via ?? each.from) === from && isSameAsk(each.name, name)
  for (const [key, { readers, waiting, holder }] of context.strong.queues) {
    if (!isIt(holder) && ![...readers, ...waiting].some(isIt)) continue
    const left = (all: readonly QueuedClient[]) => all.filter(each => !isIt(each))
    setQueue(context, key, {
      readers: left(readers),
      waiting: left(waiting),
      holder: isIt(holder) ? undefined : holder,
    })
    advance(context, key)
    return true
  }
  return false
}

/** Removes a peer that has disconnected or lost its read permission from all queues. */
export function leaveQueues(context: StrongContext, peer: string): void {
  dropRelays(context, peer)
  const isOther = ({ from }: QueuedClient) => from !== peer
  const without = <O extends WaitingOperation>(each: O): O => {
    const { work } = each
    return work.kind === 'round' && !work.readers.every(isOther)
      ? { ...each, work: { ...work, readers: work.readers.filter(isOther) } }
      : each
  }
  const { running, waiting: later } = context.strong
  context.strong = strongWith(context.strong, { running: running.map(without), waiting: later.map(without) })
  for (const [key, { waiting, holder, readers, again, slow }] of context.strong.queues) {
    if (slow.has(peer)) setQueue(context, key, { slow: new Map([...slow].filter(([name]) => name !== peer)) })
    const hasIt = holder?.from === peer || [...waiting, ...readers].some(each => !isOther(each))
    if (!hasIt && !again.includes(peer)) continue
    setQueue(context, key, {
      waiting: waiting.filter(isOther),
      readers: readers.filter(isOther),
      holder: holder?.from === peer ? undefined : holder,
      again: again.filter(name => name !== peer),
    })
    advance(context, key)
  }
}

/** Makes a client read the register again. It then finds its change applied, or redoes it. */
export function refuse(context: StrongContext, key: string, client: QueuedClient): void {
  const { again } = queueOf(context, key)
  if (!again.includes(client.from)) setQueue(context, key, { again: [...again.slice(-clientsMax), client.from] })
  answer(context, client, { kind: 'refused', ballot: ballotOf(0, '') })
}

function answer(context: StrongContext, { from, via, name }: QueuedClient, told: StrongAnswer): void {
  send<StrongMessage>(context, via ?? from, { to: 'strong', kind: 'answer', name, answer: told })
}

function giveState(context: StrongContext, key: string, client: QueuedClient, state: CasState<RegisterValue>): void {
  const { from, via, name } = client
  if (!deniesHidden(context, via ?? from, { key, name }, state)) answer(context, client, promised(state, client))
}

/** Returns a state with only two recorded operations: the client's own, and the newest, which identifies the state. */
function promised(state: CasState<RegisterValue>, { name }: QueuedClient): StrongAnswer {
  const { replica } = operationIdParts(name.operation)
  const { value, version, places, dropped, rows } = state
  const last = rows.at(-1)
  // The result of another writer may come from a hidden field.
  const shown = rows.flatMap(row => (row.writer === replica ? row : row === last ? { ...row, result: null } : []))
  return {
    kind: 'promised',
    accepted: ballotOf(places + 1, ''),
    value: { value, version, places, dropped, rows: shown },
  }
}

function rowOf({ rows }: CasState<RegisterValue>, { name }: QueuedClient): CasRow | undefined {
  const { replica, number } = operationIdParts(name.operation)
  return rows.find(row => row.writer === replica && row.number === number)
}
