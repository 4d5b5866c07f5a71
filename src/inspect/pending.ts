/** Lists the start of a store's pending work. Unlike `pendingChanges`, it does not decode the whole outbox. */

import { type CausalContext, highestOf, joinContexts } from '../clocks/causal-context'
import { memoByIdentity } from '../core/base/memo'
import { champEntries } from '../core/collections/champ'
import { logItems } from '../core/collections/log'
import { type Entry as Call, type Calls, entriesFrom, type WithCalls } from '../guarantees/actions/calls'
import { classes, type DataClass } from '../protocol/base/data-class'
import { confirmedOf } from '../protocol/kernel/outbox-context'
import { isDecided } from '../protocol/outbox/common/seen-dots'
import { dotsOf, type Entry } from '../protocol/state/entry'
import { entriesOf } from '../protocol/state/pages'
import { schemasOf } from '../protocol/state/schema-state'
import { type LocalField, shownFields } from '../runtime/plan'
import { behindView } from '../types/champ-view'
import type { Context } from './context'
import { hasRows } from './differences'
import { pathText, preview } from './preview'
import type { PendingWork } from './types'

export const listedMax = 100
const keysMax = 3

/** Returns the first items of a sequence. `count` is at least 1. */
export function firstOf<Item>(items: Iterable<Item>, count: number): Item[] {
  const first: Item[] = []
  for (const item of items) if (first.push(item) >= count) break
  return first
}

/** Returns the id of the last change among some dots. */
export function operationOf(dots: CausalContext): string {
  const [writer] = dots.ids
  return writer === undefined ? '' : `${writer}/${highestOf(dots, writer)}`
}

export const byTime = (a: PendingWork, b: PendingWork): number => a.timeMs - b.timeMs

export function pendingChangesIn(context: Context): readonly PendingWork[] {
  const changes = classes.flatMap(of => {
    const fields = shownFields(context.plan.local).filter(field => field.of === of)
    return firstOf(undecided(context, of), listedMax).map(({ delta }): PendingWork => {
      const subject = fields.flatMap(field => touched(field, delta.state[field.at])).join(', ')
      return { kind: 'change', subject, operation: operationOf(dotsOf(delta)), timeMs: Math.floor(delta.stamp / 1024) }
    })
  })
  return changes.sort(byTime).slice(0, listedMax)
}

function* undecided(context: Context, of: DataClass): Generator<Entry> {
  const state = context.state()
  const { follower, ledger } = state.outbox[of]
  if (follower === undefined) return
  const type = context.plan[of]
  const known = joinContexts(confirmedOf(state, of).seen, follower.provisional)
  const isOpen = ({ delta, isVoid }: Entry): boolean => !isVoid && !isDecided(type, known, ledger, delta)
  for (const page of follower.outbox.pages)
    if (!isDecided(type, known, ledger, page.delta)) yield* entriesOf(type, page, schemasOf(state)).filter(isOpen)
  for (const entry of logItems(follower.outbox.recent)) if (isOpen(entry)) yield entry
}

/** Names a field, or its first rows, if a delta has content there. */
function touched({ label, type }: LocalField, delta: unknown): readonly string[] {
  if (delta === type.bottom) return []
  const rows = hasRows(type) ? behindView(type.view(delta))?.map : undefined
  if (!rows?.size) return [label]
  const named = firstOf(champEntries(rows), keysMax).map(([key]) => pathText([label, key]))
  return rows.size > keysMax ? [...named, `${(rows.size - keysMax).toLocaleString('en')} more`] : named
}

export const callsIn = (context: Context): Calls | undefined => context.state<Partial<WithCalls>>().calls

export const callText = ({ ask }: Call): string => `${ask.action}(${ask.args === undefined ? '' : preview(ask.args)})`

export function pendingCallsIn(context: Context): { readonly count: number; readonly first: readonly PendingWork[] } {
  const calls = callsIn(context)
  return calls ? unanswered(calls) : { count: 0, first: [] }
}

const unanswered = /* @__PURE__ */ memoByIdentity((calls: Calls) => {
  const all = [...entriesFrom(calls, calls.unfinished)].filter(({ ask, result }) => ask.mode === 'run' && !result)
  const first = all.slice(0, listedMax).map((call): PendingWork => {
    return { kind: 'call', subject: callText(call), operation: call.ask.operation, timeMs: call.timeMs }
  })
  return { count: all.length, first }
})
