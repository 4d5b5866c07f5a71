/**
 * The cache behind all lazy views: a result is derived from the result for a similar input.
 *
 * Inputs form *series*: the versions of one map, of one group, or of one view's result. All maps of a series share one
 * `Show` object, which identifies it. A view keeps a separate cache for each series, so it can serve many groups.
 */
import { invariant } from '../core/base/error'
import { type AnyChamp, dataLength, emptyChamp, nodeIndex } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import { type Behind, behindView, type Show } from '../types/champ-view'

/** The input of a lazy view: the value of a replicated map or set. In a set, each element is its own key. */
export type Entries<Key extends Scalar, Value> = ReadonlyMap<Key, Value> | ReadonlySet<Value>

/** The key type of a map, or the element type of a set. */
export type KeyOfEntries<Input> =
  Input extends ReadonlyMap<infer Key, unknown> ? Key : Input extends ReadonlySet<infer Element> ? Element : never

export type AnyShow = Show<unknown, unknown>

/** The input maps of one call, and the state that was computed from them. */
interface Computed<State> {
  readonly maps: readonly AnyChamp[]
  readonly state: State
}

/** The newest input is always used if it differs in fewer nodes than this, or if the maps are smaller. */
const nearEnough = 256

/** Creates a view of one input. `start` runs once for each series, and returns the function for its maps. */
export function perSeries<Result>(
  start: (show: AnyShow, isSet: boolean) => (map: AnyChamp) => Result,
): (input: object) => Result {
  const bySeries = new WeakMap<AnyShow, (map: AnyChamp) => Result>()
  return input => {
    const { map, show } = inputOf(input)
    let compute = bySeries.get(show)
    if (compute === undefined) {
      compute = start(show, !('get' in input))
      bySeries.set(show, compute)
    }
    return compute(map)
  }
}

/** Returns the trie behind the value of a map or set. */
export function inputOf(input: object): Behind<Scalar, unknown, unknown> {
  const behind = input ? behindView(input) : undefined
  invariant(behind !== undefined, 'argument', () => {
    const kind = Object.prototype.toString.call(input).slice(8, -1)
    const needs = 'the value of a replicated map or set, or a map that another view returned'
    return `A lazy view needs ${needs}, got ${kind}. A plain Map can change in place: compute from it directly.`
  })
  return behind
}

/**
 * Creates a memoized function of one or two maps. `empty` is its state for empty maps.
 *
 * `advance` continues from the closer of the two newest inputs. There are two because applications often alternate
 * between confirmed and optimistic versions. Older states stay cached while their inputs are alive.
 */
export function incremental<Maps extends [AnyChamp] | [AnyChamp, AnyChamp], State>(
  empty: State,
  advance: (state: State, from: Maps, to: Maps) => State,
): (...maps: Maps) => State {
  const known = new WeakMap<AnyChamp, unknown>()
  let newest: Computed<State> = { maps: [emptyChamp(), emptyChamp()], state: empty }
  let second = newest
  return (...maps) => {
    const [first, last = first] = maps
    if (maps.length > 1 && !known.has(first)) known.set(first, new WeakMap())
    const cache = (maps.length > 1 ? known.get(first) : known) as WeakMap<AnyChamp, Computed<State>>
    let computed = cache.get(last)
    if (computed === undefined) {
      const near = nearer(newest, second, maps)
      computed = { maps, state: advance(near.state, near.maps as Maps, maps) }
      cache.set(last, computed)
    }
    if (computed !== newest) {
      second = newest
      newest = computed
    }
    return computed.state
  }
}

/** Returns the candidate that differs less from `maps`. The search costs at most four times the smaller difference. */
function nearer<State>(a: Computed<State>, b: Computed<State>, maps: readonly AnyChamp[]): Computed<State> {
  if (a === b || maps.every(map => map.size < nearEnough)) return a
  for (let limit = nearEnough; ; limit *= 2) {
    if (isWithin(a.maps, maps, limit)) return a
    if (isWithin(b.maps, maps, limit)) return b
  }
}

function isWithin(from: readonly AnyChamp[], to: readonly AnyChamp[], limit: number): boolean {
  let left = limit
  for (let i = 0; i < to.length; i++) left = limitLeft(from[i]!, to[i]!, left)
  return left > 0
}

/** Subtracts from `limit` the nodes in which two maps differ, and the entries of nodes that only one of them has. */
function limitLeft(a: AnyChamp, b: AnyChamp, limit: number): number {
  if (a === b) return limit
  let left = limit - 1
  if (a.dataMap === b.dataMap && a.nodeMap === b.nodeMap) {
    for (let i = dataLength(a); i < a.slots.length && left > 0; i++)
      if (a.slots[i] !== b.slots[i]) left = limitLeft(a.slots[i] as AnyChamp, b.slots[i] as AnyChamp, left)
    return left
  }
  for (let bits = a.nodeMap | b.nodeMap; bits !== 0 && left > 0; bits &= bits - 1) {
    const bit = bits & -bits
    const inA = a.nodeMap & bit ? (a.slots[nodeIndex(a, bit)] as AnyChamp) : undefined
    const inB = b.nodeMap & bit ? (b.slots[nodeIndex(b, bit)] as AnyChamp) : undefined
    left = inA && inB ? limitLeft(inA, inB, left) : left - (inA ?? inB ?? b).size
  }
  return left
}
