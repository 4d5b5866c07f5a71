/**
 * Computes the retain, insert and delete steps that take an editor from one version of a text to another.
 *
 * The versions may be in any order, or on different branches. Shared subtrees are skipped.
 */
import { isWellFormed } from '../../../clocks/replica-id'
import { replacements } from '../myers'
import { walkPair } from '../walk'
import { cutsPair } from './pairs'
import { type TextState, viewText } from './text'

/** One step over a text: it keeps, inserts or deletes characters. Counts are UTF-16 units. */
export type TextChange = { readonly retain: number } | { readonly insert: string } | { readonly delete: number }

/** A step of any kind, typed for destructuring. */
export type AnyStep = { readonly retain?: number; readonly insert?: string; readonly delete?: number }

/** Returns the steps from `older` to `newer`. O(d log n) for d differences. */
export function textChanges(older: TextState, newer: TextState): readonly TextChange[] {
  return elementChanges(older, newer) ?? ofTexts(viewText(older), viewText(newer))
}

/** Steps that retain exactly the elements that show in both; undefined if they would cut a surrogate pair. */
export function elementChanges(older: TextState, newer: TextState): readonly TextChange[] | undefined {
  const changes: TextChange[] = []
  let kept = 0
  let inserted = ''
  let deleted = 0
  const retain = (count: number): void => {
    if (count > 0 && (inserted || deleted)) {
      changes.push(...stepsOf(kept, inserted, deleted))
      kept = 0
      inserted = ''
      deleted = 0
    }
    kept += count
  }
  walkPair(older, newer, {
    onlyA(span, from, to) {
      if (span.isLive) deleted += to - from
    },
    onlyB(span, from, to) {
      if (span.isLive) inserted += (span.content as string).slice(from, to)
    },
    both(a, _, b, bFrom, length) {
      if (a.isLive && b.isLive) retain(length)
      else if (a.isLive) deleted += length
      else if (b.isLive) inserted += (b.content as string).slice(bFrom, bFrom + length)
    },
    same: retain,
  })
  // This adds the last change. The text after it needs no step.
  retain(1)
  return cutsNoPair(changes, older, newer) ? changes : undefined
}

/** Returns the steps of one replacement, without empty ones. The insertion comes before the deletion. */
function stepsOf(retain: number, insert: string, count: number): TextChange[] {
  return [retain && { retain }, insert && { insert }, count && { delete: count }].filter(Boolean) as TextChange[]
}

/** Returns true if the steps keep surrogate pairs whole. Only a faulty peer's edits split one. */
function cutsNoPair(changes: readonly TextChange[], older: TextState, newer: TextState): boolean {
  let from = 0
  let at = 0
  return changes.every(step => {
    const { retain = 0, insert = '', delete: count = 0 } = step as AnyStep
    from += retain + count
    at += retain + insert.length
    return isWellFormed(insert) && !cutsPair(older, from) && !cutsPair(newer, at)
  })
}

/** Falls back to a diff of the strings. */
function ofTexts(older: string, newer: string): readonly TextChange[] {
  let kept = 0
  return replacements(older.length, newer.length, (i, j) => older.charCodeAt(i) === newer.charCodeAt(j)).flatMap(
    ({ at, removed, from, to }) => {
      const steps = stepsOf(at - kept, newer.slice(from, to), removed)
      kept = at + removed
      return steps
    },
  )
}
