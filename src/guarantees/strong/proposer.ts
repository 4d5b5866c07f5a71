/**
 * Operations on strong data in the steps of a node: CASPaxos over the members, one register a key.
 *
 * Left out: votes (`acceptor.ts`), what members do for peers without a vote (`clients.ts`), and how they change (`guarantees/membership/part.ts`).
 */

import { once } from '../../core/base/memo'
import { failed, type Outcome, ok, unknown } from '../../core/base/outcome'
import { cancelTimer, note, reply, send, setTimer, votingWith } from '../../node/effects'
import { configurationOf } from '../../node/member-quorums'
import { membersKey, votersOf } from '../../node/members'
import type { NodeReply, RequestEvent } from '../../node/node-event'
import type { AskName } from '../../node/node-message'
import { ballotOf, isSameBallot, noBallot } from '../../quorum/ballot'
import type { CasAnswer, CasEvent, CasHint, CasOptions } from '../../quorum/cas-operation'
import { casChange, casPrepared, casRead } from '../../quorum/cas-paxos'
import { type CasChange, type CasState, emptyCasState } from '../../quorum/cas-state'
import { counts } from '../../quorum/counts'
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
import { askedForVote } from './acceptor'
import { changeOfMembers, renewal } from './members-register'
import type { StrongAnswer, StrongAsk, StrongMessage, StrongRequest } from './messages'
import type { RegisterValue } from './register-value'
import { checkData } from './register-value'
import { trimRows } from './results'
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
    acceptors: new Map(),
    lost: [],
    ended: [],
    running: [],
    waiting: [],
    hints: new Map(),
    proxy: undefined,
    move: undefined,
    queues: new Map(),
    relays: new Map(),
    isRelayTimed: false,
    avoided: new Map(),
  }
})

/** A client asks. One operation a key runs at a time; its client is answered when it is done, however often it asks meanwhile. */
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
  return kind === 'update' || kind === 'members' || kind === 'settle' || kind === 'renew'
}

/** Begins the next operation of a key, if none runs. */
export function pump(context: StrongContext, key: string): void {
  const { running, waiting, queues } = context.strong
  if (running.some(each => each.key === key)) return
  const next = waiting.find(each => each.key === key)
  if (next === undefined) return
  // Else what clients have made would have to be made again.
  const queue = isOwnChange(next.work) ? queues.get(key) : undefined
  if (queue !== undefined && (queue.holder !== undefined || queue.made.length > 0)) return
  context.strong = strongWith(context.strong, { waiting: waiting.filter(each => each !== next) })
  begin(context, next)
}

function begin(context: StrongContext, { id, key, work, isRetry }: WaitingOperation): void {
  const { members, life, self, moment } = context
  const { hints } = context.strong
  const { runs } = context.voting
  const hint = hints.get(key)
  const proxies = proxiesOf(context)
  const system = proxies === undefined ? configurationOf(members).system : counts(proxies, { read: 1, write: 1 })
  // A promise is for one operation only.
  const kept = new Map(hints)
  kept.delete(key)
  const attempts = isPatient(work) ? { attemptsMax: Number.MAX_SAFE_INTEGER } : {}
  const isServedRead = proxies !== undefined && work.kind === 'read'
  const options = {
    system,
    proposer: `${self} ${life} ${runs}`,
    hint: isServedRead && hint ? { counter: hint.counter } : hint,
    isResumed: isRetry,
    // A member that is gone is known to be, and one that is there may have to ask others.
    ...(proxies && { attemptMs: 500 }),
    ...attempts,
  }
  const operation = operationOf(context, { id, work }, options)
  const attempt = newAttempt(context, runs)
  context.voting = votingWith(context.voting, { runs: runs + 1 })
  const run = { id, key, work, isRetry, attempt, operation, state: operation.initial, epoch: members.epoch, proxies }
  context.strong = strongWith(context.strong, { hints: kept, running: [...context.strong.running, run] })
  step(context, run, { kind: 'begin', ...moment })
}

/** The members that carry out the operations of this node, the one that did it last first; undefined for a node that proposes itself. */
function proxiesOf(context: StrongContext): readonly string[] | undefined {
  const { self, members } = context
  const { proxy } = context.strong
  const voters = votersOf(members)
  if (proxy === undefined || voters.includes(self) || !voters.includes(proxy)) return undefined
  const others = voters.filter(name => name !== proxy)
  const { peers } = context.eventual.sync
  return [proxy, ...others.filter(name => peers.has(name)), ...others.filter(name => !peers.has(name))]
}

/** Whether it is asked again until it is answered. */
function isPatient(work: StrongWork): boolean {
  return (work.kind === 'read' || work.kind === 'update') && work.otherwise === 'queue'
}

