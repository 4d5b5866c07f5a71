/**
 * Measures how far reads lag behind writes, in time and in versions.
 *
 * A *cluster* is a write with the reads of its value. Two clusters *conflict* if each must precede the other.
 */

import { show } from '../../core/base/error'
import { countWhere, defined, isCount } from './collections'
import { endOf, type History, type Operation, refuse } from './history'
import {
  checkLinearizable,
  type LinearizableOptions,
  mergedOrder,
  type Searched,
  searchObjects,
  simplerHistories,
} from './linearizable'
import { illegal, type Model, valueText } from './model'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { clusterVerdict, conflictAnomaly } from './registers'
import { isRelevant } from './shrink-history'
import { anomaly, type Satisfied, satisfied, type Undecided, undecided, type Verdict, type Violation } from './verdict'
import { type Cluster, type Conflict, clustersByKey, conflictOf, laggingZone } from './zones'

/** The staleness of the reads of one key, in the unit of the history's clock. */
export interface KeyStaleness {
  readonly key: string
  /** The smallest lag that explains all reads of the key, or infinity if none does. */
  readonly lag: number
  /**
   * Each answered read, in call order, with its `lag`: how long its value had been outdated, or infinity if no write
   * explains it.
   */
  readonly reads: readonly { readonly read: Operation; readonly lag: number }[]
}

/** The result of {@link timeStaleness}. */
export interface TimeStaleness {
  /** The largest lag of any key, or 0 if the history is linearizable. */
  readonly lag: number
  /** The result for each key, in order of first call. */
  readonly keys: readonly KeyStaleness[]
}

// Golab, Li, Shah, "Analyzing Consistency Properties for Fun and Profit" (PODC 2011), section 4: Δ-atomicity. Our
// search advances by the lag that each conflict needs, so it ends on an exact value. O(n log n) per step of a binary
// search, with at most two steps per bit of the time span. The lag of a single read is the time since the first end of
// a write that was called after its own write had ended. It never exceeds the lag of its key.
/**
 * Measures how stale register reads are in time: the smallest lag that makes the history linearizable if every read is
 * called that much earlier.
 *
 * All times must be from one clock. The lag is infinite if a read returns a value that had not been written.
 *
 * @throws InvariantError `argument` or `value`, like {@link checkRegister}. Written values must be unique.
 *
 * @example
 * ```ts
 * import { parseHistory, timeStaleness } from 'meldkit/check'
 *
 * const history = parseHistory(`
 *   {"process":"a","key":"x","name":"write","input":1,"outcome":"ok","call":0,"return":10}
 *   {"process":"a","key":"x","name":"write","input":2,"outcome":"ok","call":20,"return":30}
 *   {"process":"b","key":"x","name":"read","output":1,"outcome":"ok","call":35,"return":36}`)
 * timeStaleness(history).lag // => 5
 * ```
 *
 * @see docs/check.md
 */
export function timeStaleness(history: History, options: RegisterOptions = {}): TimeStaleness {
  const parts = registerParts(history)
  const keys = clustersByKey(history, options).map(({ clusters, impossible }, i) => {
    const part = parts[i] as RegisterPart
    return { key: part.key, lag: impossible ? Infinity : leastLag(clusters), reads: readLags(part, options) }
  })
  return { lag: keys.reduce((most, { lag }) => Math.max(most, lag), 0), keys }
}

/**
 * Checks that no register read is staler than `lagMax` (Δ-atomicity), in O(n log n).
 *
 * @param lagMax The limit, at least 0, in the unit of the history's clock.
 * @throws InvariantError `argument` if `lagMax` is invalid; otherwise like {@link timeStaleness}.
 *
 * @example
 * ```ts
 * import { checkTimeStaleness, type Operation } from 'meldkit/check'
 *
 * const write: Operation = { process: 'a', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 1, return: 2 }
 * const read: Operation = { process: 'b', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 7, return: 8 }
 * checkTimeStaleness([write, read], 5, { initial: 0 }).kind // => 'ok'
 * checkTimeStaleness([write, read], 4, { initial: 0 }).kind // => 'violation'
 * ```
 */
