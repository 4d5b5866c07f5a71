/**
 * A member's queue of clients that use maps and sets. All requests that arrive during a round share the next one.
 *
 * Clients do not wait for each other unless they compete for a row. A client that has lost twice gets a turn, which
 * reserves its rows until it has written. So a slow client is not starved, and many clients on one row do not all
 * retry.
 */

import { admit, afterUnevenRound, allowedMs, newPace } from '../../../core/base/admission'
import { isHidden } from '../../../protocol/base/field-set'
import { votersOf } from '../../../protocol/base/members'
import { nowMs, send, setTimer } from '../../../protocol/kernel/effects'
import { hiddenFor } from '../../../protocol/state/partial-state'
import type { CasRow, CasState } from '../../../quorum/protocols/cas-state'
import { majorityOf } from '../../../quorum/systems/standard'
import { isLineBusy } from '../../membership/in-transit'
import { deny, hasVote } from '../../membership/operations'
import { sendMembers } from '../../membership/part'
import { reachedAmong } from '../../membership/round-trips'
import { isReadOnly } from '../clients/permissions'
import { checkMsOf, deadlineOf, isExpiring, refuseOverloaded, sweepMs, writesPerStep } from '../consensus/deadlines'
import { enqueueOwn } from '../consensus/proposer'
import { slowTurnMsMax } from '../consensus/proxies'
import { fieldOfEntry, fieldsOfEntries, mapOf, type RegisterValue } from '../register/register-value'
import type { RowQueue, RowRequest, Turn } from '../state/row-state'
import {
  agreedState,
  type BatchWork,
  type Ended,
  type RowServer,
  type StrongContext,
  type StrongSettings,
  setRows,
} from '../state/strong-state'
import {
  type FieldUse,
  type RowsAnswer,
  type RowsAsk,
  rejectChange,
  repeats,
  type StrongMessage,
  signal,
} from '../wire/messages'
import { applyBatch, dataFor, rowsOfWriters, type Served, verdictOn } from './row-batch'

/** Set once a client has a read rule or a filter (`selections/part.ts`). */
export interface WithRowGuard {
  rowGuard?: {
    /** Returns a version of `verdictOn` that also applies read rules and filters. */
    readonly verdicts: (context: StrongContext) => typeof verdictOn
    /** Returns undefined to pause the request until `resumeRequests`. */
    readonly dataFor: (
      context: StrongContext,
      served: Served,
      request: RowRequest,
      data: RegisterValue | undefined,
    ) => RowsAnswer['verdict'] | undefined
    /** Called before the requests of a round are answered. `agreed` is undefined if it has failed. */
    readonly ended: (context: StrongContext, key: string, agreed: CasState<RegisterValue> | undefined) => void
  }
}

/** A round applies at most this many writes, so that one step stays short. */
const writesMax = 128
/** A snapshot makes even a round of one write slow, which is no reason for smaller rounds than this. */
const writesMin = 8
/** A round may always take this long, so that one client's tiny deadline cannot shrink the rounds of all. */
const roundMsMin = 100
/** The interval for expiring turns and for heartbeats to waiting clients. */
const checkMs = 500

const emptyQueue: RowQueue = {
  waiting: [],
  batch: [],
  startMs: 0,
  noticeMs: -Infinity,
  pace: /* @__PURE__ */ newPace(writesMax),
  turns: [],
  isTimed: false,
}

const queueOf = ({ strong }: StrongContext, key: string): RowQueue => strong.rows.queues.get(key) ?? emptyQueue

function setQueue(context: StrongContext, key: string, changes: Partial<RowQueue>): void {
  const { waiting, batch, startMs, noticeMs, pace, turns, isTimed } = queueOf(context, key)
  const queue = Object.assign({ waiting, batch, startMs, noticeMs, pace, turns, isTimed }, changes)
  setRows(context, { queues: context.strong.rows.queues.with(key, queue) })
}

/** Returns the first field of a request that its client may not read. */
function hiddenUseIn(context: StrongContext, { from, uses }: RowRequest): FieldUse | undefined {
  const hidden = hiddenFor(context, from)
  return hidden.length === 0 ? undefined : uses.find(each => isHidden(hidden, mapOf(each.name)))
}

