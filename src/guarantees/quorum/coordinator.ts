/**
 * Coordinates the reads and writes of quorum fields in a node.
 *
 * A read is one round. A change reads, runs its recipe, and stores the result in a second round. There is no consensus,
 * so concurrent changes may miss each other. `part.ts` delivers the answers, and `replica.ts` produces them.
 */

import { failed, type Outcome, ok, unknown } from '../../core/base/outcome'
import type { Members } from '../../protocol/base/members'
import { cancelTimer, note, nowMs, reply, setTimer } from '../../protocol/kernel/effects'
import type { NodeReply, RequestEvent } from '../../protocol/kernel/node-event'
import type { AskName } from '../../protocol/wire/node-message'
import type { QuorumAsk } from '../../quorum/protocols/quorum-ask'
import { type QuorumPlan, quorumPlan } from '../../quorum/protocols/quorum-plan'
import { quorumRead } from '../../quorum/protocols/quorum-read'
import type { QuorumEvent } from '../../quorum/protocols/quorum-state'
import { quorumWrite } from '../../quorum/protocols/quorum-write'
import { configuration } from '../../quorum/systems/configuration'
import { pairOf } from '../../quorum/systems/quorums'
import { joint } from '../../quorum/systems/standard'
import { type Quorum, quorumProblem, quorumsAmong, sizeAmong } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import { conflictWithMembers } from '../membership/field-types'
import { isInTransit, isLineBusy } from '../membership/in-transit'
import {
  admissionProblem,
  asUnknown,
  carryOutRun,
  newAttempt,
  operationsIn,
  ownId,
  removed,
  runOf,
  setVoting,
  withoutRun,
  withRemovalReason,
  withRun,
} from '../membership/operations'
import { answerWaitMs, giveUpAtMs } from '../membership/round-trips'
import { sendInWindow, sendNow } from '../membership/send-window'
import { addWritten } from './cache'
import type { Copy } from './copy'
import { isShortOnly, type Rows } from './history'
import { fieldOf } from './hosted'
import { answerFound } from './proxy'
import type { QuorumSettings } from './replica'
import { heldIn, joinFor, requestMessage } from './rounds'
import {
  type QueuedOperation,
  type QuorumContext,
  type QuorumFields,
  type QuorumRequest,
  type QuorumRun,
  type QuorumWork,
  setQuorum,
} from './state'
import { forgetWrites, type Prepared, prepareWrite, threw } from './writes'

/** The longest pause between the rounds of an operation that retries indefinitely. */
const pauseMsMax = 2000

/** An operation between two rounds. */
type PendingRun = Omit<QuorumRun, 'attempt' | 'epoch' | 'round' | 'state' | 'unasked'>

/** Queues a request. The operations on one key run one at a time, in order. */
export function requestQuorum(
  context: QuorumContext,
  { data, operationsMax }: QuorumSettings,
  { operation: id, request, isRetry = false }: RequestEvent<QuorumRequest>,
): void {
  const operations = operationsIn(context.quorum)
  if (operations.some(each => each.id === id)) return
  const { key } = request
  const problem = data.has(key)
    ? admissionProblem(context, operations.length, operationsMax)
    : `There is no quorum field ${key}.`
  if (problem !== undefined) reply(context, id, outcomeOf({ id, work: request, mayHold: isRetry }, failed(problem)))
  else {
    setQuorum(context, { waiting: [...context.quorum.waiting, { id, key, work: request, isRetry }] })
    startNext(context, data, key)
  }
}

/** Begins the next operation of a key, if none runs. */
function startNext(context: QuorumContext, data: QuorumFields, key: string): void {
  const { running, waiting } = context.quorum
  if (running.some(each => each.key === key && each.work.kind === 'quorum')) return
  const next = waiting.find(each => each.key === key)
  if (next === undefined) return
  setQuorum(context, { waiting: waiting.filter(each => each !== next) })
  begin(context, data, {
    ...next,
    made: undefined,
    mayHold: next.isRetry || context.quorum.made.has(next.id),
    misses: 0,
  })
}

/** Begins internal work immediately, without queueing behind the application's operations. */
export function beginInternal(context: QuorumContext, data: QuorumFields, key: string, work: QuorumWork): void {
  begin(context, data, { id: ownId(context), key, work, isRetry: false, made: undefined, mayHold: false, misses: 0 })
}

