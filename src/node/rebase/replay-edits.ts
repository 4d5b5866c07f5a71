/**
 * Builds the edits of a replay: each is the difference that a change made to the view, without the effects of dropped changes.
 *
 * `replay-changes.ts` decides which changes are kept, dropped or replayed.
 */

import { InvariantError } from '../../core/base/error'
import { authoredDots } from '../../core/clock/initial-writer'
import type { ReplicaId } from '../../core/clock/replica-id'
import type { DotWithStamp, Writer } from '../../core/codec/format'
import { sizeWriter } from '../../core/codec/size-writer'
import { type AnyChamp, champEntries } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import { changeInScope } from '../../replica/change'
import { reconcileIn } from '../../replica/reconcile'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import { carriedIn } from '../../types/carried'
import { type AnyCrdt, type Scope, shownState } from '../../types/contract'
import { facetsOf } from '../../types/facets'
import { newRestored } from '../../types/record-fields'
import { isStruct } from '../../types/shape'
import type { StructState } from '../../types/struct'
import { withSource } from '../../types/view-source'
import { type Place, placesOf } from '../sync/leaf-fields'

/** A change, and the replica after it. */
export interface Made {
  readonly replica: Replica<AnyCrdt>
  readonly delta: Delta<AnyCrdt>
}

/** A change that is dropped, with the versions around it. */
export interface Gone {
  readonly before: Delta<AnyCrdt>
  readonly after: Delta<AnyCrdt>
  readonly delta: Delta<AnyCrdt>
}

/** A version without what dropped changes did and what still stands of it. It is only looked at. */
export function without(type: AnyCrdt, version: Delta<AnyCrdt>, gone: readonly Gone[]): Delta<AnyCrdt> {
  let left = version
  // Shared, so that an element which one step restores is found by the next.
  const restored = newRestored()
  for (const { before, after, delta } of gone.toReversed()) {
    // A counter's row is its writer's own, so each change is taken back in the name of who made it.
    for (const author of authoredDots(delta.seen).ids)
      [left] = changeInScope(
        type,
        replicaOf(author, left, emptyDeltaLog()),
        scope =>
          facetsOf(type).inverse(scope, shownState(type, before.state), shownState(type, after.state), {
            ...restored,
            author,
          }),
        {},
      )
  }
  return left
}

/** What the view is to become. */
export interface Target {
  /** All that was here, and the same without what was dropped. */
  readonly all: Delta<AnyCrdt>
  readonly left: Delta<AnyCrdt>
  /** Only the changes that stay. */
  readonly allowed: Delta<AnyCrdt>
  readonly gone: readonly Gone[]
}

/** The replica with these places as they are to be; undefined when their types cannot become that by an edit. */
export function changed(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  places: readonly Place[],
  { all, left, allowed, gone }: Target,
  nowMs: number,
  delta?: Delta<AnyCrdt>,
): Made | undefined {
  let { state } = replica
  const keys = new Map<unknown, readonly Scalar[]>()
  for (const place of places) {
    // Types that cannot forget are as if nothing had been taken back. Their deltas hold nothing of earlier changes.
    const isUntaken = place.get(left.state) === place.get(all.state) && isTouched(place, gone)
    // A sequence needs the dropped tombstones, which may be parents.
    const isStuck = isUntaken && !hasSequence(place.type)
    const part = place.get((isStuck ? allowed : left).state)
    state = place.put(state, part)
    // Of a large map only the keys are compared that the change was about.
    if (delta && place.type.isKeyed === true)
      keys.set(
        place.type.view(part),
        Array.from(champEntries(place.get(delta.state) as AnyChamp), ([key]) => key),
      )
  }
  try {
    const next = changedView(type, replica.state, state)
    const write = (scope: Scope<unknown>): void =>
      reconcileIn(type, scope, next, { changed: (_, wanted) => keys.get(wanted) })
    const [after, delta] = changeInScope(type, replica, write, { now: nowMs })
    return { replica: after, delta }
  } catch (error) {
    if (error instanceof InvariantError) return undefined
    throw error
  }
}

