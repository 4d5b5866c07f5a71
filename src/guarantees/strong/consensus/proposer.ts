import { failed, type Outcome } from '../../../core/base/outcome'
import { orderedMap } from '../../../core/collections/ordered-map'
import { configurationOf, membersKey } from '../../../protocol/base/members'
import { cancelTimer, note, reply, setTimer } from '../../../protocol/kernel/effects'
import type { NodeReply, RequestEvent } from '../../../protocol/kernel/node-event'
import { noBallot } from '../../../quorum/protocols/acceptor'
import { type CasAnswer, type CasEvent, casStateWith } from '../../../quorum/protocols/cas-operation'
import { counts } from '../../../quorum/systems/standard'
import { closeRequest, isInTransit } from '../../membership/in-transit'
import {
  admissionProblem,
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
import type { RegisterValue } from '../register/register-value'
import {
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
} from '../state/strong-state'
import { type StrongAsk, type StrongMessage, type StrongRequest, signal, topicOf } from '../wire/messages'
import { withDeadline } from './deadlines'
import {
  chooseProxy,
  isLed,
  leaderFor,
  newRoute,
  proxiesOf,
  proxyOf,
  setHint,
  setProxy,
  setServedHint,
} from './proxies'
import {
  afterProgress,
  afterTimeout,
  attemptMs,
  awaitsTransfer,
  backOffMs,
  isBackingOff,
  newRetryState,
  verdictOnTimer,
} from './retries'
import { promisesAfter } from './short-votes'
import { operationOf, replyTo } from './work'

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
  if (work.kind !== 'claim') beginRun(context, next)
  else setStrong(context, { waiting: [{ ...next, work: { ...work, isHeld: true } }, ...context.strong.waiting] })
}

export const isHeldClaim = (work: StrongWork): boolean => work.kind === 'claim' && work.isHeld

/** Begins an operation. `tried` is its state from an attempt through the leader. */
export function beginRun(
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
  const route = newRoute(context, leader)
  const system =
    route.kind === 'direct' ? configurationOf(members).system : counts(route.proxies, { read: 1, write: 1 })
  // The hint holds a ballot that was promised in advance. Only one operation may use it, so it is cleared.
  const kept = hints.has(key) ? hints.with(key, { counter: 0 }) : hints
  const isServedRead = route.kind === 'proxied' && work.kind === 'read'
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
  const retries = newRetryState(context)
  const { initial } = operation
  const state = tried ? casStateWith(initial, { since: tried.since, isSent: tried.isSent }) : initial
  const run = { id, key, work, isRetry, attempt, operation, state, epoch, route, retries, promises: [] }
  setStrong(context, { hints: kept, running: [...context.strong.running, run] })
  stepRun(context, run, { kind: 'begin', ...moment })
}

/** Passes an event to an operation, and carries out its effects. `reason` replaces that of an abort. */
export function stepRun(
  context: StrongContext,
  run: RunningOperation,
  event: CasEvent<RegisterValue>,
  reason?: string,
): void {
  const { state, effects } = run.operation.step(run.state, event)
  const { id, key, work, isRetry, attempt, operation, epoch, route } = run
  // A minority that answers is no progress, unless it completes the round.
  const isAnswered = event.kind === 'answer' && state.round.call !== run.state.round.call
  const { retries } = isAnswered ? afterProgress(context, run) : run
  const promises = promisesAfter(run, event)
  const next = { id, key, work, isRetry, attempt, operation, state, epoch, route, retries, promises }
  setRun(context, next)
  const proxy = proxyOf(next)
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
    done: outcome => endRun(context, next, reason && outcome.kind !== 'ok' ? { ...outcome, reason } : outcome),
  })
}

