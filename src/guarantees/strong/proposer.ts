/**
 * Runs a node's strong operations with CASPaxos, on one register per key.
 *
 * A member proposes directly. A client has no vote, so it uses a member as its proxy (`clients.ts`).
 */

import { once } from '../../core/base/memo'
import { failed, type Outcome, ok, unknown } from '../../core/base/outcome'
import { orderedMap } from '../../core/collections/ordered-map'
import { cancelTimer, note, reply, send, setTimer, votingWith } from '../../node/effects'
import { configurationOf } from '../../node/member-quorums'
import { membersKey, votersOf } from '../../node/members'
import type { NodeReply, RequestEvent } from '../../node/node-event'
import type { AskName } from '../../node/node-message'
import { type Ballot, isSameBallot, noBallot } from '../../quorum/protocols/ballot'
import { type CasAnswer, type CasEvent, type CasOptions, casStateWith } from '../../quorum/protocols/cas-operation'
import { casChange, casPrepared, casRead } from '../../quorum/protocols/cas-paxos'
import { type CasChange, emptyCasState } from '../../quorum/protocols/cas-state'
import { counts } from '../../quorum/systems/counts'
import type { RunTimer } from '../membership/operations'
import {
  abortOutdated,
  admissionProblem,
  answeredRun,
  carryOutRun,
  doubted,
  newAttempt,
  ofRemoved,
  removed,
  withRun,
} from '../membership/operations'
import { isReached, recordAsk } from '../membership/round-trips'
import { askedForVote } from './acceptor'
import { forgetLeader, isLeading, isLed, leaderFor } from './leader'
import { changeOfMembers, renewal } from './members-register'
import type { StrongAnswer, StrongAsk, StrongMessage, StrongRequest } from './messages'
import {
  attemptMs,
  backOffMs,
  beforeRefusal,
  heard,
  holdBackMs,
  isBackingOff,
  isPatient,
  missed,
  newPatience,
  outbidding,
  queuedMs,
  reasonToGiveUp,
} from './patience'
import { chooseProxy, proxiesOf, setHint, setProxy, setServedHint } from './proxies'
import type { RegisterValue } from './register-value'
import { checkData } from './register-value'
import { trimRows, writersMax } from './results'
import { mayGiveWay, roundOn } from './round'
import type { Ended, StrongContext } from './state'
import {
  type RunningOperation,
  type StrongSettings,
  type StrongState,
  type StrongWork,
  strongWith,
  type WaitingOperation,
} from './state'

export const emptyStrong: () => StrongState = /* @__PURE__ */ once(() => {
  return {
    acceptors: orderedMap(),
    lost: [],
    ended: [],
    running: [],
    waiting: [],
    hints: orderedMap(),
    proxy: undefined,
    move: undefined,
    queues: orderedMap(),
    relays: new Map(),
    isRelayTimed: false,
    avoided: new Map(),
    rows: { saved: orderedMap(), caughtUp: orderedMap(), queues: orderedMap(), calls: [], copies: orderedMap() },
  }
})

/** Queues a request. One operation per key runs at a time, and repeated requests get a single reply. */
export function requestStrong(
  context: StrongContext,
  { keys, operationsMax }: StrongSettings,
  { operation: id, request, isRetry = false }: RequestEvent<StrongRequest>,
): void {
  const { running, waiting } = context.strong
  if ([...running, ...waiting].some(each => each.id === id)) {
    // The caller may have tried another node in between.
    const again = <O extends WaitingOperation>(each: O): O => (each.id === id ? { ...each, isRetry: true } : each)
    if (isRetry)
      context.strong = strongWith(context.strong, { running: running.map(again), waiting: waiting.map(again) })
    return
  }
  const key = request.kind === 'members' ? membersKey : request.key
  const asked: WaitingOperation = { id, key, work: request, isRetry }
  const isKnown = request.kind === 'members' || keys.includes(key)
  const problem = isKnown
    ? admissionProblem(context, running.length + waiting.length, operationsMax)
    : `There is no strong field or group ${key}.`
  if (problem === undefined) enqueue(context, asked)
  else reply(context, id, refusalOf(asked, problem))
}