/** Begins the next round: a read, or the write once the recipe has run. */
export function begin(context: QuorumContext, data: QuorumFields, pending: PendingRun): void {
  const { members, moment, quorum } = context
  const { id, key, work, made } = pending
  const field = fieldOf(context, data, key)
  const { declared } = field
  const problem = context.isRemoved ? removed : work.kind === 'transfer' ? undefined : problemAmong(declared, members)
  if (problem !== undefined) {
    finish(context, data, pending, failed(problem))
    return
  }
  const about = { id, key, plan: planAmong(context, declared, work), join: joinFor(field, made) }
  const round = made === undefined ? quorumRead(about) : quorumWrite({ ...about, write: made.copy })
  const attempt = newAttempt(context, quorum.rounds)
  const run: QuorumRun = { ...pending, attempt, epoch: members.epoch, round, state: round.initial, unasked: [] }
  setQuorum(context, { rounds: quorum.rounds + 1, running: [...quorum.running, run] })
  step(context, data, run, { kind: 'begin', ...moment })
}

/** Passes an event to a round, and carries out its effects. */
export function step(context: QuorumContext, data: QuorumFields, run: QuorumRun, event: QuorumEvent<Copy>): void {
  const { state, effects } = run.round.step(run.state, event)
  const next = { ...run, state }
  update(context, next)
  carryOutRun(context, run, effects, {
    part: 'quorum',
    ask(to, name, ask) {
      const isRepeated = event.kind === 'timer'
      if (!isRepeated || !awaitsTransfer(context, to, run.key))
        sendRequest(context, data, run, to, name, ask, isRepeated)
    },
    done: outcome => roundEnded(context, data, next, outcome),
  })
}

/** Returns true if a request about a field, or its answer, may still be on the line to a member. */
const awaitsTransfer = (context: QuorumContext, member: string, key: string): boolean =>
  isLineBusy(context, member) &&
  ['read', 'write', 'repair'].some(kind => isInTransit(context, member, `${kind} ${key}`))

/** A read waits for the transfers of its field, since the versions that it names depend on them. */
function sendRequest(
  context: QuorumContext,
  data: QuorumFields,
  run: QuorumRun,
  to: string,
  name: AskName,
  ask: QuorumAsk<Copy>,
  isRepeated = false,
): void {
  const mustWait = ask.kind === 'read' && awaitsTransfer(context, to, run.key)
  const latest = runOf(context.quorum.running, run.attempt) ?? run
  const { unasked } = latest
  if (mustWait !== unasked.includes(to))
    update(context, { ...latest, unasked: mustWait ? [...unasked, to] : unasked.filter(member => member !== to) })
  const field = fieldOf(context, data, run.key)
  const message = mustWait ? undefined : requestMessage(context, field, run, to, name, ask)
  // A second request for a short answer would only find the map too large again.
  if (message === undefined || (isRepeated && message.kind === 'read' && isShortOnly(message.known))) return
  const topic = `${message.kind} ${run.key}`
  if (canSkipMember(context, field.declared, run)) sendInWindow(context, to, topic, message)
  else sendNow(context, to, message, topic)
}

/** Sends the reads that have waited for a member's answer. */
export function sendWaitingReads(context: QuorumContext, data: QuorumFields, member: string): void {
  for (const run of context.quorum.running) {
    const { id: operation, attempt, key, epoch, state, unasked } = run
    const slot = state.phase === 'query' && unasked.includes(member) && state.slots.find(({ at }) => at === member)
    if (slot)
      sendRequest(
        context,
        data,
        run,
        member,
        { operation, attempt, call: slot.call },
        { kind: 'read', key, epoch, target: member },
      )
  }
}

/**
 * Repeats the open requests to a member that has just connected, and gives it time to answer. Its connection may not
 * last until the next retry.
 */
export function repeatRequestsTo(context: QuorumContext, member: string): void {
  for (const run of context.quorum.running) {
    if (!run.state.slots.some(slot => slot.at === member && slot.state === 'open')) continue
    postponeEnd(context, run)
    // Not in this step: the connection takes messages only after it.
    setTimer(context, ['quorum', 'run', run.attempt, 'again'], 0)
  }
}

/** Postpones the end of a round that waits for a transfer. The store ends a call at its own deadline. */
export function extendRound(context: QuorumContext, run: QuorumRun): void {
  if (run.state.slots.some(slot => slot.state === 'open' && awaitsTransfer(context, slot.at, run.key)))
    postponeEnd(context, run)
}

