/**
 * Operations on strong data in the steps of a node: CASPaxos over the members, one register a key.
 *
 * Left out: votes (`acceptor.ts`), what members do for peers without a vote (`clients.ts`), and how they change
 * (`guarantees/membership/part.ts`).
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

/** Strong data of which nobody has asked yet. */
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

/**
 * A client asks. One operation a key runs at a time; its client is answered when it is done, however often it asks
 * meanwhile.
 */
export function requestStrong(
  context: StrongContext,
  { keys, operationsMax }: StrongSettings,
  { operation: id, request, isRetry = false }: RequestEvent<StrongRequest>,
): void {
  const { running, waiting } = context.strong
  if ([...running, ...waiting].some(each => each.id === id)) {
    // Between the two its client may have asked another node.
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

/** Puts an operation behind those of its key; a round before them, since it ends what was begun before. */
export function enqueue(context: StrongContext, operation: WaitingOperation): void {
  const { waiting } = context.strong
  const isRound = operation.work.kind === 'round'
  context.strong = strongWith(context.strong, { waiting: isRound ? [operation, ...waiting] : [...waiting, operation] })
  pump(context, operation.key)
}

/** Whether it changes a register for this node itself. */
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
  // Else what clients have made would have to be made again.
  const queue = isOwnChange(next.work) ? queues.get(key) : undefined
  if (queue !== undefined && (queue.holder !== undefined || queue.made.length > 0)) return
  // A client that waits has its turn between two changes of this member (`followOwn`).
  if (queue?.waiting.length && context.strong.ended.some(({ run }) => run.key === key && run.work.kind === 'update'))
    return
  const held = next.work.kind === 'claim' ? [{ ...next, work: { ...next.work, isHeld: true } }] : []
  context.strong = strongWith(context.strong, { waiting: [...held, ...waiting.filter(each => each !== next)] })
  if (held.length === 0) begin(context, next)
}

/** `tried` is how far the operation came through a leader. */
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
    // `patience.ts` decides when it ends.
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

/** Lets an operation hear something, and does what it asks for. `reason` replaces that of an abort. */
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
    // It was ended because the members are others now: it goes on among them.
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

/** A member has told what is agreed on, which is all that a read asks for. */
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

/** Takes an operation out of those that run. */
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

/** Ends an operation that nobody waits for any more; undefined when it is not under way. */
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

/** A message of strong data came, perhaps from this node itself. */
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
  // Only who has a vote answers.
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
  // Who waits for a majority asks again: a member that has too much to do may take it later.
  else if (!isPatient(run.work)) step(context, run, { kind: 'failure', from, call, isCertain: true, ...context.moment })
}

const memberOf = ({ proposer }: Ballot): string => proposer.split(' ').slice(0, -2).join(' ')

/** Whether another member has taken the lead during a round for clients, and not only an old counter was refused. */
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

/** A peer cannot be reached any more: what it was to do another member is asked for. */
export function proxyLost(context: StrongContext, peer: string): void {
  for (const run of context.strong.running) {
    if (run.patience.proxy !== peer) continue
    if (isLed(context, run)) proposeItself(context, run)
    else if (run.proxies?.length !== 1) retry(context, missed(context, run))
  }
}

/** The leader does not serve this member, which has a vote and so does not need it. */
function proposeItself(context: StrongContext, run: RunningOperation): void {
  note(context, 'member proposes without its leader')
  cancelTimer(context, ['strong', 'run', run.attempt, 'attempt'])
  take(context, run)
  forgetLeader(context, run.key)
  begin(context, run, run.state)
}

/** A member has connected, and has not received what was asked before. Operations that wait for it ask again soon. */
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

/** A member carries out what this node does, instead of giving it votes. */
function offered(context: StrongContext, from: string, name: AskName): void {
  const voters = votersOf(context.members)
  if (voters.includes(context.self)) return
  // All that reach several members begin with the same one: those that compete there are in one queue.
  const { peers } = context.eventual.sync
  if (proxiesOf(context) === undefined) setProxy(context, voters.find(name => peers.has(name)) ?? from)
  if (from !== context.strong.proxy) send<StrongMessage>(context, from, { to: 'strong', kind: 'refusal', name })
  const run = context.strong.running.find(each => each.attempt === name.attempt && each.id === name.operation)
  if (run === undefined || run.proxies !== undefined || run.state.phase !== 'prepare') return
  take(context, run)
  begin(context, { ...run, isRetry: run.isRetry || run.state.isSent })
}

/**
 * A member has rejected a change. The members of a store have the same rules, so others are not awaited, unless one has
 * made it already.
 */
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

/** A timer of an operation, perhaps one that is over. */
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

/**
 * The members are others now: promises of the old ones are void, and what runs is ended and goes on among the new ones.
 */
export function strongInNewEpoch(context: StrongContext): void {
  const { waiting } = context.strong
  // Nobody answers one that was removed, so what waits there would wait for ever.
  context.strong = strongWith(context.strong, { hints: orderedMap(), waiting: context.isRemoved ? [] : waiting })
  const told = context.isRemoved ? waiting.filter(({ work }) => work.kind !== 'round' && work.kind !== 'batch') : []
  for (const each of told) reply(context, each.id, refusalOf(each, removed))
  abortOutdated(context, context.strong.running, (run, event) => step(context, run, event))
}

/** What a client is told whose operation is not begun, or begun no more. */
export function refusalOf({ id, work, isRetry }: WaitingOperation, reason: string): Outcome<never> {
  return isRetry && work.kind !== 'read' ? unknown(id, reason) : failed(reason)
}

/** What a client is told of an operation of its own. */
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
