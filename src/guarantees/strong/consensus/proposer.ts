/**
 * Runs a node's strong operations with CASPaxos, on one register per key.
 *
 * A member proposes directly. A client has no vote, so it uses a member as its proxy (`clients/clients.ts`).
 */

import { isOverloaded } from '../../../core/base/admission'
import { failed, mapOutcome, type OperationId, type Outcome, ok, unknown } from '../../../core/base/outcome'
import { orderedMap } from '../../../core/collections/ordered-map'
import { configurationOf, membersKey, votersOf } from '../../../protocol/base/members'
import { cancelTimer, note, reply, setTimer } from '../../../protocol/kernel/effects'
import type { NodeReply, RequestEvent } from '../../../protocol/kernel/node-event'
import type { AskName } from '../../../protocol/wire/node-message'
import { type Ballot, isSameBallot, noBallot } from '../../../quorum/protocols/acceptor'
import { type CasAnswer, type CasEvent, type CasOptions, casStateWith } from '../../../quorum/protocols/cas-operation'
import { casChange, casPrepared, casRead } from '../../../quorum/protocols/cas-paxos'
import { type CasChange, emptyCasState } from '../../../quorum/protocols/cas-state'
import { counts } from '../../../quorum/systems/standard'
import { closeRequest, isInTransit } from '../../membership/in-transit'
import {
  admissionProblem,
  answeredRun,
  asUnknown,
  carryOutRun,
  countRun,
  isVoter,
  newAttempt,
  operationsIn,
  ownId,
  type RunTimer,
  removed,
  runOf,
  withoutRun,
  withRemovalReason,
  withRun,
} from '../../membership/operations'
import { isReached, type Timed } from '../../membership/round-trips'
import { sendInWindow, sendNow } from '../../membership/send-window'
import { changeOfMembers, renewal } from '../register/members-register'
import {
  type StrongAnswer,
  type StrongAsk,
  type StrongMessage,
  type StrongRequest,
  signal,
  topicOf,
} from '../register/messages'
import { checkData, checkResult, type RegisterValue } from '../register/register-value'
import { trimRows, writersMax } from '../register/results'
import {
  asksAll,
  type Ended,
  hasQueue,
  mapOperations,
  queueOf,
  type RunningOperation,
  removeWaiting,
  runningOn,
  type StrongContext,
  type StrongSettings,
  type StrongWork,
  setQueue,
  setStrong,
  type WaitingOperation,
} from '../register/state'
import { isSameState } from '../register/state-diff'
import { withDeadline } from './deadlines'
import { chooseProxy, isLeading, isLed, leaderFor, proxiesOf, setHint, setProxy, setServedHint } from './proxies'
import {
  afterProgress,
  afterTimeout,
  attemptMs,
  awaitsTransfer,
  backOffMs,
  beforeRefusal,
  holdBackMs,
  isBackingOff,
  newRetryState,
  outbidding,
  queuedMs,
  reasonToGiveUp,
  retriesForever,
  stillWaiting,
} from './retries'
import { promisesAfter } from './short-votes'

/** Queues a request. One operation per key runs at a time, and repeated requests get a single reply. */
export function requestStrong(
  context: StrongContext,
  { keys, operationsMax }: StrongSettings,
  { operation: id, request, isRetry = false }: RequestEvent<StrongRequest>,
): void {
  const operations = operationsIn(context.strong)
  if (operations.some(each => each.id === id)) {
    // The caller may have tried another node in between.
    if (isRetry) mapOperations(context, each => (each.id === id ? { ...each, isRetry } : each))
    return
  }
  const key = request.kind === 'members' ? membersKey : request.key
  const asked: WaitingOperation = { id, key, work: request, isRetry }
  const isKnown = request.kind === 'members' || keys.includes(key)
  const problem = isKnown
    ? admissionProblem(context, operations.length, operationsMax)
    : `There is no strong field or group ${key}.`
  if (problem === undefined) enqueue(context, asked)
  else reply(context, id, replyTo(asked, failed(problem)))
}

