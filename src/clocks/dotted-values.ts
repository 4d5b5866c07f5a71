/**
 * Dotted version vectors: values of which several may be current. A write replaces only those that its writer had read.
 *
 * They serve clients that are not replicas. A client reads values with a context, and writes with that context through
 * any replica, which assigns the value a dot (a write id). Two clients that write through one replica therefore create
 * siblings. Values without a dot, which the paper calls anonymous, are not supported.
 */
import { invariant, show } from '../core/base/error'
import { isCounter } from './dot'
import { type MapReader, mapReader, type VectorLike, vectorInput } from './input/maps'
import { checkTheSource, hasFields, isIntegerIn, readId, readInteger, refuseClock } from './input/scalars'
import { emptyReplicaMap, getOf, joinReplicaMaps, mapReplicas, type ReplicaMap, setOf } from './replica-map'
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
 * import { currentValues, emptyDottedValues } from 'meldkit/clocks'
 *
 * currentValues(emptyDottedValues()) // => []
 * ```
 */
export function emptyDottedValues<Value>(): DottedValues<Value> {
  return emptyReplicaMap()
}

// State: `[[id, count, [newest, …]], …]` ascending by id. O(replicas + values).
// Source: Almeida, Gonçalves, Preguiça, Baquero, Fonte, "Scalable and Accurate Causality Tracking for Eventually
// Consistent Stores" (DAIS 2014), section 5, the compact form.
/**
 * Writes a value that replaces those in `context`. Concurrent values remain as siblings, even if they went through the
 * same replica.
 *
 * The replica must persist the result before it sends it. If it loses its data it needs a new id, because a reused dot
 * hides a value.
 *
 * @param context The `dottedContext` that the writer read. An empty one always creates a sibling.
 * @throws InvariantError `argument` if the replica's counter would exceed 2^50 - 1.
 *
 * @example
 * ```ts
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const first = writeDotted(emptyDottedValues<string>(), dottedContext(emptyDottedValues()), 'milk', 'a')
 * const seen = dottedContext(first)
 * const once = writeDotted(first, seen, 'eggs', 'a')
 * currentValues(once) // => ['eggs']
 * currentValues(writeDotted(once, seen, 'flour', 'a')) // => ['flour', 'eggs']
 * ```
 *
 * @see docs/clocks.md#dotted-version-vectors
 */
export function writeDotted<Value>(
  held: DottedValues<Value>,
  context: VectorLike,
  value: Value,
  replica: string,
): DottedValues<Value> {
  const id = readId(replica, name)
  const seen = vectorInput.read(context)
  const past = { ids: seen.ids, values: seen.values.map(count => rowOf<Value>(count, [])) }
  const joined = joinReplicaMaps(dottedInput<Value>().read(held), past, joinRows)
  const { count, values } = getOf(joined, id) ?? rowOf<Value>(0, [])
  invariant(isCounter(count + 1), 'argument', () => {
    return `${name}: the counter of ${show(id)} must stay below 2^50, got ${count + 1}. Give the replica a new id.`
  })
  return setOf(joined, id, rowOf(count + 1, [value, ...values]))
}

// O(replicas + values).
/**
 * Merges two dotted version vector sets, and drops the values that either has overwritten. Returns `a` itself if `b`
 * adds nothing.
 *
 * @example
 * ```ts
 * import { currentValues, dottedContext, emptyDottedValues, joinDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const none = emptyDottedValues<string>()
 * const milk = writeDotted(none, dottedContext(none), 'milk', 'a')
 * const eggs = writeDotted(milk, dottedContext(milk), 'eggs', 'b')
 * currentValues(joinDottedValues(milk, eggs)) // => ['eggs']
 * ```
 */
export function joinDottedValues<Value>(a: DottedValues<Value>, b: DottedValues<Value>): DottedValues<Value> {
  return joinReplicaMaps(dottedInput<Value>().read(a), dottedInput<Value>().read(b), joinRows)
}

/**
 * Returns the context to pass to `writeDotted` in order to replace all current values.
 *
 * @example
 * ```ts
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const milk = writeDotted(emptyDottedValues<string>(), {}, 'milk', 'a')
 * currentValues(writeDotted(milk, dottedContext(milk), 'eggs', 'a')) // => ['eggs']
 * ```
 */
export function dottedContext(held: DottedValues<unknown>): VersionVector {
  const { ids, values } = dottedInput().read(held)
  return { ids, values: values.map(row => row.count) }
}

/**
 * Returns the current values, ascending by replica and newest first. There are several only after concurrent writes.
 *
 * @example
 * ```ts
 * import { currentValues, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const none = emptyDottedValues<string>()
 * currentValues(writeDotted(none, dottedContext(none), 'milk', 'a')) // => ['milk']
 * ```
 */
export function currentValues<Value>(held: DottedValues<Value>): readonly Value[] {
  return dottedInput<Value>()
    .read(held)
    .values.flatMap(row => row.values)
}

/**
 * Removes the values that the context covers, and leaves the history unchanged. Returns `held` itself if there are
 * none.
 *
 * @example
 * ```ts
 * import { currentValues, discardSeen, dottedContext, emptyDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const none = emptyDottedValues<string>()
 * const milk = writeDotted(none, dottedContext(none), 'milk', 'a')
 * currentValues(discardSeen(milk, dottedContext(milk))) // => []
 * ```
 */
export function discardSeen<Value>(held: DottedValues<Value>, context: VectorLike): DottedValues<Value> {
  const seen = vectorInput.read(context)
  return mapReplicas(dottedInput<Value>().read(held), (row, id) =>
    keepNewest(row, Math.max(0, row.count - (getOf(seen, id) ?? 0))),
  )
}

/** A row has overwritten its dots up to `count - values.length`. A value that either row has overwritten is dropped. */
function joinRows<Value>(a: DottedRow<Value>, b: DottedRow<Value>): DottedRow<Value> {
  const newer = b.count > a.count ? b : a
  return keepNewest(newer, newer.count - Math.max(a.count - a.values.length, b.count - b.values.length))
}

function keepNewest<Value>(row: DottedRow<Value>, kept: number): DottedRow<Value> {
  return kept < row.values.length ? rowOf(row.count, row.values.slice(0, kept)) : row
}

function rowOf<Value>(count: number, values: readonly Value[]): DottedRow<Value> {
  return { count, values }
}

const name = 'Dotted values'

const anyDottedInput = /* @__PURE__ */ mapReader<DottedRow<unknown>>({
  name,
  remedy: 'Start from emptyDottedValues(), or read JSON text with dottedValuesFromJson.',
  isValid: row => hasFields(row) && Array.isArray(row.values) && isIntegerIn(row.count, Math.max(1, row.values.length)),
  looksLikeEntry: hasFields,
  parse(row, id) {
    if (!hasFields(row) || !Array.isArray(row.values))
      refuseClock(name, `{ count, values } for ${show(id)}, with an array of values`, row, checkTheSource)
    // Each value has a dot, so there are at least as many dots as values.
    const count = readInteger(row.count, name, { part: 'the count', id, min: row.values.length })
    return count === 0 ? undefined : rowOf(count, [...row.values])
  },
})

/** Returns the reader of dotted values. It does not look at the values themselves. */
export function dottedInput<Value>(): MapReader<DottedRow<Value>> {
  return anyDottedInput as MapReader<DottedRow<Value>>
}
