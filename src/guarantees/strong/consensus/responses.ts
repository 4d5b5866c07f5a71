/** Handles the members' responses to the operations that `proposer.ts` runs. */

import { isOverloaded } from '../../../core/base/admission'
import { failed, ok, unknown } from '../../../core/base/outcome'
import { votersOf } from '../../../protocol/base/members'
import { cancelTimer } from '../../../protocol/kernel/effects'
import type { AskName } from '../../../protocol/wire/node-message'
import { type Ballot, isSameBallot } from '../../../quorum/protocols/acceptor'
import { emptyCasState } from '../../../quorum/protocols/cas-state'
import { answeredRun, isVoter } from '../../membership/operations'
import type { RegisterValue } from '../register/register-value'
import { asksAll, type RunningOperation, type StrongContext } from '../state/strong-state'
import { type StrongAnswer, type StrongMessage, signal } from '../wire/messages'
import { beginRun, conclude, proposeItself, removeRun, report, stepRun, timerOf, waitFor } from './proposer'
import { isLeading, isLed, proxiesOf, setHint, setProxy, setServedHint } from './proxies'
import { afterProgress, attemptMs, beforeRefusal, isBackingOff, queuedMs, retriesForever } from './retries'

/** Completes a read with the agreed state that a proxy has sent. */
function completeRead(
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
  if (kind === 'denied') receiveDenial(context, run, message.reason)
  else if (kind === 'answer') receiveAnswer(context, run, from, call, message.answer)
  else if (kind === 'queued') {
    if (call === run.state.round.call && !isBackingOff(run)) waitFor(context, run, queuedMs(context, from))
  } else if (isLed(context, run)) proposeItself(context, run)
  // An operation that retries indefinitely ignores refusals, because an overloaded member may accept it later.
  else if (!retriesForever(run.work))
    stepRun(context, run, { kind: 'failure', from, call, isCertain: true, ...context.moment })
}

/** Returns the member that has made a ballot. A proposer is named by its member and two numbers. */
const memberOf = ({ proposer }: Ballot): string => proposer.split(' ').slice(0, -2).join(' ')

/** Returns true for a round for clients that was refused for the ballot of a member that leads the register. */
function mustYield(context: StrongContext, run: RunningOperation, rival: Ballot): boolean {
  const { key, work, state } = run
  // A client that needs answers from all members cannot wait for them to lead in turn.
  if (work.kind !== 'round' || [...work.made, ...work.readers].some(asksAll)) return false
  // Without a promise, the first conflict may only mean that the counter was outdated.
  const isContested = state.isHinted || state.conflicts > (isBackingOff(run) ? 1 : 0)
  return isContested && !isSameBallot(rival, state.ballot) && isLeading(context, key, memberOf(rival))
}

function yieldTo(context: StrongContext, run: RunningOperation, rival: Ballot): void {
  removeRun(context, run)
  cancelTimer(context, timerOf(run))
  setHint(context, run.key, { counter: rival.counter })
  report(context, { run, outcome: failed('Another member leads.'), leader: memberOf(rival) })
}

function receiveAnswer(
  context: StrongContext,
  before: RunningOperation,
  from: string,
  call: number,
  answer: StrongAnswer,
): void {
  if (before.route.kind === 'proxied' && before.work.kind === 'read' && answer.kind === 'promised') {
    completeRead(context, before, from, answer.value)
    return
  }
  const isLate = call !== before.state.round.call
  const isRefusal = answer.kind === 'refused'
  if (isRefusal && !isLate && mustYield(context, before, answer.ballot)) {
    yieldTo(context, before, answer.ballot)
    return
  }
  const event = { kind: 'answer', from, call, answer, ...context.moment } as const
  const run = isLate || isRefusal ? afterProgress(context, before) : before
  // The peer is slow but alive, and the current attempt will take as long.
  if (isLate && !isBackingOff(run) && run.state.attempts > run.state.conflicts + 1)
    waitFor(context, run, attemptMs(context, run))
  stepRun(context, isRefusal && !isLate ? beforeRefusal(context, run) : run, event)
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
  if (run === undefined || run.route.kind === 'proxied' || run.state.phase !== 'prepare') return
  removeRun(context, run)
  beginRun(context, { ...run, isRetry: run.isRetry || run.state.isSent })
}

/** All members have the same rules, so one rejection ends the change. It is `unknown` if it may have been accepted. */
function receiveDenial(context: StrongContext, run: RunningOperation, reason: string): void {
  const { isSent, round, phase, attempts } = run.state
  removeRun(context, run)
  // A retry that is denied cannot know whether its earlier attempt took effect. Overload refuses only one copy.
  const mayHaveApplied = isOverloaded(reason) ? attempts > 0 : round.yes.length > 0 || phase === 'prepare'
  conclude(context, run, isSent && mayHaveApplied ? unknown(run.id, reason) : failed(reason))
}
