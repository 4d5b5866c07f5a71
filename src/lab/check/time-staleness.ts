/** Measures the staleness of reads in time: the smallest lag that explains all of them. */

import { show } from '../../core/base/error'
import { type Cluster, clustersByKey } from './clusters'
import { countWhere } from './collections'
import { endOf, type History, type Operation, refuse } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { clusterVerdict, conflictAnomaly } from './register-zones'
import { anomaly, type Verdict } from './verdict'
import { type Conflict, conflictOf, laggingZone } from './zones'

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
