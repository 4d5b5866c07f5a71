/**
 * The value of a rich text: its text, split where the formatting changes.
 */
import type { Json } from '../../../codec/value'
import { viewText } from '../text/text'
import type { MarkRules } from './mark-op'
import { type RichSpan, spansOf } from './rich-spans'
import type { RichTextState } from './rich-state'

/** The marks of a span, by name. An overlapping mark is a record of values by mark id. */
export type MarksOf<Rules extends MarkRules> = {
  readonly [Name in keyof Rules]?: Rules[Name] extends { readonly overlaps: true }
    ? { readonly [id: string]: Json }
    : Json
}

export type { RichSpan }

/** The value of a rich text: its plain text and its formatted spans. */
export interface RichValue<Marks = Readonly<Record<string, Json>>> {
  readonly text: string
  /**
   * The text, split where the formatting changes. No span is empty. With more than 10,000 spans it is a Proxy: clone
   * `[...spans]`.
   */
  readonly spans: readonly RichSpan<Marks>[]
}

/**
 * The view. O(1): `text` and `spans` are computed when they are first read, from those of an earlier version if
 * possible.
 */
export function viewRich(state: RichTextState): RichValue {
  const value: RichValue = {
    get text() {
      return viewText(state[0])
    },
    get spans() {
      return spansOf(state)
    },
  }
  // Otherwise `console.log` in Node prints "[Getter]".
  return Object.freeze(Object.defineProperty(value, Symbol.for('nodejs.util.inspect.custom'), { value: plainCopy }))
}

function plainCopy(this: RichValue): RichValue {
  return { ...this }
}

/** One step of Quill's delta format. */
export interface QuillInsert {
  readonly insert: string
  readonly attributes?: Readonly<Record<string, Json>>
}

/**
 * Converts the value of a rich text to a Quill delta, with one `insert` for each span.
 *
 * @example
 * ```ts
 * import { quillOf } from 'meldkit'
 *
 * const value = { text: 'hi', spans: [{ text: 'hi', marks: { bold: true } }] } // such as store.note.value
 * quillOf(value) // => [{ insert: 'hi', attributes: { bold: true } }]
 * ```
 */
export function quillOf(value: RichValue): readonly QuillInsert[] {
  return value.spans.map(({ text, marks }) =>
    Object.keys(marks).length === 0 ? { insert: text } : { insert: text, attributes: marks },
  )
}
