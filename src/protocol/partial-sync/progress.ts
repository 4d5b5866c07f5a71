/**
 * Keeps a follower's position in a series (`series.ts`), and its unapplied patches after a break. Those stay invisible
 * and in memory. They count only if their sender continues the series, and nothing else has changed the rows.
 */

import { sameContexts } from '../../clocks/causal-context'
import { classes, type DataClass } from '../base/data-class'
import { cancelTimer, partFor, setTimer } from '../kernel/effects'
import { confirmedOf, findContact, followerOf } from '../kernel/outbox-context'
import type { NodeState } from '../state/node-state'
import type { OutboxMessage } from '../wire/outbox-messages'
import type { PatchPortion, Resume, Resumed, SeriesStart } from '../wire/row-messages'
import { knowsSeries } from './earlier-releases'
import { seriesMs } from './series'
import { type Pause, type Progress, type RowsContext, setCache, setRows, type WithRows } from './state'

/** The most portions kept besides those of the longest patch. They pile up if changes outrun the connection. */
const portionsMax = 1024

/** Returns true if the sync of a handshake is still running. */
export function isCurrent(
  context: RowsContext,
  { from, round }: { readonly from: string | undefined; readonly round: number | undefined },
): boolean {
  const source = findContact(context, from)?.source
  return source?.isOpen === true && source.round === round
}

export function receiveSeries(context: RowsContext, from: string, body: SeriesStart | Resumed): void {
  const { kind, of, round, id, count } = body
  if (!isCurrent(context, { from, round })) return
  const { progress } = context.rows[of]
  if (kind === 'series') setCache(context, of, { progress: { from, round, id, count, outdated: 0, pause: undefined } })
  else if (progress?.pause !== undefined && progress.id === id && progress.from === from) {
    const kept = progress.pause.patches.map(patch => ({ ...patch, round, isOutdated: true }))
    setRows(context, { patches: [...context.rows.patches, ...kept] })
    setCache(context, of, { progress: { ...progress, round, outdated: count, pause: undefined } })
    cancelTimer(context, ['rows', 'pause', of])
  } else {
    // The patches were dropped after `resume` had left, so this takes a new handshake.
    setCache(context, of, { progress: undefined })
    const again: OutboxMessage = { to: 'outbox', body: { kind: 'again' } }
    partFor(context, 'outbox')?.message?.(context, from, again)
  }
}

/** Returns true if the portion that arrives next was made for an earlier handshake. */
export function isOutdatedPortion({ rows }: RowsContext, from: string, { of, round }: PatchPortion): boolean {
  const { progress } = rows[of]
  return progress?.from === from && progress.round === round && progress.count < progress.outdated
}

/** Counts a portion that has arrived. One of another handshake ends the series. */
export function countPortion(context: RowsContext, from: string, { of, round }: PatchPortion): void {
  const { progress } = context.rows[of]
  if (progress?.from !== from) return
  setCache(context, of, { progress: progress.round === round ? { ...progress, count: progress.count + 1 } : undefined })
}

/** Pauses a series whose sync has ended in this step, and ends one that can no longer continue. */
export function trackProgress(context: RowsContext, of: DataClass, before: NodeState): void {
  const { progress } = context.rows[of]
  if (progress === undefined || (progress.pause === undefined && isCurrent(context, progress))) return
  const pause = progress.pause ?? pauseOf(before, of, progress)
  if (pause === undefined || !canContinue(context, of, pause)) setCache(context, of, { progress: undefined })
  else if (pause !== progress.pause) {
    setCache(context, of, { progress: { ...progress, pause } })
    setTimer(context, ['rows', 'pause', of], seriesMs)
  }
}

/** The state before the step counts. Returns undefined if a portion has arrived since: it may have ended the sync. */
function pauseOf(before: NodeState & Partial<WithRows>, of: DataClass, progress: Progress): Pause | undefined {
  const { rows } = before
  if (rows?.[of].progress !== progress) return undefined
  return {
    patches: rows.patches.filter(patch => patch.of === of && patch.round === progress.round),
    table: rows[of].table,
    loaded: rows[of].loaded,
    seen: confirmedOf(before, of).seen,
    lacks: before.partial.lacks,
    isReset: before.outbox[of].follower?.reset !== undefined,
  }
}

function canContinue(context: RowsContext, of: DataClass, { patches, table, loaded, seen, lacks }: Pause): boolean {
  const counts = patches.map(({ portions }) => portions.length).sort((a, b) => b - a)
  return (
    counts.slice(1).reduce((sum, count) => sum + count, 0) <= portionsMax &&
    context.rows[of].table === table &&
    // The sender would never update or end a filter that another tab has added.
    context.rows[of].loaded === loaded &&
    sameContexts(confirmedOf(context, of).seen, seen) &&
    context.partial.lacks.join() === lacks.join()
  )
}

export function endPause(context: RowsContext, of: DataClass): void {
  if (context.rows[of].progress?.pause !== undefined) setCache(context, of, { progress: undefined })
}

/** Returns the requests to continue with an upstream. A reset needs all rows, so it continues only another reset. */
export function resumesFor(context: RowsContext, upstream: string, round: number): Resume[] {
  return classes.flatMap(of => {
    const { progress } = context.rows[of]
    const isReset = followerOf(context, of).reset !== undefined
    if (progress?.from !== upstream || progress.pause?.isReset !== isReset || !knowsSeries(context, upstream)) return []
    return { kind: 'resume', of, round, id: progress.id, count: progress.count }
  })
}
