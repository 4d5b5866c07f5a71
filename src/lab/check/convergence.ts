/** Checks strong eventual consistency: replicas that have seen the same writes have the same bytes. */

import { isBytes } from '../../codec/byte-values'
import { isPlainObject } from '../../codec/value'
import { invariant, show } from '../../core/base/error'
import { type History, type Operation, operationText } from './history'
import type { Verdict } from './verdict'

/** The state of one replica at one time. */
export interface Observation {
  readonly replica: string
  /**
   * The dots that the replica has seen: a version vector, or a string that is equal only for equal dots. If states are
   * compacted up to a horizon, include the horizon in the string.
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
  const verdict = { guarantee: 'convergence', steps: observations.length }
  for (const observation of observations) checkObservation(observation)
  const bytesOf = new Map<string, readonly [string, Observation]>()
  const latest = new Map<string, Observation>()
  for (const observation of observations.slice().sort((a, b) => a.at - b.at)) {
    const before = latest.get(observation.replica)
    if (before !== undefined && hasShrunk(before.seen, observation.seen)) {
      return { kind: 'violation', ...verdict, ...fault('seen shrank', before, observation) }
    }
    latest.set(observation.replica, observation)
    const dots = seenText(observation.seen)
    const bytes = bytesText(observation.bytes)
    const known = bytesOf.get(dots)
    if (known !== undefined && known[0] !== bytes) {
      return { kind: 'violation', ...verdict, ...fault('same dots, other bytes', known[1], observation) }
    }
    if (known === undefined) bytesOf.set(dots, [bytes, observation])
  }
  return { kind: 'ok', ...verdict }
}

function checkObservation(observation: Observation): void {
  const { replica, seen, bytes, at } = observation
  invariant(
    typeof replica === 'string' &&
      (typeof seen === 'string' || isPlainObject(seen)) &&
      (typeof bytes === 'string' || isBytes(bytes) || Array.isArray(bytes)),
    'argument',
    () =>
      `Convergence: an observation needs "replica", "seen" and "bytes", got ${show(observation)}. Record all three.`,
  )
  invariant(
    Number.isFinite(at),
    'argument',
    () => `Convergence: the time of an observation must be a finite number, got ${show(at)} at ${show(replica)}.`,
  )
  if (typeof seen === 'string') return
  for (const counter of Object.values(seen)) {
    invariant(
      Number.isSafeInteger(counter) && counter >= 0,
      'argument',
      () => `Convergence: counters must be whole numbers of at least 0, got ${show(counter)} at ${show(replica)}.`,
    )
  }
}

function hasShrunk(before: Observation['seen'], now: Observation['seen']): boolean {
  if (typeof before === 'string' || typeof now === 'string') return false
  return Object.keys(before).some(id => (before[id] ?? 0) > (Object.hasOwn(now, id) ? (now[id] ?? 0) : 0))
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

function fault(anomaly: string, first: Observation, second: Observation) {
  const operations: History = [operationOf(first), operationOf(second)]
  const [a, b] = operations.map(operation => `"${operationText(operation)}"`)
  const what =
    anomaly === 'seen shrank' ? 'has seen fewer dots than' : 'has seen the same dots but has different bytes from'
  return { anomaly, operations, explanation: `${b} ${what} ${a}.` }
}

function operationOf({ replica, seen, bytes, at }: Observation): Operation {
  const output = bytesText(bytes).replace(/^"/, '')
  const told = {
    process: replica,
    key: '',
    name: 'observe',
    input: seen,
    output,
    outcome: 'ok',
    call: at,
    return: at,
  } as const
  return typeof seen === 'string' ? told : { ...told, seen }
}
