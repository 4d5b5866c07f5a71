/**
 * The register checkers that need no search: linearizability with unique values, regularity and weak reads.
 *
 * A *cluster* is a write with the reads of its value. Two clusters *conflict* if each must precede the other.
 */

import { show } from '../../core/base/error'
import { countWhere, firstOf, unique } from './collections'
import { byCall, endOf, type History, type Operation, operationText } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { capitalized } from './report-text'
import { type Anomaly, anomaly, type Verdict, verdictOf } from './verdict'
import {
  atomicZone,
  type Cluster,
  type Conflict,
  clustersByKey,
  conflictOf,
  impossibleRead,
  regularZone,
  sourcesOf,
  type Zone,
} from './zones'

/** `zoneOf` defines the guarantee, by choosing which operations constrain the order. O(n log n). */
export function clusterVerdict(
  history: History,
  options: RegisterOptions,
  guarantee: string,
  zoneOf: (cluster: Cluster) => Zone,
  describe = conflictAnomaly,
): Verdict {
  const found = firstOf(clustersByKey(history, options), ({ clusters, impossible }) => {
    const conflict = conflictOf(clusters.map(zoneOf))
    return conflict ? describe(smallestConflict(conflict, options, zoneOf)) : impossible
  })
  return verdictOf(history, guarantee, found)
}

/** Removes the reads that the conflict does not need. */
function smallestConflict(conflict: Conflict, options: RegisterOptions, zoneOf: (cluster: Cluster) => Zone): Conflict {
  const operations = operationsOf(conflict)
  for (const read of operations) {
    if (read.name !== 'read') continue
    const rest = operations.filter(operation => operation !== read)
    const [key] = clustersByKey(rest, options)
    const smaller = key && conflictOf(key.clusters.map(zoneOf))
    if (smaller !== undefined) return smallestConflict(smaller, options, zoneOf)
  }
  return conflict
}

/** The operations that show a conflict, by time of call. */
function operationsOf(conflict: Conflict): readonly Operation[] {
  const shown = conflict.flatMap(({ cluster, ended, called }) => [cluster.write, ended, called])
  return byCall(unique(shown).filter(operation => operation !== undefined))
}

/** Explains why each of two values must precede the other. */
export function conflictAnomaly(conflict: Conflict): Anomaly {
  const [a, b] = conflict
  const why = capitalized(`${reason(a, b)}; ${reason(b, a)}. No order of the two fits.`)
  return anomaly(anomalyName(a.cluster, b.cluster), operationsOf(conflict), why)
}

function anomalyName(a: Cluster, b: Cluster): string {
  if (isStale(a, b) || isStale(b, a)) return 'stale read'
  if (isInversion(a, b) || isInversion(b, a)) return 'new-old inversion'
  const areReadAfterWrites = a.writeEnd < b.lastReadCall && b.writeEnd < a.lastReadCall
  return areReadAfterWrites ? 'reads disagree on the order of writes' : 'two values alternate'
}

/** True if `old` was read after a later write had completed. */
function isStale(old: Cluster, later: Cluster): boolean {
  return old.writeEnd < later.writeCall && later.writeEnd < old.lastReadCall
}

/** True if `old` was read after a later write had been read. */
function isInversion(old: Cluster, later: Cluster): boolean {
  return old.writeEnd < later.writeCall && later.firstEnd < old.lastReadCall
}

function reason(before: Zone, after: Zone): string {
  const called = after.called === undefined ? '' : operationText(after.called)
  const values = `${valueText(before)} comes before ${valueText(after)}`
  return before.ended === undefined
    ? `${values}, since it precedes all writes`
    : `${values}, since "${operationText(before.ended)}" had ended before "${called}" was called`
}

function valueText({ cluster }: Zone): string {
  return cluster.write === undefined ? 'the initial value' : show(cluster.write.input)
}

// Gibbons, Korach, "Testing Shared Memories" (SIAM Journal on Computing, 1997), section 5. We add open writes and an
// initial value, and reduce a conflict to two writes and at most four reads. Failed and unknown reads are ignored.
/**
 * Checks `read` and `write` operations on registers for linearizability, in O(n log n).
 *
 * The values written to a key must be unique and differ from the initial value. Otherwise, use
 * {@link checkLinearizable}. The anomalies are `value out of thin air`, `read of a failed write`,
 * `read from the future`, `stale read`, `new-old inversion`, `reads disagree on the order of writes` and
 * `two values alternate`.
 *
 * @throws InvariantError `argument` if the history is malformed, has other operations, or writes a repeated or initial
 * value.
 * @throws InvariantError `value` if a value is not JSON.
 *
 * @example
 * ```ts
 * import { checkRegister, type Operation } from 'meldkit/check'
 *
 * const write: Operation = { process: 'a', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 1, return: 2 }
 * const read: Operation = { process: 'b', key: 'x', name: 'read', output: 0, outcome: 'ok', call: 3, return: 4 }
 * checkRegister([write, { ...read, output: 1 }], { initial: 0 }).kind // => 'ok'
 * const verdict = checkRegister([write, read], { initial: 0 })
 * verdict.kind === 'violation' && verdict.anomaly // => 'stale read'
 * ```
 *
 * @see docs/check.md
 */
export function checkRegister(history: History, options: RegisterOptions = {}): Verdict {
  return clusterVerdict(history, options, 'linearizability', atomicZone)
}

/**
 * The strictness of {@link checkRegular}. Linearizability implies `write-order`, which implies `weak`. With one writer,
 * the two are equal.
 *
 * - `weak`: each read on its own is consistent with some order of the writes.
 * - `write-order`: any two reads also agree on the order of the writes that were called before both returned.
 */
export type RegularCondition = 'weak' | 'write-order'

