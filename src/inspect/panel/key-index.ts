/** The sorted keys of a map that match a search. They are sorted once, and then follow the changed rows. */

import { compareKeys, type Scalar } from '../../core/collections/key'
import { eachCandidate } from '../differences'
import type { Keyed } from '../preview'

export interface KeyIndex {
  readonly rows: Keyed
  readonly query: string
  readonly keys: Scalar[]
}

/** With more added or removed keys, sorting again is faster than moving the array for each. */
const splicesMax = 1000

export const matches = (text: Scalar, query: string): boolean =>
  query === '' || String(text).toLowerCase().includes(query.toLowerCase())

/** Returns the index for these rows. It reuses the array of `last`. */
export function indexFor(rows: Keyed, query: string, last: KeyIndex | undefined): KeyIndex {
  // The key that was typed in full comes first.
  const compare = (a: Scalar, b: Scalar): number => Number(b === query) - Number(a === query) || compareKeys(a, b)
  const moved: Scalar[] = []
  if (last?.query === query)
    eachCandidate(last.rows, rows, key => {
      if (last.rows.has(key) !== rows.has(key) && matches(key, query)) moved.push(key)
    })
  if (last?.query !== query || moved.length > splicesMax) {
    const all: Scalar[] = last?.rows === rows && query.includes(last.query) ? last.keys : [...rows.keys()]
    return { rows, query, keys: all.filter(key => matches(key, query)).sort(compare) }
  }
  const { keys } = last
  for (const key of moved) {
    const at = countBefore(keys, other => compare(other, key) < 0)
    if (rows.has(key)) keys.splice(at, 0, key)
    else keys.splice(at, 1)
  }
  return { rows, query, keys }
}

function countBefore(keys: readonly Scalar[], isBefore: (key: Scalar) => boolean): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (isBefore(keys[middle] as Scalar)) low = middle + 1
    else high = middle
  }
  return low
}
