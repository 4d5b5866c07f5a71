/** Compares two versions of a room. */

import { type Difference, differences } from '../edit/differences'
import type { Path } from '../replica/places'
import { replacements } from '../types/sequences/myers'

/** A replacement of words in a text. `index` counts UTF-16 code units, after the preceding differences are applied. */
export interface TextDifference {
  readonly kind: 'text'
  readonly path: Path
  readonly index: number
  readonly before: string
  readonly after: string
}

/** One difference between two versions. Its `path` starts with the name of the field. */
export type VersionDifference = Difference | TextDifference

/** Compares the values of two stores. */
export function compareValues(before: unknown, after: unknown): readonly VersionDifference[] {
  return differences(before, after).flatMap<VersionDifference>(difference =>
    typeof difference.before === 'string' && typeof difference.after === 'string'
      ? textDifferences(difference.path, difference.before, difference.after, [/[^\n]*\n|[^\n]+/g, /\s+|\S+/g])
      : difference,
  )
}

/** Compares by the first pattern, and what differs by the next: the search is bounded, so lines come before words. */
function textDifferences(
  path: Path,
  before: string,
  after: string,
  [pattern, ...finer]: readonly RegExp[],
  index = 0,
): readonly TextDifference[] {
  if (pattern === undefined) return [{ kind: 'text', path, index, before, after }]
  const [old, now] = [before.match(pattern) ?? [], after.match(pattern) ?? []] as [string[], string[]]
  let [passed, offset] = [0, index]
  return replacements(old.length, now.length, (i, j) => old[i] === now[j]).flatMap(({ at, removed, from, to }) => {
    for (; passed < from; passed++) offset += (now[passed] as string).length
    return textDifferences(path, old.slice(at, at + removed).join(''), now.slice(from, to).join(''), finer, offset)
  })
}
