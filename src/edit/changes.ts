/**
 * Lists of retain, insert and delete steps, and how positions and other steps are transformed over them.
 */

import { invariant, show } from '../core/base/error'
import type { RichChange } from '../types/sequences/rich-text/rich-changes'

/** A list of retain, insert and delete steps, applied from the start of a text. Text after the last step is kept. */
export type Changes = readonly RichChange[]

/** Returns how many units of the old text a step covers. */
export function oldLength(step: RichChange): number {
  return 'insert' in step ? 0 : 'retain' in step ? step.retain : step.delete
}

/** Returns how many units of the new text a step covers. */
export function newLength(step: RichChange): number {
  return 'insert' in step ? step.insert.length : 'retain' in step ? step.retain : 0
}

/** Adds up {@link oldLength} or {@link newLength}. */
export function total(changes: Changes, lengthOf: typeof oldLength): number {
  return changes.reduce((sum, step) => sum + lengthOf(step), 0)
}

/** Returns the range of the new text that changes touch. */
export function changedRange(changes: Changes): [from: number, to: number] {
  const [first] = changes
  return [first && 'retain' in first && !first.marks ? first.retain : 0, total(changes, newLength)]
}

/** Returns a retain or delete step with another length. */
export function resized(step: RichChange, length: number): RichChange {
  return { ...step, ['retain' in step ? 'retain' : 'delete']: length }
}

/** Returns a text after changes. */
export function applied(text: string, changes: Changes): string {
  let result = ''
  let at = 0
  for (const step of changes) {
    result += 'insert' in step ? step.insert : text.slice(at, at + newLength(step))
    at += oldLength(step)
  }
  return result + text.slice(at)
}

/** Returns a position after changes. It stays before text that is inserted right there. */
export function moved(position: number, changes: Changes): number {
  return total(transformed([{ retain: position }], changes, true), oldLength)
}

/**
 * Given two lists of changes to the same text, returns `changes` as they apply after `other`.
 *
 * @param wins whether `changes` insert first at equal positions, and override the marks of `other`.
 */
export function transformed(changes: Changes, other: Changes, wins: boolean): Changes {
  const result: RichChange[] = []
  let at = 0
  let used = 0
  const passInserts = (): void => {
    for (let next = other[at]; next && oldLength(next) === used; next = other[++at]) {
      if ('insert' in next) result.push({ retain: newLength(next) })
      used = 0
    }
  }
  for (const step of changes) {
    if (!wins) passInserts()
    if ('insert' in step) result.push(step)
    for (let left = oldLength(step); left > 0; ) {
      passInserts()
      const next = other[at] ?? { retain: Infinity }
      const length = Math.min(left, oldLength(next) - used)
      if ('retain' in next)
        result.push(
          resized(!wins && 'marks' in step ? { ...step, marks: { ...step.marks, ...next.marks } } : step, length),
        )
      used += length
      left -= length
    }
  }
  return result
}

/** Throws unless `changes` are steps within a text of this length. */
export function checkChanges(field: string, changes: Changes, length: number): void {
  const isStep = (step: RichChange): boolean =>
    Object(step) === step &&
    ('insert' in step ? typeof step.insert === 'string' : oldLength(step) >>> 0 === oldLength(step))
  invariant(changes?.every?.(isStep) && total(changes, oldLength) <= length, 'argument', () => {
    return `${field}: expected retain, insert and delete steps within ${length} units, got ${show(changes)}.`
  })
}