export function checkTimeStaleness(history: History, lagMax: number, options: RegisterOptions = {}): Verdict {
  if (!(lagMax >= 0)) refuse(`Time staleness: the bound must be a number of at least 0, got ${show(lagMax)}.`)
  const zoneOf = (cluster: Cluster) => laggingZone(cluster, lagMax)
  return clusterVerdict(history, options, `staleness of at most ${lagMax}`, zoneOf, conflict => {
    const { operations, explanation } = conflictAnomaly(conflict)
    return anomaly('too stale', operations, `${explanation} They need a lag of ${neededLag(conflict)}.`)
  })
}

/** Bisects for the smallest lag without a conflict. Every lag below `low` has one, and `high` has none. */
function leastLag(clusters: readonly Cluster[]): number {
  const conflictAt = (lag: number) => conflictOf(clusters.map(cluster => laggingZone(cluster, lag)))
  let low = 0
  let high = Infinity
  for (;;) {
    const conflict = conflictAt(low)
    if (conflict === undefined) return low
    low = raised(low, conflict)
    if (high === Infinity) high = largestLag(clusters)
    const middle = low + (high - low) / 2
    const there = middle > low && middle < high ? conflictAt(middle) : undefined
    if (there !== undefined) low = raised(middle, there)
    else if (middle > low) high = middle
  }
}

/** Returns the lag that resolves a conflict. It must exceed `lag` despite rounding, so that the search ends. */
function raised(lag: number, conflict: Conflict): number {
  return Math.max(neededLag(conflict), lag + lag * 2.3e-16)
}

/** One value can precede the other once its last read is moved before the other's first end. */
function neededLag([a, b]: Conflict): number {
  return Math.min(lagToPrecede(a.cluster, b.cluster), lagToPrecede(b.cluster, a.cluster))
}

function lagToPrecede(earlier: Cluster, later: Cluster): number {
  return earlier.writeCall > later.firstEnd ? Infinity : earlier.lastReadCall - later.firstEnd
}

/** A lag with which every read was called before anything had ended. */
function largestLag(clusters: readonly Cluster[]): number {
  let lastCall = -Infinity
  let firstEnd = Infinity
  for (const { lastReadCall, firstEnd: end, write } of clusters) {
    lastCall = Math.max(lastCall, lastReadCall)
    if (write !== undefined) firstEnd = Math.min(firstEnd, end)
  }
  return lastCall - firstEnd
}

/** Returns the lag of each read on its own. */
function readLags({ reads, writes }: RegisterPart, { initial }: RegisterOptions): KeyStaleness['reads'] {
  const firstEnd = firstEnds(writes)
  const byValue = new Map(writes.map(write => [valueKeyOf(write), write]))
  return reads.map(read => {
    const value = valueKeyOf(read)
    const write = byValue.get(value)
    if (value !== valueKey(initial) && (!write || write.call > endOf(read))) return { read, lag: Infinity }
    return { read, lag: Math.max(0, read.call - firstEnd(write ? endOf(write) : -Infinity)) }
  })
}

/** For a time, the first end of a write that was called after it. `writes` are sorted by call. */
function firstEnds(writes: readonly Operation[]): (time: number) => number {
  const ends: number[] = []
  let first = Infinity
  for (let i = writes.length - 1; i >= 0; i--) {
    first = Math.min(first, endOf(writes[i] as Operation))
    ends[i] = first
  }
  return time => ends[countWhere(writes, write => write.call <= time)] ?? Infinity
}

/** Options of {@link versionStaleness}. */
export interface VersionStalenessOptions extends LinearizableOptions {
  /** The largest acceptable `k`. Default: the number of versions, so any lag is accepted. */
  readonly kMax?: number
}

/** The result of {@link versionStaleness}: a verdict that, if `ok`, includes the smallest `k`. */
export type VersionStaleness = (Satisfied & { readonly k: number }) | Undecided | Violation

