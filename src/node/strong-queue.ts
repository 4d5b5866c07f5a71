/**
 * The queue of peers without a vote that use a register through this member.
 *
 * Those who want to change it have their turn one after another. Each gets the newest state, with the changes before it that are not
 * agreed on yet, and what it makes of it is what the next one gets. What was made while a round was under way goes into the next round as
 * one state, and is answered when that is agreed on. If something else came between, all that was built on it is made again: a change is
 * done when its row is in what is agreed on. Left out: what a peer may ask for (`strong-client.ts`).
 */

import { operationIdParts } from '../base/operation-id'
import { ballotOf } from '../quorum/ballot'
import type { CasRow, CasState } from '../quorum/cas-state'
import { isSameAsk } from './ask-name'
import type { RegisterValue } from './datum'
import { type Members, membersKey } from './members'
import { membersFromJson } from './members-change'
import type { AskName } from './node-message'
import { ownId } from './operations'
import { enqueue, hearStrong, isOwnChange, pump } from './strong'
import type { StrongAnswer, StrongMessage } from './strong-message'
import { dropRelays } from './strong-relay'
import { isSameState } from './strong-round'
import type { StrongContext } from './strong-state'
import {
  type ClientQueue,
  type Ended,
  type QueuedClient,
  type RoundWork,
  type StrongParts,
  strongWith,
  type WaitingOperation,
} from './strong-state'
import { note, send, setTimer } from './turn'

/** How often a busy queue is checked. */
const lookMs = 50
/** How long a turn lasts at most: so many times as long as turns have taken lately, within these bounds. */
const turnTimes = 8
const turnMs = { least: 50, most: 500 }
/** How long others go before a peer that was silent in its turn. */
const silentMs = 1000
/**
 * How long another member may lead a register, that is, change it for its clients while those here wait, and how soon it has stopped when
 * nothing more comes. Members that all went on at once would void each other's rounds.
 */
const leadMs = 600
const restMs = 150
/** How long a peer that asks all members may take to accept the offer of one of them. Else all would look at once. */
const offerMs = 5
/** How often those who wait are told so. */
const toldMs = 1000
/** So many changes in a round: a register remembers 128 of them. */
const madeMax = 64
/** Of so many it is remembered that they must make a change again. */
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
  isTimed: false,
}

export function queueOf({ strong }: StrongContext, key: string): ClientQueue {
  return strong.queues.get(key) ?? emptyQueue
}

export function setQueue(turn: StrongContext, key: string, parts: Partial<ClientQueue>): void {
  const queues = new Map(turn.strong.queues).set(key, { ...queueOf(turn, key), ...parts })
  turn.strong = strongWith(turn.strong, { queues })
}

/** Whether a round of this register is under way, or another operation of this member. */
function under(turn: StrongContext, key: string): { readonly round: RoundWork | undefined; readonly isOwn: boolean } {
  const { running, waiting } = turn.strong
  let round: RoundWork | undefined
  let isOwn = false
  for (const each of [...running, ...waiting]) {
    if (each.key !== key) continue
    if (each.work.kind === 'round') round = each.work
    else isOwn ||= isOwnChange(each.work)
  }
  return { round, isOwn }
}

/** Takes in what a peer asks for. False when it was asked for already. */
export function enter(turn: StrongContext, key: string, client: QueuedClient, kind: 'prepare' | 'accept'): boolean {
  const { from, name } = client
  const before = queueOf(turn, key)
  const { round } = under(turn, key)
  const isEarlier = (each: QueuedClient) =>
    each.from === from && each.name.attempt === name.attempt && each.name.call >= name.call
  const { waiting, holder, made, early, readers } = before
  if ([...waiting, ...made, ...early, ...readers, ...(round?.made ?? []), ...(round?.readers ?? [])].some(isEarlier))
    return false
  if (holder !== undefined && isEarlier(holder)) return false
  // What this member knows is old if it has accepted something else since. Nobody builds on it yet.
  const isIdle = round === undefined && holder === undefined && made.length === 0
  const held = turn.strong.acceptors.get(key)?.value
  if (isIdle && before.newest !== undefined && !(held && isSameState(held, before.newest)))
    setQueue(turn, key, { base: undefined, newest: undefined })
  // A peer does one thing at a time to a register, so whatever else it has asked for it has given up.
  const isOther = (each: QueuedClient) => each.from !== from
  const others = readers.filter(isOther)
  if (!early.every(isOther)) setQueue(turn, key, { early: early.filter(isOther) })
  if (kind === 'accept') {
    setQueue(turn, key, { readers: others, waiting: waiting.filter(isOther) })
    return true
  }
  if (client.isRead) {
    setQueue(turn, key, { readers: [...others, client], waiting: waiting.filter(isOther) })
    return true
  }
  const place = waiting.findIndex(each => each.from === from)
  // Who asks anew keeps its place.
  const next =
    place >= 0 ? waiting.with(place, client) : before.again.includes(from) ? [client, ...waiting] : [...waiting, client]
  setQueue(turn, key, {
    waiting: next,
    readers: others,
    holder: holder?.from === from ? undefined : holder,
    again: before.again.filter(each => each !== from),
  })
  return true
}