function endRun(
  context: StrongContext,
  run: RunningOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): void {
  const { members } = context
  removeRun(context, run)
  if (run.epoch < members.epoch && outcome.kind !== 'ok' && !context.isRemoved) {
    // It was aborted because the members changed, and continues among the new ones.
    note(context, 'operation goes on in a new epoch')
    beginRun(context, { ...run, isRetry: run.isRetry || outcome.kind === 'unknown' })
    return
  }
  if (run.route.kind === 'proxied' && !isLed(context, run))
    setProxy(context, outcome.kind === 'ok' ? outcome.by?.[0] : undefined)
  const isSameRoute = (run.route.kind === 'direct') === (proxiesOf(context) === undefined)
  if (outcome.kind === 'ok' && run.epoch === members.epoch && isSameRoute) {
    const { hint, place } = outcome.value
    if (run.route.kind === 'direct') setHint(context, run.key, hint)
    else setServedHint(context, run, place, hint.promised?.state)
  }
  conclude(context, run, outcome)
}

function setRun(context: StrongContext, run: RunningOperation): void {
  setStrong(context, { running: withRun(context.strong.running, run) })
}

export function removeRun(context: StrongContext, run: RunningOperation): void {
  setStrong(context, { running: withoutRun(context.strong.running, run) })
}

function abort(context: StrongContext, run: RunningOperation, reason?: string): void {
  stepRun(context, run, { kind: 'abort', ...context.moment }, reason)
}

export function conclude(
  context: StrongContext,
  run: RunningOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): void {
  report(context, { run, outcome: withRemovalReason(context, outcome) })
}

/** Leaves the outcome to `settleEnded`, and begins the next operation of its key. */
export function report(context: StrongContext, over: Ended): void {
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
  if (run.route.kind === 'proxied' && run.state.phase === 'prepare') {
    const name = { operation: id, attempt: run.attempt, call: run.state.round.call }
    signal(context, run.route.proxy, 'refusal', name)
    if (!awaitsTransfer(context, run)) closeRequest(context, run.route.proxy, name)
  }
  abort(context, run)
  const over = context.strong.ended.find(each => each.run.id === id)
  return over && replyTo(over.run, over.outcome)
}

export const timerOf = ({ attempt }: RunningOperation): RunTimer => ['strong', 'run', attempt, 'attempt']

export const waitFor = (context: StrongContext, run: RunningOperation, ms: number): void =>
  setTimer(context, timerOf(run), ms)

/** Starts the next attempt of an operation now. */
export function retry(context: StrongContext, run: RunningOperation): void {
  stepRun(context, run, { kind: 'timer', timer: 'attempt', ...context.moment })
}

/** Moves the operations of a disconnected proxy to another member. */
export function proxyLost(context: StrongContext, peer: string): void {
  for (const run of context.strong.running) {
    const { route } = run
    if (route.kind === 'direct' || route.proxy !== peer) continue
    if (isLed(context, run)) proposeItself(context, run)
    else if (route.proxies.length > 1) retry(context, afterTimeout(context, run))
  }
}

/** Stops waiting for the leader. This member has a vote, so it can propose directly. */
export function proposeItself(context: StrongContext, run: RunningOperation): void {
  note(context, 'member proposes without its leader')
  cancelTimer(context, timerOf(run))
  removeRun(context, run)
  if (hasQueue(context, run.key)) setQueue(context, run.key, { leader: undefined })
  beginRun(context, run, run.state)
}

/** A member that has just connected missed the earlier requests, so operations that wait for it retry soon. */
export function memberConnected(context: StrongContext, peer: string): void {
  if (!isVoter(context, peer)) return
  for (const run of context.strong.running) {
    const { route, retries } = run
    const isWaiting =
      route.kind === 'direct' ? retries.misses > 0 : route.proxy === peer || !isReached(context, route.proxy)
    if (!isWaiting) continue
    setRun(context, afterProgress(context, run))
    // Not in this step: the connection takes messages only after it.
    waitFor(context, run, 0)
  }
}

/** The timer may belong to an operation that has ended. */
export function strongTimer(context: StrongContext, attempt: number): void {
  const before = runOf(context.strong.running, attempt)
  if (before === undefined) return
  const verdict = verdictOnTimer(context, before)
  const { run } = verdict
  switch (verdict.kind) {
    case 'wait':
      setRun(context, run)
      waitFor(context, run, verdict.ms)
      return
    case 'retry':
      retry(context, run)
      return
    case 'leave leader':
      proposeItself(context, run)
      return
    case 'give up':
      abort(context, run, verdict.reason)
      return
  }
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
