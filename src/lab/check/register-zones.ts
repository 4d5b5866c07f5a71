/** Checks registers with unique values without a search, and explains conflicts between clusters. */

import { show } from '../../core/base/error'
import { type Cluster, clustersByKey } from './clusters'
import { firstOf, unique } from './collections'
import { byCall, type History, type Operation, operationText } from './history'
import type { RegisterOptions } from './register-history'
import { capitalized } from './report-text'
import { type Anomaly, anomaly, type Verdict, verdictOf } from './verdict'
import { atomicZone, type Conflict, conflictOf, type Zone } from './zones'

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
export function smallestConflict(
  conflict: Conflict,
  options: RegisterOptions,
  zoneOf: (cluster: Cluster) => Zone,
): Conflict {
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
export function operationsOf(conflict: Conflict): readonly Operation[] {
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
