/** Checks strong eventual consistency: replicas that have seen the same writes have the same bytes. */

import { isBytes } from '../../codec/byte-values'
import { isPlainObject } from '../../codec/value'
import { show } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { isCount } from './collections'
import { type Operation, operationText, refuse } from './history'
import { firstMissing } from './seen'
import { anomaly, type Verdict, violation } from './verdict'

/** The state of one replica at one time. */
export interface Observation {
  readonly replica: string
  /**
   * The dots (write ids) that the replica has seen: a version vector, or a string that is equal only for equal dots. If
   * states are compacted up to a horizon, include the horizon in the string.
   */
  readonly seen: Readonly<Record<string, number>> | string
  /** The state in canonical encoding. */
  readonly bytes: string | Uint8Array
  /** The time of the observation. List order breaks ties. */
  readonly at: number
}

// Shapiro et al., "Conflict-Free Replicated Data Types" (SSS 2011), section 2.2: strong convergence. We compare bytes
// instead of query results, to find a difference before it is read. O(n log n + n·w) for n observations and w replicas
// in a vector.
/**
 * Checks that replicas that have seen the same dots have equal bytes, and that the version vector of a replica never
 * shrinks.
 *
 * A replica that loses its state must use a new id. A violation is `same dots, other bytes` or `seen shrank`, and lists
 * two observations as `observe` operations.
 *
 * @throws InvariantError `argument` if an observation is incomplete, or has an invalid time or counter.
 *
 * @example
 * ```ts
 * import { checkConvergence } from 'meldkit/check'
 *
 * const alice = { replica: 'alice', seen: { alice: 1, bob: 1 }, bytes: 'ab', at: 1 }
 * const bob = { replica: 'bob', seen: { bob: 1, alice: 1 }, bytes: 'ba', at: 2 }
 * const verdict = checkConvergence([alice, bob])
 * verdict.kind === 'violation' && verdict.anomaly // => 'same dots, other bytes'
 * ```
 *
 * @see docs/check.md
 */
export function checkConvergence(observations: readonly Observation[]): Verdict {
  const guarantee = 'convergence'
  const steps = observations.length
  const fault = (name: string, first: Observation, second: Observation, relation: string) => {
    const a = operationOf(first)
    const b = operationOf(second)
    return violation(
      guarantee,
      steps,
      anomaly(name, [a, b], `"${operationText(b)}" ${relation} "${operationText(a)}".`),
    )
  }
  for (const observation of observations) checkObservation(observation)
  const byDots = new Map<string, readonly [bytes: string, first: Observation]>()
  const latest = new Map<string, Observation>()
  for (const observation of observations.slice().sort((a, b) => a.at - b.at)) {
    const { replica, seen } = observation
    const before = latest.get(replica)
    if (typeof before?.seen === 'object' && typeof seen === 'object' && firstMissing(seen, before.seen))
      return fault('seen shrank', before, observation, 'has seen fewer dots than')
    latest.set(replica, observation)
    const bytes = bytesText(observation.bytes)
    const [expected, first] = getOrAdd(byDots, seenText(seen), () => [bytes, observation] as const)
    if (bytes !== expected)
      return fault('same dots, other bytes', first, observation, 'has seen the same dots but has different bytes from')
  }
  return { kind: 'ok', guarantee, steps }
}

function checkObservation(observation: Observation): void {
  const { replica, seen, bytes, at } = observation
  const isComplete =
    typeof replica === 'string' &&
    (typeof seen === 'string' || isPlainObject(seen)) &&
    (typeof bytes === 'string' || isBytes(bytes) || Array.isArray(bytes))
  if (!isComplete)
    refuse(
      `Convergence: an observation needs "replica", "seen" and "bytes", got ${show(observation)}. Record all three.`,
    )
  const refuseValue = (rule: string, got: unknown) =>
    refuse(`Convergence: ${rule}, got ${show(got)} at ${show(replica)}.`)
  if (!Number.isFinite(at)) refuseValue('the time of an observation must be a finite number', at)
  if (typeof seen === 'string') return
  for (const counter of Object.values(seen))
    if (!isCount(counter)) refuseValue('counters must be whole numbers of at least 0', counter)
}

function operationOf({ replica, seen, bytes, at }: Observation): Operation {
  const output = bytesText(bytes).replace(/^"/, '')
  const vector = typeof seen !== 'string' && { seen }
  return {
    process: replica,
    key: '',
    name: 'observe',
    input: seen,
    output,
    outcome: 'ok',
    call: at,
    return: at,
    ...vector,
  }
}

/** Returns a canonical key. A leading quote keeps strings apart from version vectors. */
function seenText(seen: Observation['seen']): string {
  if (typeof seen === 'string') return `"${seen}`
  const ids = Object.keys(seen).filter(id => seen[id] !== 0)
  return JSON.stringify(ids.sort().map(id => [id, seen[id]]))
}

/** Returns a canonical key. A leading quote keeps strings apart from bytes. */
function bytesText(bytes: string | Uint8Array): string {
  if (typeof bytes === 'string') return `"${bytes}`
  let text = ''
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0')
  return text
}
