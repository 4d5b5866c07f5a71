/**
 * How an editor with marks and blocks reads and writes a text.
 *
 * Its content always ends with a line feed, which carries the format of the last block. That one is stored only once it
 * is needed, so two users who start typing in an empty document share one paragraph. A plain text never stores it.
 */

import { isPlainObject, type Json, valuesEqual } from '../codec/value'
import type { AnyCrdt } from '../types/contract'
import type { RichChange } from '../types/sequences/rich-text/rich-changes'
import type { OpenRich, RichTextEdit } from '../types/sequences/rich-text/rich-edit'
import type { DocumentTools } from '../types/sequences/rich-text/rich-lines'
import type { Repair } from '../types/sequences/rich-text/rich-repairs'
import type { RichTextState } from '../types/sequences/rich-text/rich-state'
import { lineFeedFrom, unitIn } from '../types/sequences/text/pairs'
import { asSet, type Values } from './blocks'
import { type Changes, newLength, oldLength, total } from './changes'
import { hasMarks, marksOf, plainModel, type TextModel, textOf } from './text-model'

/**
 * Returns the content model for an editor with marks and blocks, to pass to {@link editable}.
 *
 * @param isSupported Returns true for each mark that the editor supports. The remaining marks are hidden from the
 * editor, but kept.
 * @param canOverlap Returns true for each mark that can cover the same text several times, as comments do. The editor
 * then reads and writes one value, or an array of values, and concurrent additions all stay.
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
export function richModel(
  isSupported: (mark: string) => boolean,
  canOverlap?: (mark: string) => boolean,
): (type: AnyCrdt) => TextModel {
  return type => {
    const richChanges = hasMarks(type) ? type.changes : undefined
    const { tools } = type as { readonly tools?: DocumentTools }
    const { length } = plainModel
    const isOpenEnded = (state: unknown): boolean =>
      !richChanges || length(state) === 0 || ![10, 13].includes(unitIn(textOf(state).root, length(state) - 1))

    function shown(step: RichChange): RichChange {
      const all = marksOf(step)
      const names = Object.keys(all)
      const known = names.filter(name => isSupported(name))
      const shownValue = (name: string): Json => (canOverlap ? withoutIds(all[name] as Json) : (all[name] as Json))
      const isKept = known.length === names.length && known.every(name => shownValue(name) === all[name])
      if (isKept && (known.length > 0 || !('marks' in step))) return step
      const { marks: _, ...bare } = step as RichChange & { readonly marks?: Values }
      return known.length === 0
        ? bare
        : { ...bare, marks: Object.fromEntries(known.map(name => [name, shownValue(name)])) }
    }

    function format(edit: OpenRich, changes: Changes): boolean {
      const earlier = edit.snapshot()
      return writeMarks(earlier, changes, isSupported, (from, to, name, value, isNew) => {
        const isSet = canOverlap?.(name)
        const mayMerge = isSet || earlier.mayMerge(from, to, name)
        if (canOverlap && mayMerge && edit.setOverlapping(from, to, name, [value ?? []].flat())) return
        if (!tools || !(isSet || /^(block|textStyle|link)$/.test(name) || isPlainObject(value)))
          replaceMark(edit, from, to, name, value)
        else if (isNew && !mayMerge) tools.markNew(edit, from, to, name, value)
        else tools.mergeMark(edit, from, to, name, value, isSet ? 'set' : isNew ? 'new' : undefined)
      })
    }

    function write(edit: OpenRich, changes: Changes, read: () => unknown): boolean {
      const before = read() as RichTextState
      const isExact = plainModel.write(tools?.spaced(edit, changes) ?? edit, changes, read)
      const isMarked = richChanges
        ? format(edit, changes)
        : changes.every(step => Object.values(marksOf(step)).every(value => value === null))
      tools?.trackLines(edit, before, changes)
      return isExact && isMarked
    }

    return {
      length: state => length(state) + Number(isOpenEnded(state)),
      changes(older, newer) {
        const changes = richChanges?.(older ?? type.bottom, newer).map(shown) ?? plainModel.changes(older, newer)
        const wasOpenEnded = older !== undefined && isOpenEnded(older)
        if (wasOpenEnded === isOpenEnded(newer)) return changes
        return [
          ...changes,
          { retain: length(newer) - total(changes, newLength) },
          wasOpenEnded ? { delete: 1 } : { insert: '\n' },
        ]
      },
      repairs: (...near) => tools?.repairsNear(...(near as Parameters<DocumentTools['repairsNear']>)).map(shown) ?? [],
      write(given, changes, read) {
        const edit = given as OpenRich
        const wasOpenEnded = isOpenEnded(read())
        const reachesEnd =
          total(changes, oldLength) > edit.length || (wasOpenEnded && tools && changes.some(insertsLine))
        function endLine(): void {
          // The line's id is derived from the previous line, so users who add this line feed concurrently choose the
          // same id.
          const previous = tools ? lineFeedFrom(textOf(read()), edit.length - 1, -1) : -1
          const line = `$${previous < 0 ? '' : tools?.lineId(textOf(read()), previous)}`
          write(edit, [{ retain: edit.length }, { insert: '\n', line } as Repair], read)
        }
        if (reachesEnd) endLine()
        const isExact = write(edit, changes, read)
        if (!richChanges && reachesEnd && edit.length > 0) edit.delete(edit.length - 1)
        if (wasOpenEnded && !reachesEnd && !isOpenEnded(read())) endLine()
        return isExact
      },
    }
  }
}

function insertsLine(step: RichChange): boolean {
  return 'insert' in step && step.insert.includes('\n')
}

/** Turns overlapping marks by id into one value, or an array of different values. */
function withoutIds(value: Json): Json {
  const hasIds = isPlainObject(value) && /^\d+@/.test(Object.keys(value as Values)[0] ?? '')
  return hasIds ? asSet(Object.values(value as Values)) : value
}

/** Sets a mark, or removes it for null. `isNew` is true for text that the same change inserted. */
type SetMark = (from: number, to: number, name: string, value: Json, isNew: boolean) => void

/** Sets a mark as a whole. */
export function replaceMark(edit: RichTextEdit, from: number, to: number, name: string, value: Json): void {
  if (value === null) edit.unmark(from, to, name)
  else edit.mark(from, to, name, value)
}

/** Writes the marks of changes whose text is written. Returns false if the type does not declare one of them. */
export function writeMarks(
  edit: Pick<RichTextEdit, 'marksAt'>,
  changes: Changes,
  knows: (mark: string) => boolean,
  setMark: SetMark,
): boolean {
  let isExact = true
  let at = 0
  let inherited: Values | undefined
  for (const step of changes) {
    const end = at + newLength(step)
    // Neighbouring insertions were written as one, up to the end of a line.
    if ('insert' in step) inherited ??= edit.marksAt(at)
    else if ('retain' in step) inherited = undefined
    const wanted = marksOf(step)
    for (const name of Object.keys({ ...inherited, ...wanted })) {
      const value = wanted[name] ?? null
      if (end === at || !knows(name) || (inherited && valuesEqual(inherited[name] ?? null, value))) continue
      try {
        setMark(at, end, name, value, !!inherited)
      } catch {
        // Pasted text must not be lost for the sake of its formatting.
        isExact = false
      }
    }
    if (insertsLine(step)) inherited = undefined
    at = end
  }
  return isExact
}
