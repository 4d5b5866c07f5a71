/**
 * Lets a follower forget the past writers of rows that it no longer holds. It would otherwise keep, and list in each
 * handshake, the writers of all rows that it has ever loaded.
 */

import { contextLeq, emptyContext, subtractContexts } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, getOf } from '../../clocks/replica-map'
import { emptyDeltaLog, replicaOf } from '../../replica/replica'
import { classes, type DataClass } from '../base/data-class'
import { filterWriters, hasDots } from '../base/ledger'
import { note, partFor, persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { baseOf, followerOf, hasSinks, isFollower } from '../kernel/outbox-context'
import { replaceConfirmed } from '../outbox/client/follow'
import { rebuildShown } from '../outbox/client/shown'
import { isQuietFor, withWriters } from '../replicated/kept-writers'
import { lacksOf } from '../state/partial-state'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { number, recordOf } from '../wire/formats'
import type { OutboxMessage } from '../wire/outbox-messages'
import { dots } from '../wire/sync-codec'
import { latestWriter, latestWritersOf } from './extra-writers'
import { addWriters, type RowsSettings } from './fields'
import { isCurrent } from './progress'
import { type Needless, type RowsContext, setCache, setRows } from './state'

/** Forgetting costs a snapshot and a handshake, so it waits until the needless writers are this share of the rest. */
const share = 1 / 8

/** The checksum seed of the record: `nee1` in ASCII. Earlier releases skip it. */
const mark = 0x6e656531
const keyOf = (of: DataClass): string => `rows/needless/${of}`
const format = /* @__PURE__ */ recordOf<Needless>({ wallMs: number, dots })

/** Without an intact record, the writers only stay a week longer. */
export function loadNeedless(context: RowsContext, { records }: NodeStart): void {
  setRows(context, { hasSavedUndo: [...records.keys()].some(key => key.startsWith('undo/')) })
  for (const of of classes) {
    const bytes = records.get(keyOf(of))
    if (bytes) setCache(context, of, { needless: tryDecode(() => opened(bytes, mark, format.read, noLimits)) })
  }
}

/**
 * Forgets the writers that were needless at the last check too. The checks are at least `pastAfterMs` apart, so that a
 * recent removal can still be returned to a server that has lost it. Returns true if confirmed state has changed.
 */
export function forgetWriters(context: RowsContext, settings: RowsSettings, of: DataClass): boolean {
  const { round, tidiedRound, needless: before } = context.rows[of]
  const { upstream } = context.outbox
  if (round === tidiedRound || upstream === undefined || !isAtRest(context, of, upstream)) return false
  setCache(context, of, { tidiedRound: round })
  const { replica, peers } = context[of].sync
  // The upstream's handshake has listed all writers that the whole fields need.
  const listed = peers.get(upstream)?.seen ?? replica.seen
  const fewest = share * settings.pastWritersMin
  const wallMs = Math.max(0, Math.floor(context.moment.wallMs))
  const isDue = before === undefined || Math.abs(wallMs - before.wallMs) >= settings.pastAfterMs
  if (!isDue || countReplicas(replica.seen) - countReplicas(listed) < fewest) return false
  if (!isQuietFor(lacksOf(context, settings[of]), of)) return false

  const needed = neededWriters(context, settings, of)
  const needless = filterWriters(replica.seen, id => getOf(listed, id) === undefined && !needed.has(id))
  const fresh = subtractContexts(needless, before?.dots ?? emptyContext())
  const old = filterWriters(needless, id => getOf(fresh, id) === undefined)
  const kept = subtractContexts(replica.seen, old)
  const isWorthIt = countReplicas(old) >= Math.max(fewest, share * countReplicas(kept))
  const next = { wallMs, dots: isWorthIt ? subtractContexts(needless, old) : needless }
  setCache(context, of, { needless: next })
  if (!settings[of].isVolatile)
    persist(
      context,
      keyOf(of),
      checked(mark, to => format.write(to, next)),
    )
  if (!isWorthIt) return false

  note(context, 'writers forgotten')
  if (of === 'causal') context.past = emptyContext()
  replaceConfirmed(context, settings[of], replicaOf(replica.id, withWriters(replica, kept), emptyDeltaLog()))
  rebuildShown(context, settings[of])
  // The upstream would not send those dots again, so the handshake is repeated.
  const again: OutboxMessage = { to: 'outbox', body: { kind: 'again' } }
  partFor(context, 'outbox')?.message?.(context, upstream, again)
  return true
}

/** Returns true if this store has all that its upstream has announced, and nothing else. */
function isAtRest(context: RowsContext, of: DataClass, upstream: string): boolean {
  const { patches, [of]: cache } = context.rows
  if (!isFollower(context) || patches.length > 0 || !isCurrent(context, { from: upstream, round: cache.round }))
    return false
  // A follower of this store would take the forgotten dots for lost ones, and return them.
  if (context.outbox.decides || hasSinks(context)) return false
  return classes.every(each => {
    const { outbox, unverified, reset } = followerOf(context, each)
    const { replica, peers } = context[each].sync
    const isCaughtUp = contextLeq(peers.get(upstream)?.seen ?? emptyContext(), replica.seen)
    return isCaughtUp && reset === undefined && !hasDots(outbox.dots) && !hasDots(unverified)
  })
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