/** A message of strong data that no client sent. Whoever has a state accepted here leads the register. */
export function hearMember(turn: StrongContext, parts: StrongParts, from: string, message: StrongMessage): void {
  const key = message.kind === 'ask' && from !== turn.self ? message.key : undefined
  const before = key === undefined ? undefined : turn.strong.acceptors.get(key)
  hearStrong(turn, parts, from, message)
  if (message.kind !== 'ask' || key === undefined || turn.strong.acceptors.get(key) === before) return
  const { ask, name } = message
  // A round for clients has an id of its member's own.
  const isRound = name.operation.startsWith(`${from} `)
  followLeader(turn, key, from, ask.kind === 'accept' ? ask.value : undefined, isRound)
}

/** Another member has been promised a ballot here, or has had a state accepted. */
function followLeader(
  turn: StrongContext,
  key: string,
  from: string,
  state: CasState<RegisterValue> | undefined,
  isRound: boolean,
): void {
  if (!turn.strong.queues.has(key)) return
  const { monotonicMs: lastMs } = turn.moment
  const { other, newest, base } = queueOf(turn, key)
  const isKnown = state === undefined || [newest, base].some(each => each !== undefined && isSameState(each, state))
  // A round that is under way finds it out by itself.
  if (!isKnown && under(turn, key).round === undefined) beginWith(turn, key, undefined)
  if (!isRound) return
  const isSame = other?.name === from && lastMs - other.lastMs < restMs
  setQueue(turn, key, { other: { name: from, sinceMs: isSame ? other.sinceMs : lastMs, lastMs } })
}

/** How long this member leaves a register to the one that leads it. Of those that wait, the one with the oldest ask comes first. */
function waitMs(
  { moment: { monotonicMs: now } }: StrongContext,
  { other, waiting, readers, early, made }: ClientQueue,
): number {
  const [reader] = readers
  if (reader?.asksAll && waiting.length + early.length + made.length === 0 && readers.every(({ asksAll }) => asksAll))
    return Math.max(0, reader.sinceMs + offerMs - now)
  if (other === undefined || [...early, ...made, ...readers].some(({ asksAll }) => asksAll)) return 0
  const oldestMs = now - Math.min(now, ...[waiting, readers, early].flatMap(([first]) => first?.sinceMs ?? []))
  return Math.max(0, Math.min(other.sinceMs + leadMs - Math.min(leadMs / 2, oldestMs / 8), other.lastMs + restMs) - now)
}

/** Another member has taken the lead during a round. Instead of outbidding it, this one waits until it leads again. */
function giveWay(turn: StrongContext, key: string, { made, readers }: RoundWork, leader: string): void {
  const now = turn.moment.monotonicMs
  note(turn, 'another member leads')
  beginWith(turn, key, undefined)
  setQueue(turn, key, {
    // The other one may have found their changes, and built on them: the next round tells.
    made,
    readers: [...readers, ...queueOf(turn, key).readers],
    other: { name: leader, sinceMs: now, lastMs: now },
  })
}

/** Whose turn is next. A peer that was silent in its last one waits until nobody else does. */
function nextOf({ moment }: StrongContext, { waiting, slow }: ClientQueue): QueuedClient | undefined {
  const isSilent = ({ from }: QueuedClient) => {
    const known = slow.get(from)
    return known !== undefined && known.tookMs === undefined && moment.monotonicMs - known.sinceMs < silentMs
  }
  return waiting.find(each => !isSilent(each)) ?? waiting[0]
}

/** How long a turn may last. A peer on a slow line gets twice the time that it has taken before. */
function limitMs({ tookMs, slow }: ClientQueue, { from }: QueuedClient): number {
  const wantedMs = Math.max(turnMs.least, turnTimes * tookMs, 2 * (slow.get(from)?.tookMs ?? 0))
  return Math.min(turnMs.most, wantedMs)
}

/** A peer has answered, in its turn or after it. */
export function turnTaken(turn: StrongContext, key: string, from: string, isTurn: boolean): void {
  const { holder, tookMs: usualMs, slow } = queueOf(turn, key)
  const late = slow.get(from)
  const sinceMs = isTurn ? holder?.sinceMs : late?.tookMs === undefined ? late?.sinceMs : undefined
  if (sinceMs === undefined) return
  const tookMs = turn.moment.monotonicMs - sinceMs
  if (isTurn) setQueue(turn, key, { holder: undefined, tookMs: usualMs + (tookMs - usualMs) / 8 })
  if (late !== undefined) setQueue(turn, key, { slow: new Map(slow).set(from, { sinceMs, tookMs }) })
}

