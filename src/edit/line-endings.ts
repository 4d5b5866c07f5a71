/**
 * Editors see only line feeds. A stored text may still hold `\r\n` or `\r` that a program wrote, and showing it must
 * not change it.
 */

import { memoByIdentity } from '../core/base/memo'
import { viewText } from '../types/sequences/text/text'
import { type Changes, newLength, oldLength, resized } from './changes'
import { type TextModel, textOf } from './text-model'

/** A model whose positions may differ from those of the stored text. */
export interface ShownModel extends TextModel {
  repairs(state: unknown, from: number, to: number, older?: unknown): Changes
  toStored(state: unknown, position: number): number
  toShown(state: unknown, position: number): number
}

/** Returns a text with line feeds only. */
export function withLineFeeds(text: string): string {
  return text.replace(/\r\n?/g, '\n')
}

/** Returns true for a step that inserts `\r`. */
export function insertsReturn(step: Changes[number]): boolean {
  return 'insert' in step && step.insert.includes('\r')
}

const returnsIn = /* @__PURE__ */ memoByIdentity((state: object): readonly number[] =>
  [...viewText(textOf(state)).matchAll(/\r\n/g)].map(match => match.index),
)

/** Hides the `\r` of each `\r\n`. Only texts that have had one are searched after each change. */
export function hidingReturns(model: TextModel): ShownModel {
  let hasReturns = false
  const hidden = (state: unknown): readonly number[] => (hasReturns && state ? returnsIn(state) : [])
  const toStored = (state: unknown, at: number): number => at + hidden(state).filter((cr, i) => cr - i < at).length
  const toShown = (state: unknown, at: number): number => at - hidden(state).filter(cr => cr < at).length
  const mapped = (changes: Changes, state: unknown, map: typeof toShown, newer?: unknown): Changes => {
    hasReturns ||= changes.some(insertsReturn)
    if (!hasReturns) return changes
    let at = 0
    let to = 0
    return changes.map(step => {
      const from = at
      at += oldLength(step)
      to += newLength(step)
      if (!('insert' in step)) return resized(step, map(state, at) - map(state, from))
      // An insertion may end with the `\r` of a `\r\n` whose `\n` is in the next step.
      const isSplit = hidden(newer).includes(to - 1)
      return { ...step, insert: withLineFeeds(isSplit ? step.insert.slice(0, -1) : step.insert) }
    })
  }
  return {
    toStored,
    toShown,
    length: state => toShown(state, model.length(state)),
    changes: (older, newer) => mapped(model.changes(older, newer), older, toShown, newer),
    repairs: (state, from, to, older) =>
      mapped(model.repairs?.(state, from, toStored(state, to), older) ?? [], state, toShown),
    write: (edit, changes, read) => model.write(edit, mapped(changes, read(), toStored), read),
  }
}
