/**
 * The public functions on dots. Each checks its arguments, then calls `../dot.ts`.
 */

import type { Dot } from '../dot'
import * as dots from '../dot'
import { readDot } from '../input/dots'

/**
 * Formats a dot as `counter@replica`.
 *
 * @example
 * ```ts
 * import { dot, dotText } from 'meldkit/clocks'
 *
 * dotText(dot('alice', 3)) // => '3@alice'
 * ```
 */
export function dotText(of: Dot): string {
  return dots.dotText(readDot(of))
}

/**
 * Compares two dots for sorting: by replica id (UTF-16 code units), then by counter. Encodings use this order.
 *
 * @example
 * ```ts
 * import { compareDots, dot } from 'meldkit/clocks'
 *
 * compareDots(dot('alice', 9), dot('bob', 1)) < 0 // => true
 * ```
 */
export function compareDots(a: Dot, b: Dot): number {
  return dots.compareDots(readDot(a), readDot(b))
}
