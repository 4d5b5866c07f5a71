/** Adds calls to a store and gives them their results, whether those come from the server or from another tab. */

import { contextLeq, emptyContext } from '../../clocks/causal-context'
import { champSet } from '../../core/collections/champ'
import { classes } from '../../protocol/base/data-class'
import { knowsTransfers } from '../../protocol/base/traffic'
import { confirmedOf, shownOf } from '../../protocol/kernel/outbox-context'
import type { StepContext } from '../../protocol/kernel/part'
import { byClass } from '../../schema/schema'
import {
  addEntry,
  type Call,
  type CallsContext,
  type Entry,
  entriesFrom,
  entryOf,
  isDurable,
  markReported,
  moveToEnd,
  releaseWeight,
  removeEntry,
  setEntry,
} from './calls'
import { type Dots, type Result, sendAnswers, sendNotice } from './messages'

export const hasEdits = (context: StepContext, { dots }: { readonly dots: Dots | undefined }): boolean =>
  dots === undefined || classes.every(of => contextLeq(dots[of], shownOf(context, of).seen))

export const isSyncing = ({ outbox: { upstream }, traffic }: StepContext): boolean =>
  upstream !== undefined && traffic.isBusy(upstream, 'data')

/** Returns false for a peer of release b8cbf21. */
export const takesNotices = ({ outbox }: StepContext, peer: string): boolean =>
  knowsTransfers(outbox.contacts.get(peer)?.event)

/** Only an `unknown` result can be replaced. */
export const isNews = ({ result }: Entry, { kind }: Result): boolean =>
  result === undefined || (result.kind === 'unknown' && kind !== 'unknown')

export function tabsOf({ outbox }: StepContext): readonly string[] {
  const tabs: string[] = []
  if (outbox.role === 'follower') for (const [name, { event }] of outbox.contacts) if (event.isTab) tabs.push(name)
  return tabs
}

/** Adds a call, unless this store has it already. An `unknown` result is asked for again. */
export function addCall(context: CallsContext, call: Call): void {
  const known = entryOf(context.calls, call.ask.operation)
  const isOpen = known?.result === undefined
  const isBetter = isOpen ? known?.ask.mode === 'look' && call.ask.mode !== 'look' : known.result?.kind === 'unknown'
  if (known === undefined || isBetter) {
    if (known !== undefined) removeEntry(context, known)
    addEntry(context, call)
  } else if (isOpen && call.result !== undefined) finish(context, known, call.result, call.after)
  else if (isOpen && call.ask.mode === 'run' && known.ask.mode === 'withdraw')
    setEntry(context, { ...known, timing: call.timing, heldBy: undefined, ask: { ...call.ask, isQueued: false } })
}

/** Merges the calls of the previous node with those of the storage. Both lists keep their order. */
export function adoptCalls(context: CallsContext, adopted: readonly Call[], areCopies: boolean): void {
  const { calls } = context
  const stored = [...entriesFrom(calls, calls.unfinished)]
  const operations = new Set(adopted.map(({ ask }) => ask.operation))
  let next = 0
  /** Moves stored calls to the end: those up to a position, and then those that only the storage has. */
  function moveStored(upTo: number): void {
    for (; next < stored.length; next++) {
      const entry = stored[next] as Entry
      if (entry.position > upTo && operations.has(entry.ask.operation)) return
      if (entry.result === undefined) moveToEnd(context, entry)
    }
  }
  const { end } = calls
  for (const call of adopted) {
    const { operation } = call.ask
    const position = entryOf(calls, operation)?.position ?? end
    moveStored(position < end ? position : -1)
    addCall(context, { ...call, isShared: call.isShared || (areCopies && isDurable(call)) })
    if (call.result !== undefined && !call.isUnreported) markReported(context, operation)
  }
}

/** Sends a tab the result of a call, or else the call. */
export function sendToTab(context: CallsContext, tab: string, { ask, result, after }: Entry): void {
  const answer = result && { operation: ask.operation, ...result }
  if (answer === undefined) sendAnswers(context, tab, [], undefined, ask)
  else if (takesNotices(context, tab)) {
    // The storage does not keep the ids of a result's edits.
    const dots = answer.kind === 'ok' ? (after ?? byClass(of => confirmedOf(context, of).seen)) : undefined
    sendNotice(context, tab, { kind: 'result', answer, dots })
  } else if (answer.kind !== 'unknown') sendAnswers(context, tab, [answer])
}

export function finish(context: CallsContext, entry: Entry, result: Result, edits?: Dots): void {
  const { calls } = context
  const { ask, position, token } = entry
  const isUnreported = result.kind !== 'ok' && entry.isOrdered && isDurable(entry)
  releaseWeight(context, entry)
  const finished = {
    ...entry,
    ask: isUnreported ? ask : { ...ask, args: undefined },
    after: (result.kind === 'ok' && edits) || byClass(emptyContext),
    token: token === undefined ? undefined : Infinity,
    result,
    isUnreported,
  }
  setEntry(context, finished)
  if (token !== undefined) calls.unstoredResults = champSet(calls.unstoredResults, position, true)
  if (position < calls.placedEnd ? ask.mode !== 'look' : entry.isShared && isDurable(entry))
    for (const tab of tabsOf(context)) sendToTab(context, tab, finished)
}
