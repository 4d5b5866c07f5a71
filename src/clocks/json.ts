/**
 * Converts each clock to plain JSON data and back. The functions are named after the clock's type.
 *
 * `…ToJson` returns data for `JSON.stringify`, like `toJson` for replicas. `…FromJson` reads that data or its text, and
 * also a copy of the clock itself. Both validate, so everything that can be stored can be loaded.
 */
import type { CausalContext } from './causal-context'
import { type Dot, dot } from './dot'
import { type DottedRow, type DottedValues, dottedInput } from './dotted-values'
import type { Stamp } from './hlc'
import { contextInput, copyMatrix, pairsOf, readDot, readItc, readStamp } from './input/clocks'
import { plainObjectOf, storedVersionInput, type VectorLike, vectorClockInput } from './input/maps'
import { parseIfText } from './input/scalars'
import { type ItcStamp, parseItc } from './interval-tree-clock'
import { type LamportTime, readLamportTime } from './lamport'
import type { MatrixClock } from './matrix-clock'
import type { VectorClock } from './vector-clock'
import type { VersionVector } from './version-vector'

/**
 * Converts a vector clock to a plain object of counters by replica id.
 *
 * @example
 * ```ts
 * import { vectorClock, vectorClockToJson } from 'meldkit/clocks'
 *
 * vectorClockToJson(vectorClock({ alice: 2 })) // => { alice: 2 }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function vectorClockToJson(clock: VectorLike): Record<string, number> {
  return plainObjectOf(vectorClockInput.copy(clock), Number)
}

/**
 * Reads a vector clock from a plain object or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { counterOf, vectorClockFromJson } from 'meldkit/clocks'
 *
 * counterOf(vectorClockFromJson('{"alice":2}'), 'alice') // => 2
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function vectorClockFromJson(json: unknown): VectorClock {
  return vectorClockInput.copy(parseIfText(json, vectorClockInput.name))
}

/**
 * Converts a version vector to a plain object of counters by replica id.
 *
 * @example
 * ```ts
 * import { versionVector, versionVectorToJson } from 'meldkit/clocks'
 *
 * versionVectorToJson(versionVector({ alice: 2 })) // => { alice: 2 }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function versionVectorToJson(vector: VectorLike): Record<string, number> {
  return plainObjectOf(storedVersionInput.copy(vector), Number)
}

/**
 * Reads a version vector from a plain object or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { counterOf, versionVectorFromJson } from 'meldkit/clocks'
 *
 * counterOf(versionVectorFromJson('{"alice":2}'), 'alice') // => 2
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function versionVectorFromJson(json: unknown): VersionVector {
  return storedVersionInput.copy(parseIfText(json, storedVersionInput.name))
}

/**
 * Converts a Lamport time to a plain number.
 *
 * @example
 * ```ts
 * import { lamportTime, lamportTimeToJson } from 'meldkit/clocks'
 *
 * lamportTimeToJson(lamportTime(7)) // => 7
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function lamportTimeToJson(time: LamportTime): number {
  return readLamportTime(time)
}

/**
 * Reads a Lamport time from a number, a bigint or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { lamportTick, lamportTimeFromJson } from 'meldkit/clocks'
 *
 * lamportTick(lamportTimeFromJson('7')) // => 8
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function lamportTimeFromJson(json: unknown): LamportTime {
  return readLamportTime(parseIfText(json, 'Lamport clock'))
}

/**
 * Converts a hybrid clock stamp to a plain number, which sorts like the stamp.
 *
 * @example
 * ```ts
 * import { hlcTick, stamp, stampToJson } from 'meldkit/clocks'
 *
 * stampToJson(hlcTick(stamp(0), 5)) // => 5120
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function stampToJson(of: Stamp): number {
  return readStamp(of)
}

/**
 * Reads a hybrid clock stamp from a number, a bigint, the object from `hlcParts` or JSON text, and throws an
 * `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { stampFromJson } from 'meldkit/clocks'
 *
 * stampFromJson('5121') // => 5121
 * stampFromJson({ wallMs: 5, logical: 1 }) // => 5121
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function stampFromJson(json: unknown): Stamp {
  return readStamp(parseIfText(json, 'Hybrid clock'))
}

/**
 * Converts a matrix clock to a plain object with its epoch and rows.
 *
 * @example
 * ```ts
 * import { matrixClock, matrixClockToJson, matrixUpdate } from 'meldkit/clocks'
 *
 * const matrix = matrixUpdate(matrixClock(1), 1, 'alice', { bob: 3 })
 * matrixClockToJson(matrix) // => { epoch: 1, rows: { alice: { bob: 3 } } }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function matrixClockToJson(matrix: MatrixClock): {
  epoch: number
  rows: Record<string, Record<string, number>>
} {
  const { epoch, rows } = copyMatrix(matrix)
  return { epoch, rows: plainObjectOf(rows, row => plainObjectOf(row, Number)) }
}

/**
 * Reads a matrix clock from a plain object or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { matrixClockFromJson } from 'meldkit/clocks'
 *
 * matrixClockFromJson({ epoch: 1, rows: { alice: { bob: 3 } } }).rows.ids // => ['alice']
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function matrixClockFromJson(json: unknown): MatrixClock {
  return copyMatrix(parseIfText(json, 'Matrix clock'))
}

/**
 * Converts an interval tree stamp to a plain object with its two trees in normal form.
 *
 * @example
 * ```ts
 * import { itcFork, itcSeed, itcStampToJson } from 'meldkit/clocks'
 *
 * itcStampToJson(itcFork(itcSeed)[0]) // => { id: { left: 1, right: 0 }, event: 0 }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function itcStampToJson(stamp: ItcStamp): ItcStamp {
  return readItc(stamp)
}

/**
 * Reads an interval tree stamp from a plain object, JSON text or the text from `itcText`, and throws an
 * `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { itcStampFromJson, itcText } from 'meldkit/clocks'
 *
 * itcText(itcStampFromJson('{"id":1,"event":2}')) // => '1;2'
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function itcStampFromJson(json: unknown): ItcStamp {
  const data = isOwnText(json, ';') ? json : parseIfText(json, 'Interval tree clock')
  return typeof data === 'string' ? parseItc(data) : readItc(data)
}

/**
 * Converts a dot (write id) to a plain object with its id and counter.
 *
 * @example
 * ```ts
 * import { dot, dotToJson } from 'meldkit/clocks'
 *
 * dotToJson(dot('alice', 3)) // => { id: 'alice', counter: 3 }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function dotToJson(of: Dot): Dot {
  const { id, counter } = readDot(of)
  return dot(id, counter)
}

/**
 * Reads a dot from a plain object, JSON text or the text from `dotText`, and throws an `InvariantError` if it is
 * invalid.
 *
 * @example
 * ```ts
 * import { dotFromJson } from 'meldkit/clocks'
 *
 * dotFromJson('3@alice') // => { id: 'alice', counter: 3 }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function dotFromJson(json: unknown): Dot {
  return dotToJson(readDot(isOwnText(json, '@') ? json : parseIfText(json, 'Dot')))
}

/**
 * Converts a causal context to a plain object of inclusive ranges by replica id.
 *
 * @example
 * ```ts
 * import { causalContextToJson, rangeContext } from 'meldkit/clocks'
 *
 * causalContextToJson(rangeContext('alice', 2, 4)) // => { alice: [[2, 4]] }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function causalContextToJson(context: CausalContext): Record<string, [from: number, to: number][]> {
  return plainObjectOf(contextInput.copy(context), pairsOf)
}

/**
 * Reads a causal context from a plain object or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { causalContextFromJson, countDots } from 'meldkit/clocks'
 *
 * countDots(causalContextFromJson({ alice: [[1, 2], [5, 6]] })) // => 4
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function causalContextFromJson(json: unknown): CausalContext {
  return contextInput.copy(parseIfText(json, contextInput.name))
}

/**
 * Converts a dotted version vector set to a plain object of rows by replica id, with your values unchanged.
 *
 * @example
 * ```ts
 * import { dottedValuesToJson, emptyDottedValues, writeDotted } from 'meldkit/clocks'
 *
 * const held = writeDotted(emptyDottedValues<string>(), {}, 'milk', 'a')
 * dottedValuesToJson(held) // => { a: { count: 1, values: ['milk'] } }
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function dottedValuesToJson<Value>(held: DottedValues<Value>): Record<string, DottedRow<Value>> {
  return plainObjectOf(dottedInput<Value>().copy(held), row => row)
}

/**
 * Reads a dotted version vector set from a plain object or JSON text, and throws an `InvariantError` if it is invalid.
 *
 * @example
 * ```ts
 * import { currentValues, dottedValuesFromJson } from 'meldkit/clocks'
 *
 * currentValues(dottedValuesFromJson<string>({ a: { count: 1, values: ['milk'] } })) // => ['milk']
 * ```
 *
 * @see docs/clocks.md#store-and-send-clocks
 */
export function dottedValuesFromJson<Value = unknown>(json: unknown): DottedValues<Value> {
  const input = dottedInput<Value>()
  return input.copy(parseIfText(json, input.name))
}

/** Returns true for text such as `3@alice` or `1;0`, which has the separator and is not a JSON string or object. */
function isOwnText(input: unknown, separator: string): boolean {
  return typeof input === 'string' && input.includes(separator) && !/^\s*["{]/.test(input)
}
