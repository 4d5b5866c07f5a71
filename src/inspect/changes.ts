/**
 * Reports who changed what, by comparing the fields before and after each batch of events.
 *
 * The new dots of a batch name its writers. If there are several, the dots in the changed part distinguish them.
 */

import { type CausalContext, contextLeq, emptyContext, subtractContexts } from '../clocks/causal-context'
import { isInitialWriter } from '../clocks/initial-writer'
import { type Followed, followedIn } from '../guarantees/live/handle'
import { fieldAt, shownOf as shownSlots, type WithWeak } from '../guarantees/weak/state'
import { classes, type DataClass } from '../protocol/base/data-class'
import { filterWriters, hasDots } from '../protocol/base/ledger'
import { shownOf } from '../protocol/kernel/outbox-context'
import { hasSomeRows } from '../protocol/state/partial-state'
import { type Field, fieldsWith, type LocalField, shownFields } from '../runtime/plan'
import { fieldView, shownState } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import type { Context } from './context'
import { attempt, type Difference, eachChange, isSame, plain, type Side, valuesText } from './differences'
import { followedValue, handlesOf } from './fields'
import { counted, isKeyed, pathText } from './preview'
import type { LogEvent } from './types'

/** Returns the events since its last call. */
export type Source = () => readonly LogEvent[]

/** A batch lists this many differences of one field, and counts the rest. */
const differencesMax = 20
const namesMax = 5

export function changeSources(context: Context): readonly Source[] {
  return [
    ...classes.map(of => localSource(context, of)),
    ...shownFields(fieldsWith(context.plan, 'weak')).map(field => weakSource(context, field)),
    agreedSource(context),
  ]
}

/** The facts about a batch, for one field. */
interface Batch {
  readonly seen: CausalContext
  /** The dots that it has added, without rejected ones. */
  readonly news: CausalContext
  /** True if a rejection has undone something. */
  readonly isUndone: boolean
  /** True if rows come and go without new dots. */
  readonly isPartial: boolean
  readonly self: string
}

function localSource(context: Context, of: DataClass): Source {
  const record = context.plan[of]
  const fields = shownFields(context.plan.local).filter(field => field.of === of)
  function look() {
    const node = context.state()
    const { follower, ledger } = node.outbox[of]
    const { seen, state, id } = shownOf(node, of)
    return {
      seen,
      state,
      id,
      voids: ledger.voids,
      undone: follower?.reported ?? emptyContext(),
      lacks: node.partial.lacks,
    }
  }
  const sideOf = ({ at, type }: LocalField, state: readonly unknown[]): Side => {
    const read = () => fieldView(record, state, at)
    // A migration may compute a field from other fields.
    return type.viewIn ? { read } : { read, type, state: shownState(record, state)[at] }
  }
  let last = look()
  return () => {
    const before = last
    const now = look()
    last = now
    if (before.state === now.state) return []
    const added = subtractContexts(subtractContexts(now.seen, before.seen), now.voids)
    const news = filterWriters(added, id => !isInitialWriter(id) && !id.startsWith('~'))
    const isUndone = !contextLeq(now.undone, before.undone) || !contextLeq(before.seen, now.seen)
    const hasOtherFields = !isSame(before.lacks, now.lacks)
    return fields.flatMap(field => {
      const batch = {
        seen: now.seen,
        news,
        isUndone,
        isPartial: hasOtherFields || hasSomeRows(context.state(), field.of, field.name),
        self: now.id,
      }
      // A confirmation or a restart replaces the state by an equal one.
      if (!hasDots(news) && isExact(batch)) return []
      return eventsOf(field, sideOf(field, before.state), sideOf(field, now.state), batch)
    })
  }
}

/** Returns true if the new dots explain all differences. */
const isExact = (batch: Batch): boolean => !batch.isUndone && !batch.isPartial

function eventsOf({ label }: Field, before: Side, after: Side, batch?: Batch): readonly LogEvent[] {
  const events: LogEvent[] = []
  let more = 0
  eachChange([label], before, after, found => {
    if (batch && found.verb === 'edited' && !isEdited(found, batch)) return
    if (events.length >= differencesMax) more++
    else events.push(batch ? attributed(found, batch) : eventOf(found, []))
  })
  if (more === 0) return events
  const by = batch && isExact(batch) ? namesOf(batch.news.ids) : []
  return [...events, { kind: 'change', path: [label], by, text: `and ${counted(more, 'more change')} in ${label}` }]
}