/** Ends a turn that has lasted too long. */
function endTurn(turn: StrongContext, key: string, { from, sinceMs }: QueuedClient): void {
  note(turn, 'turn of a client over')
  const slow = new Map(queueOf(turn, key).slow)
  slow.delete(from)
  const [oldest] = slow.keys()
  if (slow.size >= clientsMax && oldest !== undefined) slow.delete(oldest)
  setQueue(turn, key, { holder: undefined, slow: slow.set(from, { sinceMs, tookMs: undefined }) })
}

/** Gives the next one its turn, and begins the next round, as far as that is possible now. */
export function advance(turn: StrongContext, key: string): void {
  const { round, isOwn } = under(turn, key)
  let queue = queueOf(turn, key)
  const first = nextOf(turn, queue)
  // Changes of this member itself come between rounds, so nobody builds on what is before them.
  if (first !== undefined && queue.newest && !queue.holder && !isOwn && queue.made.length < madeMax) {
    setQueue(turn, key, {
      waiting: queue.waiting.filter(each => each !== first),
      holder: { ...first, sinceMs: turn.moment.monotonicMs },
    })
    answer(turn, first, promised(queue.newest, first))
    queue = queueOf(turn, key)
  }
  const { base, newest, made, early, readers, waiting } = queue
  const mustLook = newest === undefined && waiting.length + early.length > 0
  const isWanted = round === undefined && (mustLook || made.length > 0 || readers.length > 0)
  const laterMs = isWanted ? waitMs(turn, queue) : 0
  if (laterMs > 0) setTimer(turn, ['strong', 'queue', key], Math.ceil(laterMs))
  else if (isWanted) {
    setQueue(turn, key, { base: newest, made: [], readers: [] })
    const work: RoundWork = { kind: 'round', base, next: newest, made, readers }
    enqueue(turn, { id: ownId(turn), key, work, isRetry: false })
  } else if (isOwn) pump(turn, key)
  const isBusy = queue.holder !== undefined || waiting.length + made.length + readers.length > 0 || mustLook
  if (laterMs > 0) setQueue(turn, key, { isTimed: true })
  else if (isBusy && !queue.isTimed) {
    setQueue(turn, key, { isTimed: true })
    setTimer(turn, ['strong', 'queue', key], lookMs)
  }
}

/** A round has ended: all whose change is in what is agreed on are answered. Returns the members if it changed them. */
export function roundEnded(turn: StrongContext, { run, outcome, leader }: Ended): Members | undefined {
  const { key } = run
  if (leader !== undefined) {
    giveWay(turn, key, run.work as RoundWork, leader)
    return undefined
  }
  const { next, made, readers } = run.work as RoundWork
  const agreed = outcome.kind === 'ok' ? outcome.value.hint.promised?.state : undefined
  const isKept = agreed !== undefined && next !== undefined && isSameState(agreed, next)
  for (const each of made) {
    const isDone = each.isRead ? isKept : agreed !== undefined && rowOf(agreed, each) !== undefined
    if (isDone) answer(turn, each, { kind: 'accepted' })
    else refuse(turn, key, each)
  }
  // Without an answer a peer asks another member.
  if (agreed !== undefined) for (const each of readers) answer(turn, each, promised(agreed, each))
  if (!isKept) {
    if (made.length > 0) note(turn, 'changes of clients made again')
    beginWith(turn, key, agreed)
    if (agreed === undefined) setQueue(turn, key, { waiting: [], early: [] })
  }
  return key === membersKey && made.length > 0 ? membersFromJson(agreed?.value?.members) : undefined
}

/** Begins with another state than the newest: what was built on that one is made again. */
function beginWith(turn: StrongContext, key: string, state: CasState<RegisterValue> | undefined): void {
  const { made, holder } = queueOf(turn, key)
  setQueue(turn, key, { base: state, newest: state, made: [], holder: undefined })
  for (const each of holder === undefined ? made : [...made, holder]) refuse(turn, key, each)
}

/** This member has changed or read a register itself. */
export function followOwn(turn: StrongContext, { run, outcome }: Ended): void {
  const { key } = run
  if (!turn.strong.queues.has(key)) return
  const { holder, made } = queueOf(turn, key)
  const agreed = outcome.kind === 'ok' ? outcome.value.hint.promised?.state : undefined
  if (holder === undefined && made.length === 0 && under(turn, key).round === undefined)
    setQueue(turn, key, { base: agreed, newest: agreed })
  advance(turn, key)
}