function postponeEnd(context: QuorumContext, { attempt, work, state }: QuorumRun): void {
  const now = nowMs(context)
  const endMs = giveUpAtMs(
    context,
    state.slots.map(({ at }) => at),
    1,
    now,
    work.kind === 'quorum' ? work : {},
  )
  setTimer(context, ['quorum', 'run', attempt, 'deadline'], Math.min(Math.ceil(endMs - now), Number.MAX_SAFE_INTEGER))
}

/** Returns true if a slow member may miss requests. With smaller quorums, reads rely on writes reaching all members. */
function canSkipMember(
  { members: { members } }: QuorumContext,
  { read, write }: Quorum<AnyCrdt>,
  run: QuorumRun,
): boolean {
  const writers = sizeAmong(write, members)
  return run.work.kind === 'quorum' && writers > 1 && sizeAmong(read, members) + writers > members.length
}

/** Completes, continues or abandons an operation whose round has ended. */
function roundEnded(
  context: QuorumContext,
  data: QuorumFields,
  run: QuorumRun,
  outcome: Outcome<Copy | undefined>,
): void {
  const { members, isRemoved } = context
  const next = { ...run, mayHold: run.mayHold || outcome.kind === 'unknown' }
  const conflict = conflictOf(context, data, run, outcome)
  const canRetry = conflict === undefined && outcome.kind !== 'ok' && !isRemoved
  const isOutdated = run.epoch < members.epoch
  if (canRetry && !isOutdated && retriesForever(data, run)) {
    // It stays in `running`, so that later operations on the key cannot overtake it.
    const misses = run.misses + 1
    update(context, { ...next, misses })
    setTimer(context, ['quorum', 'run', run.attempt, 'pause'], Math.min(pauseMsMax, 200 * misses))
    note(context, 'no quorum, retried')
    return
  }

  removeRun(context, run)
  if (conflict !== undefined) finish(context, data, next, failed(conflict))
  else if (outcome.kind === 'ok') roundSucceeded(context, data, run, outcome)
  else if (!canRetry || !isOutdated) finish(context, data, next, withRemovalReason(context, outcome))
  else if (run.work.kind === 'quorum') {
    // The round was aborted because the members changed. A write continues among the new ones, with the same value.
    note(context, 'operation goes on in a new epoch')
    begin(context, data, next)
  }
}

/**
 * Returns the type conflict that ends an operation. A quorum with data of the declared type outweighs members that
 * differ.
 */
function conflictOf(
  context: QuorumContext,
  data: QuorumFields,
  { key, work, made, conflict }: QuorumRun,
  outcome: Outcome<Copy | undefined>,
): string | undefined {
  if (work.kind !== 'quorum' || (outcome.kind === 'ok' && (made ?? outcome.value) !== undefined)) return undefined
  return conflictWithMembers(context, { name: key, type: fieldOf(context, data, key).declared.type }) ?? conflict
}

function retriesForever(data: QuorumFields, { key, work }: QuorumRun): boolean {
  return work.kind === 'transfer' || (work.kind === 'quorum' && data.get(key)?.declared.otherwise === 'queue')
}

function update(context: QuorumContext, run: QuorumRun): void {
  setQuorum(context, { running: withRun(context.quorum.running, run) })
}

/** Also cancels the deadline of the round, which is a day away for the read of a live value. */
export function removeRun(context: QuorumContext, run: QuorumRun): void {
  cancelTimer(context, ['quorum', 'run', run.attempt, 'deadline'])
  setQuorum(context, { running: withoutRun(context.quorum.running, run) })
}

