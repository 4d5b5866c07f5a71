/**
 * The value of a rich text: its text, split where the formatting changes.
 */
import { type Json, valuesEqual } from '../../../core/codec/value'
import { viewText } from '../text/text'
import { textChanges } from '../text/text-changes'
import { formatsIn, type Marks, marksFrom, marksOf, noMarks } from './mark-lookup'
import type { MarkRules } from './mark-op'
import { type Cached, cached } from './rich-cache'
import { type RichChange, richChanges } from './rich-changes'
import type { RichTextState } from './rich-state'

/** The marks of a span, by name. An overlapping mark is a record of values by mark id. */
export type MarksOf<Rules extends MarkRules> = {
  readonly [Name in keyof Rules]?: Rules[Name] extends { readonly overlaps: true }
    ? { readonly [id: string]: Json }
    : Json
}

/** A piece of text with one formatting. */
export interface RichSpan<Marks = Readonly<Record<string, Json>>> {
  readonly text: string
  /** The marks, sorted by name. Empty for unformatted text. */
  readonly marks: Marks
}

/** The value of a rich text: its plain text and its formatted spans. */
export interface RichValue<Marks = Readonly<Record<string, Json>>> {
  readonly text: string
  /** The text, split where the formatting changes. No span is empty. */
  readonly spans: readonly RichSpan<Marks>[]
}

/** The view. O(1): `text` and `spans` are computed when they are first read, from those of an earlier version if possible. */
export function viewRich(state: RichTextState): RichValue {
  const value: RichValue = {
    get text() {
      return cached(state, 'text', textOf)
    },
    get spans() {
      return cached(state, 'spans', spansOf)
    },
  }
  // Otherwise `console.log` in Node prints "[Getter]".
  return Object.freeze(Object.defineProperty(value, Symbol.for('nodejs.util.inspect.custom'), { value: plainCopy }))
}

function plainCopy(this: RichValue): RichValue {
  return { ...this }
}

function textOf([text]: RichTextState, base: Cached<string> | undefined): string {
  if (base === undefined) return viewText(text)
  let [out, at] = ['', 0]
  for (const step of textChanges(base.state[0], text)) {
    if ('insert' in step) out += step.insert
    else if ('delete' in step) at += step.delete
    else {
      out += base.value.slice(at, at + step.retain)
      at += step.retain
    }
  }
  return out + base.value.slice(at)
}

function spansOf(state: RichTextState, base: Cached<readonly RichSpan[]> | undefined): readonly RichSpan[] {
  if (base !== undefined) return patched(base.value, richChanges(base.state, state))
  const text = viewText(state[0])
  const spans: RichSpan[] = []
  for (const { from, to, winners } of text === '' ? [] : formatsIn(state, 0, text.length))
    append(spans, { text: text.slice(from, to), marks: marksFrom(winners) })
  return Object.freeze(spans)
}

/** Applies changes to spans. Those that they do not touch stay the same objects. */
function patched(spans: readonly RichSpan[], changes: readonly RichChange[]): readonly RichSpan[] {
  if (changes.length === 0) return spans
  const out: RichSpan[] = []
  let [i, offset] = [0, 0]
  for (const step of [...changes, { retain: Infinity }]) {
    if ('insert' in step) {
      append(out, { text: step.insert, marks: step.marks ?? noMarks })
      continue
    }
    let left = 'retain' in step ? step.retain : step.delete
    while (left > 0 && i < spans.length) {
      const span = spans[i] as RichSpan
      const count = Math.min(left, span.text.length - offset)
      if ('retain' in step) append(out, partOf(span, offset, count, step.marks))
      left -= count
      offset = (offset + count) % span.text.length
      if (offset === 0) i++
      if ('delete' in step || step.marks !== undefined) continue
      // Whole spans that follow differ from their neighbours already.
      for (let next = spans[i]; next !== undefined && next.text.length <= left; next = spans[++i]) {
        out.push(next)
        left -= next.text.length
      }
    }
  }
  return Object.freeze(out)
}

function partOf(span: RichSpan, offset: number, count: number, changed: Marks | undefined): RichSpan {
  if (changed === undefined && count === span.text.length) return span
  const marks = changed === undefined ? span.marks : marksOf(new Map(Object.entries({ ...span.marks, ...changed })))
  return { text: span.text.slice(offset, offset + count), marks }
}

function append(spans: RichSpan[], span: RichSpan): void {
  const last = spans.at(-1)
  if (last === undefined || !valuesEqual(last.marks, span.marks)) spans.push(Object.freeze(span))
  else spans[spans.length - 1] = Object.freeze({ text: last.text + span.text, marks: last.marks })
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
