/**
 * How an editor reads and writes the states of a text. `rich-model.ts` adds marks and blocks.
 */

import { isWellFormed } from '../clocks/replica-id'
import type { AnyCrdt } from '../types/contract'
import { cutsPair } from '../types/sequences/text/pairs'
import { type TextEdit, type TextState, viewText } from '../types/sequences/text/text'
import { textChanges } from '../types/sequences/text/text-changes'
import type { Values } from './blocks'
import { applied, type Changes, newLength, oldLength } from './changes'

/** Translates between an editor's content and the state of a text or rich text. */
export interface TextModel {
  length(state: unknown): number
  /** Returns the steps from `older` to `newer`. Without `older`, returns the whole content as insertions. */
  changes(older: unknown, newer: unknown): Changes
  /**
   * Applies the steps. Returns false if the text cannot store them exactly. `read` returns the state with the edits
   * made so far.
   */
  write(edit: TextEdit, changes: Changes, read: () => unknown): boolean
  /**
   * @internal Returns steps that editors show on top of a state, though they are not stored. It looks near a range, and
   * where the marks of `older` differ.
   */
  repairs?(state: unknown, from: number, to: number, older?: unknown): Changes
}

/** Returns the characters of a state. */
export function textOf(state: unknown): TextState {
  return Array.isArray(state) ? state[0] : (state as TextState)
}

/** Shows the characters only, and leaves marks alone. */
export const plainModel: TextModel = {
  length: state => textOf(state).root.visible,
  changes: (older, newer) =>
    older ? textChanges(textOf(older), textOf(newer)) : [{ insert: viewText(textOf(newer)) }],
  write(edit, changes, read) {
    const text = textOf(read())
    // Editors compare UTF-16 units, so to them one emoji for another may be a change of half a pair.
    if (cutsPairs(text, changes)) {
      const next = applied(viewText(text), changes)
      edit.set(next)
      return isWellFormed(next) && !Array.isArray(read())
    }
    let at = 0
    let inserted = ''
    // Deleting first puts new text after the text that it replaces.
    for (const step of [...changes, { retain: 0 }]) {
      if ('insert' in step) inserted += step.insert
      else if ('delete' in step) edit.delete(at, step.delete)
      else {
        edit.insert(at, inserted)
        at += inserted.length + newLength(step)
        inserted = ''
      }
    }
    return true
  },
}

function cutsPairs(text: TextState, changes: Changes): boolean {
  let at = 0
  return changes.some(step => {
    at += oldLength(step)
    return 'insert' in step ? !isWellFormed(step.insert) : cutsPair(text, at)
  })
}

/** Returns the marks of a step. */
export function marksOf(step: Changes[number]): Values {
  return (step as { readonly marks?: Values }).marks ?? {}
}

/** Returns true for rich texts. */
export function hasMarks(type: AnyCrdt): type is AnyCrdt & Pick<TextModel, 'changes'> {
  return 'changes' in type
}

/** Returns true for texts and rich texts. */
export function isText(type: AnyCrdt): boolean {
  return type.tag === 'text' || hasMarks(type)
}
