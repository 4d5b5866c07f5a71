/**
 * Follows the rejections, calls and updates of a store.
 *
 * The store keeps the reasons of its latest rejections. From the first inspection on, their content is noted too. All
 * reports still reach the application.
 */

import { memoByIdentity } from '../core/base/memo'
import type { Outcome } from '../core/base/outcome'
import { emptyChamp } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import { type Entry as Call, entryOf } from '../guarantees/actions/calls'
import { classes } from '../protocol/base/data-class'
import type { Reason } from '../protocol/wire/outbox-messages'
import type { Rejection } from '../runtime/access/rule-check'
import { setNewest } from '../runtime/collections'
import { fieldByLabel, labelOf } from '../runtime/plan'
import { quietly } from '../runtime/platform'
import type { Context } from './context'
import { attempt, eachChange, plain, valuesText } from './differences'
import { callsIn, callText, operationOf } from './pending'
import { pathText } from './preview'
import type { InspectedRejection, LogEvent, PendingWork } from './types'

const rejectionsMax = 200
const partsMax = 3

interface Outcomes {
  /** By operation, or by themselves if they have none. */
  readonly rejections: Map<unknown, InspectedRejection>
  /** The store limits their number. */
  readonly updates: Set<PendingWork>
  readonly listeners: Set<(event: LogEvent) => void>
}

/** Starts to follow a store. The result's `update` adds what the store has recorded since its last call. */
export const outcomesOf: (context: Context) => Outcomes & { readonly update: () => void } =
  /* @__PURE__ */ memoByIdentity((context: Context) => {
    const outcomes: Outcomes = { rejections: new Map(), updates: new Set(), listeners: new Set() }
    const updates = [followReasons(context, outcomes), followCalls(context, outcomes)]
    function update(): void {
      for (const each of updates) each()
    }
    update()
    followReports(context, outcomes)
    followUpdates(context, outcomes)
    return { ...outcomes, update }
  })

function emit({ listeners }: Outcomes, event: LogEvent): void {
  for (const listener of listeners) listener(event)
}

export function rejectionEvent({ kind, subject, reason }: InspectedRejection): LogEvent {
  return { kind: 'rejection', text: `${kind === 'change' ? 'rejected' : 'failed'} ${kind} of ${subject} (${reason})` }
}

function add({ clock }: Context, outcomes: Outcomes, rejection: InspectedRejection): void {
  const key = rejection.operation ?? rejection
  const isNew = !outcomes.rejections.has(key)
  const timed = outcomes.listeners.size > 0 ? { ...rejection, timeMs: clock.wallMs() } : rejection
  setNewest(outcomes.rejections, key, timed, rejectionsMax)
  if (isNew) emit(outcomes, rejectionEvent(rejection))
}

/** The stored reasons cover earlier runs and other tabs. On a server, they are about the changes of clients. */
function followReasons(context: Context, outcomes: Outcomes): () => void {
  const last: Record<string, readonly Reason[]> = {}
  return () => {
    for (const of of classes) {
      const { reasons } = context.state().outbox[of]
      if (reasons === last[of]) continue
      // A restart decodes them again, so they are compared by id.
      const known = new Set([...outcomes.rejections.keys(), ...(last[of] ?? []).map(({ dots }) => operationOf(dots))])
      last[of] = reasons
      for (const { dots, data, reason, sender } of reasons.slice(-rejectionsMax)) {
        const operation = operationOf(dots)
        const fields = data.map(name => labelOf(context.plan, name)).join(', ') || `${of} data`
        const subject = sender === undefined ? fields : `${fields} by ${sender}`
        if (!known.has(operation)) add(context, outcomes, { kind: 'change', subject, reason, operation })
      }
    }
  }
}

function followReports(context: Context, outcomes: Outcomes): void {
  const { refusals } = context
  const report = refusals.rejected.bind(refusals)
  const note = quietly(({ call, change, data, reason }: Rejection) => {
    if (call) return
    const subject = (change && outcomes.listeners.size > 0 && attempt(() => contentOf(change))) || data.join(', ')
    add(context, outcomes, { kind: 'change', subject, reason, ...(change && { operation: change.operation }) })
  })
  refusals.rejected = rejection => {
    note(rejection)
    report(rejection)
  }
}

function contentOf({ before, after }: NonNullable<Rejection['change']>): string {
  const parts: string[] = []
  for (const name of Object.keys(after))
    eachChange([name], plain(before[name]), plain(after[name]), found => {
      if (parts.length === partsMax) parts.push('…')
      else if (parts.length < partsMax) parts.push(pathText(found.path) + (valuesText(found) || `: ${found.verb}`))
    })
  return parts.join(', ')
}

const reasonOf = (kind: string, reason: string): string => (kind === 'unknown' ? `It may have run. ${reason}` : reason)

function followCalls(context: Context, outcomes: Outcomes): () => void {
  let last: ReturnType<typeof callsIn>
  function compare(before: Call | undefined, call: Call): void {
    const { result, ask } = call
    if (ask.mode !== 'run' || before?.result) return
    // A finished call drops its arguments.
    const subject = before || !result || ask.args !== undefined ? callText(before ?? call) : ask.action
    if (before === undefined && !result) emit(outcomes, { kind: 'call', text: `called ${subject}` })
    if (result?.kind === 'ok') emit(outcomes, { kind: 'call', text: `finished call of ${subject}` })
    else if (result) {
      const reason = reasonOf(result.kind, String(result.value))
      add(context, outcomes, { kind: 'call', subject, reason, operation: ask.operation })
    }
  }
  return () => {
    const calls = callsIn(context)
    const before = last
    if (calls === undefined || calls.entries === before?.entries) return
    last = calls
    const changed: Call[] = []
    eachDifference<number, Call>(before?.entries ?? emptyChamp(), calls.entries, (_, old, call) => {
      if (call) changed.push(call)
      else if (old && !old.result && !entryOf(calls, old.ask.operation))
        emit(outcomes, { kind: 'call', text: `gave up call of ${callText(old)}` })
    })
    for (const call of changed.sort((a, b) => a.position - b.position))
      compare(before && entryOf(before, call.ask.operation), call)
  }
}

function followUpdates(context: Context, outcomes: Outcomes): void {
  context.onUpdate = (subject, reply) => {
    const update: PendingWork = { kind: 'update', subject, timeMs: context.clock.wallMs() }
    outcomes.updates.add(update)
    function ended(outcome: Outcome<unknown>): void {
      outcomes.updates.delete(update)
      // A strong update whose function throws still gets a reply, with the result null.
      if (outcome.kind === 'ok' && Object(outcome.value).result === null && fieldByLabel(context.plan, subject))
        add(context, outcomes, { kind: 'update', subject, reason: 'Its function threw, so nothing was changed.' })
      else if (outcome.kind === 'ok') emit(outcomes, { kind: 'call', text: `finished update of ${subject}` })
      else add(context, outcomes, { kind: 'update', subject, reason: reasonOf(outcome.kind, outcome.reason) })
    }
    // The caller gets the exception.
    reply.then(ended, () => outcomes.updates.delete(update))
  }
}
