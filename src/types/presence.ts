/** Presence, like awareness in Yjs: each replica has one slot that only it can set. */

import { hlcTick, type Stamp, stamp } from '../clocks/hlc'
import type { ReplicaId } from '../clocks/replica-id'
import { checkValue } from '../codec/check-value'
import { forReaders } from '../codec/read-only'
import { frozenMap, type Json, type Storable } from '../codec/value'
import { memoByIdentity } from '../core/base/memo'
import { countLeading } from '../core/collections/arrays'
import { type Crdt, childScope, emitClear, type Facets, type Scope } from './contract'
import {
  contribution,
  type DotFun,
  dotFunType,
  isLive,
  joinLongDotFuns,
  liveEntries,
  overwrite,
  plainValues,
  removeLive,
} from './dot-fun'

/** The state of `presence`: the filled slots, each with the timestamp of its last write. */
export type PresenceState<T> = DotFun<T>

/** The edit methods of `presence`. */
export interface PresenceEdit<T> {
  /** Sets this replica's value. An equal value renews the timestamp, so it works as a heartbeat. */
  set(value: T): void
  /** Removes this replica's value, if it has one. */
  leave(): void
  /** Removes the values that other replicas set before `beforeMs`, in milliseconds since 1970. */
  evict(beforeMs: number): void
}

/** The type that {@link presence} returns. */
export interface Presence<T> extends Crdt<PresenceState<T>, ReadonlyMap<ReplicaId, T>, PresenceEdit<T>, 'causal'> {}

// Unlike in the registers of Almeida, Shoker & Baquero (JPDC 2018), a write replaces only the entries of its own
// writer.
/**
 * Creates a map in which each replica publishes one value about itself, such as a cursor or a status.
 *
 * @throws InvariantError `value` when a value is not JSON, bytes or a date.
 * @throws InvariantError `argument` when the time for `evict` is not an integer of at least 0, and `clock-exhausted`
 * when it is in 2074 or later.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ cursors: weak(presence<number>()) }, { replica: 'alice' })
 * store.cursors.change(cursors => cursors.set(12))
 * store.cursors.value.get('alice') // => 12
 * await store.close()
 * ```
 *
 * @remarks
 * An edit costs O(s) for s slots. The value is sorted by replica id.
 *
 * Undo and `reconcile` only change this replica's slot.
 *
 * @see docs/types/presence.md
 */
export function presence<T extends Storable = Json>(): Presence<T> {
  const type: Presence<T> = dotFunType<T, ReadonlyMap<ReplicaId, T>, PresenceEdit<T>>({
    tag: 'presence',
    view: memoByIdentity(slots),
    edit(scope) {
      const own = ownSlot(scope)
      return {
        set: value => overwrite(own, checkValue(value), scope.stamp),
        leave: () => emitClear(own, type),
        evict(beforeMs) {
          const before = firstStamp(beforeMs)
          const old = scope.peek().filter(entry => entry.id !== scope.writer && isLive(entry) && entry.stamp < before)
          if (old.length > 0) scope.emit(removeLive(old))
        },
      }
    },
    stamped: true,
    ...plainValues,
  })
  return { ...type, join: joinLongDotFuns, hasSlots: true, reasons: () => presenceReasons }
}

function slots<T>(state: PresenceState<T>): ReadonlyMap<ReplicaId, T> {
  // Entries ascend by id and counter, so each replica's newest entry overwrites its older ones.
  return frozenMap(liveEntries(state).map(entry => [entry.id, forReaders(entry.value as T)]))
}

/** Returns the first hybrid logical timestamp of a millisecond. */
export function firstStamp(ms: number): Stamp {
  return hlcTick(stamp(0), ms)
}

export function slotOf<T>(state: PresenceState<T>, id: ReplicaId): PresenceState<T> {
  return state.slice(
    countLeading(state, entry => entry.id < id),
    countLeading(state, entry => entry.id <= id),
  )
}

/** Returns a scope that contains only the writer's own entries. */
export function ownSlot<T>(scope: Scope<PresenceState<T>>): Scope<PresenceState<T>> {
  return childScope(
    scope,
    state => slotOf(state, scope.writer),
    delta => delta,
  )
}

/** The newest write of each writer wins. */
const presenceReasons: Pick<Facets<DotFun<unknown>>, 'why'> = {
  why(state) {
    const live = liveEntries(state)
    const of = (isNewest: boolean) =>
      live
        .filter((entry, i) => (live[i + 1]?.id !== entry.id) === isNewest)
        .map(entry => ({ ...contribution(entry), key: entry.id }))
    return { winners: of(true), losers: of(false) }
  },
}
