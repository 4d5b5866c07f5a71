/**
 * Reads the clocks that are maps by replica id: from `{ ids, values }` in any order, a plain object or a Map.
 *
 * A map that is already valid is returned as it is. Long arrays and the nodes of a large map are checked only once, so
 * a chain of calls pays only for the parts that are new.
 */

import { show } from '../../core/base/error'
import { hasClass, heapPart } from '../../core/base/heap-size'
import { memoByIdentity } from '../../core/base/memo'
import { counterMax } from '../dot'
import type { ReplicaId } from '../replica-id'
import { eachReplica, foldReplicasOnce, isLargeMap, type ReplicaMap, replicaMapOf } from '../replica-map'
import {
  checkOnce,
  checkTheSource,
  type Fields,
  hasFields,
  isIntegerIn,
  numberOf,
  readId,
  readInteger,
  refuseClock,
} from './scalars'

/** Describes one kind of map and its values. */
interface MapKind<Value> {
  /** The name that starts error messages. */
  readonly name: string
  /** The advice in the error for an input that is not a map. */
  readonly remedy: string
  /** Returns true if a value needs no conversion. */
  isValid(value: unknown): boolean
  /** Returns true if a property beside `ids` and `values` could be meant as one more entry. */
  looksLikeEntry(value: unknown): boolean
  /** Converts a value or throws. Returns undefined to omit the entry. */
  parse(value: unknown, id: ReplicaId): Value | undefined
}

export interface MapReader<Value> {
  readonly name: string
  /** Returns true if the unchecked functions can use the input as it is. */
  isValid(input: unknown): input is ReplicaMap<Value>
  /** Returns the input itself if it is valid, and otherwise converts it or throws. */
  read(input: unknown): ReplicaMap<Value>
  /** Returns a new map, for storing or after loading. */
  copy(input: unknown): ReplicaMap<Value>
}

/** Creates the reader for one kind of map. */
export function mapReader<Value>(kind: MapKind<Value>): MapReader<Value> {
  const { isValidArray, isValidTree } = checksOf(kind.isValid)

  const isValid = (input: unknown): input is ReplicaMap<Value> => {
    if (!hasFields(input) || strayKey(input, kind) !== undefined) return false
    if (isLargeMap(input)) return isValidTree(input)
    // A spread copy of a large map keeps its tree, which may no longer match the arrays.
    if (heapPart in input) return false
    const { ids, values } = input
    if (!Array.isArray(ids) || !Array.isArray(values) || ids.length !== values.length) return false
    return areAscending(ids) && isValidArray(values)
  }

  const convert = (input: unknown): ReplicaMap<Value> => {
    const seen = new Set<ReplicaId>()
    const entries: [ReplicaId, Value][] = []
    for (const [key, raw] of entriesIn(input, kind)) {
      const id = readId(key, kind.name)
      if (seen.has(id)) refuseClock(kind.name, 'each id once', id, `Remove the duplicate. ${checkTheSource}`)
      seen.add(id)
      const value = kind.parse(raw, id)
      if (value !== undefined) entries.push([id, value])
    }
    const map = replicaMapOf(entries)
    // Checks it now, so that the first lookup need not.
    isValid(map)
    return map
  }

  return {
    name: kind.name,
    isValid,
    read: input => (isValid(input) ? input : convert(input)),
    copy: convert,
  }
}

/** Kinds with the same `isValid` share what has been checked. `findIndex` also visits holes, unlike `every`. */
const checksOf = /* @__PURE__ */ memoByIdentity((isValid: (value: unknown) => boolean) => {
  const areAllValid = (values: readonly unknown[]): boolean => values.findIndex(value => !isValid(value)) < 0
  return {
    isValidArray: checkOnce(areAllValid),
    isValidTree: foldReplicasOnce(areAllValid, parts => !parts.includes(false)),
  }
})

const areAscending = /* @__PURE__ */ checkOnce(ids => {
  return ids.findIndex((id, i) => typeof id !== 'string' || (i > 0 && (ids[i - 1] as string) >= id)) < 0
})

