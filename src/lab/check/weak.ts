/** Checks the weakest guarantee: reads return only values that were written and have not expired. */

import { impossibleRead } from './clusters'
import { firstOf } from './collections'
import { endOf, type History, operationText } from './history'
import { type RegisterOptions, type RegisterPart, registerParts, valueKey, valueKeyOf } from './register-history'
import { anomaly, type Verdict, verdictOf } from './verdict'
import { sourcesOf } from './zones'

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
      const why = `"${operationText(read)}" returned the value of "${operationText(write)}", which expired at ${expiry} at the latest.`
      return anomaly('read after expiry', [write, read], why)
    }
  }
  return undefined
}
