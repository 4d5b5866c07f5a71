/**
 * Runs the waiting calls and the due follow-ups (actions scheduled with `later`) as one batch. One storage write holds
 * its edits, results and new follow-ups.
 *
 * One batch is in flight at a time. The calls that arrive during its write form the next one.
 */

import { emptyContext, subtractContexts } from '../../clocks/causal-context'
import { DecodeError } from '../../codec/format'
import { show } from '../../core/base/error'
import type { OperationId } from '../../core/base/outcome'
import { champDelete, champEach, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { isAlone, votersOf } from '../../protocol/base/members'
import type { ClassSettings } from '../../protocol/kernel/class-settings'
import { persist, reportRejected } from '../../protocol/kernel/effects'
import type { Mutable, StepContext } from '../../protocol/kernel/part'
import { rowsHooks } from '../../protocol/kernel/row-hooks'
import { keepOwn } from '../../protocol/replicated/class-data'
import type { NodeState } from '../../protocol/state/node-state'
import { syncWith } from '../../protocol/state/partial-state'
import { writeOutbox } from '../../protocol/storage/outbox-records'
import { gather, nextRecord, recordKey, savedAt, writingOf, written } from '../../protocol/storage/record-log'
import { anyRoom, limitsOf } from '../../protocol/sync/core/item-size'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { byClass } from '../../schema/schema'
import type { AnyCrdt } from '../../types/contract'
import { abstains } from '../membership/operations'
import { releaseRegisters } from '../strong/direct'
import { callAsParent, childIds, followUpAsParent, type Parent } from './follow-up-ids'
import { forgetReceived } from './follow-up-results'
import { addFollowUp, endFollowUp, type FollowUp, type FollowUps, type Invocation } from './follow-ups'
import {
  argsBytesIn,
  bytesIn,
  type CallRequest,
  decodedRequest,
  failure,
  isFollowUp,
  type ReceivedRequest,
  type Result,
  sendAnswers,
  unknownResult,
  userBytesIn,
  valueBytesMax,
} from './messages'
import { batchFilter, isBatchOver, isCalm, startBatch } from './overload'
import type { KeptResult } from './result-records'
import {
  findResult,
  forgetExpired,
  hasCaller,
  includeDeferred,
  includeRefusal,
  keepResult,
  type Results,
  saveResults,
} from './results'
import { batchMax } from './rounds'
import { changedRegisters, type Draft, draftOf, runAction } from './run'
import { withItem, withoutFirst } from './schedule'
import {
  type ActionsContext,
  type ActionsSettings,
  type ActionsState,
  type CallerRights,
  hasDueWork,
  hasEarlierCall,
  isFullFor,
  mayCall,
  type Reply,
  type Staged,
  takeCalls,
  updateActions,
  type Waiting,
} from './state'

// The eventual and causal edits of actions are saved before the node applies them. Ordinary changes are broadcast
// first, and peers restore them after a crash. For an action, which then runs again, that would double the edit.

/**
 * Writes a delta in this step, with all unsaved changes that the actions have seen. `after` is the state with the
 * delta.
 *
 * The node tracks one write in flight for eventual data, and one for causal data. This write supersedes an earlier one,
 * which the disk finishes first.
 */
function writeStaged(
  context: StepContext,
  settings: ClassSettings,
  after: Delta<AnyCrdt>,
  delta: Delta<AnyCrdt> | undefined,
): void {
  const { of, type, isVolatile } = settings
  const { disk: before } = context[of]
  const { writing: earlier } = before
  const free = earlier === undefined ? before : savedAt(written(before, earlier), before.saved)
  const disk = delta === undefined ? free : gather(free, delta, undefined, isVolatile)
  const next = nextRecord(type, disk, isVolatile)
  if (next !== undefined) {
    const { record, bytes } = next
    const token = persist(context, recordKey(of, record.number, record.isWhole), bytes)
    const replaced = [...(earlier?.replaced ?? []), ...next.replaced]
    // The write of a batch is atomic. Deleting these later would put another write before the next batch.
    for (const { number, isWhole } of replaced) persist(context, recordKey(of, number, isWhole), undefined)
    const records = disk.records.filter(each => !replaced.includes(each))
    const writing = { token, record, replaced: [], seen: after.seen, state: after.state }
    context[of] = { ...context[of], disk: writingOf({ ...disk, records }, writing) }
  }
  writeOutbox(context, settings)
}

/** Merges and broadcasts a saved delta. Call it before the replicated part learns that the write has finished. */
function publishStaged(context: StepContext, settings: ClassSettings, delta: Delta<AnyCrdt>): void {
  const { of, type, isVolatile } = settings
  keepOwn(context, settings, merge(type, context[of].sync.replica, delta), delta)
  const { disk } = context[of]
  // The delta is saved already. But a write that waits may replace all records, as after a repair, and then needs it.
  if (!isVolatile && disk.gathered?.older === undefined)
    context[of] = { ...context[of], disk: { ...disk, gathered: undefined } }
}

/** After an overload, each batch saves up to this many records about refused calls. */
const deferredMax = 16
/** The maximum number of results in a message, which keeps it below the size limit of a connection. */
const answersMax = 32
/** Follow-ups that use a stopped field are tried again together, at each multiple of this time. */
const retryMs = 10_000
/** The results of follow-ups outlast their 30 days within this memory, so that older backups get them too. */
const spareBytesMax = 512 * 1024

interface Batch {
  readonly context: ActionsContext
  readonly settings: ActionsSettings
  readonly draft: Draft
  readonly results: Mutable<Results>
  readonly followUps: Mutable<FollowUps>
  readonly pause: string | undefined
  /** The number of actions that have run, and their time. */
  runs: number
  runMs: number
}

/** Returns why this store cannot run actions now. */
export function pauseOf(context: Pick<NodeState, 'self' | 'members' | 'voting' | 'outbox'>): string | undefined {
  if (context.outbox.role !== 'authority' || (votersOf(context.members).length > 0 && !isAlone(context)))
    return 'The server is not the only member, so it cannot run actions.'
  return context.voting.stopped === undefined && abstains(context as ActionsContext, 1)
    ? `The server has stopped running actions. ${context.voting.lost.get(context.self)}`
    : undefined
}

/** Runs one batch. The caller must first lock all strong registers with `claimRegisters`, unless actions are paused. */
export function runBatch(context: ActionsContext, settings: ActionsSettings): void {
  const { token, moment } = context
  const limits = startBatch(context, settings)
  if (limits === undefined || !hasDueWork(context, moment.wallMs)) return
  const { count, allowedMs } = limits
  const state: Mutable<ActionsState> = { ...context.actions }
  const results = { ...state.results }
  const followUps = { ...state.followUps }
  const pause = pauseOf(context)
  const batch: Batch = { context, settings, draft: draftOf(context), results, followUps, pause, runs: 0, runMs: 0 }
  const ended = pause === undefined ? runFollowUps(batch, state) : []
  const replies = new Map<string, Reply>()
  const hasStopped = context.voting.stopped !== undefined
  function end({ from, ask }: Waiting): boolean {
    const rights = settings.rightsOf(from)
    // The caller sends it again on its next connection.
    if (rights === undefined || (ask.mode !== 'look' && !settings.admit(from))) return true
    const reply = replies.get(from) ?? { answers: [], hasEdits: false }
    // Queued calls keep their order, so they wait behind one that uses a stopped field.
    const isOrdered = ask.isQueued && ask.mode !== 'look' && !isFollowUp(ask.operation)
    if (hasStopped && isOrdered && hasEarlierCall(state, from, ask.operation)) return false
    batch.draft.isBlocked = false
    const result = answer(batch, from, rights, ask, reply)
    if (result === undefined) return false
    reply.answers.push({ operation: ask.operation, ...result })
    replies.set(from, reply)
    return true
  }
  takeCalls(state, pause !== undefined || hasStopped, count, end, batchFilter(context, settings))
  if (batch.runs > 0) settings.times?.batchEnded(batch.runMs, batch.runs)
  forgetExpired(results, context.moment.wallMs)
  forgetReceived(results, moment.wallMs, Math.min(spareBytesMax, settings.replicated.limits.storeBytesMax / 16))
  if (isCalm(context)) includeDeferred(results, deferredMax)
  state.results = saveResults(context, results)
  state.followUps = followUps
  const { replicas, deltas, registers } = batch.draft
  if (context.token > token)
    for (const of of classes) writeStaged(context, settings.replicated[of], replicas[of], deltas[of])
  releaseRegisters(context, settings.keys, changedRegisters(registers))
  const before = context.actions
  const staged: Staged = { token: context.token, deltas, replies, ended, before }
  const load = before.waiting.size - state.waiting.size
  if (load > 0 && context.token > token)
    state.round = { token: context.token, startMs: moment.monotonicMs, load, allowedMs, runMs: batch.runMs }
  context.actions = { ...state, staged }
  if (staged.token <= context.saved) publish(context, settings, staged)
}

function parentOf({ context, settings, followUps }: Batch, operation: OperationId, isReceived: boolean): Parent {
  return isFollowUp(operation)
    ? followUpAsParent(operation, isReceived, followUps.restoredMs, context.moment.wallMs)
    : callAsParent(operation, settings.room())
}

/** Runs an action, and schedules its follow-ups. This room's own follow-ups have no `reply`. */
function run(
  batch: Batch,
  invocation: Invocation & { readonly operation: OperationId },
  user: CallRequest['user'],
  isLimited: boolean,
  reply?: Reply,
): Result {
  const { context, settings, draft, followUps } = batch
  const startMs = settings.times?.nowMs() ?? 0
  const { result, planned, hasEdits } = runAction(context, settings, draft, invocation, user, isLimited)
  const tookMs = (settings.times?.nowMs() ?? 0) - startMs
  settings.times?.actionEnded(invocation.action, tookMs)
  batch.runs++
  batch.runMs += tookMs
  if (planned.length > 0) {
    const nextId = childIds(parentOf(batch, invocation.operation, reply !== undefined))
    for (const each of planned) addFollowUp(context, followUps, nextId(each), each)
  }
  if (reply !== undefined) reply.hasEdits ||= hasEdits
  return result
}

/** Ends the follow-ups that other rooms have answered, and returns them. Then it starts those that are due. */
function runFollowUps(batch: Batch, state: Mutable<ActionsState>): readonly FollowUp[] {
  const { context, followUps } = batch

  const answered: [FollowUp, Result][] = []
  champEach(state.answered, (result, operation) => {
    const followUp = champGet(followUps.outgoing, operation)
    if (followUp !== undefined) answered.push([followUp, result])
  })
  state.answered = emptyChamp()
  // Follow-ups that this batch schedules wait for the next one, so no other room receives them before they are saved.
  const due: { readonly item: FollowUp; readonly atMs: number }[] = []
  while (due.length < batchMax && followUps.scheduled && followUps.scheduled.atMs <= context.moment.wallMs) {
    due.push(followUps.scheduled)
    followUps.scheduled = withoutFirst(followUps.scheduled)
  }
  const ended: FollowUp[] = []
  for (const [followUp, result] of answered.sort(([a], [b]) => a.order - b.order)) {
    batch.draft.isBlocked = false
    finish(batch, followUp, result)
    if (batch.draft.isBlocked) state.answered = champSet(state.answered, followUp.operation, result)
    else ended.push(followUp)
  }
  state.answeredBlocked = state.answered.size
  for (const { item: followUp, atMs } of due)
    if (batch.runs > 0 && isBatchOver(context, batch.settings))
      followUps.scheduled = withItem(followUps.scheduled, followUp, atMs, followUp.order)
    else if (followUp.room === undefined) runHere(batch, followUp)
    else followUps.outgoing = champSet(followUps.outgoing, followUp.operation, followUp)
  return ended
}

/** Runs a follow-up of this room, or postpones it if it uses a stopped field. */
function runHere(batch: Batch, followUp: FollowUp): void {
  const { context, draft, followUps } = batch
  const result = run(batch, followUp, followUp.user, false)
  if (!draft.isBlocked) finish(batch, followUp, result)
  if (!draft.isBlocked) return
  const atMs = (Math.floor(context.moment.wallMs / retryMs) + 1) * retryMs
  followUps.scheduled = withItem(followUps.scheduled, followUp, atMs, followUp.order)
}

/**
 * Ends a follow-up, unless its `orElse` uses a stopped field. Nobody waits for it, so a failure that `orElse` does not
 * handle goes to `onError`.
 */
function finish(batch: Batch, followUp: FollowUp, result: Result): void {
  const { operation, action, orElse, room, user } = followUp
  const isHandled = result.kind === 'failed' && orElse !== undefined
  const { kind, value } = isHandled ? run(batch, { ...orElse, operation }, user, false) : result
  if (batch.draft.isBlocked) return
  endFollowUp(batch.context, batch.followUps, followUp)
  if (kind === 'ok') return
  const what = isHandled
    ? `${orElse.action}, the orElse of ${action},`
    : `${action}${room ? ` in the room ${room}` : ''}`
  const how = kind === 'failed' ? 'has failed' : 'has an unknown outcome'
  const advice = kind === 'failed' ? '' : ' Neither it nor an orElse runs now. Compare the two rooms.'
  batch.context.effects.push({ kind: 'error', text: `Actions: the follow-up ${what} ${how}. ${value}${advice}` })
}

/** Returns the result of a call, and runs it if it is new. Returns undefined if it waits for the end of a pause. */
function answer(
  batch: Batch,
  from: string,
  rights: CallerRights,
  ask: ReceivedRequest,
  reply: Reply,
): Result | undefined {
  const { context, results, pause } = batch
  const { operation, mode } = ask
  if (!rights.isTrusted && isFollowUp(operation)) return failure('Only the server can make follow-ups.')
  const known = findResult(results, operation, context.moment.wallMs)
  if (known !== undefined) {
    includeRefusal(results, operation)
    if (!('result' in known) || known.result.kind === 'ok') reply.hasRepeats = true
    return 'result' in known ? shownTo(rights, known) : known
  }
  if (mode === 'look') return unknownResult(isFollowUp(operation) ? unrecorded : notRun)
  if (pause !== undefined && ask.isQueued) return undefined
  return decideNew(batch, from, rights, ask, reply)
}

/** Runs or refuses a call that has no result yet, and keeps the result. Returns undefined if the call must wait. */
function decideNew(
  batch: Batch,
  from: string,
  rights: CallerRights,
  ask: ReceivedRequest,
  reply: Reply,
): Result | undefined {
  const { context, settings, results, pause } = batch
  const { operation, action, mode } = ask
  const { owner, read } = rights
  const isFull = isFullFor(rights, batch, settings)
  const problem = mode === 'withdraw' ? withdrawn : (problemOf(rights, ask) ?? pause ?? (isFull ? noMemory : undefined))
  const result = problem === undefined ? decodeAndRun(batch, rights, ask, reply) : failure(problem)
  if (batch.draft.isBlocked && ask.isQueued) return undefined
  if (result.kind === 'failed' && mode !== 'withdraw')
    reportRejected(context, { peer: from, data: [], action, reason: String(result.value), id: operation })
  // Peers that cannot run anything must not fill the memory.
  const isStranger = isFull || (rights.actions !== true && rights.actions.length === 0)
  if (!isStranger || hasCaller(results, operation)) keepResult(results, operation, { result, action, owner, read })
  return result
}

/** Runs a call that its caller is permitted to make. */
function decodeAndRun(batch: Batch, rights: CallerRights, received: ReceivedRequest, reply: Reply): Result {
  const { decodeLimits } = batch.settings.replicated
  // Each action has a validator. The server's own work must not fail for lack of memory.
  const heap = rights.isTrusted ? undefined : decodeLimits.heap && { fits: decodeLimits.heap.fits, hasValidators: true }
  const limits = limitsOf({ limits: { ...decodeLimits, heap }, room: anyRoom })
  limits.memory?.field(received.action)
  let ask: CallRequest
  try {
    ask = decodedRequest(received, limits)
  } catch (error) {
    if (error instanceof DecodeError) return failure(`The server cannot read the arguments. ${error.message}`)
    throw error
  }
  if (bytesIn(ask.args) > valueBytesMax) return failure(tooLong)
  return run(batch, ask, ask.user ?? rights.user, !rights.isTrusted, reply)
}

const notRun = 'The server has no result of this call. It has not run yet, or was never sent.'
const unrecorded = 'It comes from a backup, and an earlier release of Meldkit may have run it without keeping a record.'
const tooLong = `The arguments have more than ${valueBytesMax} bytes.`
const withdrawn = 'The call did not reach the server before its caller stopped waiting.'
const noMemory =
  'The results and follow-ups of actions take half of the memory of this store. ' +
  'Raise limits.storeBytesMax on the server.'

function problemOf(rights: CallerRights, ask: ReceivedRequest): string | undefined {
  const { action } = ask
  if (!mayCall(rights, action))
    return `There is no permission to call ${show(action)}. List it under actions in the result of authorize.`
  if (userBytesIn(ask) > 0 && !rights.isTrusted) return 'Only the server can name the user of a call.'
  return argsBytesIn(ask) > valueBytesMax ? tooLong : undefined
}

/** A result is for the user who got it first, and only while that user has the same permissions. */
function shownTo(rights: CallerRights, { result, action, owner, read }: KeptResult): Result {
  const mayRead = rights.read === undefined || read?.every(field => rights.read?.includes(field)) === true
  const isSame = rights.owner === owner && mayRead && (result.kind !== 'ok' || mayCall(rights, action))
  if (isSame || rights.isTrusted || result.kind === 'unknown') return result
  const why = 'for another user, or with permissions that this one has lost'
  return result.kind === 'ok'
    ? unknownResult(`The call has run ${why}, so its result is hidden. Do not repeat it.`)
    : failure(`The call has failed ${why}.`)
}

/** Makes a batch visible, once it is saved. */
export function publish(context: ActionsContext, settings: ActionsSettings, { deltas, replies, ended }: Staged): void {
  for (const of of classes) if (deltas[of] !== undefined) publishStaged(context, settings.replicated[of], deltas[of])
  const all = byClass(of => deltas[of]?.seen ?? emptyContext())
  for (const [peer, { hasEdits }] of replies) if (hasEdits) settings.cork(peer)
  for (const [peer, { answers, hasEdits, hasRepeats }] of replies) {
    // A repeated result would pass its edits, and their dots are no longer known.
    const unseen = (of: DataClass) =>
      subtractContexts(
        context[of].sync.replica.seen,
        syncWith(context, of, peer).peers.get(peer)?.seen ?? emptyContext(),
      )
    const dots = hasRepeats ? byClass(unseen) : hasEdits ? all : undefined
    if (dots) for (const of of classes) rowsHooks(context)?.mention(context, peer, of, dots[of])
    for (let from = 0; from < answers.length; from += answersMax)
      sendAnswers(context, peer, answers.slice(from, from + answersMax), dots)
  }
  const followUps = { ...context.actions.followUps }
  for (const { operation } of ended) followUps.outgoing = champDelete(followUps.outgoing, operation)
  // Only a slow batch blocks for long enough to make the next call look old.
  const answers = settings.times?.isSlow() ? [...replies.values()].flatMap(reply => reply.answers) : undefined
  const lastAnswers = answers && {
    operations: new Set<string>(answers.map(({ operation }) => operation)),
    atMs: settings.times?.nowMs() ?? 0,
  }
  updateActions(context, { staged: undefined, followUps, lastAnswers })
}