function operationOf(
  context: StrongContext,
  { id, work }: Pick<WaitingOperation, 'id' | 'work'>,
  options: CasOptions<RegisterValue>,
): RunningOperation['operation'] {
  if (work.kind === 'round') return casPrepared(id, found => roundOn(work, found), options)
  const change = changeOf(context, work)
  return change === undefined ? casRead(id, options) : casChange(id, change, options)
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

/** Lets an operation hear something, and does what it asks for. */
function step(context: StrongContext, run: RunningOperation, event: CasEvent<RegisterValue>): void {
  const { state, effects } = run.operation.step(run.state, event)
  const { id, work, isRetry, operation, proxies } = run
  const next = { id, key: run.key, work, isRetry, attempt: run.attempt, operation, state, epoch: run.epoch, proxies }
  context.strong = strongWith(context.strong, { running: withRun(context.strong.running, next) })
  const { epoch, key } = run
  // Conflicts are no reason to ask another one: two that carry out one operation only hinder each other.
  const proxy = proxies?.[Math.max(0, state.attempts - state.conflicts - 1) % proxies.length]
  carryOutRun(context, run, effects, {
    part: 'strong',
    // A node that has long reached nobody asks ten times less often. What was promised before is no attempt yet.
    slowdown: Math.min(10, 1 + Math.floor(Math.max(0, state.attempts - 1) / 12)),
    ask(to, name, asked) {
      if ((proxy ?? to) !== to) return
      const ask: StrongAsk = proxy !== undefined && work.kind === 'read' ? { kind: 'prepare', ballot: noBallot } : asked
      send<StrongMessage>(context, to, {
        to: 'strong',
        kind: proxy === undefined ? 'ask' : 'proxy ask',
        epoch,
        key,
        name,
        ask,
      })
    },
    done: outcome => ended(context, next, outcome),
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
  if (run.proxies !== undefined) setProxy(context, outcome.kind === 'ok' ? outcome.by?.[0] : undefined)
  const isSameWay = (run.proxies === undefined) === (proxiesOf(context) === undefined)
  if (outcome.kind === 'ok' && run.epoch === members.epoch && isSameWay) {
    const { hint, place } = outcome.value
    if (run.proxies === undefined) setHint(context, run.key, hint)
    else setServedHint(context, run, place, hint.promised?.state)
  }
  conclude(context, run, outcome)
}

function setHint(context: StrongContext, key: string, hint: CasHint<RegisterValue>): void {
  context.strong = strongWith(context.strong, { hints: new Map(context.strong.hints).set(key, hint) })
}

/**
 * Remembers what the next change may build on without asking for a turn. Where others change the register too, that would be out of date,
 * so only its place is kept; a proxy needs no counter, so it stands there.
 */
function setServedHint(
  context: StrongContext,
  run: RunningOperation,
  place: number,
  state: CasState<RegisterValue> | undefined,
): void {
  const isAlone = run.operation.initial.counter + (run.work.kind === 'read' ? 0 : 1) === place
  const promised = isAlone && state ? { promised: { ballot: ballotOf(place + 1, context.self), state } } : {}
  setHint(context, run.key, { counter: place, ...promised })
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
  setProxy(context, from)
  setServedHint(context, run, place, state)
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

/** Remembers which member carries out operations for this node. What acceptors have promised is nothing to a proxy, and the other way round. */
function setProxy(context: StrongContext, proxy: string | undefined): void {
  const { strong } = context
  const isSameWay = (proxy === undefined) === (strong.proxy === undefined)
  context.strong = strongWith(strong, { proxy, hints: isSameWay ? strong.hints : new Map() })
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
    if (call === run.state.round.call) setTimer(context, ['strong', 'run', attempt, 'attempt'], queuedMs)
  } else if (message.kind === 'answer') {
    const { answer } = message
    const isRead = run.proxies !== undefined && run.work.kind === 'read' && answer.kind === 'promised'
    if (isRead) found(context, run, from, answer.value)
    else if (run.work.kind === 'round' && mayGiveWay(run.work) && isOutbid(run, call, answer)) {
      take(context, run)
      cancelTimer(context, ['strong', 'run', attempt, 'attempt'])
      setHint(context, run.key, { counter: answer.ballot.counter })
      const leader = answer.ballot.proposer.split(' ').slice(0, -2).join(' ')
      report(context, { run, outcome: failed('Another member leads.'), leader })
    } else step(context, run, { kind: 'answer', from, call, answer, ...context.moment })
  }
  // Who waits for a majority asks again: a member that has too much to do may take it later.
  else if (!isPatient(run.work)) step(context, run, { kind: 'failure', from, call, isCertain: true, ...context.moment })
}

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

/** How long a member is awaited that has said that others come first. It says so once a second. */
const queuedMs = 2000

/** A peer cannot be reached any more: what it was to do another member is asked for. */
export function proxyLost(context: StrongContext, peer: string): void {
  if (context.strong.proxy !== peer) return
  for (const run of context.strong.running) {
    if (run.proxies !== undefined && run.proxies.length > 1)
      step(context, run, { kind: 'timer', timer: 'attempt', ...context.moment })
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

/** A member has rejected a change. The members of a store have the same rules, so others are not awaited, unless one has made it already. */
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
export function strongTimer(context: StrongContext, [, , attempt, timer]: RunTimer): void {
  const run = context.strong.running.find(each => each.attempt === attempt)
  if (run !== undefined) step(context, run, { kind: 'timer', timer, ...context.moment })
}

/** The members are others now: promises of the old ones are void, and what runs is ended and goes on among the new ones. */
export function strongInNewEpoch(context: StrongContext): void {
  const { waiting } = context.strong
  // Nobody answers one that was removed, so what waits there would wait for ever.
  context.strong = strongWith(context.strong, { hints: new Map(), waiting: context.isRemoved ? [] : waiting })
  const told = context.isRemoved ? waiting.filter(({ work }) => work.kind !== 'round') : []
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
