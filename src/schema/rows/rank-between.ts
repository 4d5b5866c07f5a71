/**
 * Ranks: strings that order rows, with room for another one between any two.
 *
 * A rank is the digits of a fraction in base 36. It never ends in 0, so different ranks are different numbers. Digits
 * and lowercase letters also sort alike in the usual collations of databases.
 *
 * The idea is known as fractional indexing. Halving a gap adds a digit at every fifth insertion. So at an open end we
 * count instead, and each leading `z` or `0` gives the counter one more digit. n insertions in a row need O(log n)
 * digits.
 */

import { invariant, show } from '../../core/base/error'
import { hashKey } from '../../core/collections/key'

/**
 * Returns a short string that sorts after `before` and before `after`, for ordering rows.
 *
 * @param before The rank of the previous row, or undefined at the start.
 * @param after The rank of the next row, or undefined at the end.
 * @param key The key of the row. It adds five characters, so that concurrent insertions at one position get different
 * ranks.
 * @throws InvariantError `argument` if a bound is not a rank, or `before` is not less than `after`.
 *
 * @example
 * ```ts
 * import { rankBetween } from 'meldkit/rows'
 *
 * rankBetween(undefined, undefined) // => 'i'
 * rankBetween('i', undefined) // => 'j'
 * rankBetween('i', 'j') // => 'ii'
 * ```
 *
 * @remarks
 * Ranks have digits and lowercase letters. After 10,000 insertions at one end, a rank has at most 6 characters, and a
 * key adds 5. Ranks grow fastest if you always insert between the two newest rows: by about one character for every two
 * insertions.
 *
 * @see docs/kanban.md#ranks
 */
export function rankBetween(before: string | undefined, after: string | undefined, key?: string): string {
  for (const bound of [before, after])
    invariant(bound === undefined || (typeof bound === 'string' && rankForm.test(bound)), 'argument', () => {
      return `rankBetween: ${show(bound)} is not a rank. Pass a result of rankBetween, or undefined for no neighbour.`
    })
  invariant(key === undefined || typeof key === 'string', 'argument', () => {
    return `rankBetween: expected a string as the key, got ${show(key)}.`
  })
  const low = before ?? ''
  invariant(after === undefined || low < after, 'argument', () => {
    return low === after
      ? `rankBetween: both neighbours have the rank ${show(low)}. \
Give one of them a new rank first. To avoid ties, pass each row's key.`
      : `rankBetween: ${show(low)} does not sort before ${show(after)}. Pass the previous row's rank first.`
  })
  const rank = after === undefined ? above(low) : between(low, after)
  return key === undefined ? rank.replace(/0+$/, '') : rank + digitsFor(key)
}

const rankForm = /^[0-9a-z]*[1-9a-z]$/

const digitAt = (rank: string, at: number): number => Number.parseInt(rank.charAt(at), 36)

/** The result is never a prefix of `high`, so it stays in the gap with any digits appended. */
function between(low: string, high: string): string {
  let at = 0
  while (low[at] === high[at]) at++
  if (at === low.length) return low + below(high.slice(at))
  const from = digitAt(low, at)
  const to = digitAt(high, at)
  if (to - from > 1) return low.slice(0, at) + ((from + to) >> 1).toString(36)
  return low.slice(0, at + 1) + above(low.slice(at + 1))
}

/**
 * Returns a higher rank. It is padded with zeros to the counter's full width, so that appending the digits of a key
 * does not advance the counter.
 */
function above(rank: string): string {
  const higher = rank === '' ? 'i' : counted(rank, 'z', 1)
  return higher.padEnd(widthOf(higher, 'z'), '0')
}

function below(rank: string): string {
  const lower = counted(rank, '0', -1).padEnd(widthOf(rank, '0'), 'z')
  return lower.endsWith('0') ? `${lower}z` : lower
}

/** After n leading `edge` digits, the counter has n + 1 digits, so it cannot overflow. */
function widthOf(rank: string, edge: string): number {
  let leading = 0
  while (rank[leading] === edge) leading++
  return 2 * leading + 1
}

/** Counts up or down by one, and leaves out the digits that wrap around. */
function counted(rank: string, edge: string, step: 1 | -1): string {
  let at = widthOf(rank, edge) - 1
  const digits = rank.padEnd(at + 1, '0')
  while (digits[at] === edge) at--
  return digits.slice(0, at) + (digitAt(digits, at) + step).toString(36)
}

/** Returns five digits of a hash, one of 58 million combinations that do not end in 0. */
function digitsFor(key: string): string {
  const hash = hashKey(key, 0) >>> 0
  return (
    Math.floor(hash / 35)
      .toString(36)
      .padStart(4, '0')
      .slice(-4) + ((hash % 35) + 1).toString(36)
  )
}
