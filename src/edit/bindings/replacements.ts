/**
 * Code editors describe an edit as ranges of the old text, each with its new content.
 */

import { textReplacements } from '../../types/sequences/text/text'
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

/** Returns the ascending ranges in which two texts differ, counted from `start`. */
export function replacementsBetween(before: string, after: string, start = 0): readonly Replacement[] {
  return textReplacements(before, after).flatMap(({ at, removed, from, to }) => {
    const insert = after.slice(from, to)
    const old = before.slice(at, at + removed).split('\n')
    const lines = insert.split('\n')
    let end = start + at
    if (old.length === 1 || old.length !== lines.length) return { from: end, to: end + removed, insert }
    // The comparison gives up on a passage with many edits. After "replace all" or indenting, its lines still pair up.
    return old.flatMap((line, i) => {
      const parts = replacementsBetween(line, lines[i] as string, end)
      end += line.length + 1
      return parts
    })
  })
}