// Lamport, "On Interprocess Communication" (Distributed Computing, 1986), part II; Shao, Welch, Pierce, Lee,
// "Multiwriter Consistency Conditions for Shared Memory Registers" (SIAM Journal on Computing, 2011). These are the
// first two of their four conditions, decided by pairs of writes instead of orders. `weak`: a read may return a
// concurrent write, or a finished one unless another write lies entirely between the two. `write-order`: in addition,
// no two writes had both ended before each other's value was read.
/**
 * Checks that each read of a register returns the last completed write or a concurrent one, in O(n log n). Any number
 * of writers is allowed.
 *
 * `write-order` needs unique values; `weak` does not. Anomalies are named as in {@link checkRegister}.
 *
 * @throws InvariantError `argument` if the history is malformed, has operations other than `read` and `write`, or (for
 * `write-order`) writes a repeated or initial value.
 * @throws InvariantError `value` if a value is not JSON.
 *
 * @example
 * ```ts
 * import { checkRegister, checkRegular, parseHistory } from 'meldkit/check'
 *
 * const history = parseHistory(`
 *   {"process":"a","key":"x","name":"write","input":1,"outcome":"ok","call":0,"return":9}
 *   {"process":"b","key":"x","name":"read","output":1,"outcome":"ok","call":1,"return":2}
 *   {"process":"b","key":"x","name":"read","output":0,"outcome":"ok","call":3,"return":4}`)
 * checkRegular(history, 'write-order', { initial: 0 }).kind // => 'ok'
 * checkRegister(history, { initial: 0 }).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkRegular(history: History, condition: RegularCondition, options: RegisterOptions = {}): Verdict {
  const guarantee = `regularity (${condition})`
  if (condition === 'write-order') return clusterVerdict(history, options, guarantee, regularZone)
  const found = firstOf(registerParts(history), part => weakFault(part, valueKey(options.initial)))
  return verdictOf(history, guarantee, found)
}

/** The first read that no order of the writes explains. */
function weakFault({ reads, writes, failed }: RegisterPart, initial: unknown) {
  const source = sourcesOf(writes)
  const superseding = latestEnded(writes)
  for (const read of reads) {
    const value = valueKeyOf(read)
    const later = superseding(read.call)
    if (value === initial && later === undefined) continue
    const write = source(value, endOf(read))
    if (write === undefined && value !== initial) {
      return impossibleRead(read, source(value, Infinity), failed)
    }
    // The read is stale if another write ran entirely between the last write of its value and the read.
    if (later !== undefined && (write === undefined || endOf(write) < later.call)) return staleRead(read, write, later)
  }
  return undefined
}

/** Builds a lookup of the last-called write that ended before a time. O(n log n), then O(log n) per lookup. */
function latestEnded(writes: readonly Operation[]): (time: number) => Operation | undefined {
  const ended: Operation[] = writes.filter(write => Number.isFinite(endOf(write))).sort((a, b) => endOf(a) - endOf(b))
  const latest: Operation[] = []
  for (const write of ended) {
    const last = latest[latest.length - 1]
    latest.push(last !== undefined && last.call > write.call ? last : write)
  }
  return time => latest[countWhere(ended, write => endOf(write) < time) - 1]
}

function staleRead(read: Operation, write: Operation | undefined, later: Operation) {
  const from = write === undefined ? 'of the initial value' : `of the value of "${operationText(write)}"`
  const why = `"${operationText(read)}" is a read ${from}, but "${operationText(later)}" ran entirely between the two.`
  return anomaly('stale read', write ? [write, later, read] : [later, read], why)
}

/** Options of {@link checkWeak}. */
export interface WeakOptions extends RegisterOptions {
  /**
   * The time to live of a value, from the return of its last write, in the unit of the history's clock. Default: no
   * expiry.
   */
  readonly expiresAfter?: number
}

/**
 * Checks that every read returns the initial value or an unexpired value whose write was called before the read
 * returned, in O(n log n).
 *
 * Values may repeat, and the value of an `unknown` write never expires. The anomalies are `value out of thin air`,
 * `read of a failed write`, `read from the future` and `read after expiry`.
 *
 * @throws InvariantError `argument` if the history is malformed or has operations other than `read` and `write`.
 * @throws InvariantError `value` if a value is not JSON.
 *
 * @example
 * ```ts
 * import { checkWeak, type Operation } from 'meldkit/check'
 *
 * const write: Operation = { process: 'a', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 1, return: 2 }
 * const read: Operation = { process: 'b', key: 'x', name: 'read', output: 1, outcome: 'ok', call: 13, return: 14 }
 * checkWeak([write, read], { expiresAfter: 11 }).kind // => 'ok'
 * checkWeak([write, read], { expiresAfter: 10 }).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function checkWeak(history: History, options: WeakOptions = {}): Verdict {
  const { initial = null, expiresAfter = Infinity } = options
  const guarantee = expiresAfter === Infinity ? 'weak' : `weak, expiring after ${expiresAfter}`
  const found = firstOf(registerParts(history), part => partFault(part, valueKey(initial), expiresAfter))
  return verdictOf(history, guarantee, found)
}

function partFault({ reads, writes, failed }: RegisterPart, initial: unknown, expiresAfter: number) {
  const source = sourcesOf(writes)
  for (const read of reads) {
    const value = valueKeyOf(read)
    if (value === initial) continue
    const write = source(value, endOf(read))
    if (write === undefined) return impossibleRead(read, source(value, Infinity), failed)
    const expiry = endOf(write) + expiresAfter
    if (expiry < read.call) {
      const why =
        `"${operationText(read)}" returned the value of "${operationText(write)}", ` +
        `which expired at ${expiry} at the latest.`
      return anomaly('read after expiry', [write, read], why)
    }
  }
  return undefined
}
