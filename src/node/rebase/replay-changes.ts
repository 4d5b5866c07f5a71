/**
 * What becomes of the changes that only this replica has, when it takes the copy of a peer: they are made again, but for those that were
 * rejected.
 *
 * A replica cannot forget a change, so it begins anew with the copy. Each change is made as the difference that it had made to the view,
 * without what the rejected ones had done. Left out: where the copy comes from (`take-snapshot.ts`).
 */

import { InvariantError } from '../../core/base/error'
import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  highestOf,
  joinContexts,
  subtractContexts,
} from '../../core/clock/causal-context'
import { authoredDots, isInitialWriter } from '../../core/clock/initial-writer'
import { type ReplicaId, replicaIdParts } from '../../core/clock/replica-id'
import { countReplicas, getOf, mapReplicas } from '../../core/clock/replica-map'
import type { DotWithStamp, Writer } from '../../core/codec/format'
import { sizeWriter } from '../../core/codec/size-writer'
import { type AnyChamp, champEntries } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import { changeInScope } from '../../replica/change'
import { merge } from '../../replica/merge'
import { reconcileIn } from '../../replica/reconcile'
import { type Delta, deltaOf, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import { seedingOf } from '../../replica/seeding'
import { carriedIn } from '../../types/carried'
import { type AnyCrdt, type Scope, shownState } from '../../types/contract'
import { facetsOf } from '../../types/facets'
import { newRestored } from '../../types/record-fields'
import { isStruct } from '../../types/shape'
import type { StructState } from '../../types/struct'
import { withSource } from '../../types/view-source'
import { type FieldSet, hasField } from '../field-set'
import type { Dropped, GivenUp, RejectedRow } from '../replicated/class-state'
import { namesHeld, type Place, placesOf } from '../sync/leaf-fields'
import type { OutboxEntry } from '../sync/outbox'
import { changesOf } from '../sync/queries'
import type { Rejected, Rejection } from '../sync/rejection'
import type { SyncView } from '../sync/sync'

/** A change on top of the copy. `from` is the peer that had sent it, if it is taken over as it was. */
export interface Remade {
  readonly replica: Replica<AnyCrdt>
  readonly delta: Delta<AnyCrdt>
  readonly from: string | undefined
}

/** What is to be made again, and where. */
export interface Remaking {
  readonly type: AnyCrdt
  /** The replica as it was until now. */
  readonly old: Replica<AnyCrdt>
  /** The copy in the hands of a new writer. */
  readonly copy: Replica<AnyCrdt>
  /** The changes that the copy lacks, in their order; undefined where they are not known one by one. */
  readonly pending: readonly OutboxEntry<AnyCrdt>[] | undefined
  readonly dropped: Dropped
  /** Changes that may hold fields which the copy lacks. The peer accepts neither them nor a gap in their place. */
  readonly doubtful: CausalContext
  /** Fields that the old replica did not have: it has removed nothing there. */
  readonly lacks: FieldSet
  readonly peer: string
  /** Whether a peer that had sent a change will send it again. */
  readonly isReachable: (peer: string) => boolean
  /** What had come from a peer that can still be asked for it. */
  readonly brought: CausalContext
  /** The time for the stamps of the new changes. */
  readonly nowMs: number
}

/** The changes that were made on top of the copy, and what was given up for them. */
export interface Outcome {
  readonly made: readonly Remade[]
  readonly givenUp: readonly GivenUp[]
  /** Fields with changes of earlier lives that their types cannot make again, such as spent rights of a bounded counter. */
  readonly lost: readonly string[]
}

/** Makes pending changes again, each as one change. */
export function remake(what: Remaking): Outcome {
  return what.pending === undefined ? remakeAll(what) : remakeEach(what, what.pending)
}

/**
 * A change keeps its dots, so that it counts once, however it comes to others. But nobody takes what a writer did after a change that is
 * rejected. So that is nowhere for good, and its author alone makes it again, under new dots.
 */
function remakeEach(
  { type, copy, dropped, doubtful, peer, nowMs }: Remaking,
  pending: readonly OutboxEntry<AnyCrdt>[],
): Outcome {
  const made: Remade[] = []
  const givenUp: GivenUp[] = []
  const gone: Gone[] = []
  // Writers of whom something is not taken over, and those among them who will not bring it as it was.
  const ended = new Set<ReplicaId>()
  const lost = new Set<ReplicaId>()
  let replica = copy
  // What the old replica would be with the copy, and the same without what is dropped, for types that cannot take anything back.
  let all: Delta<AnyCrdt> = deltaOf(copy)
  let allowed = all
  for (const { delta: edit, from } of pending) {
    const before = all
    // The change that had brought the initial content may be dropped.
    const delta = withSeeds(type, edit, subtractContexts(all.seen, replica.seen), edit.state)
    const dots = subtractContexts(authoredDots(delta.seen), replica.seen)
    all = merge(type, all, delta)
    const isAgain = contextLeq(authoredDots(delta.seen), dropped.again)
    const rejected =
      dropped.rejected && !contextsDisjoint(dropped.rejected.dots, delta.seen) ? dropped.rejected : undefined
    const isAuthor = from === undefined
    const places = touched(type, delta)
    const isBlocked = dots.ids.some(id => highestOf(dots, id) >= (getOf(doubtful, id)?.[0] ?? Number.POSITIVE_INFINITY))
    const missing = subtractContexts(all.seen, joinContexts(replica.seen, delta.seen)).ids.filter(id =>
      isInitialWriter(id),
    )
    const absent = new Set([...lost, ...missing])
    const isLost = (isBlocked && isAuthor) || places.some(place => refersTo(absent, place, delta))
    const keep = (): void => {
      const merged = merge(type, replica, delta)
      if (merged !== replica) made.push({ replica: merged, delta, from })
      replica = merged
    }
    if (!isAgain && !rejected && !isLost && !dots.ids.some(id => ended.has(id))) {
      allowed = merge(type, allowed, delta)
      keep()
      continue
    }
    for (const id of dots.ids) ended.add(id)
    const isOver = isAgain || isAuthor || isLost
    for (const id of isOver ? dots.ids : dots.ids.filter(id => rejected && highestOf(rejected.dots, id) > 0))
      lost.add(id)
    // A change whose time was wrong is made again by its author.
    const isFast = rejected?.wallMs !== undefined
    const isDropped = isAgain || (rejected && !(isFast && isAuthor))
    if (isDropped || !isAuthor) gone.push({ before, after: all, delta })
    if (isDropped) {
      const { reason, data } = isAgain ? madeThere : (rejected as Rejection)
      givenUp.push({ dots, peer, reason, data, isFast, again: undefined })
    }
    if (isDropped || !isAuthor) continue
    allowed = merge(type, allowed, delta)
    const isMixed = places.some(place => isTouched(place, gone))
    const target = { all, left: isMixed ? without(type, all, gone) : all, allowed, gone }
    const next = changed(type, replica, places, target, nowMs, delta)
    if (next === undefined) {
      keep()
      continue
    }
    const isNews = next.replica !== replica
    if (isNews) made.push({ ...next, from: undefined })
    replica = next.replica
    givenUp.push({ dots, peer, reason: '', data: [], again: isNews ? lastOf(replica) : undefined })
  }
  return { made, givenUp, lost: [] }
}

/**
 * Where changes of earlier lives are pending, they are known as a whole only. Each field is one change, but for those that were rejected.
 * Where none of them was made here, others have them.
 */
function remakeAll({ type, old, copy, dropped, lacks, peer, isReachable, brought, nowMs }: Remaking): Outcome {
  const made: Remade[] = []
  const { reason, data }: Rejection = dropped.rejected ?? madeThere
  const self = nameOf(old.id)
  const lacking = authoredDots(subtractContexts(old.seen, copy.seen))
  const isFast = dropped.rejected?.wallMs !== undefined
  if (dropped.rejected !== undefined && !isFast && !lacking.ids.some(id => nameOf(id) === self))
    return { made, givenUp: [], lost: [] }
  // Who passes on the word of another server passes it on to the authors as well. Else nobody may have their changes but this store.
  const isTold = dropped.rejected?.word !== undefined
  const isHere = (id: ReplicaId): boolean => nameOf(id) === self || !(isTold || isReachable(nameOf(id)))
  const others = mapReplicas(brought, (runs, id) => (nameOf(id) === self ? undefined : runs))
  const theirs = joinContexts(others, dropped.again)
  const dots = mapReplicas(subtractContexts(lacking, theirs), (runs, id) => (isHere(id) ? runs : undefined))
  const all = withoutDots(type, withSeeds(type, copy, old.seen, old.state), old, subtractContexts(lacking, dots))
  const fields = new Map<string, Place[]>()
  for (const place of touched(type, all)) {
    const [field = ''] = place.names
    if (data.includes(field) || hasField(lacks, field)) continue
    if (place.get(all.state) !== place.get(copy.state)) fields.set(field, [...(fields.get(field) ?? []), place])
  }
  let replica = copy
  const lost: string[] = []
  for (const [field, places] of fields) {
    const next = changed(type, replica, places, { all, left: all, allowed: all, gone: [] }, nowMs)
    if (next === undefined) lost.push(field)
    if (next === undefined || next.replica === replica) continue
    made.push({ ...next, from: undefined })
    replica = next.replica
  }
  const again = made.length === 0 ? undefined : lastOf(replica)
  return { made, givenUp: [{ dots, peer, reason: again === undefined ? reason : '', data, again }], lost }
}

/** Adds the declared seeds among some dots, for the fields that are written in `state`. */
function withSeeds(type: AnyCrdt, version: Delta<AnyCrdt>, dots: CausalContext, state: unknown): Delta<AnyCrdt> {
  return (seedingOf(type)?.seeds(type) ?? [])
    .filter(seed => contextLeq(seed.delta.seen, dots) && !seed.isUntouched(state))
    .reduce((all, seed) => merge(type, all, seed.delta), version)
}

/** The copy with all that the old replica has, but for changes that others bring themselves. */
function withoutDots(type: AnyCrdt, copy: Delta<AnyCrdt>, old: Delta<AnyCrdt>, theirs: CausalContext): Delta<AnyCrdt> {
  const all = merge(type, deltaOf(copy), old)
  if (countReplicas(theirs) === 0) return all
  // What was seen and is absent is removed.
  const claiming = { ...deltaOf(copy), names: false, seen: joinContexts(copy.seen, theirs) }
  const left = merge(type, claiming, deltaOf(old))
  // Counters have a row for each writer in place of dots, and sequences keep what is absent elsewhere: there it is taken back.
  const after = { ...all, state: pastOf(type, all.state, claiming.seen) }
  const taken = without(
    type,
    all,
    theirs.ids.map(id => ({ before: copy, after, delta: { ...all, seen: { ids: [id], values: [[]] } } })),
  )
  const state = placesOf(type, left.state, taken.state).reduce(
    (whole: unknown, place) => (isBound(place.type) ? place.put(whole, place.get(taken.state)) : whole),
    left.state,
  )
  return { ...left, state }
}

/** A state whose sequences are as they were when just these dots had been seen, where that is known. */
function pastOf(type: AnyCrdt, state: unknown, seen: CausalContext): unknown {
  return placesOf(type, state).reduce((whole: unknown, place) => {
    try {
      return place.type.at ? place.put(whole, place.type.at(place.get(state), seen, false)) : whole
    } catch (error) {
      if (error instanceof InvariantError) return whole
      throw error
    }
  }, state)
}

function nameOf(id: ReplicaId): string {
  return replicaIdParts(id).name
}

function lastOf({ id, seen }: Replica<AnyCrdt>): { readonly id: ReplicaId; readonly counter: number } {
  return { id, counter: highestOf(seen, id) }
}

const madeThere = { reason: '', data: [] } as const

/** A change that is dropped, with the versions around it. */
interface Gone {
  readonly before: Delta<AnyCrdt>
  readonly after: Delta<AnyCrdt>
  readonly delta: Delta<AnyCrdt>
}

/** A version without what dropped changes did and what still stands of it. It is only looked at. */
function without(type: AnyCrdt, version: Delta<AnyCrdt>, gone: readonly Gone[]): Delta<AnyCrdt> {
  let left = version
  for (const { before, after, delta } of gone.toReversed()) {
    // A counter's row is its writer's own, so each change is taken back in the name of who made it.
    for (const author of authoredDots(delta.seen).ids)
      [left] = changeInScope(
        type,
        replicaOf(author, left, emptyDeltaLog()),
        scope =>
          facetsOf(type).inverse(scope, shownState(type, before.state), shownState(type, after.state), {
            ...newRestored(),
            author,
          }),
        {},
      )
  }
  return left
}

/** What the view is to become. */
interface Target {
  /** All that was here, and the same without what was dropped. */
  readonly all: Delta<AnyCrdt>
  readonly left: Delta<AnyCrdt>
  /** Only the changes that stay. */
  readonly allowed: Delta<AnyCrdt>
  readonly gone: readonly Gone[]
}

/** The replica with these places as they are to be; undefined when their types cannot become that by an edit. */
function changed(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  places: readonly Place[],
  { all, left, allowed, gone }: Target,
  nowMs: number,
  delta?: Delta<AnyCrdt>,
): Pick<Remade, 'replica' | 'delta'> | undefined {
  let { state } = replica
  const keys = new Map<unknown, readonly Scalar[]>()
  for (const place of places) {
    // Types that cannot forget are as if nothing had been taken back. Their deltas hold nothing of earlier changes.
    const isStuck = place.get(left.state) === place.get(all.state) && isTouched(place, gone)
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

function isTouched(place: Place, gone: readonly Gone[]): boolean {
  return gone.some(({ delta }) => place.get(delta.state) !== place.type.bottom)
}

function touched(type: AnyCrdt, { state }: Delta<AnyCrdt>): readonly Place[] {
  return placesOf(type, state).filter(place => place.get(state) !== place.type.bottom)
}

/** Whether a change names at a place what some of these writers made there, as a letter names the one before it. */
function refersTo(writers: ReadonlySet<ReplicaId>, { type, get }: Place, { state }: Delta<AnyCrdt>): boolean {
  if (writers.size === 0 || !isBound(type)) return false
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
function isBound({ at, tag, children }: AnyCrdt): boolean {
  return at !== undefined || /Counter$/.test(tag) || children.some(([, child]) => isBound(child))
}

/**
 * So many changes are asked about one by one: more than a program makes that knows its rights. Then the next ones of the same fields are
 * given up as well, twice as many each time.
 */
const singlyMax = 200

/** The rejection with the changes that are presumed to be rejected, too; and how many it was in a row, with nothing of these fields taken. */
export function withPresumed(
  type: AnyCrdt,
  sync: SyncView<AnyCrdt>,
  copy: Replica<AnyCrdt>,
  pending: readonly OutboxEntry<AnyCrdt>[],
  rejected: Rejected,
  last: RejectedRow | undefined,
): readonly [Rejected, RejectedRow] {
  const { reason, data, dots } = rejected
  const about = [reason, ...data].join('\n')
  const isSame = ({ delta, from }: OutboxEntry<AnyCrdt>): boolean => from === undefined && concerns(type, delta, data)
  const isTaken = changesOf(sync).some(each => contextLeq(each.delta.seen, copy.seen) && isSame(each))
  const count = last?.about === about && !isTaken ? last.count + 1 : 1
  if (count <= singlyMax) return [rejected, { about, count }]
  const first = pending.findIndex(({ delta }) => !contextsDisjoint(delta.seen, dots))
  const presumed = pending
    .slice(first + 1)
    .filter(isSame)
    .slice(0, 1 << Math.min(count - singlyMax, 20))
  return [
    { ...rejected, dots: presumed.reduce((all, { delta }) => joinContexts(all, delta.seen), dots) },
    { about, count },
  ]
}

/** Whether a change is about all of these fields. */
function concerns(type: AnyCrdt, { state }: Delta<AnyCrdt>, fields: readonly string[]): boolean {
  const held = namesHeld(type, state)
  return fields.length > 0 && fields.every(field => held.includes(field))
}
