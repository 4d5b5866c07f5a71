/**
 * Dotted version vectors: values of which several may be current. A write replaces only those that its writer had read.
 *
 * They serve clients that are not replicas. A client reads values with a context, and writes with that context through
 * any replica, which assigns the value a dot (a write id). Two clients that write through one replica therefore create
 * siblings. Values without a dot, which the paper calls anonymous, are not supported.
 *
 * Two writes that start from the same state under one id get the same dot. The paper rules that out, but a server that
 * handles requests concurrently cannot. So a dot holds a set of values here. See docs/internals/clock.md.
 */
import { contentKey } from '../core/base/content-key'
import { invariant, show } from '../core/base/error'
import { countLeading } from '../core/collections/arrays'
import { hashKey } from '../core/collections/key'
import { isCounter } from './dot'
import { type MapReader, mapReader, type VectorLike, vectorInput } from './input/maps'
import { checkTheSource, hasFields, isIntegerIn, readId, readInteger, refuseClock } from './input/scalars'
import type { ReplicaId } from './replica-id'
import {
  eachReplica,
  emptyReplicaMap,
  getOf,
  joinReplicaMaps,
  mapReplicas,
  type ReplicaMap,
  setOf,
} from './replica-map'
import type { VersionVector } from './version-vector'

/** The writes that went through one replica. */
export interface DottedRow<Value> {
  /** The counter of the replica's newest dot. */
  readonly count: number
  /** The values that are still current, newest first. They belong to the dots `count`, `count - 1` and so on. */
  readonly values: readonly Value[]
  /** For each of `values`, the other values that got the same dot. It is absent if there are none. */
  readonly collisions?: readonly (readonly Value[])[]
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

// O(replicas + values).
// Source: Almeida, Gonçalves, Preguiça, Baquero, Fonte, "Scalable and Accurate Causality Tracking for Eventually
// Consistent Stores" (DAIS 2014), section 5, the compact form.
/**
 * Writes a value that replaces those in `context`. Concurrent values remain as siblings, even if they went through the
 * same replica.
 *
 * The replica must persist the result before it sends it. If it loses its data it needs a new id, because a value under
 * a dot that was already replaced is dropped.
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
 * @remarks
 * Two writes from the same `held` under one id get the same dot, and become siblings when they are joined. A write
 * keeps those that its context does not list, so it may keep one that its writer had read alone.
 *
 * For siblings on your own servers, `buckets` from `meldkit/buckets` with an `mvRegister` is ready to use.
 *
 * @see docs/clocks.md#dotted-version-vectors
 * @see docs/buckets.md#siblings
 */
export function writeDotted<Value>(
  held: DottedValues<Value>,
  context: VectorLike,
  value: Value,
  replica: string,
): DottedValues<Value> {
  const id = readId(replica, name)
  const seen = vectorInput.read(context)
  const rows = dottedInput<Value>().read(held)
  // The context replaces whole dots, so values under them that it has not read move to new dots.
  const written: Value[] = [value]
  eachReplica(rows, (row, writer) => written.push(...unreadByDot(row, writer, seen).flat()))
  const past = mapReplicas(seen, (count, writer) => (isReceipt(writer) ? undefined : rowOf<Value>(count, [])))
  const joined = joinReplicaMaps(rows, past, joinRows)
  const own = getOf(joined, id) ?? rowOf<Value>(0, [])
  const count = own.count + written.length
  invariant(isCounter(count), 'argument', () => {
    return `${name}: the counter of ${show(id)} must stay below 2^50, got ${count}. Give the replica a new id.`
  })
  const collisions = own.collisions && [...written.map(() => []), ...own.collisions]
  return setOf(joined, id, rowOf(count, [...written, ...own.values], collisions))
}

// O(replicas + values), plus the size of the values that both hold as separate copies.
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
 *
 * @remarks
 * Values under the same dot become siblings if their content differs.
 *
 * For siblings on your own servers, `buckets` from `meldkit/buckets` with an `mvRegister` is ready to use.
 *
 * @see docs/clocks.md#dotted-version-vectors
 * @see docs/buckets.md#siblings
 */
export function joinDottedValues<Value>(a: DottedValues<Value>, b: DottedValues<Value>): DottedValues<Value> {
  return joinReplicaMaps(dottedInput<Value>().read(a), dottedInput<Value>().read(b), joinRows)
}

/**
 * Returns the context to pass to `writeDotted` in order to replace all current values.
 *
 * It has an extra entry for each value that shares its dot with another, so pass it on whole.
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
  const rows = dottedInput().read(held)
  let context: VersionVector = { ids: rows.ids, values: rows.values.map(row => row.count) }
  eachReplica(rows, (row, id) =>
    valuesByDot(row).forEach((values, i) => {
      if (values.length > 1)
        for (const value of values) context = setOf(context, receiptOf(id, row.count - i, value), 1)
    }),
  )
  return context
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
    .values.flatMap(row => valuesByDot(row).flat())
}

/**
 * Removes the values that the context covers, and leaves the history unchanged. Returns `held` itself if there are
 * none.
 *
 * If values share a dot and the context does not list them all, that dot and the replica's later ones stay.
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
  return mapReplicas(dottedInput<Value>().read(held), (row, id) => {
    // A row has no gaps, so it keeps every dot from the oldest one that has an unread value.
    const unread = unreadByDot(row, id, seen).map(values => values.length > 0)
    return keepNewest(row, Math.max(unread.lastIndexOf(true) + 1, row.count - (getOf(seen, id) ?? 0)))
  })
}

/** A row has overwritten its dots up to `count - values.length`. A value that either row has overwritten is dropped. */
function joinRows<Value>(a: DottedRow<Value>, b: DottedRow<Value>): DottedRow<Value> {
  if (a === b) return a
  const [newer, older] = b.count > a.count ? [b, a] : [a, b]
  const row = keepNewest(newer, newer.count - Math.max(a.count - a.values.length, b.count - b.values.length))
  const offset = newer.count - older.count
  const ours = valuesByDot(row)
  const theirs = valuesByDot(older)
  const united = ours.map((values, i) => (i < offset ? values : unite(values, theirs[i - offset] as Value[])))
  if (united.every((values, i) => values === ours[i])) return row
  return rowOf(
    row.count,
    united.map(values => values[0] as Value),
    united.map(values => values.slice(1)),
  )
}

/** Returns the distinct values in an order that all replicas share, or `ours` itself if `theirs` adds none. */
function unite<Value>(ours: readonly Value[], theirs: readonly Value[]): readonly Value[] {
  if (theirs.every(value => ours.includes(value))) return ours
  const byKey = new Map([...theirs, ...ours].map(value => [contentKey(value), value]))
  return byKey.size <= ours.length ? ours : [...byKey.keys()].sort().map(key => byKey.get(key) as Value)
}

/** Returns the values of each current dot, newest first. */
function valuesByDot<Value>({ values, collisions }: DottedRow<Value>): (readonly Value[])[] {
  return values.map((value, i) => [value, ...(collisions?.[i] ?? [])])
}

// A counter cannot show which values of a shared dot a client has read. So its context has one more entry for each, a
// *receipt*, whose id has hashes of the dot and the value. Receipts never enter the stored history.

const receiptPrefix = '~read-'

function isReceipt(id: string): boolean {
  return id.startsWith(receiptPrefix) && /^~read-\w+\.\w+$/.test(id)
}

/** Returns the start of the ids of all receipts for one dot. */
function receiptsOf(id: ReplicaId, counter: number): string {
  return `${receiptPrefix}${hashText(`${counter}@${id}`)}.`
}

function receiptOf(id: ReplicaId, counter: number, value: unknown): ReplicaId {
  return (receiptsOf(id, counter) + hashText(contentKey(value))) as ReplicaId
}

function hashText(text: string): string {
  return (hashKey(text, 0) >>> 0).toString(36)
}

/** Returns for each current dot, newest first, the values that a context has not read although it covers the dot. */
function unreadByDot<Value>(row: DottedRow<Value>, id: ReplicaId, seen: VersionVector): (readonly Value[])[] {
  const covered = getOf(seen, id) ?? 0
  return valuesByDot(row).map((values, i) => {
    const counter = row.count - i
    if (counter > covered) return []
    // The reader may have met a collision that has not arrived here.
    const prefix = receiptsOf(id, counter)
    const isShared = values.length > 1 || hasIdStartingWith(seen, prefix)
    return isShared ? values.filter(value => getOf(seen, receiptOf(id, counter, value)) === undefined) : []
  })
}

function hasIdStartingWith({ ids }: VersionVector, prefix: string): boolean {
  return ids[countLeading(ids, id => id < prefix)]?.startsWith(prefix) === true
}

function keepNewest<Value>(row: DottedRow<Value>, kept: number): DottedRow<Value> {
  if (kept >= row.values.length) return row
  return rowOf(row.count, row.values.slice(0, kept), row.collisions?.slice(0, kept))
}

function rowOf<Value>(
  count: number,
  values: readonly Value[],
  collisions?: DottedRow<Value>['collisions'],
): DottedRow<Value> {
  return collisions?.some(others => others.length > 0) ? { count, values, collisions } : { count, values }
}

function areCollisions(collisions: unknown, values: readonly unknown[]): collisions is unknown[][] | undefined {
  if (collisions === undefined) return true
  // The spread turns holes into undefined, which `every` would skip.
  return Array.isArray(collisions) && collisions.length === values.length && [...collisions].every(Array.isArray)
}

const name = 'Dotted values'

const anyDottedInput = /* @__PURE__ */ mapReader<DottedRow<unknown>>({
  name,
  remedy: 'Start from emptyDottedValues(), or read JSON text with dottedValuesFromJson.',
  isValid: row =>
    hasFields(row) &&
    Array.isArray(row.values) &&
    isIntegerIn(row.count, Math.max(1, row.values.length)) &&
    areCollisions(row.collisions, row.values),
  looksLikeEntry: hasFields,
  parse(row, id) {
    if (!hasFields(row) || !Array.isArray(row.values))
      refuseClock(name, `{ count, values } for ${show(id)}, with an array of values`, row, checkTheSource)
    // Each value has a dot, so there are at least as many dots as values.
    const count = readInteger(row.count, name, { part: 'the count', id, min: row.values.length })
    const { collisions } = row
    if (!areCollisions(collisions, row.values))
      refuseClock(name, `the collisions of ${show(id)} to be one array for each value`, collisions, checkTheSource)
    return count === 0
      ? undefined
      : rowOf(
          count,
          [...row.values],
          collisions?.map(others => [...others]),
        )
  },
})

/** Returns the reader of dotted values. It does not look at the values themselves. */
export function dottedInput<Value>(): MapReader<DottedRow<Value>> {
  return anyDottedInput as MapReader<DottedRow<Value>>
}
