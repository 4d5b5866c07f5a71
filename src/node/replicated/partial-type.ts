/**
 * A class of data without some of its fields: its type, and versions of the one as versions of the other.
 *
 * Every join of a record joins its fields apart, so a version without some fields is a version of the record that never had them. It
 * has the same changes, of which some may be empty.
 */
import { contextsDisjoint } from '../../core/clock/causal-context'
import { merge } from '../../replica/merge'
import {
  type Delta,
  emptyDeltaLog,
  logDelta,
  loggedDeltas,
  makeDelta,
  type Replica,
  replicaOf,
} from '../../replica/replica'
import { carriedIn, compareFields, withCarried } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import { openStruct, type StructState } from '../../types/struct'
import { type FieldSet, hasField, isEmpty } from '../field-set'
import { newsFor } from '../sync/apply-delta'
import { namesHeld } from '../sync/leaf-fields'

/** A type, and the same without some fields. */
export interface PartialType {
  readonly whole: AnyCrdt
  readonly part: AnyCrdt
  readonly hidden: FieldSet
  /** Where the fields of the part are in the whole. */
  readonly places: readonly number[]
}

/** The type without some fields. Of a type that is no open record nothing is left, since its bytes would be of another type. */
export function partialType(whole: AnyCrdt, hidden: FieldSet): PartialType {
  const { children } = whole
  const shown = whole.isOpen === true ? children.filter(([name]) => !hasField(hidden, name)) : []
  return {
    whole,
    part: openStruct(Object.fromEntries(shown)),
    hidden,
    places: shown.map(each => children.indexOf(each)),
  }
}

/** The version without the hidden fields. O(fields). */
export function partOf({ whole, part, hidden, places }: PartialType, version: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { names, seen, ahead, chains, stamp } = version
  const all = version.state as StructState
  const declared = places.map(at => all[at])
  const carried = carriedIn(whole, all).filter(({ name }) => !hasField(hidden, name))
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, withCarried(part, declared, carried))
}

/** Returns those of some fields in which a version holds something. */
export function heldOf(type: AnyCrdt, { state }: Delta<AnyCrdt>, fields: FieldSet): readonly string[] {
  return isEmpty(fields) ? [] : namesHeld(type, state).filter(name => hasField(fields, name))
}

/** The same version with nothing in some fields. */
export function withoutFields<Version extends Delta<AnyCrdt>>(
  type: AnyCrdt,
  version: Version,
  fields: FieldSet,
): Version {
  if (heldOf(type, version, fields).length === 0) return version
  return { ...version, state: withFieldsOf(type, version.state, type.bottom, fields) }
}

/** Returns a state with some fields taken from another one. */
export function withFieldsOf(type: AnyCrdt, state: unknown, other: unknown, fields: FieldSet): StructState {
  const [ours, theirs] = [state as StructState, other as StructState]
  const declared = type.children.map(([name], at) => (hasField(fields, name) ? theirs : ours)[at])
  const carried = [
    ...carriedIn(type, ours).filter(({ name }) => !hasField(fields, name)),
    ...carriedIn(type, theirs).filter(({ name }) => hasField(fields, name)),
  ]
  return withCarried(type, declared, carried.sort(compareFields))
}

/** The replica without the hidden fields, and with its log. O(fields × log entries), of which there are at most 1,024. */
export function partialReplica(type: PartialType, replica: Replica<AnyCrdt>): Replica<AnyCrdt> {
  let log = emptyDeltaLog<Delta<AnyCrdt>>()
  for (const delta of [...loggedDeltas(replica.log)].reverse()) log = logDelta(log, partOf(type, delta))
  return replicaOf(replica.id, partOf(type, replica), log)
}

/** A version of the part as one of the whole, with the hidden fields of `rest`. */
function within(
  { whole, part, hidden, places }: PartialType,
  version: Delta<AnyCrdt>,
  rest: StructState,
): Delta<AnyCrdt> {
  const { names, seen, ahead, chains, stamp } = version
  const shown = version.state as StructState
  const state = rest.slice()
  places.forEach((at, i) => {
    state[at] = shown[i]
  })
  const all = withFieldsOf(whole, withCarried(whole, state, carriedIn(part, shown)), rest, hidden)
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, all)
}

/**
 * The replica with changes that do not concern the hidden fields, and what it has gained; undefined if that is nothing.
 *
 * The hidden fields stay as they are. In a state, a dot that was seen and is absent means that something was removed; so what came is
 * not passed on as it is if it has seen more than is new here.
 *
 * @throws ForkedReplicaError when both sides know a change by different hashes.
 */
export function joinPart(
  type: PartialType,
  replica: Replica<AnyCrdt>,
  part: Delta<AnyCrdt>,
): readonly [Replica<AnyCrdt>, Delta<AnyCrdt>] | undefined {
  const { whole } = type
  const delta = within(type, part, whole.bottom as StructState)
  const merged = merge(whole, replica, delta)
  if (merged === replica) return undefined
  const kept = within(type, partOf(type, merged), replica.state as StructState)
  const next = replicaOf(replica.id, kept, merged.log)
  const isNews = delta.names || contextsDisjoint(delta.seen, replica.seen)
  return [next, isNews ? delta : newsFor(whole, next, replica)]
}