// Aiyer, Alvisi and Bazzi, "On the availability of non-strict quorum systems" (DISC 2005); Golab, Hurwitz and Li, "On
// the k-atomicity-verification problem" (ICDCS 2013). We differ: any model, a search instead of bounds on k, and values
// need not be unique. The largest k of all objects counts. States are k times as large as in `checkLinearizable`.
/**
 * Measures the smallest `k` such that every read returns one of the `k` newest versions (k-atomicity). `k` = 1 means
 * linearizable.
 *
 * Every operation that is not a read acts on the newest version and creates a new one, even with an equal value. The
 * verdict is `violation` if `kMax` is not enough. Runs about log2 `k` searches of up to `stepsMax` steps each.
 *
 * @throws InvariantError `argument` if `kMax` is not a positive integer; otherwise like {@link checkLinearizable}.
 *
 * @example
 * ```ts
 * import { type History, registerModel, versionStaleness } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 1 },
 *   { process: 'alice', key: 'x', name: 'write', input: 2, outcome: 'ok', call: 2, return: 3 },
 *   { process: 'bob', key: 'x', name: 'read', output: 1, outcome: 'ok', call: 4, return: 5 },
 * ]
 * const staleness = versionStaleness(registerModel(0), history)
 * staleness.kind === 'ok' && staleness.k // => 2
 * versionStaleness(registerModel(0), history, { kMax: 1 }).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function versionStaleness<State>(
  model: Model<State>,
  history: History,
  options: VersionStalenessOptions = {},
): VersionStaleness {
  const { kMax = versionsOf(model, history), ...searchOptions } = options
  if (!isCount(kMax) || kMax < 1)
    refuse(`Version staleness: kMax must be a whole number of at least 1, got ${show(kMax)}. 1 is linearizability.`)
  // A history that is valid for k is valid for any larger k. So k doubles until it is enough, then we bisect.
  let tooFew = 0
  let enough = kMax + 1
  let steps = 0
  let found: Searched | undefined
  while (enough - tooFew > 1) {
    const k = found ? (tooFew + enough) >> 1 : Math.min(kMax, Math.max(1, tooFew * 2))
    const searched = searchObjects(staleModel(model, k), history, searchOptions)
    steps += searched.steps
    if (searched.undecided.length > 0) {
      const versions = k === 1 ? 'the newest version' : `one of the ${k} newest versions`
      const reason =
        `The search could not decide if each read returns ${versions}. ` +
        `Allow more steps, or record ${simplerHistories}.`
      return undecided(guaranteeOf(kMax), steps, reason)
    }
    if (searched.refuted) tooFew = k
    else {
      enough = k
      found = searched
    }
  }
  if (found) {
    const verdict = satisfied(history, guaranteeOf(enough), steps, mergedOrder(found.searches))
    return verdict.kind === 'ok' ? { ...verdict, k: enough } : verdict
  }
  const verdict = checkLinearizable(staleModel(model, kMax), history, searchOptions)
  return { ...(verdict as Violation), guarantee: guaranteeOf(kMax), steps: steps + verdict.steps }
}

const guaranteeOf = (k: number): string => (k === 1 ? 'linearizability' : `reads of the ${k} newest versions`)

/** Counts all versions, including the initial one. No read can lag further. */
function versionsOf<State>(model: Model<State>, history: History): number {
  return 1 + history.filter(operation => isRelevant(model, operation) && !model.isRead(operation)).length
}

/** The last `k` states, newest first. */
export type Versions<State> = readonly State[]

/** Wraps a model so that a read may see any of the `k` newest versions. */
function staleModel<State>(model: Model<State>, k: number): Model<Versions<State>> {
  return {
    name: `${model.name}, ${k} versions`,
    initial: [model.initial],
    step(versions, operation) {
      if (model.isRead(operation))
        return versions.some(state => model.step(state, operation) !== illegal) ? versions : illegal
      const next = model.step(versions[0] as State, operation)
      return next === illegal ? illegal : [next as State, ...versions.slice(0, k - 1)]
    },
    stateKey: versions => valueText(model.stateKey === undefined ? versions : versions.map(model.stateKey)),
    isRead: model.isRead,
    ...defined({ about: model.about, isOutputOptional: model.isOutputOptional }),
  }
}
