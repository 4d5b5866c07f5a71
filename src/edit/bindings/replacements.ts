/**
 * Code editors describe an edit as ranges of the old text, each with its new content.
 */

import { type Changes, oldLength } from '../changes'

/** A range of the old text and its new content. */
export interface Replacement {
  readonly from: number
  readonly to: number
  readonly insert: string
}

/** Returns the steps for ascending ranges. */
export function fromReplacements(parts: readonly Replacement[]): Changes {
  return parts.flatMap(({ from, to, insert }, i) => [
    { retain: from - (parts[i - 1]?.to ?? 0) },
    { delete: to - from },
    { insert },
  ])
}

/** Returns ascending ranges that do not touch each other. */
export function toReplacements(changes: Changes): readonly Replacement[] {
  const parts: Replacement[] = []
  let to = 0
  for (const step of changes) {
    const from = to
    to += oldLength(step)
    if ('retain' in step) continue
    const last = (parts.at(-1)?.to === from && parts.pop()) || { from, insert: '' }
    parts.push({ from: last.from, to, insert: last.insert + ('insert' in step ? step.insert : '') })
  }
  return parts
}
