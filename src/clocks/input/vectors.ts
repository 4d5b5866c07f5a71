/**
 * Reads version vectors and vector clocks. A counter of 0 is omitted, since an absent replica counts as 0.
 */
import { show } from '../../core/base/error'
import { counterMax } from '../dot'
import type { ReplicaId } from '../replica-id'
import type { ReplicaMap } from '../replica-map'
import { type MapReader, mapReader } from './maps'
import { isIntegerIn, numberOf, readInteger, refuseClock } from './scalars'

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

/** Its `copy` also requires that each counter is that of a dot. */
export const storedVersionInput = /* @__PURE__ */ vectorReader(
  'Version vector',
  'versionVectorFromJson',
  (counter, id) => readInteger(counter, 'Version vector', { part: 'the counter', id, max: counterMax }),
)