/** Queues an operation. A round for clients goes first, because it completes changes that began earlier. */
export function enqueue(context: StrongContext, operation: WaitingOperation): void {
  const { waiting } = context.strong
  const isRound = operation.work.kind === 'round'
  context.strong = strongWith(context.strong, { waiting: isRound ? [operation, ...waiting] : [...waiting, operation] })
  pump(context, operation.key)
}

/** Returns true for work that changes a register without a turn in the client queue. */
export function isOwnChange({ kind }: StrongWork): boolean {
  return ['update', 'batch', 'members', 'settle', 'renew', 'claim'].includes(kind)
}

/** Begins the next operation of a key, if none runs. */
export function pump(context: StrongContext, key: string): void {
  const { running, waiting, queues } = context.strong
  if (running.some(each => each.key === key)) return
  if (waiting.some(each => each.key === key && each.work.kind === 'claim' && each.work.isHeld)) return
  const next = waiting.find(each => each.key === key)
  if (next === undefined) return
  // Starting now would force the clients to redo their changes.
  const queue = isOwnChange(next.work) ? queues.get(key) : undefined
  if (queue !== undefined && (queue.holder !== undefined || queue.made.length > 0)) return
  // A client that waits has its turn between two changes of this member (`followOwn`).
  if (queue?.waiting.length && context.strong.ended.some(({ run }) => run.key === key && run.work.kind === 'update'))
    return
  const held = next.work.kind === 'claim' ? [{ ...next, work: { ...next.work, isHeld: true } }] : []
  context.strong = strongWith(context.strong, { waiting: [...held, ...waiting.filter(each => each !== next)] })
  if (held.length === 0) begin(context, next)
}

/** `tried` is the state that the operation reached while a leader ran it. */
function begin(
  context: StrongContext,
  { id, key, work, isRetry }: WaitingOperation,
  tried?: RunningOperation['state'],
): void {
  chooseProxy(context)
  const { members, life, self, moment } = context
  const { hints } = context.strong
  const { runs } = context.voting
  const leader = tried === undefined ? leaderFor(context, key, work) : undefined
  const hint = leader === undefined ? hints.get(key) : undefined
  const proxies = leader === undefined ? proxiesOf(context) : [leader]
  const system = proxies === undefined ? configurationOf(members).system : counts(proxies, { read: 1, write: 1 })
  // A promise is for one operation only.
  const kept = hints.has(key) ? hints.with(key, { counter: 0 }) : hints
  const isServedRead = proxies !== undefined && work.kind === 'read'
  const options = {
    system,
    proposer: `${self} ${life} ${runs}`,
    hint: isServedRead && hint ? { counter: hint.counter } : hint,
    isResumed: isRetry,
    // `retries.ts` decides when it ends.
    attemptsMax: Number.MAX_SAFE_INTEGER,
  }
  const operation = operationOf(context, { id, work }, options)
  const attempt = newAttempt(context, runs)
  context.voting = votingWith(context.voting, { runs: runs + 1 })
  const { epoch } = members
  const patience = newPatience(context, proxies?.[0])
  const { initial } = operation
  const state = tried ? casStateWith(initial, { since: tried.since, isSent: tried.isSent }) : initial
  const run = { id, key, work, isRetry, attempt, operation, state, epoch, proxies, patience }
  context.strong = strongWith(context.strong, { hints: kept, running: [...context.strong.running, run] })
  step(context, run, { kind: 'begin', ...moment })
}

function operationOf(
  context: StrongContext,
  { id, work }: Pick<WaitingOperation, 'id' | 'work'>,
  options: CasOptions<RegisterValue>,
): RunningOperation['operation'] {
  if (work.kind === 'round') return casPrepared(id, found => roundOn(work, found), options)
  if (work.kind === 'batch') return casPrepared(id, work.prepared, options)
  const change = changeOf(context, work)
  return change === undefined
    ? casRead(id, options)
    : casChange(id, change, 'rows' in work && work.rows ? { ...options, rowsMax: writersMax } : options)
}

function changeOf(context: StrongContext, work: StrongWork): CasChange<RegisterValue, unknown> | undefined {
  if (work.kind === 'update') {
    return (value = {}, version) => {
      const { data, result } = work.change(value, version)
      const next = data === value ? value : checkData(data)
      return { value: next, result: checkData({ result: result ?? null }).result, rows: trimRows }
    }
  }
  if (work.kind === 'renew') return renewal(context.members)
  return work.kind === 'members' || work.kind === 'settle' ? changeOfMembers(context.members, work) : undefined
}

