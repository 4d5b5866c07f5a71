/**
 * Applies a peer's delta: decodes it, filters it and joins it with the replica. Nothing changes if a check fails.
 */
import { contextsDisjoint, highestOf } from '../clock/causal-context'
import { DecodeError } from '../codec/decode-error'
import type { AnyCrdt } from '../crdt/contract'
import { ForkedReplicaError } from '../replica/chain'
import { diff } from '../replica/diff'
import { decode } from '../replica/encode'
import { merge } from '../replica/merge'
import { type Delta, deltaOf, type Replica } from '../replica/replica'
import { type Brief, deltaOfBrief } from './brief'
import { type Filtered, judge } from './change-filter'
import type { Context } from './extensions'
import { outboxPush } from './outbox'
import { placesOf } from './place'
import { limitsOf } from './room'
import type { SyncEffect } from './sync'
import type { SyncSession } from './sync-message'
import { type SyncState, withGrown } from './sync-state'

/** What came of bytes: the next state and what they had seen; or why they were not joined. */
export type TakenIn<T extends AnyCrdt> =
  | {
      readonly kind: 'joined'
      readonly state: SyncState<T>
      readonly effects: readonly SyncEffect<T>[]
      readonly seen: Delta<T>['seen']
    }
  | { readonly kind: 'upgrade' }
  | Filtered

/** Takes in what a peer sent in one of its lives. */
export function takeIn<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  from: string,
  life: SyncSession,
  bytes: Uint8Array,
  brief?: Brief,
): TakenIn<T> {
  return attempt(() => {
    if (brief === undefined || bytes.length > 0)
      return takeDelta(context, state, decode(context.type, bytes, limitsOf(context)), { from, life, bytes })
    const delta = deltaOfBrief(context.type, state.replica, brief, limitsOf(context))
    if (delta === undefined) return { kind: 'later', note: 'change before it is missing' } as const
    return 'state' in delta
      ? takeDelta(context, state, delta, { from, life, bytes: undefined })
      : ({ kind: 'joined', state, effects: [], seen: delta.seen } as const)
  })
}

/** Takes in a delta that is decoded already. */
export function takeDelta<T extends AnyCrdt>(
  context: Context<T>,
  state: SyncState<T>,
  delta: Delta<T>,
  source: Source,
): TakenIn<T> {
  const { type, canApply } = context
  const { replica } = state
  const { id, seen } = replica
  if (Math.max(highestOf(delta.seen, id), highestOf(delta.ahead, id)) > highestOf(seen, id)) {
    const reason = `It holds changes of ${id}, who has not made them: it is forged, or two nodes use one id.`
    return { kind: 'refused', reason }
  }
  return attempt(() => {
    // Also what is no news is compared: it may be a fork.
    const merged = merge(type, replica, delta)
    if (merged === replica) return { kind: 'joined', state, effects: [], seen: delta.seen }
    const answer = canApply?.(delta, source.from, { before: replica, after: merged }) ?? true
    if (answer !== true) return { kind: 'refused', reason: answer || 'It is forbidden by canApply.' }
    const judged = judge(context, state, source.from, delta, merged)
    if (judged !== undefined) return judged
    return grown(type, state, merged, delta, source)
  })
}

/** The result for bytes that are invalid or of a newer schema. */
export type Unreadable = Extract<TakenIn<AnyCrdt>, { kind: 'upgrade' | 'refused' }>

/** What came of bytes that may be wrong. */
export function attempt<Result>(take: () => Result): Result | Unreadable {
  try {
    return take()
  } catch (error) {
    if (error instanceof DecodeError && error.code === 'upgrade') return { kind: 'upgrade' }
    if (!(error instanceof DecodeError || error instanceof ForkedReplicaError)) throw error
    return { kind: 'refused', reason: error.message }
  }
}

/** Where something came from, with its bytes where they are at hand. */
export interface Source {
  readonly from: string
  readonly life: SyncSession
  readonly bytes: Uint8Array | undefined
}

/** The state with a replica that has grown. Only what was new is passed on. */
function grown<T extends AnyCrdt>(
  type: T,
  state: SyncState<T>,
  merged: Replica<T>,
  delta: Delta<T>,
  { from, life, bytes }: Source,
): Extract<TakenIn<T>, { kind: 'joined' }> {
  const before = state.replica
  const isWhole = delta.names || contextsDisjoint(delta.seen, before.seen) || isVague(type, delta, bytes)
  const added = isWhole ? delta : newsFor(type, merged, before)
  const entry = { delta: added, bytes: isWhole ? bytes : undefined, from, life }
  const pushed = outboxPush(type, state.outbox, entry, before.seen)
  // Long bytes are kept for other peers: a client of one server has none.
  const outbox = state.peers.size > 1 ? pushed : { ...pushed, known: state.outbox.known }
  return {
    kind: 'joined',
    state: withGrown(state, merged, outbox),
    effects: [{ kind: 'joined', delta: added, bytes: entry.bytes, from }],
    seen: delta.seen,
  }
}

/**
 * Whether a difference could leave out what somebody lacks who gives up an earlier change: where a type does not say which change a value
 * is from, two may have added the same. Long ones are shortened all the same.
 */
function isVague(type: AnyCrdt, { state }: Delta<AnyCrdt>, bytes: Uint8Array | undefined): boolean {
  if (bytes === undefined || bytes.length > vagueBytesMax) return false
  return placesOf(type).some(place => place.type.kind === 'lattice' && place.get(state) !== place.type.bottom)
}

const vagueBytesMax = 16_384

/**
 * What a version has gained, for anybody. Where there was a hole, a difference counts again what lay beyond it, without what that had
 * removed long ago: only who had it knows of that. So others get the whole.
 */
export function newsFor<T extends AnyCrdt>(type: T, merged: Replica<T>, before: Replica<T>): Delta<T> {
  const added = diff(type, merged, before)
  return contextsDisjoint(added.seen, before.seen) ? added : deltaOf(merged)
}
