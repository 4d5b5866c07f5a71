/** Checks the backends and the options of `buckets` and of its calls. */

import { type Duration, duration, isDuration } from '../core/base/duration'
import { invariant, show } from '../core/base/error'
import { didYouMean } from '../core/base/nearest-name'
import { type BucketBackend, type BuiltInBackend, checkDistinct, missingFunctions } from '../quorum/kv/backend'
import { limitsOfCall, type StepLimits } from '../quorum/kv/steps'
import { checkThat, checkWhole } from '../quorum/systems/checks'
import { quorumMembersMax } from '../quorum/systems/quorums'
import type { BucketCallOptions } from './types'

export function checkOptions(what: string, options: object, names: readonly string[]): void {
  checkThat(typeof options === 'object' && options !== null, `${what}: the options must be an object`, options)
  for (const name of Object.keys(options))
    invariant(names.includes(name), 'argument', () => {
      return `${what}: ${show(name)} is unknown.${didYouMean(name, names) || ` Expected one of: ${names.join(', ')}.`}`
    })
}

export function checkBackends(
  backends: Readonly<Record<string, BuiltInBackend>>,
): asserts backends is Record<string, BucketBackend> {
  const entries = Object.entries(backends ?? {})
  const isNamed = !Array.isArray(backends) && missingFunctions(backends as never).includes('get')
  checkThat(isNamed, 'buckets: give each backend a name, as in { main: backend }', backends)
  checkWhole('buckets: the number of backends', entries.length, 1, quorumMembersMax)
  for (const [name, backend] of entries) {
    const missing = missingFunctions(backend)
    const remedy = 'Wrap a client in redisBackend or postgresBackend, or see docs/buckets.md#your-own-backend.'
    invariant(
      missing.length === 0,
      'argument',
      () => `buckets: the backend ${show(name)} lacks ${missing.join(', ')}. ${remedy}`,
    )
    checkDistinct('buckets', entries, name, backend)
  }
}

export function millisecondsOf(name: string, length: Duration, max = Number.MAX_SAFE_INTEGER): number {
  checkThat(isDuration(length), `buckets: ${name} must be a duration such as "30s" or "1d"`, length)
  return checkWhole(`buckets: ${name} in milliseconds`, duration(length), 1, max)
}

/** A longer timer would fire at once. */
export const timerOf = (name: string, length: Duration): number => millisecondsOf(name, length, 0x7fffffff)

/** Returns the limits of one call. */
export type LimitsOf = (options: Omit<BucketCallOptions, 'level'>) => StepLimits

export function limitsOn(backends: Readonly<Record<string, BucketBackend>>, usualMs: number): LimitsOf {
  return ({ deadline, signal }) => {
    const isSignal = signal === undefined || typeof signal?.addEventListener === 'function'
    checkThat(isSignal, 'buckets: signal must be an AbortSignal', signal)
    return limitsOfCall(backends, deadline === undefined ? usualMs : timerOf('deadline', deadline), signal)
  }
}
