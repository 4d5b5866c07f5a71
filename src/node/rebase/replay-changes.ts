/**
 * What becomes of the changes that only this replica has, when it takes the copy of a peer: they are made again, but for those that were
 * rejected.
 *
 * A replica cannot forget a change, so it restarts from the copy. `take-snapshot.ts` gets the copy, and `replay-edits.ts` builds the edits.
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
import { merge } from '../../replica/merge'
import { type Delta, deltaOf, type Replica } from '../../replica/replica'
import { seedingOf } from '../../replica/seeding'
import type { AnyCrdt } from '../../types/contract'
import { type FieldSet, hasField } from '../field-set'
import type { Dropped, GivenUp, RejectedRow } from '../replicated/class-state'
import { namesHeld, type Place, placeId, placesOf } from '../sync/leaf-fields'
import type { OutboxEntry } from '../sync/outbox'
import { changesOf } from '../sync/queries'
import type { Rejected, Rejection } from '../sync/rejection'
import type { SyncView } from '../sync/sync'
import {
  changed,
  type Gone,
  hasSequence,
  isBound,
  isTouched,
  type Made,
  moves,
  refersTo,
  replayed,
  type Target,
  touched,
  without,
} from './replay-edits'

/** A change on top of the copy. `from` is the peer that had sent it, if it is taken over as it was. */
export interface Remade extends Made {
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
 * A change keeps its dots, so that it counts once, however it reaches others. The exception is what a writer did after a rejected change:
 * no store accepts that, so its author alone replays it, under new dots.
 *
 * It is not known here if a dropped change of another writer will return, since one delta may hold both rejected and allowed changes.
 * What depends on it is therefore handled in a way that is right in both cases. A change of another writer is dropped, and arrives again
 * from its source. An own change stays, and what it inserted is moved if it would be invisible.
 */
function remakeEach(
  { type, copy, dropped, doubtful, peer, nowMs }: Remaking,
  pending: readonly OutboxEntry<AnyCrdt>[],
): Outcome {
  const made: Remade[] = []
  const givenUp: GivenUp[] = []
  const gone: Gone[] = []
  // The writers of changes that are not kept, and the sequences that lack their elements.
  const ended = new Set<ReplicaId>()
  const gapped = new Set<string>()
  let replica = copy
  // What the old replica would be with the copy, and the same without what is dropped, for types that cannot take anything back.
  let all: Delta<AnyCrdt> = deltaOf(copy)
  let allowed = all
  const add = (next: Made, from?: string): void => {
    if (next.replica !== replica) made.push({ ...next, from })
    replica = next.replica
  }
  for (const { delta: edit, from } of pending) {
    const before = all
    // The change that had brought the initial content may be dropped.
    const delta = withSeeds(type, edit, subtractContexts(all.seen, replica.seen), edit.state)
    const dots = subtractContexts(authoredDots(delta.seen), replica.seen)
    all = merge(type, all, delta)
    const isAgain = contextLeq(authoredDots(delta.seen), dropped.again)
    const isAuthor = from === undefined
    // Each change of a writer that was retired also claims its earlier dots.
    const own = isAuthor ? subtractContexts(delta.seen, before.seen) : delta.seen
    const rejected = dropped.rejected && !contextsDisjoint(dropped.rejected.dots, own) ? dropped.rejected : undefined
    const places = touched(type, delta)
    const isBlocked = dots.ids.some(id => highestOf(dots, id) >= (getOf(doubtful, id)?.[0] ?? Number.POSITIVE_INFINITY))
    const missing = subtractContexts(all.seen, joinContexts(replica.seen, delta.seen)).ids.filter(id =>
      isInitialWriter(id),
    )
    const absent = new Set([...ended, ...missing])
    const asItIs = (): Made => ({ replica: merge(type, replica, delta), delta })
    const target = (): Target => {
      const left = places.some(place => isTouched(place, gone)) ? without(type, all, gone) : all
      return { all, left, allowed: merge(type, allowed, delta), gone }
    }
    const isCutOff = isAuthor ? isBlocked : places.some(place => isBound(place.type) && refersTo(absent, place, delta))
    if (!isAgain && !rejected && !isCutOff && !dots.ids.some(id => ended.has(id))) {
      const kept = asItIs()
      const atRisk = places.filter(place => gapped.has(placeId(place)))
      const repair = atRisk.length === 0 ? [] : moves(type, kept, atRisk, target(), nowMs)
      if (isAuthor || repair.length === 0) {
        allowed = merge(type, allowed, delta)
        add(kept, from)
        for (const move of repair) add(move)
        continue
      }
    }
    for (const id of dots.ids) ended.add(id)
    for (const place of places) if (hasSequence(place.type)) gapped.add(placeId(place))
    // A change whose time was wrong is made again by its author.
    const isFast = rejected?.wallMs !== undefined
    const isDropped = isAgain || (rejected && !(isFast && isAuthor))
    if (isDropped) {
      const { reason, data } = isAgain ? madeThere : (rejected as Rejection)
      givenUp.push({ dots, peer, reason, data, isFast, again: undefined })
    }
    if (isDropped || !isAuthor) {
      gone.push({ before, after: all, delta })
      continue
    }
    allowed = merge(type, allowed, delta)
    const replay = replayed(type, replica, places, target(), nowMs, delta)
    const count = made.length
    for (const next of replay ?? [asItIs()]) add(next)
    if (replay)
      givenUp.push({ dots, peer, reason: '', data: [], again: made.length > count ? lastOf(replica) : undefined })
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
