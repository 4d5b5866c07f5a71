/**
 * Parses durations such as `10s`. A bare number means milliseconds.
 *
 * Months and years are not supported, because their length varies. Neither are sums such as `1h30m`.
 */

import { invariant, show } from './error'
import { isUint } from './objects'

/** A number of milliseconds, or a number with a unit: `'250ms'`, `'10s'`, `'1.5m'`, `'2h'`, `'1d'`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`

const unitsMs: { readonly [unit: string]: number } = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export const weekMs = 604_800_000

const textForm = /^([0-9]{1,15})(?:\.([0-9]{1,6}))?(ms|s|m|h|d)$/

/**
 * Converts a duration such as `'10s'` to milliseconds.
 *
 * @throws InvariantError `duration` when the format is invalid, or the result is not an integer from 0 to 2^53 - 1.
 *
 * @example
 * ```ts
 * import { duration } from 'meldkit'
 *
 * duration('10s') // => 10000
 * duration('1.5m') // => 90000
 * duration(250) // => 250
 * ```
 */
export function duration(length: Duration): number {
  const ms = toMs(length)
  invariant(isUint(ms), 'duration', () => {
    const parsed = Number.isNaN(ms) ? '' : `, which is ${ms} ms`
    return (
      'Duration: expected a whole number of milliseconds of at least 0, or a string such as "250ms", "10s", ' +
      `"5m", "2h" or "1d", got ${show(length)}${parsed}.`
    )
  })
  return ms
}

/** Returns true if `duration` accepts a value. */
export const isDuration = (length: unknown): boolean => isUint(toMs(length))

const toMs = (length: unknown): number =>
  typeof length === 'number' ? length : typeof length === 'string' ? parse(length) : NaN

function parse(text: string): number {
  const parts = textForm.exec(text)
  if (parts === null) return NaN
  const [, whole = '', fraction = '', unit = ''] = parts
  // Multiply as integers and divide last, so that rounding errors cannot create a fraction.
  let scale = 1
  for (let i = 0; i < fraction.length; i++) scale *= 10
  const scaled = Number(whole + fraction) * (unitsMs[unit] as number)
  return Number.isSafeInteger(scaled) ? scaled / scale : NaN
}
