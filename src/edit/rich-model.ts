/**
 * How an editor with marks and blocks reads and writes a text.
 *
 * Its content always ends with a line feed, which carries the format of the last block. That one is stored only once it is needed, so
 * two users who start typing in an empty document share one paragraph. A plain text never stores it.
 */

import { type Json, valuesEqual } from '../core/codec/value'
import type { AnyCrdt } from '../types/contract'
import type { RichChange } from '../types/sequences/rich-text/rich-changes'
import type { RichTextEdit } from '../types/sequences/rich-text/rich-edit'
import { unitIn } from '../types/sequences/text/pairs'
import { type Changes, newLength, oldLength, total } from './changes'
import { hasMarks, plainModel, type TextModel, textOf } from './text-model'

type Marks = Readonly<Record<string, Json>>

/**
 * Returns the content model for an editor with marks and blocks, to pass to {@link editable}.
 *
 * @param isSupported Returns true for each mark that the editor supports. The remaining marks are hidden from the editor, but kept.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { editable, richModel } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * const page = editable(store.page, { model: richModel(mark => mark === 'bold'), show: () => {} })
 * page.edit([{ insert: 'Hi', marks: { bold: true } }])
 * store.page.value.spans[0] // => { text: 'Hi', marks: { bold: true } }
 * ```
 */
export function richModel(isSupported: (mark: string) => boolean): (type: AnyCrdt) => TextModel {
  return type => {
    const richChanges = hasMarks(type) ? type.changes : undefined
    const { length } = plainModel
    const isOpenEnded = (state: unknown): boolean =>
      !richChanges || length(state) === 0 || unitIn(textOf(state).root, length(state) - 1) !== 10
    return {
      length: state => length(state) + Number(isOpenEnded(state)),
      changes(older, newer) {
        const changes =
          richChanges?.(older ?? type.bottom, newer).map(step => withKnown(step, isSupported)) ??
          plainModel.changes(older, newer)
        const wasOpenEnded = older !== undefined && isOpenEnded(older)
        if (wasOpenEnded === isOpenEnded(newer)) return changes
        return [
          ...changes,
          { retain: length(newer) - total(changes, newLength) },
          wasOpenEnded ? { delete: 1 } : { insert: '\n' },
        ]
      },
      write(edit, changes, read) {
        const wasOpenEnded = isOpenEnded(read())
        const reachesEnd = total(changes, oldLength) > edit.length
        const endLine = (): void => (edit as RichTextEdit).insert(edit.length, '\n', {})
        if (reachesEnd) endLine()
        const isExact = plainModel.write(edit, changes, read)
        if (!richChanges) {
          if (reachesEnd && edit.length > 0) edit.delete(edit.length - 1)
          return isExact && changes.every(step => Object.values(marksOf(step)).every(value => value === null))
        }
        if (wasOpenEnded && !reachesEnd && !isOpenEnded(read())) endLine()
        return writeMarks(edit as RichTextEdit, changes, isSupported) && isExact
      },
    }
  }
}

export function marksOf(step: RichChange): Marks {
  return ('marks' in step && step.marks) || {}
}

function withKnown(step: RichChange, knows: (mark: string) => boolean): RichChange {
  if (!('marks' in step)) return step
  const { marks = {}, ...bare } = step
  const known = Object.entries(marks).filter(([name]) => knows(name))
  return known.length === 0 ? bare : { ...bare, marks: Object.fromEntries(known) }
}

/** Writes the marks of changes whose text is written. Returns false if the type does not declare one of them. */
export function writeMarks(edit: RichTextEdit, changes: Changes, knows: (mark: string) => boolean): boolean {
  let isExact = true
  let at = 0
  let inherited: Marks | undefined
  for (const step of changes) {
    const end = at + newLength(step)
    // Neighbouring insertions were written as one.
    if ('insert' in step) inherited ??= edit.marksAt(at)
    else if ('retain' in step) inherited = undefined
    const wanted = marksOf(step)
    for (const name of Object.keys({ ...inherited, ...wanted })) {
      const value = wanted[name] ?? null
      if (end === at || !knows(name) || (inherited && valuesEqual(inherited[name] ?? null, value))) continue
      try {
        if (value === null) edit.unmark(at, end, name)
        else edit.mark(at, end, name, value)
      } catch {
        // Pasted text must not be lost for the sake of its formatting.
        isExact = false
      }
    }
    at = end
  }
  return isExact
}
