/**
 * Reviews a follower's writers once a week, so that its handshakes do not grow. It forgets those of rows that it no
 * longer holds. It also notes those that its upstream has too, for which it can send a hash.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, getOf } from '../../clocks/replica-map'
import { addWriters } from '../../codec/size-writer'
import { emptyDeltaLog, replicaOf } from '../../replica/replica'
import { classes, type DataClass } from '../base/data-class'
import { commonDots, filterWriters, hasDots } from '../base/ledger'
import { hasPartialMaps } from '../base/pseudo-fields'
import { note, persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { baseOf, followerOf, hasSinks } from '../kernel/outbox-context'
import { replaceConfirmed } from '../outbox/client/follow'
import { rebuildShown } from '../outbox/client/shown'
import { fewPastWriters, isQuietFor, withWriters, writersOf } from '../replicated/kept-writers'
import { lacksOf } from '../state/partial-state'
import type { MessageOf } from '../sync/core/sync-message'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { number, recordOf } from '../wire/formats'
import { dots } from '../wire/sync-codec'
import { latestWriter, latestWritersOf } from './extra-writers'
import type { RowsSettings } from './fields'
import { isCurrent } from './progress'
import { isOlder, wallMsOf } from './record-dates'
import { type Review, type RowsContext, setCache, setRows } from './state'

/** Forgetting costs a snapshot, so it waits for this many needless writers. */
const fewNeedless = (settings: RowsSettings): number => Math.ceil(fewPastWriters(settings) / 4)

/** The checksum seed of the record: `rev1` in ASCII. Earlier releases skip it. */
const mark = 0x72657631
const keyOf = (of: DataClass): string => `rows/review/${of}`
const format = /* @__PURE__ */ recordOf<Review>({ wallMs: number, stamp: number, needless: dots, shared: dots })

/** Without an intact record, the next handshake lists all writers, and they stay a week longer. */
export function loadReviews(context: RowsContext, { records }: NodeStart): void {
  setRows(context, { hasSavedUndo: [...records.keys()].some(key => key.startsWith('undo/')) })
  for (const of of classes) {
    const bytes = records.get(keyOf(of))
    if (bytes) setCache(context, of, { review: tryDecode(() => opened(bytes, mark, format.read, noLimits)) })
  }
}

/**
 * A partial copy lists only its own dots, although its store has all those of this follower, or would have asked for a
 * repair. The sync machine would otherwise try to send it the writers of its rows.
 */
export function completeHello(
  context: RowsContext,
  from: string,
  of: DataClass,
  hello: MessageOf<'hello'>,
): MessageOf<'hello'> {
  if (from !== context.outbox.upstream || !hasPartialMaps(context.partial.lacks)) return hello
  const { seen: own } = context[of].sync.replica
  setCache(context, of, { announced: { theirs: hello.seen, own } })
  return { ...hello, seen: joinContexts(own, hello.seen) }
}

const isDue = (context: RowsContext, { pastAfterMs }: RowsSettings, review: Review | undefined): boolean =>
  review === undefined || isOlder(context, review, pastAfterMs)

export function setReview(context: RowsContext, settings: RowsSettings, of: DataClass, review?: Review): void {
  if (review === context.rows[of].review) return
  setCache(context, of, { review })
  if (!settings[of].isVolatile) persist(context, keyOf(of), review && checked(mark, to => format.write(to, review)))
}

/** Considers a review once per handshake, when the upstream's fields and rows have arrived. */
export function reviewWriters(context: RowsContext, settings: RowsSettings, of: DataClass): void {
  const { announced, round, review: last } = context.rows[of]
  const { replica } = context[of].sync
  if (announced === undefined || !isCurrent(context, { from: context.outbox.upstream, round })) return
  if (followerOf(context, of).reset !== undefined || !contextLeq(announced.theirs, replica.seen)) return
  setCache(context, of, { announced: undefined })
  const { theirs, own } = announced
  const shared = countReplicas(theirs) < fewPastWriters(settings) ? emptyContext() : theirs
  const hasSurplus = countReplicas(replica.seen) - countReplicas(theirs) >= fewNeedless(settings)
  if (
    !(hasSurplus || hasDots(shared)) ||
    !isDue(context, settings, last) ||
    !isQuietFor(lacksOf(context, settings[of]), of)
  )
    return
  // The upstream has listed all writers that the whole fields need, or has sent them since.
  const listed = joinContexts(theirs, subtractContexts(replica.seen, own))
  // A follower of this store would take forgotten dots for lost ones, and return them.
  const isSource = context.outbox.decides || hasSinks(context)
  const needless = isSource ? emptyContext() : withoutNeeded(context, settings, of, replica.seen, listed)
  setReview(context, settings, of, { wallMs: wallMsOf(context), stamp: replica.stamp, shared, needless })
}

/**
 * Before a handshake, forgets the writers that have been needless since the last review. That must be a week old, so
 * that a recent removal can still be returned to a server that has lost it.
 */
export function forgetWriters(context: RowsContext, settings: RowsSettings, of: DataClass): void {
  const { review } = context.rows[of]
  if (review === undefined || !hasDots(review.needless) || !isDue(context, settings, review)) return
  const { outbox, unverified, reset } = followerOf(context, of)
  const earlier = context.outboxBefore?.[of].follower?.outbox ?? outbox
  if (reset !== undefined || [outbox.dots, earlier.dots, unverified].some(hasDots)) return
  const { replica } = context[of].sync
  const continued = subtractContexts(replica.seen, review.needless)
  const needless = withoutNeeded(context, settings, of, commonDots(review.needless, replica.seen), continued)
  if (countReplicas(needless) < fewNeedless(settings)) return
  const kept = subtractContexts(replica.seen, needless)
  note(context, 'writers forgotten')
  setReview(context, settings, of, { ...review, needless: emptyContext() })
  if (of === 'causal') context.past = emptyContext()
  const version = withWriters(replica, writersOf(replica, kept))
  replaceConfirmed(context, settings[of], replicaOf(replica.id, version, emptyDeltaLog()))
  // No row names those writers. A handshake can start after the step's last update of the rows.
  if (context.rows[of].seen === replica.seen) setCache(context, of, { seen: version.seen })
  rebuildShown(context, settings[of])
}

/** Returns some dots without the writers in `listed`, and without those that this store needs. */
function withoutNeeded(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  dots: CausalContext,
  listed: CausalContext,
): CausalContext {
  const needed = neededWriters(context, settings, of)
  return filterWriters(dots, id => getOf(listed, id) === undefined && !needed.has(id))
}

/** Returns the writers that the data names, and those that this store may continue or undo. */
function neededWriters(context: RowsContext, settings: RowsSettings, of: DataClass): Set<ReplicaId> {
  const version = baseOf(context, of)
  const hasUndo = context.rows.hasSavedUndo || context.rows.written.size > 0
  const writers = new Set([
    followerOf(context, of).shown.id,
    ...(context.handover?.found?.writers.map(({ id }) => id) ?? []),
    ...(hasUndo ? latestWritersOf(version, context.self) : []),
    ...latestWriter(version),
  ])
  return addWriters(writers, settings[of].type, version.state)
}
