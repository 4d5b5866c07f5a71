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
import type { AnyCrdt } from '../../types/contract'
import { openStruct, type StructState } from '../../types/struct'
import { newsFor } from '../sync/apply-delta'

/** A type, and the same without some fields. */
export interface PartialType {
  readonly whole: AnyCrdt
  readonly part: AnyCrdt
  /** Where the fields of the part are in the whole. */
  readonly places: readonly number[]
}

/**
 * The type without some fields; undefined if it has none of them. Of a type that is no open record nothing is left, since its bytes
 * would be of another type.
 */
export function partialType(whole: AnyCrdt, hidden: readonly string[]): PartialType | undefined {
  const { children } = whole
  if (!children.some(([name]) => hidden.includes(name))) return undefined
  const shown = whole.isOpen === true ? children.filter(([name]) => !hidden.includes(name)) : []
  return { whole, part: openStruct(Object.fromEntries(shown)), places: shown.map(each => children.indexOf(each)) }
}

/** The version without the hidden fields. O(fields). */
export function partOf({ part, places }: PartialType, version: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { names, seen, ahead, chains, stamp } = version
  const whole = version.state as StructState
  const state = places.map(at => whole[at])
  const isEmpty = state.every((field, i) => field === part.children[i]?.[1].bottom)
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, isEmpty ? part.bottom : state)
}

/** The same version with nothing in some fields. */
export function withoutFields<Version extends Delta<AnyCrdt>>(
  { children, bottom }: AnyCrdt,
  version: Version,
  fields: readonly string[],
): Version {
  if (fields.length === 0) return version
  const before = version.state as StructState
  if (children.every(([name, child], i) => before[i] === child.bottom || !fields.includes(name))) return version
  const state = before.map((field, i) =>
    fields.includes(children[i]?.[0] as string) ? children[i]?.[1].bottom : field,
  )
  return { ...version, state: state.every((field, i) => field === children[i]?.[1].bottom) ? bottom : state }
}

/** The replica without the hidden fields, and with its log. O(fields × log entries), of which there are at most 1,024. */
export function partialReplica(type: PartialType, replica: Replica<AnyCrdt>): Replica<AnyCrdt> {
  let log = emptyDeltaLog<Delta<AnyCrdt>>()
  for (const delta of [...loggedDeltas(replica.log)].reverse()) log = logDelta(log, partOf(type, delta))
  return replicaOf(replica.id, partOf(type, replica), log)
}

/** A version of the part as one of the whole, with the hidden fields of `rest`. */
function within({ whole, places }: PartialType, part: Delta<AnyCrdt>, rest: StructState): Delta<AnyCrdt> {
  const { names, seen, ahead, chains, stamp } = part
  const state = rest.slice()
  places.forEach((at, i) => {
    state[at] = (part.state as StructState)[i]
  })
  const isEmpty = state.every((field, i) => field === whole.children[i]?.[1].bottom)
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, isEmpty ? whole.bottom : state)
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