/** Passes an event to an operation, and carries out its effects. `reason` replaces that of an abort. */
function step(context: StrongContext, run: RunningOperation, event: CasEvent<RegisterValue>, reason?: string): void {
  const { state, effects } = run.operation.step(run.state, event)
  const { id, key, work, isRetry, attempt, operation, epoch, proxies } = run
  // A minority that answers is no progress, unless it completes the round.
  const isAnswered = event.kind === 'answer' && state.round.call !== run.state.round.call
  const { patience } = isAnswered ? heard(context, run) : run
  const next = { id, key, work, isRetry, attempt, operation, state, epoch, proxies, patience }
  context.strong = strongWith(context.strong, { running: withRun(context.strong.running, next) })
  const { proxy } = patience
  carryOutRun(context, run, effects, {
    part: 'strong',
    timerMs: drawnMs => (isBackingOff(next) ? backOffMs(context, next, drawnMs) : attemptMs(context, next)),
    ask(to, name, asked) {
      if ((proxy ?? to) !== to) return
      const ask: StrongAsk = proxy !== undefined && work.kind === 'read' ? { kind: 'prepare', ballot: noBallot } : asked
      recordAsk(context, to, name)
      send<StrongMessage>(context, to, {
        to: 'strong',
        kind: proxy === undefined ? 'ask' : 'proxy ask',
        epoch,
        key,
        name,
        ask,
      })
    },
    done: outcome => ended(context, next, reason && outcome.kind !== 'ok' ? { ...outcome, reason } : outcome),
  })
}

function ended(
  context: StrongContext,
  run: RunningOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): void {
  const { members } = context
  take(context, run)
  if (run.epoch < members.epoch && outcome.kind !== 'ok' && !context.isRemoved) {
    // It was aborted because the members changed, and continues among the new ones.
    note(context, 'operation goes on in a new epoch')
    begin(context, { ...run, isRetry: run.isRetry || outcome.kind === 'unknown' })
    return
  }
  if (run.proxies !== undefined && !isLed(context, run))
    setProxy(context, outcome.kind === 'ok' ? outcome.by?.[0] : undefined)
  const isSameWay = (run.proxies === undefined) === (proxiesOf(context) === undefined)
  if (outcome.kind === 'ok' && run.epoch === members.epoch && isSameWay) {
    const { hint, place } = outcome.value
    if (run.proxies === undefined) setHint(context, run.key, hint)
    else setServedHint(context, run, place, hint.promised?.state)
  }
  conclude(context, run, outcome)
}

/** Completes a read with the agreed state that a proxy has sent. */
function found(
  context: StrongContext,
  run: RunningOperation,
  from: string,
  state = emptyCasState<RegisterValue>(),
): void {
  const { value: result, version, places: place } = state
  take(context, run)
  if (!isLed(context, run)) {
    setProxy(context, from)
    setServedHint(context, run, place, state)
  }
  conclude(context, run, ok({ result, version, place, hint: { counter: place } }, { got: 1, by: [from], refused: [] }))
}

function take(context: StrongContext, { attempt }: RunningOperation): void {
  const { strong } = context
  context.strong = strongWith(strong, { running: strong.running.filter(each => each.attempt !== attempt) })
}

function conclude(
  context: StrongContext,
  run: RunningOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): void {
  report(context, { run, outcome: ofRemoved(context, outcome) })
}

/** Leaves the outcome to `settleEnded`, and begins the next operation of its key. */
function report(context: StrongContext, over: Ended): void {
  context.strong = strongWith(context.strong, { ended: [...context.strong.ended, over] })
  pump(context, over.run.key)
}

/** Cancels an operation. Returns undefined if it is neither running nor waiting. */
export function endStrong(context: StrongContext, id: WaitingOperation['id']): Outcome<NodeReply> | undefined {
  const { running, waiting } = context.strong
  const asked = waiting.find(each => each.id === id)
  if (asked !== undefined) {
    context.strong = strongWith(context.strong, { waiting: waiting.filter(each => each !== asked) })
    return refusalOf(asked, 'No majority was reached in time.')
  }
  const run = running.find(each => each.id === id)
  if (run === undefined) return undefined
  step(context, run, { kind: 'abort', ...context.moment })
  const over = context.strong.ended.find(each => each.run.id === id)
  return over && replyTo(over.run, over.outcome)
}

