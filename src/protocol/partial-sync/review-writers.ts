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
import { emptyDeltaLog, replicaOf } from '../../replica/replica'
import { classes, type DataClass } from '../base/data-class'
import { filterWriters, hasDots } from '../base/ledger'
import { hasPartialMaps } from '../base/pseudo-fields'
import { note, partFor, persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { baseOf, followerOf, hasSinks, isFollower } from '../kernel/outbox-context'
import { replaceConfirmed } from '../outbox/client/follow'
import { rebuildShown } from '../outbox/client/shown'
import { isQuietFor, withWriters, writersOf } from '../replicated/kept-writers'
import { lacksOf } from '../state/partial-state'
import type { MessageOf } from '../sync/core/sync-message'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { number, recordOf } from '../wire/formats'
import type { OutboxMessage } from '../wire/outbox-messages'
import { dots } from '../wire/sync-codec'
import { latestWriter, latestWritersOf } from './extra-writers'
import { addWriters, type RowsSettings } from './fields'
import { isCurrent } from './progress'
import { type Cache, type Review, type RowsContext, setCache, setRows } from './state'

/** Forgetting costs a snapshot and a handshake, so it waits until the needless writers are this share of the rest. */
const share = 1 / 8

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

/**
 * Forgets the writers that were needless at the last review too. Reviews are at least `pastAfterMs` apart, so that a
 * recent removal can still be returned to a server that has lost it. Returns true if confirmed state has changed.
 */
export function reviewWriters(context: RowsContext, settings: RowsSettings, of: DataClass): boolean {
  const { announced, review: before } = context.rows[of]
  const { upstream } = context.outbox
  if (announced === undefined || upstream === undefined || !isAtRest(context, of, upstream)) return false
  setCache(context, of, { announced: undefined })
  const { replica } = context[of].sync
  const wallMs = Math.max(0, Math.floor(context.moment.wallMs))
  if (before !== undefined && Math.abs(wallMs - before.wallMs) < settings.pastAfterMs) return false
  const fewest = share * settings.pastWritersMin
  const shared = countReplicas(announced.theirs) < settings.pastWritersMin ? emptyContext() : announced.theirs
  const hasSurplus = countReplicas(replica.seen) - countReplicas(announced.theirs) >= fewest
  if (!(hasSurplus || hasDots(shared) || before) || !isQuietFor(lacksOf(context, settings[of]), of)) return false

  const needless = needlessWriters(context, settings, of, announced)
  const fresh = subtractContexts(needless, before?.needless ?? emptyContext())
  const old = filterWriters(needless, id => getOf(fresh, id) === undefined)
  const kept = subtractContexts(replica.seen, old)
  const isWorthIt = countReplicas(old) >= Math.max(fewest, share * countReplicas(kept))
  const review = {
    wallMs,
    stamp: replica.stamp,
    shared,
    needless: isWorthIt ? subtractContexts(needless, old) : needless,
  }
  setCache(context, of, { review })
  const bytes = settings[of].isVolatile ? undefined : checked(mark, to => format.write(to, review))
  if (bytes !== undefined) persist(context, keyOf(of), bytes)
  if (isWorthIt) keepOnly(context, settings, of, kept, upstream)
  return isWorthIt
}

/** Returns true if this store has all that its upstream has announced, and has had nothing else during this step. */
function isAtRest(context: RowsContext, of: DataClass, upstream: string): boolean {
  const { patches, [of]: cache } = context.rows
  const isOpen = isFollower(context) && isCurrent(context, { from: upstream, round: cache.round })
  return (
    isOpen &&
    patches.length === 0 &&
    classes.every(each => {
      const { outbox, unverified, reset } = followerOf(context, each)
      const { replica, peers } = context[each].sync
      const isCaughtUp = contextLeq(peers.get(upstream)?.seen ?? emptyContext(), replica.seen)
      const earlier = context.outboxBefore?.[each].follower?.outbox ?? outbox
      return isCaughtUp && reset === undefined && ![outbox.dots, earlier.dots, unverified].some(hasDots)
    })
  )
}

function keepOnly(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  dots: CausalContext,
  upstream: string,
): void {
  const { replica } = context[of].sync
  note(context, 'writers forgotten')
  if (of === 'causal') context.past = emptyContext()
  replaceConfirmed(
    context,
    settings[of],
    replicaOf(replica.id, withWriters(replica, writersOf(replica, dots)), emptyDeltaLog()),
  )
  rebuildShown(context, settings[of])
  // The upstream would not send the other dots again, so the handshake is repeated.
  const again: OutboxMessage = { to: 'outbox', body: { kind: 'again' } }
  partFor(context, 'outbox')?.message?.(context, upstream, again)
}

function needlessWriters(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  { theirs, own }: NonNullable<Cache['announced']>,
): CausalContext {
  // A follower of this store would take the forgotten dots for lost ones, and return them.
  if (context.outbox.decides || hasSinks(context)) return emptyContext()
  const { replica } = context[of].sync
  // The upstream has listed all writers that the whole fields need, or has sent them since.
  const listed = joinContexts(theirs, subtractContexts(replica.seen, own))
  const needed = neededWriters(context, settings, of)
  return filterWriters(replica.seen, id => getOf(listed, id) === undefined && !needed.has(id))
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
  addWriters(writers, settings[of].type, version.state)
  return writers
}