/** Returns the view of `after` for `reconcile`, with carried fields, and without the declared fields that are as `before`. */
function changedView(type: AnyCrdt, before: unknown, after: unknown): unknown {
  if (!isStruct(type)) return type.view(after)
  const [old, next] = [before as StructState, after as StructState]
  const fields = type.children.flatMap(([name, child], at) =>
    old[at] === next[at] ? [] : [[name, changedView(child, old[at], next[at])]],
  )
  return withSource(Object.fromEntries(fields), { bottom: type.bottom, carried: carriedIn(type, next) })
}

/** Returns true if a dropped change has written to a place. */
export function isTouched(place: Place, gone: readonly Gone[]): boolean {
  return gone.some(({ delta }) => place.get(delta.state) !== place.type.bottom)
}

/** Returns the places that a change has written to. */
export function touched(type: AnyCrdt, { state }: Delta<AnyCrdt>): readonly Place[] {
  return placesOf(type, state).filter(place => place.get(state) !== place.type.bottom)
}

/** Returns the changes that repeat a change under new dots. Undefined if its types cannot do that. */
export function replayed(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  places: readonly Place[],
  target: Target,
  nowMs: number,
  delta: Delta<AnyCrdt>,
): readonly Made[] | undefined {
  const cleared = places.filter(place => isClearing(place, delta))
  const removal = emitted(type, replica, cleared, place => place.get(delta.state), nowMs)
  const next = changed(type, removal.replica, places, target, nowMs, delta)
  return next && [removal, next]
}

/**
 * Returns two changes for a kept one whose elements wait for a dropped parent: one removes them, the other inserts copies. The originals
 * then stay invisible even if the parent returns. Returns none if the change is visible already.
 */
export function moves(
  type: AnyCrdt,
  { replica, delta }: Made,
  places: readonly Place[],
  target: Target,
  nowMs: number,
): readonly Made[] {
  if ((changed(type, replica, places, target, nowMs, delta)?.replica ?? replica) === replica) return []
  const removal = emitted(type, replica, places, place => place.type.clear(place.get(delta.state)), nowMs)
  const copies = changed(type, removal.replica, places, target, nowMs, delta)
  return copies === undefined ? [] : [removal, copies]
}

/** Makes a change with the given delta at each place. These deltas must not need dots of their own. */
function emitted(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  places: readonly Place[],
  partAt: (place: Place) => unknown,
  nowMs: number,
): Made {
  const state = places.reduce((whole: unknown, place) => place.put(whole, partAt(place)), type.bottom)
  const [after, delta] = changeInScope(type, replica, scope => state === type.bottom || scope.emit(state), {
    now: nowMs,
  })
  return { replica: after, delta }
}

/** Returns true if a change only clears elements of a sequence. They may be invisible here, so no difference of views would show it. */
function isClearing(place: Place, delta: Delta<AnyCrdt>): boolean {
  const { type, get } = place
  if (!hasSequence(type) || type.clear(get(delta.state)) !== type.bottom) return false
  return !refersTo(new Set(delta.seen.ids), place, delta)
}

/** Whether a change names at a place what some of these writers made there, as a letter names the one before it. */
export function refersTo(writers: ReadonlySet<ReplicaId>, { type, get }: Place, { state }: Delta<AnyCrdt>): boolean {
  if (writers.size === 0) return false
  let isNamed = false
  const writer: Writer = Object.assign(sizeWriter(), {
    id(id: ReplicaId) {
      isNamed ||= writers.has(id)
    },
    dots<Entry extends DotWithStamp>(entries: readonly Entry[], _: boolean, write: (entry: Entry, to: Writer) => void) {
      for (const entry of entries) if (entry.stamp >= 0) write(entry, writer)
    },
  })
  type.write(writer, get(state))
  return isNamed
}

/** Whether a type has elements behind each other, or a row for each writer, here or below. Others name what they hold by its dots alone. */
export function isBound({ at, tag, children }: AnyCrdt): boolean {
  return at !== undefined || /Counter$/.test(tag) || children.some(([, child]) => isBound(child))
}

/** Returns true if a type holds elements that are invisible without their parents, here or below. */
export function hasSequence({ tag, children }: AnyCrdt): boolean {
  return (
    /^(text$|list$|movableList$|richText|richDocument)/.test(tag) || children.some(([, child]) => hasSequence(child))
  )
}
