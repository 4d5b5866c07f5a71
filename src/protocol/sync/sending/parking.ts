/** Reads and updates, between steps, a sync machine that is kept for peers that may return. */

import type { CausalContext } from '../../../clocks/causal-context'
import { emptyDelta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { bufferPush } from '../core/delta-buffer'
import { emptied } from '../core/queries'
import type { SyncView } from '../core/sync'
import type { SyncState } from '../core/sync-state'

/**
 * Returns the state of a machine that has missed changes, with the current replica. The gap takes one position, so
 * that every peer catches up.
 */
export function withNewerReplica(
  type: AnyCrdt,
  view: SyncView<AnyCrdt>,
  { replica, saved }: Pick<SyncState<AnyCrdt>, 'replica' | 'saved'>,
): SyncView<AnyCrdt> {
  const state = view as SyncState<AnyCrdt>
  const gap = { delta: emptyDelta(type), bytes: undefined, from: undefined, life: 0 }
  return emptied({ ...state, replica, saved, buffer: bufferPush(type, state.buffer, gap, state.replica.seen) })
}

/** Returns the disconnected peers whose progress a machine keeps. */
export function absentNames(view: SyncView<AnyCrdt>): readonly string[] {
  return (view as SyncState<AnyCrdt>).absent.map(({ name }) => name)
}

export function withoutProgress(view: SyncView<AnyCrdt>, peer: string): SyncView<AnyCrdt> {
  const next = { ...view, absent: (view as SyncState<AnyCrdt>).absent.filter(({ name }) => name !== peer) }
  return next
}

/** Drops the progress of a disconnected peer, if it leads to a version that `isStale`. */
export function withoutStaleProgress(
  view: SyncView<AnyCrdt>,
  peer: string,
  isStale: (seen: CausalContext) => boolean,
): SyncView<AnyCrdt> {
  const absent = (view as SyncState<AnyCrdt>).absent.filter(({ name, download, backlog }) => {
    const version = name === peer ? (download ?? backlog)?.version : undefined
    return version === undefined || !isStale(version.seen)
  })
  const next = { ...view, absent }
  return next
}
