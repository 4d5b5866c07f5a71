/**
 * Values of which several may be current: each write replaces those that its writer had seen, and nothing else.
 *
 * For clients that are no replicas: they read values with a context, and write with that context through some replica, which
 * gives the value a dot of its own. So two clients that write through one replica make siblings: neither hides the other, and
 * they do not multiply. Left out: values without a dot, which the paper calls anonymous; here each is written through a replica.
 */
import { invariant, show } from '../base/error'
import { isCounter } from './dot'
import type { ReplicaId } from './replica-id'
import { emptyReplicaMap, getOf, joinReplicaMaps, type ReplicaMap, setOf } from './replica-map'
import type { VersionVector } from './version-vector'

/** The writes that went through one replica. */
export interface DottedRow<Value> {
  /** The counter of the replica's newest dot. */
  readonly count: number
  /** The values that are still current, newest first. They belong to the dots `count`, `count - 1` and so on. */
  readonly values: readonly Value[]
}

/** A dotted version vector set: the current values and their causal history, by replica. */
export type DottedValues<Value> = ReplicaMap<DottedRow<Value>>

/**
 * Returns a dotted version vector set without values or history.
 *
 * @example
 * ```ts
 * import { currentValues, emptyDottedValues } from 'meldkit/quorum'
 *
 * currentValues(emptyDottedValues()) // => []
 * ```
 */
export function emptyDottedValues<Value>(): DottedValues<Value> {
  return emptyReplicaMap()
}

// State: `[[id, count, [newest, …]], …]` ascending by id. O(replicas + values).
// Source: Almeida, Gonçalves, Preguiça, Baquero, Fonte, "Scalable and Accurate Causality Tracking for Eventually Consistent Stores"
// (DAIS 2014), section 5, the compact form. We differ: no anonymous values.
/**
 * Writes a value that replaces those in `context`. Concurrent values remain as siblings, even if they went through the same replica.
 *
 * The replica must persist the result before it sends it. If it loses its data it needs a new id, because a reused dot hides a
 * value.
 *
 * @param context The `dottedContext` that the writer read. An empty one always creates a sibling.
 * @throws InvariantError `argument` if the replica's counter would exceed 2^50 - 1.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/quorum'
 *
 * const a = replicaId('a')
 * const first = writeDotted(emptyDottedValues<string>(), dottedContext(emptyDottedValues()), 'milk', a)
 * const seen = dottedContext(first)
 * const once = writeDotted(first, seen, 'eggs', a)
 * currentValues(once) // => ['eggs']
 * currentValues(writeDotted(once, seen, 'flour', a)) // => ['flour', 'eggs']
 * ```
 */
export function writeDotted<Value>(
  held: DottedValues<Value>,
  context: VersionVector,
  value: Value,
  replica: ReplicaId,
): DottedValues<Value> {
  const past = { ids: context.ids, values: context.values.map(count => rowOf<Value>(count, [])) }
  const joined = joinDottedValues(held, past)
  const { count, values } = getOf(joined, replica) ?? rowOf<Value>(0, [])
  invariant(isCounter(count + 1), 'argument', () => {
    return `Dotted values: the counter of ${show(replica)} must stay below 2^50, got ${count + 1}. Give the replica a new id.`
  })
  return setOf(joined, replica, rowOf(count + 1, [value, ...values]))
}

// O(replicas + values).
/**
 * Merges two dotted version vector sets, and drops the values that either has overwritten. Returns `a` itself if `b` adds nothing.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { currentValues, dottedContext, emptyDottedValues, joinDottedValues, writeDotted } from 'meldkit/quorum'
 *
 * const none = emptyDottedValues<string>()
 * const milk = writeDotted(none, dottedContext(none), 'milk', replicaId('a'))
 * const eggs = writeDotted(milk, dottedContext(milk), 'eggs', replicaId('b'))
 * currentValues(joinDottedValues(milk, eggs)) // => ['eggs']
 * ```
 */
export function joinDottedValues<Value>(a: DottedValues<Value>, b: DottedValues<Value>): DottedValues<Value> {
  return joinReplicaMaps(a, b, joinRows)
}

/**
 * Returns the context to pass to `writeDotted` in order to replace all current values.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/quorum'
 *
 * const write = (held, value) => writeDotted(held, dottedContext(held), value, replicaId('a'))
 * currentValues(write(write(emptyDottedValues(), 'milk'), 'eggs')) // => ['eggs']
 * ```
 */
export function dottedContext({ ids, values }: DottedValues<unknown>): VersionVector {
  return { ids, values: values.map(row => row.count) }
}

/**
 * Returns the current values, ascending by replica and newest first. There are several only after concurrent writes.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/quorum'
 *
 * const none = emptyDottedValues<string>()
 * currentValues(writeDotted(none, dottedContext(none), 'milk', replicaId('a'))) // => ['milk']
 * ```
 */
export function currentValues<Value>({ values }: DottedValues<Value>): readonly Value[] {
  return values.flatMap(row => row.values)
}

/**
 * Removes the values that the context covers, and leaves the history unchanged. Returns `held` itself if there are none.
 *
 * @example
 * ```ts
 * import { replicaId } from 'meldkit'
 * import { currentValues, discardSeen, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/quorum'
 *
 * const none = emptyDottedValues<string>()
 * const milk = writeDotted(none, dottedContext(none), 'milk', replicaId('a'))
 * currentValues(discardSeen(milk, dottedContext(milk))) // => []
 * ```
 */
export function discardSeen<Value>(held: DottedValues<Value>, context: VersionVector): DottedValues<Value> {
  let next = held
  held.ids.forEach((id, i) => {
    const { count, values } = held.values[i] as DottedRow<Value>
    const kept = Math.max(0, count - (getOf(context, id) ?? 0))
    if (kept < values.length) next = setOf(next, id, rowOf(count, values.slice(0, kept)))
  })
  return next
}

/** Dots up to `count - values.length` are gone on a side; what is gone on either is gone. */
function joinRows<Value>(a: DottedRow<Value>, b: DottedRow<Value>): DottedRow<Value> {
  const { count, values } = b.count > a.count ? b : a
  const kept = count - Math.max(a.count - a.values.length, b.count - b.values.length)
  if (kept < values.length) return rowOf(count, values.slice(0, kept))
  return b.count > a.count ? b : a
}

function rowOf<Value>(count: number, values: readonly Value[]): DottedRow<Value> {
  return { count, values }
}
