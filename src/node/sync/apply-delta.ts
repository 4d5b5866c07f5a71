/**
 * Applies a peer's delta: decodes it, filters it and joins it with the replica. Nothing changes if a check fails.
 */

import { contextsDisjoint, highestOf } from '../../core/clock/causal-context'
import { DecodeError } from '../../core/codec/decode-error'
import { ForkedReplicaError } from '../../replica/chain'
import { diff } from '../../replica/diff'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, type Replica } from '../../replica/replica'
import { seedingOf } from '../../replica/seeding'
import type { AnyCrdt } from '../../types/contract'
import { type Brief, deltaOfBrief, withWritersHash } from './brief'
import { limitsOf } from './decode-limit'
import type { Context, Filtered } from './extensions'
import { placesOf } from './leaf-fields'
import { outboxPush } from './outbox'
import type { SyncEffect } from './sync'
import type { SyncSession } from './sync-message'
import { type SyncState, withReplica } from './sync-state'

/** The result of applying a delta: the next state, or the reason why it was not joined. */
export type Applied<T extends AnyCrdt> =
  | {
      readonly kind: 'joined'
      readonly state: SyncState<T>
      readonly effects: readonly SyncEffect<T>[]
      readonly seen: Delta<T>['seen']
    }
  | { readonly kind: 'upgrade' }
  | Filtered

/** Decodes and applies a peer's delta. */
export function applyBytes<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  from: string,
  life: SyncSession,
  bytes: Uint8Array,
  brief?: Brief,
): Applied<T> {
  const { type, room, schemas } = context
  let isTranslated = false
  const noting =
    schemas &&
    (() => {
      isTranslated = true
      return schemas()
    })
  const limits = limitsOf({ limits: context.limits, room, schemas: noting })
  return catchInvalid(() => {
    if (brief === undefined || bytes.length > 0) {
      const whole = decode(type, bytes, limits)
      return applyDelta(context, state, whole, { from, life, bytes, isTranslated })
    }
    let delta = deltaOfBrief(type, state.replica, brief, limits)
    if (isTranslated && delta !== undefined && 'state' in delta)
      delta = withWritersHash(delta, state.replica, brief, limitsOf(context))
    if (delta === undefined) return { kind: 'later', note: 'change before it is missing' } as const
    return 'state' in delta
      ? applyDelta(context, state, delta, { from, life, bytes: undefined })
      : ({ kind: 'joined', state, effects: [], seen: delta.seen } as const)
  })
}

/** Applies a decoded delta. */
export function applyDelta<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  delta: Delta<T>,
  source: Source,
): Applied<T> {
  const { type, canApply } = context
  const { replica } = state
  const { id, seen } = replica
  if (Math.max(highestOf(delta.seen, id), highestOf(delta.ahead, id)) > highestOf(seen, id)) {
    const reason = `A message has changes that ${id} never made. It is forged, or two nodes use the same id.`
    return { kind: 'refused', reason }
  }
  return catchInvalid(() => {
    // Also what is no news is compared: it may be a fork.
    const merged = merge(type, replica, delta)
    if (merged === replica) return { kind: 'joined', state, effects: [], seen: delta.seen }
    const forgery =
      state.peers.get(source.from)?.role === 'server' ? undefined : seedingOf(type)?.forgery(type, delta, merged)
    const answer = forgery ?? canApply?.(delta, source.from, { before: replica, after: merged }) ?? true
    if (answer !== true) return { kind: 'refused', reason: answer || 'It is forbidden by canApply.' }
    const isTrusted = state.peers.get(source.from)?.role === 'server' && context.judge === undefined
    const judged =
      isTrusted && context.fits?.(delta, { before: replica, after: merged }, context.elsewhere) === undefined
        ? undefined
        : context.extensions.rejections().filterChange(context, state, source.from, delta, merged)
    if (judged !== undefined) return judged
    return recordJoin(type, state, merged, delta, source)
  })
}

/** The result for bytes that are invalid or of a newer schema. */
export type Unreadable = Extract<Applied<AnyCrdt>, { kind: 'upgrade' | 'refused' }>

/** Turns decoding errors and forks into results. Other errors pass through. */
export function catchInvalid<Result>(take: () => Result): Result | Unreadable {
  try {
    return take()
  } catch (error) {
    if (error instanceof DecodeError && error.code === 'upgrade') return { kind: 'upgrade' }
    if (!(error instanceof DecodeError || error instanceof ForkedReplicaError)) throw error
    return { kind: 'refused', reason: error.message }
  }
}

/** The sender of a delta, and its encoding if available. */
export interface Source {
  readonly from: string
  readonly life: SyncSession
  readonly bytes: Uint8Array | undefined
  /** True for bytes of another schema. They are neither saved nor forwarded: only this connection describes them. */
  readonly isTranslated?: boolean
}

/** Stores the merged replica, and adds what was new to the outbox. */
function recordJoin<T extends AnyCrdt>(
  type: T,
  state: SyncState<T>,
  merged: Replica<T>,
  delta: Delta<T>,
  { from, life, bytes, isTranslated }: Source,
): Extract<Applied<T>, { kind: 'joined' }> {
  const before = state.replica
  const isWhole = delta.names || contextsDisjoint(delta.seen, before.seen) || isVague(type, delta, bytes)
  const added = isWhole ? delta : newsFor(type, merged, before)
  const entry = { delta: added, bytes: isWhole && !isTranslated ? bytes : undefined, from, life }
  const pushed = outboxPush(type, state.outbox, entry, before.seen)
  // Long bytes are kept for other peers: a client of one server has none.
  const outbox = state.peers.size > 1 ? pushed : { ...pushed, known: state.outbox.known }
  return {
    kind: 'joined',
    state: withReplica(state, merged, outbox),
    effects: [{ kind: 'joined', delta: added, bytes: entry.bytes, from }],
    seen: delta.seen,
  }
}

/**
 * Returns true if a short delta must be forwarded whole. In a lattice two changes may add the same value, so a difference could omit
 * what a peer lacks after discarding the earlier change.
 */
function isVague(type: AnyCrdt, { state }: Delta<AnyCrdt>, bytes: Uint8Array | undefined): boolean {
  if (bytes === undefined || bytes.length > vagueBytesMax) return false
  return placesOf(type, state).some(place => place.type.kind === 'lattice' && place.get(state) !== place.type.bottom)
}

const vagueBytesMax = 16_384

/**
 * Returns what a version has gained, as a delta for any peer. If a gap was filled, that is the whole state: a difference would claim
 * the changes beyond the gap without their removals.
 */
export function newsFor<T extends AnyCrdt>(type: T, merged: Replica<T>, before: Replica<T>): Delta<T> {
  const added = diff(type, merged, before)
  return contextsDisjoint(added.seen, before.seen) ? added : deltaOf(merged)
}