function denyHiddenUse(context: StrongContext, { from, name }: RowRequest, use: FieldUse): void {
  deny(context, from, 'strong', name, `This store may not read ${mapOf(use.name).slice(0, 256)}.`)
}

function receiveRowsAsk(context: StrongContext, settings: StrongSettings, from: string, ask: RowsAsk): void {
  const { key, name, uses } = ask
  const { waiting, batch } = queueOf(context, key)
  const isServed = settings.keys.includes(key) && hasVote(context)
  if (!isServed || context.isRemoved || uses.some(use => use.name !== fieldOfEntry(use.name))) {
    // The client may have an earlier list of members.
    if (!hasVote(context)) sendMembers(context, from)
    signal(context, from, 'refusal', name)
    return
  }
  const request: RowRequest = {
    to: 'strong',
    kind: 'rows ask',
    key,
    name,
    uses,
    write: ask.write,
    from,
    sinceMs: nowMs(context),
    deadlineAtMs: deadlineOf(context, ask),
    checkMs: checkMsOf(ask),
  }
  const isCopy = (each: RowRequest): boolean => repeats(from, name, each)
  if (waiting.some(isCopy) || batch.some(isCopy)) return
  const hidden = hiddenUseIn(context, request)
  if (hidden !== undefined) {
    denyHiddenUse(context, request, hidden)
    return
  }
  // A client runs one operation per register at a time, so it has given up its other request.
  setQueue(context, key, { waiting: [...waiting.filter(each => each.from !== from), request] })
  startBatch(context, settings, key)
}

function overlap(a: readonly FieldUse[], b: readonly FieldUse[]): boolean {
  return a.some(({ name, keys }) => {
    const other = b.find(each => each.name === name)
    if (other?.keys === undefined || keys === undefined) return other !== undefined
    const taken = new Set(other.keys)
    return keys.some(key => taken.has(key))
  })
}

const mustWait = ({ write, uses }: RowRequest, turns: readonly Turn[]): boolean =>
  write !== undefined && turns.some(turn => overlap(uses, turn.uses))

/** A turn on single rows also covers the time that they travel. One on a whole map would hold up every writer. */
const isLasting = (context: StrongContext, { from, uses, untilMs }: Turn): boolean =>
  untilMs > nowMs(context) || (isLineBusy(context, from) && uses.every(({ keys }) => keys !== undefined))

/** Starts a round for the waiting requests, unless one is running. */
function startBatch(context: StrongContext & WithRowGuard, settings: StrongSettings, key: string): void {
  const queue = queueOf(context, key)
  if (queue.waiting.length === 0) return
  scheduleCheck(context, key)
  if (queue.batch.length > 0) return
  const hasTurn = ({ from }: RowRequest): boolean => queue.turns.some(turn => turn.from === from)
  const startMs = nowMs(context)
  const ready = queue.waiting.filter(({ pausedUntilMs = startMs }) => pausedUntilMs <= startMs)
  const first = ready.filter(hasTurn)
  const turns = queue.turns.filter(turn => isLasting(context, turn) && !first.some(each => each.from === turn.from))
  const others = ready.filter(each => !hasTurn(each) && !mustWait(each, turns))
  const free = Math.min(writesMax, Math.max(writesMin, queue.pace.limit), writesPerStep(ready)) - first.length
  const { started, refused } = admit(
    queue.pace,
    others.filter(each => each.write),
    free,
    startMs,
  )
  for (const { from, name } of refused) refuseOverloaded(context, from, key, name)
  const batch = [...first, ...started, ...others.filter(each => !each.write)]
  const taken = new Set([...batch, ...refused])
  setQueue(context, key, { waiting: queue.waiting.filter(each => !taken.has(each)), batch, turns, startMs })
  if (batch.length === 0) return
  // The round outlives this step, so it must not capture the mutable context.
  const { self, members, schema } = context
  const served = { context: { self, members, schema }, settings, key }
  const decide = context.rowGuard?.verdicts(context)
  const prepared: BatchWork['prepared'] = found => applyBatch(served, batch, found, decide)
  enqueueOwn(context, key, { kind: 'batch', prepared, epoch: members.epoch })
}