/** Finds the `carol` in `{ ...clock, carol: 1 }`. Ignoring it would lose a counter. */
function strayKey(input: Fields, kind: MapKind<unknown>): string | undefined {
  for (const key in input) if (key !== 'ids' && key !== 'values' && kind.looksLikeEntry(input[key])) return key
  return undefined
}

function entriesIn(input: unknown, kind: MapKind<unknown>): Iterable<readonly [unknown, unknown]> {
  if (hasFields(input)) {
    const { ids, values } = input
    // In a plain object, a replica named "ids" has a number, an object or an array of arrays.
    if (Array.isArray(ids) && !Array.isArray(ids[0])) {
      if (!Array.isArray(values) || values.length !== ids.length)
        refuseClock(
          kind.name,
          `\`values\` to be an array of length ${ids.length}, like \`ids\``,
          values,
          checkTheSource,
        )
      const stray = strayKey(input, kind)
      if (stray !== undefined)
        refuseClock(
          kind.name,
          'no property beside `ids` and `values`',
          stray,
          'Remove it, or add the entry with setOf.',
        )
      return Array.from(ids, (id, i) => [id, values[i]])
    }
    if (!hasClass(input)) return Object.entries(input)
    // The views of replicated maps are not instances of Map.
    if (typeof input.get === 'function' && Symbol.iterator in input) return readPairs(input, kind.name)
  }
  return refuseClock(kind.name, 'an object or a Map, keyed by replica id', input, kind.remedy)
}

/** Reads an iterable of `[id, value]` pairs. */
export function readPairs<Value>(input: object, clock: string): [ReplicaId, Value][] {
  return Array.from(input as Iterable<unknown>, pair => {
    if (!Array.isArray(pair) || pair.length < 2) refuseClock(clock, 'an entry', pair, 'Pass [id, value] pairs.')
    return [readId(pair[0], clock), pair[1] as Value]
  })
}

/** Converts a map to a plain object. An id such as `__proto__` becomes an ordinary property. */
export function plainObjectOf<Value, Plain>(
  map: ReplicaMap<Value>,
  convert: (value: Value) => Plain,
): Record<string, Plain> {
  const entries: [string, Plain][] = []
  eachReplica(map, (value, id) => entries.push([id, convert(value)]))
  return Object.fromEntries(entries)
}

/** A version vector or vector clock, or its counters by replica id as a plain object or a Map. */
export type VectorLike = ReplicaMap<number> | Readonly<Record<string, number>> | ReadonlyMap<string, number>

/** Creates a reader of vectors. `fromJson` is the function that its errors recommend for text. */
export function vectorReader(
  name: string,
  fromJson: string,
  readCounter: (counter: unknown, id: ReplicaId) => number = (counter, id) =>
    readInteger(counter, name, { part: 'the counter', id }),
): MapReader<number> {
  return mapReader({
    name,
    remedy: `Pass counters such as { alice: 2 }, or {} for none. Read JSON text with ${fromJson}.`,
    isValid: isPositive,
    looksLikeEntry: value => typeof numberOf(value) === 'number',
    parse(counter, id) {
      if (Array.isArray(counter))
        refuseClock(name, `one counter for ${show(id)}`, counter, 'Convert a causal context with versionOf.')
      return readCounter(counter, id) || undefined
    },
  })
}

function isPositive(counter: unknown): boolean {
  return isIntegerIn(counter, 1)
}

export const vectorClockInput = /* @__PURE__ */ vectorReader('Vector clock', 'vectorClockFromJson')

/** Reads the arguments of functions such as `joinVersions`, which also accept the larger counters of vector clocks. */
export const vectorInput = /* @__PURE__ */ vectorReader('Version vector', 'versionVectorFromJson')

/** Reads a stored version vector. Its `copy` also rejects counters above `counterMax`. */
export const storedVersionInput = /* @__PURE__ */ vectorReader(
  'Version vector',
  'versionVectorFromJson',
  (counter, id) => readInteger(counter, 'Version vector', { part: 'the counter', id, max: counterMax }),
)
