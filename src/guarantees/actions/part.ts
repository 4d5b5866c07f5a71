/**
 * The server side of actions. In each step it runs before the node part for eventual and causal data, whose storage
 * writes it shares.
 */

import type { Timing } from '../../core/base/admission'
import type { OperationId } from '../../core/base/outcome'
import { champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { setTimer } from '../../protocol/kernel/effects'
import type { Mutable, Part, StepContext } from '../../protocol/kernel/part'
import type { ReplicatedSettings } from '../../protocol/replicated/settings'
import { claimRegisters, holdsRegisters } from '../strong/direct'
import { pauseOf, publish, runBatch } from './batch'
import { acknowledgeReceived } from './follow-up-results'
import { followUpRecords, loadFollowUps, noFollowUps } from './follow-ups'
import { type ActionsMessage, isFollowUp, type Result } from './messages'
import { endRound, holdCalls, refuseExpired, timeFirstWrite, timingOfRoom } from './overload'
import { acknowledge, includeDeferred, loadResults, noResults, resultRecords, saveResults } from './results'
import { noRounds } from './rounds'
import {
  type ActionsContext,
  type ActionsHost,
  type ActionsSettings,
  type ActionsState,
  addCall,
  dropCalls,
  hasDueWork,
  updateActions,
  type WithActions,
} from './state'

/**
 * The store sends this to its node after `notify`. It waits behind the calls that have arrived, which thus share a
 * batch.
 */
export interface RunMessage {
  readonly to: 'actions'
  /** False if the batch must still wait for other rooms. */
  readonly isRun: boolean
}

/** `answered` delivers the result of a follow-up (an action scheduled with `later`) that ran in another room. */
export type ActionsRequest =
  | { readonly kind: 'answered'; readonly operation: OperationId; readonly result: Result }
  | { readonly kind: 'save' }

/** Bounds the work that one message causes. A store never has this many callers to acknowledge. */
const acksMax = 1024
/** The wall clock may jump, so a timer for a follow-up runs at most this long. */
const timerMsMax = 60_000

export function actionsPart(
  host: ActionsHost,
  replicated: ReplicatedSettings,
): Part<WithActions, ActionsMessage | RunMessage, ActionsRequest> {
  const keys = [...new Set(host.fields.flatMap(({ key, datum }) => (datum.guarantee === 'strong' ? [key] : [])))]
  const settings: ActionsSettings = { ...host, replicated, keys }
  return {
    name: 'actions',
    requests: ['answered', 'save'],
    initial: { actions: emptyState() },
    start(context, event) {
      updateActions(context, { results: loadResults(context, event), followUps: loadFollowUps(context, event) })
    },
    request(context, { request }) {
      const { actions } = context
      if (request.kind === 'save') saveAll(context)
      else if (champGet(actions.followUps.outgoing, request.operation as string) !== undefined) {
        const isEnding = actions.staged?.ended.some(({ operation }) => operation === request.operation)
        if (!isEnding)
          updateActions(context, { answered: champSet(actions.answered, request.operation, request.result) })
      }
    },
    message(context: ActionsContext, from, message) {
      if (!('isRun' in message)) receive(context, settings, from, message)
      else if (message.isRun && isReady(context, settings) && hasTurn(settings)) runBatch(context, settings)
    },
    timer(context: ActionsContext, [, name]) {
      if (name === 'expiry') refuseExpired(context, settings)
      else updateActions(context, { timedMs: undefined })
    },
    saved(context: ActionsContext, token) {
      const { staged } = context.actions
      endRound(context, token)
      if (staged !== undefined && staged.token <= token) publish(context, settings, staged)
    },
    // The next connection under this name may be another user's. The caller sends its calls again.
    connected: (context, { peer }) => forget(context, peer),
    disconnected: forget,
    followUp: (context: ActionsContext) =>
      claimRegisters(context, keys, hasWork(context, settings) && pauseOf(context) === undefined),
    afterEvent(context: ActionsContext, before) {
      const { followUps, timedMs } = context.actions
      const atMs = followUps.scheduled?.atMs
      if (atMs !== undefined && atMs !== timedMs && atMs > context.moment.wallMs) {
        updateActions(context, { timedMs: atMs })
        setTimer(context, ['actions'], Math.min(timerMsMax, atMs - context.moment.wallMs))
      }
      const earlier = (before as unknown as WithActions).actions
      if (earlier.followUps.outgoing !== followUps.outgoing) host.notify()
      if (earlier.staged !== undefined && context.actions.staged === undefined) host.turn?.end('written')
      scheduleBatch(context, settings)
      timeFirstWrite(context)
      if (context.actions !== earlier) host.report?.()
    },
    // A backup lacks the edits of the batch that is being written, so it must omit that batch's results too.
    backup({ actions }) {
      const { results, followUps } = actions.staged?.before ?? actions
      return [...resultRecords(results), ...followUpRecords(followUps)]
    },
    bytes: ({ actions }) => actions.results.bytes + actions.followUps.bytes + actions.waitingBytes,
  }
}

function emptyState(): ActionsState {
  return {
    results: noResults(),
    followUps: noFollowUps(),
    waiting: emptyChamp(),
    first: 0,
    end: 0,
    unseen: 0,
    loads: emptyChamp(),
    waitingBytes: 0,
    answered: emptyChamp(),
    answeredBlocked: 0,
    staged: undefined,
    timedMs: undefined,
    rounds: noRounds(),
    round: undefined,
    writeMs: 0,
    hasYielded: false,
    lastAnswers: undefined,
    timedCount: 0,
    latest: undefined,
    expiries: undefined,
    expiryMs: Infinity,
    heldEnd: 0,
    heldCount: 0,
    refusedCount: 0,
    refusedAtMs: -Infinity,
  }
}

/** Writes the acknowledgements and refusals, which otherwise wait for a write that is needed anyway. */
function saveAll(context: StepContext & WithActions): void {
  const results = { ...context.actions.results }
  includeDeferred(results, Infinity)
  updateActions(context, { results: saveResults(context, results) })
}

const hasTurn = ({ turn }: ActionsSettings): boolean => turn?.isHeld() ?? true

/** A batch runs only when its write can start. Until then, its calls can still be refused. */
function scheduleBatch(context: ActionsContext, settings: ActionsSettings): void {
  const { turn, notify } = settings
  const isWanted = isReady(context, settings)
  if (isWanted) turn?.request(timingOfRoom(context), notify)
  else if (context.actions.staged === undefined) turn?.end('unused')
  const mayRun = isWanted && hasTurn(settings)
  if (mayRun) notify()
  if (!mayRun || settings.times?.isBehindRivals()) holdCalls(context)
}

function receive(context: ActionsContext, settings: ActionsSettings, from: string, message: ActionsMessage): void {
  const { ask, acks } = message
  const draft: Mutable<ActionsState> = { ...context.actions }
  const rights = acks.length > 0 ? settings.rightsOf(from) : undefined
  if (rights !== undefined) {
    const results = { ...draft.results }
    for (const operation of acks.slice(0, acksMax))
      if (!isFollowUp(operation)) acknowledge(results, operation)
      else if (rights.isTrusted) acknowledgeReceived(results, operation, context.moment.wallMs)
    draft.results = results
  }
  if (ask !== undefined && !settings.isStopped())
    addCall(draft, from, ask, timingOf(context, message), message.arrival?.stallMs)
  context.actions = draft
}

function timingOf(
  { actions, moment }: ActionsContext,
  { ask, acks, leftMs, arrival }: ActionsMessage,
): Timing | undefined {
  if (leftMs === undefined || ask?.mode !== 'run' || ask.isQueued || isFollowUp(ask.operation)) return undefined
  const { operations, atMs = -Infinity } = actions.lastAnswers ?? {}
  const earliestMs = acks.some(operation => operations?.has(operation)) ? atMs : -Infinity
  const sinceMs = Math.max(arrival?.sinceMs ?? moment.monotonicMs, earliestMs)
  return { sinceMs, deadlineAtMs: sinceMs + leftMs }
}

function forget(context: WithActions, peer: string): void {
  const draft: Mutable<ActionsState> = { ...context.actions }
  const { staged } = draft
  dropCalls(draft, peer)
  if (staged?.replies.has(peer))
    draft.staged = { ...staged, replies: new Map([...staged.replies].filter(([name]) => name !== peer)) }
  context.actions = draft
}

/** Returns true if calls or follow-ups wait for a batch. */
function hasWork(context: ActionsContext, settings: ActionsSettings): boolean {
  const { unseen, end } = context.actions
  if (!hasDueWork(context, context.moment.wallMs) || settings.isStopped()) return false
  return pauseOf(context) === undefined || unseen < end
}

function isReady(context: ActionsContext, settings: ActionsSettings): boolean {
  if (context.actions.staged !== undefined || !hasWork(context, settings)) return false
  return pauseOf(context) !== undefined || holdsRegisters(context, settings.keys)
}