function answer(
  context: StrongContext,
  request: RowRequest,
  verdict: RowsAnswer['verdict'],
  place = 0,
  version = 0,
): void {
  const { from, key, name } = request
  send<StrongMessage>(context, from, { to: 'strong', kind: 'rows answer', key, name, place, version, verdict })
}

/** Answers the requests of a round from the state that was agreed on. */
function batchEnded(context: StrongContext & WithRowGuard, settings: StrongSettings, ended: Ended): void {
  const { key } = ended.run
  const { batch, waiting, pace, startMs } = queueOf(context, key)
  const agreed = agreedState(ended.outcome)
  context.rowGuard?.ended(context, key, agreed)
  if (agreed === undefined) {
    failBatch(context, ended)
    return
  }
  const answering: Answering = {
    served: { context, settings, key },
    agreed,
    known: rowsOfWriters(agreed, batch),
    again: [],
    turns: queueOf(context, key).turns,
  }
  for (const request of batch) answerRequest(context, answering, request)
  const { again, turns } = answering
  const load = Math.max(1, batch.filter(each => each.write).length)
  const round = { tookMs: nowMs(context) - startMs, load, allowedMs: Math.max(roundMsMin, allowedMs(batch)) }
  const isWanted = ({ from }: RowRequest): boolean => !waiting.some(each => each.from === from)
  setQueue(context, key, {
    waiting: [...again.filter(isWanted), ...waiting],
    batch: [],
    turns,
    pace: afterUnevenRound(pace, round),
  })
  startBatch(context, settings, key)
}

/** A round whose requests are being answered. */
interface Answering {
  readonly served: Served
  readonly agreed: CasState<RegisterValue>
  /** The last operation of each writer in the round. */
  readonly known: ReadonlyMap<string, CasRow>
  /** The requests that must join another round. */
  readonly again: RowRequest[]
  turns: readonly Turn[]
}

function answerRequest(context: StrongContext & WithRowGuard, answering: Answering, request: RowRequest): void {
  const { served, agreed, known } = answering
  const { from, name, write } = request
  const hidden = hiddenUseIn(context, request)
  if (hidden !== undefined) {
    denyHiddenUse(context, request, hidden)
    return
  }
  const verdict = (context.rowGuard?.verdicts(context) ?? verdictOn)(served, request, agreed, known)
  switch (verdict.is) {
    case 'applies':
      // A write that conflicted may fit now, after a later write of the same round. It then joins the next round.
      answering.again.push(request)
      break
    case 'denied':
      rejectChange(context, from, name, verdict.reason, fieldsOfEntries(Object.keys(write?.entries ?? {})))
      break
    case 'done':
      answer(context, request, { is: 'done', result: verdict.result }, agreed.places, verdict.version)
      break
    case 'lost':
      answer(context, request, { is: 'lost', reason: verdict.reason }, agreed.places, agreed.version)
      break
    case 'outdated':
      answerWithRows(context, answering, request)
      break
  }
}

/** Sends the current rows to a reader, or to a writer that has lost a conflict. Grants a turn if the writer asks. */
function answerWithRows(context: StrongContext & WithRowGuard, answering: Answering, request: RowRequest): void {
  const { served, agreed, again, turns } = answering
  const { from, name, uses, write } = request
  const { places, version, value } = agreed
  const turnMs = Math.min(slowTurnMsMax, write?.turnMs ?? 0)
  const wantsTurn = turnMs > 0 && !isReadOnly(served.settings.changeFilter, served.key, from, value)
  // Another client's turn reserves these rows.
  if (wantsTurn && mustWait(request, turns)) {
    again.push(request)
    return
  }
  const { rowGuard } = context
  const data = rowGuard ? rowGuard.dataFor(context, served, request, value) : dataFor(served, uses, value)
  // The guard cannot answer yet, and resumes the request when it can.
  if (data === undefined) {
    again.push({ ...request, pausedUntilMs: nowMs(context) + checkMs })
    return
  }
  if (wantsTurn) answering.turns = [...turns, { from, attempt: name.attempt, uses, untilMs: nowMs(context) + turnMs }]
  answer(context, request, data, places, version)
}