/** Queues an operation. A round for clients goes first, because it completes changes that began earlier. */
function enqueue(context: StrongContext, operation: WaitingOperation): void {
  const { waiting } = context.strong
  const isRound = operation.work.kind === 'round'
  setStrong(context, { waiting: isRound ? [operation, ...waiting] : [...waiting, operation] })
  startNext(context, operation.key)
}

/** Queues work that the node starts by itself. */
export function enqueueOwn(context: StrongContext, key: string, work: StrongWork): void {
  enqueue(context, { id: ownId(context), key, work, isRetry: false })
}

/** Returns true for work that changes a register without a turn in the client queue. */
export function isOwnChange({ kind }: StrongWork): boolean {
  return ['update', 'batch', 'members', 'settle', 'renew', 'claim'].includes(kind)
}

/** Begins the next operation of a key, if none runs. */
export function startNext(context: StrongContext, key: string): void {
  if (runningOn(context, key)) return
  const { waiting, ended } = context.strong
  const next = waiting.find(each => each.key === key)
  if (next === undefined || waiting.some(each => each.key === key && isHeldClaim(each.work))) return
  const { work } = next
  if (isOwnChange(work)) {
    const queue = queueOf(context, key)
    // Starting now would force the clients to redo their changes.
    if (queue.holder || queue.made.length > 0) return
    // A client that waits has its turn between two changes of this member (`followOwn`).
    if (queue.waiting.length > 0 && ended.some(({ run }) => run.key === key && run.work.kind === 'update')) return
  }
  removeWaiting(context, next)
  if (work.kind !== 'claim') begin(context, next)
  else setStrong(context, { waiting: [{ ...next, work: { ...work, isHeld: true } }, ...context.strong.waiting] })
}

export const isHeldClaim = (work: StrongWork): boolean => work.kind === 'claim' && work.isHeld

/**
 * `tried` is the operation's state from an attempt through the leader, the member that serves the register's clients.
 */
function begin(
  context: StrongContext,
  { id, key, work, isRetry }: WaitingOperation,
  tried?: RunningOperation['state'],
): void {
  chooseProxy(context)
  const { members, life, self, moment } = context
  const { hints } = context.strong
  const runs = countRun(context)
  const leader = tried === undefined ? leaderFor(context, key, work) : undefined
  const hint = leader === undefined ? hints.get(key) : undefined
  const proxies = leader === undefined ? proxiesOf(context) : [leader]
  const system = proxies === undefined ? configurationOf(members).system : counts(proxies, { read: 1, write: 1 })
  // The hint holds a ballot that was promised in advance. Only one operation may use it, so it is cleared.
  const kept = hints.has(key) ? hints.with(key, { counter: 0 }) : hints
  const isServedRead = proxies !== undefined && work.kind === 'read'
  const options = {
    system,
    proposer: `${self} ${life} ${runs}`,
    hint: isServedRead && hint ? { counter: hint.counter } : hint,
    isResumed: isRetry,
    since: ('since' in work && work.since) || 0,
    // `retries.ts` decides when it ends.
    attemptsMax: Number.MAX_SAFE_INTEGER,
  }
  const operation = operationOf(context, id, work, options)
  const attempt = newAttempt(context, runs)

  const { epoch } = members
  const retries = newRetryState(context, proxies?.[0])
  const { initial } = operation
  const state = tried ? casStateWith(initial, { since: tried.since, isSent: tried.isSent }) : initial
  const run = { id, key, work, isRetry, attempt, operation, state, epoch, proxies, retries, promises: [] }
  setStrong(context, { hints: kept, running: [...context.strong.running, run] })
  step(context, run, { kind: 'begin', ...moment })
}