/** Handles a message, which may come from this node itself. */
export function receiveStrong(
  context: StrongContext,
  settings: StrongSettings,
  from: string,
  message: StrongMessage,
): void {
  if (message.kind === 'ask') {
    askedForVote(context, settings, from, message)
    return
  }
  // Only the answers of members count.
  if (message.kind === 'proxy ask' || !votersOf(context.members).includes(from)) return
  const { attempt, call } = message.name
  if (message.kind === 'proxy offer') {
    offered(context, from, message.name)
    return
  }
  const run = answeredRun(context, context.strong.running, message.name)
  if (run === undefined) return
  if (message.kind === 'denied') denied(context, run, message.reason)
  else if (message.kind === 'queued') {
    if (call === run.state.round.call && !isBackingOff(run)) waitFor(context, run, queuedMs(context, from))
  } else if (message.kind === 'answer') {
    const { answer } = message
    const isRead = run.proxies !== undefined && run.work.kind === 'read' && answer.kind === 'promised'
    if (isRead) found(context, run, from, answer.value)
    else if (
      run.work.kind === 'round' &&
      mayGiveWay(run.work) &&
      isOutbid(run, call, answer) &&
      isLeading(context, run.key, memberOf(answer.ballot))
    ) {
      take(context, run)
      cancelTimer(context, ['strong', 'run', attempt, 'attempt'])
      setHint(context, run.key, { counter: answer.ballot.counter })
      report(context, { run, outcome: failed('Another member leads.'), leader: memberOf(answer.ballot) })
    } else answered(context, run, { kind: 'answer', from, call, answer, ...context.moment })
  } else if (isLed(context, run)) proposeItself(context, run)
  // An operation that retries indefinitely ignores refusals, because an overloaded member may accept it later.
  else if (!isPatient(run.work)) step(context, run, { kind: 'failure', from, call, isCertain: true, ...context.moment })
}

const memberOf = ({ proposer }: Ballot): string => proposer.split(' ').slice(0, -2).join(' ')

/** Returns true if a refusal is due to a competing proposer, and not just to an outdated counter. */
function isOutbid(
  { state: { round, isHinted, conflicts, ballot } }: RunningOperation,
  call: number,
  answer: StrongAnswer,
): answer is Extract<StrongAnswer, { kind: 'refused' }> {
  if (answer.kind !== 'refused' || call !== round.call) return false
  const before = conflicts - (round.no.length > round.lost.length ? 1 : 0)
  return (isHinted || before > 0) && !isSameBallot(answer.ballot, ballot)
}

function answered(
  context: StrongContext,
  before: RunningOperation,
  event: Extract<CasEvent<RegisterValue>, { kind: 'answer' }>,
): void {
  const isLate = event.call !== before.state.round.call
  const isRefusal = event.answer.kind === 'refused'
  const run = isLate || isRefusal ? heard(context, before) : before
  // The peer is slow but alive, and the current attempt will take as long.
  if (isLate && !isBackingOff(run) && run.state.attempts > run.state.conflicts + 1)
    waitFor(context, run, attemptMs(context, run))
  step(context, isRefusal && !isLate ? beforeRefusal(context, run) : run, event)
}

function waitFor(context: StrongContext, { attempt }: RunningOperation, ms: number): void {
  setTimer(context, ['strong', 'run', attempt, 'attempt'], ms)
}

/** Starts the next attempt of an operation now. */
export function retry(context: StrongContext, run: RunningOperation): void {
  step(context, run, { kind: 'timer', timer: 'attempt', ...context.moment })
}

/** Moves the operations of a disconnected proxy to another member. */
export function proxyLost(context: StrongContext, peer: string): void {
  for (const run of context.strong.running) {
    if (run.patience.proxy !== peer) continue
    if (isLed(context, run)) proposeItself(context, run)
    else if (run.proxies?.length !== 1) retry(context, missed(context, run))
  }
}