/** Looks whose turn has lasted too long, and tells those who wait that they are not forgotten. */
export function lookAtQueue(turn: StrongContext, key: string): void {
  const now = turn.moment.monotonicMs
  const queue = queueOf(turn, key)
  const { holder, seen } = queue
  setQueue(turn, key, { isTimed: false, seen: holder })
  // Where this process was held up itself, what the peer has answered may still wait.
  if (holder !== undefined && holder === seen && now - holder.sinceMs >= limitMs(queue, holder))
    endTurn(turn, key, holder)
  advance(turn, key)
  const { round } = under(turn, key)
  const { waiting, made, readers, isTimed } = queueOf(turn, key)
  const all = [...waiting, ...made, ...readers, ...(round?.made ?? []), ...(round?.readers ?? [])]
  for (const { from, via, name, sinceMs } of hasMajority(turn, key) ? all : []) {
    // Soon for the first time, then once in a while.
    if ((now - sinceMs) % toldMs < lookMs * 1.5)
      send<StrongMessage>(turn, via ?? from, { to: 'strong', kind: 'queued', name })
  }
  if (all.length > 0 && !isTimed) {
    setQueue(turn, key, { isTimed: true })
    setTimer(turn, ['strong', 'queue', key], lookMs)
  }
}

/** Whether the other members seem to answer. Else clients are not kept from asking another member. */
function hasMajority({ strong }: StrongContext, key: string): boolean {
  return !strong.running.some(run => run.key === key && run.state.attempts - run.state.conflicts > 2)
}

/** A peer has accepted the offer of another member, or a member says that a peer of its own wants nothing more. False for anything else. */
export function dropAsk(turn: StrongContext, from: string, name: AskName): boolean {
  const isIt = (each: QueuedClient | undefined) =>
    each !== undefined && (each.via ?? each.from) === from && isSameAsk(each.name, name)
  for (const [key, { readers, waiting, holder }] of turn.strong.queues) {
    if (!isIt(holder) && ![...readers, ...waiting].some(isIt)) continue
    const left = (all: readonly QueuedClient[]) => all.filter(each => !isIt(each))
    setQueue(turn, key, {
      readers: left(readers),
      waiting: left(waiting),
      holder: isIt(holder) ? undefined : holder,
    })
    advance(turn, key)
    return true
  }
  return false
}

/** A peer has gone, or may not read any more what it has asked for: nobody waits for it. */
export function leaveQueues(turn: StrongContext, peer: string): void {
  dropRelays(turn, peer)
  const isOther = ({ from }: QueuedClient) => from !== peer
  const without = <O extends WaitingOperation>(each: O): O => {
    const { work } = each
    return work.kind === 'round' && !work.readers.every(isOther)
      ? { ...each, work: { ...work, readers: work.readers.filter(isOther) } }
      : each
  }
  const { running, waiting: later } = turn.strong
  turn.strong = strongWith(turn.strong, { running: running.map(without), waiting: later.map(without) })
  for (const [key, { waiting, holder, readers, again, slow }] of turn.strong.queues) {
    if (slow.has(peer)) setQueue(turn, key, { slow: new Map([...slow].filter(([name]) => name !== peer)) })
    const hasIt = holder?.from === peer || [...waiting, ...readers].some(each => !isOther(each))
    if (!hasIt && !again.includes(peer)) continue
    setQueue(turn, key, {
      waiting: waiting.filter(isOther),
      readers: readers.filter(isOther),
      holder: holder?.from === peer ? undefined : holder,
      again: again.filter(name => name !== peer),
    })
    advance(turn, key)
  }
}

/** Tells a peer to look again what is agreed on. It finds its own change there if it was made, else it makes it again. */
export function refuse(turn: StrongContext, key: string, client: QueuedClient): void {
  const { again } = queueOf(turn, key)
  if (!again.includes(client.from)) setQueue(turn, key, { again: [...again.slice(-clientsMax), client.from] })
  answer(turn, client, { kind: 'refused', ballot: ballotOf(0, '') })
}

function answer(turn: StrongContext, { from, via, name }: QueuedClient, told: StrongAnswer): void {
  send<StrongMessage>(turn, via ?? from, { to: 'strong', kind: 'answer', name, answer: told })
}

/** A state as a peer needs it: of the rows its own, and the newest, by which it is known what it has built on. */
function promised(state: CasState<RegisterValue>, { name }: QueuedClient): StrongAnswer {
  const { replica } = operationIdParts(name.operation)
  const { value, version, places, dropped, rows } = state
  const last = rows.at(-1)
  const shown = rows.filter(row => row === last || row.writer === replica)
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