function operationOf(
  context: StrongContext,
  id: OperationId,
  work: StrongWork,
  options: CasOptions<RegisterValue>,
): RunningOperation['operation'] {
  if (work.kind === 'round') {
    // The clients' changes are proposed only if the round finds the state that they are based on.
    const { base, next } = work
    return casPrepared(id, found => (base && next && isSameState(found, base) ? next : found), options)
  }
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
      return { value: next, result: checkResult(result), rows: trimRows }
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
  const { retries } = isAnswered ? afterProgress(context, run) : run
  const promises = promisesAfter(run, event)
  const next = { id, key, work, isRetry, attempt, operation, state, epoch, proxies, retries, promises }
  update(context, next)
  const { proxy } = retries
  carryOutRun(context, run, effects, {
    part: 'strong',
    timerMs: drawnMs => (isBackingOff(next) ? backOffMs(context, next, drawnMs) : attemptMs(context, next)),
    ask(to, name, asked) {
      if ((proxy ?? to) !== to) return
      const ask: StrongAsk = proxy !== undefined && work.kind === 'read' ? { kind: 'prepare', ballot: noBallot } : asked
      const request: StrongMessage = { to: 'strong', kind: 'ask', epoch, key, name, ask }
      if (proxy === undefined) sendInWindow(context, to, topicOf(key), request)
      else if (!isInTransit(context, to, topicOf(key)))
        sendNow(context, to, withDeadline(context, to, { ...request, kind: 'proxy ask' }, work as Timed), topicOf(key))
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
  removeRun(context, run)
  if (run.epoch < members.epoch && outcome.kind !== 'ok' && !context.isRemoved) {
    // It was aborted because the members changed, and continues among the new ones.
    note(context, 'operation goes on in a new epoch')
    begin(context, { ...run, isRetry: run.isRetry || outcome.kind === 'unknown' })
    return
  }
  if (run.proxies !== undefined && !isLed(context, run))
    setProxy(context, outcome.kind === 'ok' ? outcome.by?.[0] : undefined)
  const isSameRoute = (run.proxies === undefined) === (proxiesOf(context) === undefined)
  if (outcome.kind === 'ok' && run.epoch === members.epoch && isSameRoute) {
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
  removeRun(context, run)
  if (!isLed(context, run)) {
    setProxy(context, from)
    setServedHint(context, run, place, state)
  }
  conclude(context, run, ok({ result, version, place, hint: { counter: place } }, { got: 1, by: [from], refused: [] }))
}

function update(context: StrongContext, run: RunningOperation): void {
  setStrong(context, { running: withRun(context.strong.running, run) })
}

function removeRun(context: StrongContext, run: RunningOperation): void {
  setStrong(context, { running: withoutRun(context.strong.running, run) })
}

function abort(context: StrongContext, run: RunningOperation, reason?: string): void {
  step(context, run, { kind: 'abort', ...context.moment }, reason)
}

function conclude(
  context: StrongContext,
  run: RunningOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): void {
  report(context, { run, outcome: withRemovalReason(context, outcome) })
}

/** Leaves the outcome to `settleEnded`, and begins the next operation of its key. */
function report(context: StrongContext, over: Ended): void {
  setStrong(context, { ended: [...context.strong.ended, over] })
  startNext(context, over.run.key)
}

/** Cancels an operation. Returns undefined if it is neither running nor waiting. */
export function cancelStrong(context: StrongContext, id: WaitingOperation['id']): Outcome<NodeReply> | undefined {
  const { running, waiting } = context.strong
  const asked = waiting.find(each => each.id === id)
  if (asked !== undefined) {
    removeWaiting(context, asked)
    return replyTo(asked, failed('No majority was reached in time.'))
  }
  const run = running.find(each => each.id === id)
  if (run === undefined) return undefined
  // The read goes on without its caller, so that the next one finds its data here, or at least an idle line.
  if (run.work.kind === 'read' && awaitsTransfer(context, run)) return failed('The data is still loading.')
  // Otherwise the member would give this client a turn, and wait for it.
  if (run.retries.proxy !== undefined && run.state.phase === 'prepare') {
    const name = { operation: id, attempt: run.attempt, call: run.state.round.call }
    signal(context, run.retries.proxy, 'refusal', name)
    if (!awaitsTransfer(context, run)) closeRequest(context, run.retries.proxy, name)
  }
  abort(context, run)
  const over = context.strong.ended.find(each => each.run.id === id)
  return over && replyTo(over.run, over.outcome)
}

/** Handles the response to one of this node's requests. Only those of members count. */
export function receiveStrong(context: StrongContext, from: string, message: StrongMessage): void {
  const { kind, name } = message
  const { call } = name
  if (kind === 'proxy ask' || !isVoter(context, from)) return
  if (kind === 'proxy offer') {
    receiveOffer(context, from, name)
    return
  }
  const run = answeredRun(context, context.strong.running, name)
  if (run === undefined) return
  if (kind === 'denied') denied(context, run, message.reason)
  else if (kind === 'answer') receiveAnswer(context, run, from, call, message.answer)
  else if (kind === 'queued') {
    if (call === run.state.round.call && !isBackingOff(run)) waitFor(context, run, queuedMs(context, from))
  } else if (isLed(context, run)) proposeItself(context, run)
  // An operation that retries indefinitely ignores refusals, because an overloaded member may accept it later.
  else if (!retriesForever(run.work))
    step(context, run, { kind: 'failure', from, call, isCertain: true, ...context.moment })
}

/** Ends a round for clients and returns true if `rival` is the ballot of a member that leads the register. */
function yieldsTo(context: StrongContext, run: RunningOperation, rival: Ballot): boolean {
  const { key, work, state } = run
  // A client that needs answers from all members cannot wait for them to lead in turn.
  if (work.kind !== 'round' || [...work.made, ...work.readers].some(asksAll)) return false
  // Without a promise, the first conflict may only mean that the counter was outdated.
  const isContested = state.isHinted || state.conflicts > (isBackingOff(run) ? 1 : 0)
  const leader = rival.proposer.split(' ').slice(0, -2).join(' ')
  if (!isContested || isSameBallot(rival, state.ballot) || !isLeading(context, key, leader)) return false
  removeRun(context, run)
  cancelTimer(context, timerOf(run))
  setHint(context, key, { counter: rival.counter })
  report(context, { run, outcome: failed('Another member leads.'), leader })
  return true
}

function receiveAnswer(
  context: StrongContext,
  before: RunningOperation,
  from: string,
  call: number,
  answer: StrongAnswer,
): void {
  if (before.proxies !== undefined && before.work.kind === 'read' && answer.kind === 'promised') {
    found(context, before, from, answer.value)
    return
  }
  const isLate = call !== before.state.round.call
  const isRefusal = answer.kind === 'refused'
  if (isRefusal && !isLate && yieldsTo(context, before, answer.ballot)) return
  const event = { kind: 'answer', from, call, answer, ...context.moment } as const
  const run = isLate || isRefusal ? afterProgress(context, before) : before
  // The peer is slow but alive, and the current attempt will take as long.
  if (isLate && !isBackingOff(run) && run.state.attempts > run.state.conflicts + 1)
    waitFor(context, run, attemptMs(context, run))
  step(context, isRefusal && !isLate ? beforeRefusal(context, run) : run, event)
}

const timerOf = ({ attempt }: RunningOperation): RunTimer => ['strong', 'run', attempt, 'attempt']

const waitFor = (context: StrongContext, run: RunningOperation, ms: number): void => setTimer(context, timerOf(run), ms)

/** Starts the next attempt of an operation now. */
export function retry(context: StrongContext, run: RunningOperation): void {
  step(context, run, { kind: 'timer', timer: 'attempt', ...context.moment })
}

/** Moves the operations of a disconnected proxy to another member. */
export function proxyLost(context: StrongContext, peer: string): void {
  for (const run of context.strong.running) {
    if (run.retries.proxy !== peer) continue
    if (isLed(context, run)) proposeItself(context, run)
    else if (run.proxies?.length !== 1) retry(context, afterTimeout(context, run))
  }
}

/** Stops waiting for the leader. This member has a vote, so it can propose directly. */
function proposeItself(context: StrongContext, run: RunningOperation): void {
  note(context, 'member proposes without its leader')
  cancelTimer(context, timerOf(run))
  removeRun(context, run)
  if (hasQueue(context, run.key)) setQueue(context, run.key, { leader: undefined })
  begin(context, run, run.state)
}

/** A member that has just connected missed the earlier requests, so operations that wait for it retry soon. */
export function memberConnected(context: StrongContext, peer: string): void {
  if (!isVoter(context, peer)) return
  for (const run of context.strong.running) {
    const { proxy, misses } = run.retries
    if (proxy === undefined ? misses === 0 : proxy !== peer && isReached(context, proxy)) continue
    update(context, afterProgress(context, run))
    // Not in this step: the connection takes messages only after it.
    waitFor(context, run, 0)
  }
}

/** Handles a member's offer to act as this client's proxy. */
function receiveOffer(context: StrongContext, from: string, name: AskName): void {
  const voters = votersOf(context.members)
  if (voters.includes(context.self)) return
  // All clients prefer the same member, so that they share one queue.
  const { peers } = context.eventual.sync
  if (proxiesOf(context) === undefined) setProxy(context, voters.find(name => peers.has(name)) ?? from)
  if (from !== context.strong.proxy) signal(context, from, 'refusal', name)
  const run = context.strong.running.find(each => each.attempt === name.attempt && each.id === name.operation)
  if (run === undefined || run.proxies !== undefined || run.state.phase !== 'prepare') return
  removeRun(context, run)
  begin(context, { ...run, isRetry: run.isRetry || run.state.isSent })
}

/** All members have the same rules, so one rejection ends the change. It is `unknown` if it may have been accepted. */
function denied(context: StrongContext, run: RunningOperation, reason: string): void {
  const { isSent, round, phase, attempts } = run.state
  removeRun(context, run)
  // A retry that is denied cannot know whether its earlier attempt took effect. Overload refuses only one copy.
  const mayHaveApplied = isOverloaded(reason) ? attempts > 0 : round.yes.length > 0 || phase === 'prepare'
  conclude(context, run, isSent && mayHaveApplied ? unknown(run.id, reason) : failed(reason))
}

/** The timer may belong to an operation that has ended. */
export function strongTimer(context: StrongContext, attempt: number): void {
  const before = runOf(context.strong.running, attempt)
  if (before === undefined) return
  const isRefused = isBackingOff(before)
  const waiting = isRefused ? undefined : stillWaiting(context, before)
  if (waiting !== undefined) {
    update(context, waiting)
    waitFor(context, waiting, attemptMs(context, waiting))
    return
  }
  const laterMs = isRefused ? holdBackMs(context, before) : 0
  if (laterMs > 0) {
    waitFor(context, before, laterMs)
    return
  }
  const run = isRefused ? outbidding(context, before) : afterTimeout(context, before)
  const reason = reasonToGiveUp(context, run)
  if (!isRefused && isLed(context, run)) proposeItself(context, run)
  else if (reason === undefined) retry(context, run)
  else abort(context, run, reason)
}

/** After a change of members, old promises are void, and running operations restart among the new members. */
export function strongInNewEpoch(context: StrongContext): void {
  const { waiting } = context.strong
  // A removed member gets no answers, so its queued operations would wait forever.
  setStrong(context, { hints: orderedMap(), waiting: context.isRemoved ? [] : waiting })
  const requests = context.isRemoved ? waiting.filter(({ work }) => work.kind !== 'round' && work.kind !== 'batch') : []
  for (const each of requests) reply(context, each.id, replyTo(each, failed(removed)))
  for (const run of context.strong.running) if (run.epoch < context.members.epoch) abort(context, run)
}

/** Converts the outcome of CASPaxos into the reply for the caller. */
export function replyTo(
  { id, work, isRetry }: WaitingOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): Outcome<NodeReply> {
  if (outcome.kind !== 'ok') return isRetry && work.kind !== 'read' ? asUnknown<never>(id, outcome) : outcome
  return mapOutcome(
    outcome,
    ({ result, version, place }): NodeReply =>
      work.kind === 'read'
        ? { kind: 'data', data: (result as RegisterValue | undefined) ?? {}, version, place }
        : { kind: 'updated', result, version, place },
  )
}