/** Stops waiting for the leader. This member has a vote, so it can propose directly. */
function proposeItself(context: StrongContext, run: RunningOperation): void {
  note(context, 'member proposes without its leader')
  cancelTimer(context, ['strong', 'run', run.attempt, 'attempt'])
  take(context, run)
  forgetLeader(context, run.key)
  begin(context, run, run.state)
}

/** A member that has just connected missed the earlier requests, so operations that wait for it retry soon. */
export function memberConnected(context: StrongContext, peer: string): void {
  if (!votersOf(context.members).includes(peer)) return
  for (const run of context.strong.running) {
    const { proxy, misses } = run.patience
    if (proxy === undefined ? misses === 0 : proxy !== peer && isReached(context, proxy)) continue
    context.strong = strongWith(context.strong, { running: withRun(context.strong.running, heard(context, run)) })
    // Not in this step: the connection takes messages only after it.
    waitFor(context, run, 0)
  }
}

/** Handles a member's offer to act as this client's proxy. */
function offered(context: StrongContext, from: string, name: AskName): void {
  const voters = votersOf(context.members)
  if (voters.includes(context.self)) return
  // All clients prefer the same member, so that they share one queue.
  const { peers } = context.eventual.sync
  if (proxiesOf(context) === undefined) setProxy(context, voters.find(name => peers.has(name)) ?? from)
  if (from !== context.strong.proxy) send<StrongMessage>(context, from, { to: 'strong', kind: 'refusal', name })
  const run = context.strong.running.find(each => each.attempt === name.attempt && each.id === name.operation)
  if (run === undefined || run.proxies !== undefined || run.state.phase !== 'prepare') return
  take(context, run)
  begin(context, { ...run, isRetry: run.isRetry || run.state.isSent })
}

/** All members have the same rules, so one rejection ends the change. It is `unknown` if it may have been accepted. */
function denied(context: StrongContext, run: RunningOperation, reason: string): void {
  const { isSent, round, phase } = run.state
  take(context, run)
  // A denied retry has not seen whether the earlier attempt was made.
  conclude(
    context,
    run,
    isSent && (round.yes.length > 0 || phase === 'prepare') ? unknown(run.id, reason) : failed(reason),
  )
}

/** The timer may belong to an operation that has ended. */
export function strongTimer(context: StrongContext, [, , attempt]: RunTimer): void {
  const before = context.strong.running.find(each => each.attempt === attempt)
  if (before === undefined) return
  const isRefused = isBackingOff(before)
  const laterMs = isRefused ? holdBackMs(context, before) : 0
  if (laterMs > 0) {
    waitFor(context, before, laterMs)
    return
  }
  const run = isRefused ? outbidding(context, before) : missed(context, before)
  const reason = reasonToGiveUp(context, run)
  if (!isRefused && isLed(context, run)) proposeItself(context, run)
  else if (reason === undefined) retry(context, run)
  else step(context, run, { kind: 'abort', ...context.moment }, reason)
}

/** After a change of members, old promises are void, and running operations restart among the new members. */
export function strongInNewEpoch(context: StrongContext): void {
  const { waiting } = context.strong
  // A removed member gets no answers, so its queued operations would wait forever.
  context.strong = strongWith(context.strong, { hints: orderedMap(), waiting: context.isRemoved ? [] : waiting })
  const told = context.isRemoved ? waiting.filter(({ work }) => work.kind !== 'round' && work.kind !== 'batch') : []
  for (const each of told) reply(context, each.id, refusalOf(each, removed))
  abortOutdated(context, context.strong.running, (run, event) => step(context, run, event))
}

/** Returns the outcome of an operation that never started here. */
export function refusalOf({ id, work, isRetry }: WaitingOperation, reason: string): Outcome<never> {
  return isRetry && work.kind !== 'read' ? unknown(id, reason) : failed(reason)
}

/** Converts the outcome of CASPaxos into the reply for the caller. */
export function replyTo(
  { id, work, isRetry }: WaitingOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): Outcome<NodeReply> {
  if (outcome.kind !== 'ok') return isRetry && work.kind !== 'read' ? doubted<never>(id, outcome) : outcome
  const { result, version } = outcome.value
  const { kind: _, value: __, ...answers } = outcome
  if (work.kind === 'read')
    return ok({ kind: 'data', data: (result as RegisterValue | undefined) ?? {}, version }, answers)
  return ok({ kind: 'updated', result, version }, answers)
}
