/**
 * The server side of actions. In each step it runs before the node part for eventual and causal data, whose storage
 * writes it shares.
 */

import type { OperationId } from '../../core/base/outcome'
import { champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { setTimer } from '../../node/effects'
import type { Mutable, Part } from '../../node/part'
import type { ReplicatedSettings } from '../../node/replicated/settings'
import { claimRegisters, holdsRegisters } from '../strong/direct'
import { pauseOf, publish, runBatch } from './batch'
import { followUpRecords, loadFollowUps, noFollowUps } from './follow-ups'
import type { ActionsMessage, Result } from './messages'
import { isFollowUp } from './messages'
import { acknowledge, loadResults, noResults, resultRecords, saveResults } from './results'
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
  readonly isRun: true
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
      // Acknowledgements wait for a write that is needed anyway.
      if (request.kind === 'save') updateActions(context, { results: saveResults(context, actions.results) })
      else if (champGet(actions.followUps.outgoing, request.operation as string) !== undefined) {
        const isEnding = actions.staged?.ended.some(({ operation }) => operation === request.operation)
        if (!isEnding)
          updateActions(context, { answered: champSet(actions.answered, request.operation, request.result) })
      }
    },
    message(context: ActionsContext, from, message) {
      if (!('isRun' in message)) receive(context, settings, from, message)
      else if (isReady(context, settings)) runBatch(context, settings)
    },
    timer(context) {
      updateActions(context, { timedMs: undefined })
    },
    saved(context: ActionsContext, token) {
      const { staged } = context.actions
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
      const { outgoing } = (before as unknown as WithActions).actions.followUps
      if (outgoing !== followUps.outgoing || isReady(context, settings)) host.notify()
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
  }
}

function receive(context: WithActions, settings: ActionsSettings, from: string, { ask, acks }: ActionsMessage): void {
  const draft: Mutable<ActionsState> = { ...context.actions }
  const rights = acks.length > 0 ? settings.rightsOf(from) : undefined
  if (rights !== undefined) {
    const results = { ...draft.results }
    for (const operation of acks.slice(0, acksMax))
      if (rights.isTrusted || !isFollowUp(operation)) acknowledge(results, operation)
    draft.results = results
  }
  if (ask !== undefined && !settings.isStopped()) addCall(draft, from, ask)
  context.actions = draft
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