/** Returns true if a sequence has content under some new dots. */
function hasEdits({ before, after: { type, state } }: Difference, { seen }: Batch, claimed: CausalContext): boolean {
  if (type === undefined || !hasDots(claimed)) return false
  const selects = type.selects === true && type.remembersAll?.(state) === true
  const gap = { claimed, resend: false, selects, seenByNewer: seen, seenByOlder: subtractContexts(seen, claimed) }
  return attempt(() => type.since(state, selects ? state : before.state, gap)) !== type.bottom
}

const isEdited = (found: Difference, batch: Batch): boolean =>
  hasEdits(found, batch, batch.news) || (!isExact(batch) && !isSame(found.before.read(), found.after.read()))

function attributed(found: Difference, batch: Batch): LogEvent {
  const writers = writersOf(found, batch)
  if (writers.length > 0) return eventOf(found, writers)
  if (batch.isUndone) return eventOf(found, [], 'reverted')
  return eventOf(found, [], found.verb === 'removed' ? 'removed or unloaded' : found.verb)
}

function writersOf(found: Difference, batch: Batch): readonly string[] {
  const { ids } = batch.news
  if (ids.length === 1 && (isExact(batch) || (ids[0] === batch.self && !batch.isUndone))) return ids
  const dotsBy = (writer: string) => filterWriters(batch.news, id => id === writer)
  if (found.verb === 'edited') return ids.filter(writer => hasEdits(found, batch, dotsBy(writer)))
  const old = new Set(dotsIn(found.before))
  const writers = dotsIn(found.after).flatMap(dot => (old.has(dot) ? [] : dot.slice(dot.indexOf('@') + 1)))
  // A rejection brings earlier writes back.
  if (batch.isUndone) return ids.filter(id => writers.includes(id))
  // A removal may leave no dot.
  return writers.length === 0 && isExact(batch) ? ids : writers
}

function dotsIn({ type, state }: Side): readonly string[] {
  return (
    (type &&
      attempt(() =>
        reasonsOf(type)
          .why(state)
          .winners.map(({ dot }) => dot),
      )) ??
    []
  )
}

const namesOf = (writers: readonly string[]): readonly string[] => [
  ...new Set(writers.map(writer => writer.replace(/#\d+$/, ''))),
]

function eventOf(found: Difference, writers: readonly string[], verb: string = found.verb): LogEvent {
  const by = namesOf(writers)
  const path = pathText(found.path)
  const who = by.length > namesMax ? `some of ${by.length} replicas` : by.join(' or ')
  const what = by.length === 0 ? `${path} was ${verb}` : `${who} ${verb} ${path}`
  return { kind: 'change', path: found.path, by, text: what + valuesText(found) }
}

/** Of a presence, only joining and leaving is logged. Moving cursors would push everything else out of the log. */
function weakSource(context: Context, field: Field): Source {
  const handle = handlesOf(context)(field)
  let last = handle.value
  return () => {
    const before = last
    last = handle.value
    const events: LogEvent[] = []
    eachChange([field.label], plain(before), plain(last), found => {
      const { path, verb } = found
      const name = String(path[1])
      if (!isKeyed(before)) events.push(eventOf(found, lastWriter(context, field)))
      else if (verb !== 'changed')
        events.push({
          kind: 'change',
          path,
          by: [name],
          text: `${name} ${verb === 'added' ? 'joined' : 'left'} ${field.label}`,
        })
    })
    return events
  }
}

function lastWriter(context: Context, { at }: Field): readonly string[] {
  const { slots } = shownSlots(fieldAt(context.state<WithWeak>(), at), context.clock.monotonicMs())
  return [...slots]
    .sort((a, b) => a.stamp - b.stamp)
    .slice(-1)
    .map(({ writer }) => writer)
}

/** Strong and quorum values arrive only for the application's subscribers, and without their writers. */
function agreedSource(context: Context): Source {
  const known = new WeakMap<Followed, unknown>()
  function look(): readonly LogEvent[] {
    const events = [...followedIn(context)].flatMap(followed => {
      if (followed.value().kind === 'pending') return []
      const now = followedValue(context, followed)
      const before = known.has(followed) ? known.get(followed) : now
      known.set(followed, now)
      return before === now ? [] : eventsOf(followed.field, plain(before), plain(now))
    })
    // Filters can overlap.
    return [...new Map(events.map(event => [event.text, event])).values()]
  }
  look()
  return look
}