/** Answers all requests after a round that agreed on nothing. Those in the round may still apply if it was sent. */
function failBatch(context: StrongContext, { run, outcome }: Ended): void {
  const { key, work } = run
  const { batch, waiting } = queueOf(context, key)
  const reason = outcome.kind === 'ok' ? '' : outcome.reason
  const isSent = run.state.isSent || (work.kind === 'batch' && work.epoch !== run.epoch)
  for (const request of batch) answer(context, request, { is: isSent ? 'open' : 'failed', reason })
  for (const request of waiting) answer(context, request, { is: 'failed', reason })
  setQueue(context, key, { waiting: [], batch: [], turns: [] })
}

/** Lets the paused requests of one client, or of all, join the next round. */
export function resumeRequests(context: StrongContext, key: string, peer?: string): void {
  const { waiting } = queueOf(context, key)
  const resumes = ({ from, pausedUntilMs }: RowRequest): boolean =>
    pausedUntilMs !== undefined && (peer ?? from) === from
  if (!waiting.some(resumes)) return
  setQueue(context, key, {
    waiting: waiting.map(each => (resumes(each) ? { ...each, pausedUntilMs: undefined } : each)),
  })
  setTimer(context, ['strong', 'rows', key], 0)
}

function refuseExpiring(context: StrongContext, key: string): void {
  const { waiting } = queueOf(context, key)
  for (const each of waiting) if (isExpiring(context, each)) refuseOverloaded(context, each.from, key, each.name)
  setQueue(context, key, { waiting: waiting.filter(each => !isExpiring(context, each)) })
}

function scheduleCheck(context: StrongContext, key: string): void {
  if (queueOf(context, key).isTimed) return
  setQueue(context, key, { isTimed: true })
  setTimer(
    context,
    ['strong', 'rows', key],
    queueOf(context, key).waiting.some(each => each.deadlineAtMs < Infinity) ? sweepMs : checkMs,
  )
}

/**
 * Ends the turns that have lasted too long, and keeps waiting clients from asking another member while this one has a
 * majority.
 */
function checkRows(context: StrongContext, settings: StrongSettings, key: string): void {
  setQueue(context, key, { isTimed: false })
  // Its clients ask another member.
  if (context.isRemoved) return
  refuseExpiring(context, key)
  startBatch(context, settings, key)
  const { waiting, batch, noticeMs } = queueOf(context, key)
  if (batch.length > 0) scheduleCheck(context, key)
  const voters = votersOf(context.members)
  const isStuck = context.strong.running.some(
    run => run.key === key && Math.max(run.retries.misses, run.state.attempts - run.state.conflicts) > 2,
  )
  const lacksMajority = settings.isReliable && reachedAmong(context, voters).length < majorityOf(voters.length)
  if (isStuck || lacksMajority || nowMs(context) - noticeMs < checkMs - sweepMs) return
  setQueue(context, key, { noticeMs: nowMs(context) })
  for (const { from, name, sinceMs } of [...waiting, ...batch])
    if (nowMs(context) - sinceMs >= checkMs / 2) signal(context, from, 'queued', name)
}

/**
 * Forgets the waiting requests and turns of a client that has left. With `attempt`, it has only given up that
 * operation.
 */
function leaveRows(context: StrongContext, settings: StrongSettings, peer: string, attempt?: number): void {
  for (const [key, { waiting, turns }] of context.strong.rows.queues) {
    const stays = (from: string, of: number): boolean => from !== peer || (attempt ?? of) !== of
    const left = {
      waiting: waiting.filter(each => stays(each.from, each.name.attempt)),
      turns: turns.filter(each => stays(each.from, each.attempt)),
    }
    if (left.waiting.length === waiting.length && left.turns.length === turns.length) continue
    setQueue(context, key, left)
    startBatch(context, settings, key)
  }
}

export const rowServer: RowServer = { receiveRowsAsk, batchEnded, checkRows, leaveRows }
