/** Suggests the correct name for a misspelled one. */

import { show } from './error'

/** Returns the length of the part in which two names differ, ignoring case. */
function difference(given: string, name: string): number {
  const a = given.toLowerCase()
  const b = name.toLowerCase()
  const shorter = Math.min(a.length, b.length)
  let start = 0
  let end = 0
  while (start < shorter && a[start] === b[start]) start++
  while (start + end < shorter && a.at(-1 - end) === b.at(-1 - end)) end++
  return Math.max(a.length, b.length) - start - end
}

/** Returns true if at most two adjacent letters differ, and they are not the whole name. */
export function isTypo(given: string, name: string): boolean {
  return difference(given, name) <= Math.min(2, name.length - 1)
}

/**
 * Returns a sentence to append to a message, such as ` Did you mean "cards"?`. It is empty if no name is near.
 *
 * Pass only names that the reader of the message may know.
 */
export function didYouMean(given: unknown, names: readonly string[]): string {
  if (typeof given !== 'string' || names.includes(given)) return ''
  const [nearest] = names
    .filter(name => isTypo(given, name))
    .sort((a, b) => difference(given, a) - difference(given, b))
  return nearest === undefined ? '' : ` Did you mean ${show(nearest)}?`
}