/** Continues after a quorum has answered a read or stored a write. */
function roundSucceeded(
  context: QuorumContext,
  data: QuorumFields,
  run: QuorumRun,
  outcome: Extract<Outcome<Copy | undefined>, { kind: 'ok' }>,
): void {
  const { key, work, made } = run
  const field = fieldOf(context, data, key)
  const { copies } = field
  const { kind: _, value, ...answers } = outcome
  const held = heldIn(field, made, value)
  const { copy } = held
  if (work.kind === 'transfer') {
    setVoting(context, { transferred: [...context.voting.transferred, key] })
    return
  }
  if (work.kind === 'proxy') {
    answerFound(context, key, field, work, held)
    return
  }
  const succeed = (shown: unknown) => finish(context, data, run, ok({ kind: 'shown', value: shown }, answers))
  if (made !== undefined) {
    addWritten(context, key, field.declared.type, made.copy as Rows, outcome.by ?? [])
    succeed(made.shown)
    return
  }
  if (!isChange(work)) {
    succeed(work.wantsCopy ? held : copies.shown(copy))
    return
  }

  let next: Prepared
  try {
    next = prepareWrite(context, copies, run, copy, work)
  } catch (error) {
    finish(context, data, run, threw(error))
    return
  }
  if (next.is === 'unchanged') succeed(next.shown)
  else if (next.is === 'write') begin(context, data, { ...run, made: next.made })
  else {
    note(context, 'change of another instance')
    finish(
      context,
      data,
      run,
      unknown(run.id, 'The operation started on another store, or before a restart. Read the field to see its result.'),
    )
  }
}

/** Replies to the caller, and begins the next operation on the key. */
export function finish(
  context: QuorumContext,
  data: QuorumFields,
  pending: PendingRun,
  outcome: Outcome<NodeReply>,
): void {
  // A client that gets no answer retries.
  if (pending.work.kind === 'proxy') return
  const final = outcomeOf(pending, outcome)
  if (final.kind === 'failed' && pending.work.kind === 'quorum') forgetWrites(context, pending.work.calls ?? [pending])
  reply(context, pending.id, final)
  startNext(context, data, pending.key)
}

/** A change that a member may hold is `unknown`, never `failed`. */
function outcomeOf(
  { id, work, mayHold }: Pick<PendingRun, 'id' | 'work' | 'mayHold'>,
  outcome: Outcome<NodeReply>,
): Outcome<NodeReply> {
  return mayHold && isChange(work) ? asUnknown(id, outcome) : outcome
}

const isChange = (work: QuorumWork): boolean => work.kind === 'quorum' && (work.recipe ?? work.calls) !== undefined

/** Cancels an operation. Returns undefined if it is neither running nor waiting. */
export function cancelQuorum(
  context: QuorumContext,
  { data }: QuorumSettings,
  id: QueuedOperation['id'],
): Outcome<NodeReply> | undefined {
  const { running, waiting } = context.quorum
  const asked = waiting.find(each => each.id === id)
  const run = running.find(each => each.id === id)
  const given = asked ?? run
  if (given === undefined) return undefined
  setQuorum(context, { waiting: waiting.filter(each => each !== asked) })
  if (run !== undefined) removeRun(context, run)
  // A running write may have reached a member.
  const mayHold = run === undefined ? given.isRetry : run.mayHold || run.made !== undefined
  const outcome = outcomeOf({ ...given, mayHold }, failed('No quorum was reached in time.'))
  reply(context, id, outcome)
  startNext(context, data, given.key)
  return outcome
}

/** Returns a reason if the field's quorum sizes do not fit these members. */
function problemAmong(declared: Quorum<AnyCrdt>, { members, next }: Members): string | undefined {
  return quorumProblem(declared, members) ?? (next === undefined ? undefined : quorumProblem(declared, next))
}

/**
 * Returns the quorums and timeouts of a round.
 *
 * When the members change, a transfer reads a field from a quorum of the old members, but writes it only to the new
 * ones. An old member may be dead, which is often the reason for the change.
 */
function planAmong(context: QuorumContext, declared: Quorum<AnyCrdt>, work: QuorumWork): QuorumPlan {
  const { epoch, members, next } = context.members
  const now = quorumsAmong(declared, members)
  const later = next === undefined ? now : quorumsAmong(declared, next)
  const isTransfer = work.kind === 'transfer'
  const system = next === undefined ? now : isTransfer ? pairOf(now.reads, later.writes) : joint(now, later)
  const isRead = !isTransfer && !isChange(work)
  const hasReader = isRead || (work.kind === 'quorum' && work.calls?.some(call => call.recipe === undefined))
  const startMs = nowMs(context)
  const needed = sizeAmong(isRead ? declared.read : declared.write, members)
  const endMs = giveUpAtMs(context, system.members, needed, startMs, work.kind === 'quorum' ? work : {})
  return quorumPlan({
    configuration: configuration(system, epoch),
    deadlineMs: Math.min(Math.ceil(endMs - startMs), Number.MAX_SAFE_INTEGER),
    againMs: answerWaitMs(context, system.members),
    repair: isTransfer ? 'awaited' : hasReader ? declared.repair : 'none',
  })
}
