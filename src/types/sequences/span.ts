/**
 * Spans: visible or deleted pieces of one run, with their content.
 *
 * A *run* is a series of elements that one writer inserted one after another.
 */
import { withShapeKept } from '../../core/base/objects'
import type { Run } from './run'

/** The content of a sequence: a string, or an array with an entry for each element. */
export type Content = string | readonly unknown[]

/** Elements `offset` to `offset + length - 1` of a run. */
export interface Span<C> {
  readonly run: Run
  readonly offset: number
  readonly length: number
  /** True if the elements are visible, false for tombstones. */
  readonly isLive: boolean
  /** The content of the elements; null for tombstones whose content was dropped. */
  readonly content: C | null
}

const SpanRecord = /* @__PURE__ */ withShapeKept(
  class<C> implements Span<C> {
    constructor(
      readonly run: Run,
      readonly offset: number,
      readonly length: number,
      readonly isLive: boolean,
      readonly content: C | null,
    ) {}
  },
)

export function makeSpan<C>(run: Run, offset: number, length: number, isLive: boolean, content: C | null): Span<C> {
  return new SpanRecord(run, offset, length, isLive, content)
}

export function partOf<C extends Content>(span: Span<C>, from: number, to: number): Span<C> {
  if (from === 0 && to === span.length) return span
  const content = span.content === null ? null : (span.content.slice(from, to) as C)
  return new SpanRecord(span.run, span.offset + from, to - from, span.isLive, content)
}

/** The maximum length of an array span, which is copied whenever one entry changes. */
export const spanLengthMax = 64

/** Returns true if two adjacent spans can be merged. */
export function continues(span: Span<unknown>, next: Span<unknown>): boolean {
  return (
    span.run === next.run &&
    span.offset + span.length === next.offset &&
    span.isLive === next.isLive &&
    (span.content === null) === (next.content === null) &&
    (span.length + next.length <= spanLengthMax || typeof span.content === 'string' || span.content === null)
  )
}

/** Merges two spans for which `continues` holds. */
export function joined<C extends Content>(span: Span<C>, next: Span<C>): Span<C> {
  return new SpanRecord(
    span.run,
    span.offset,
    span.length + next.length,
    span.isLive,
    span.content === null ? null : appended(span.content, next.content as C),
  )
}

export function appended<C extends Content>(content: C, more: C): C {
  return (typeof content === 'string' ? content + (more as string) : [...content, ...(more as readonly unknown[])]) as C
}

/** Concatenates at least one string or array. */
export function concatenated<C extends Content>(contents: readonly C[]): C {
  return (typeof contents[0] === 'string' ? contents.join('') : contents.flat(1)) as Content as C
}

/** Appends a span to a list, or joins it to the last one if it continues that. */
export function appendSpan<C extends Content>(spans: Span<C>[], span: Span<C>): void {
  const last = spans.at(-1)
  if (last !== undefined && continues(last, span)) spans[spans.length - 1] = joined(last, span)
  else spans.push(span)
}

/** Returns a span of the same elements with other content. */
export function withContent<C>({ run, offset, length }: Span<C>, content: C | null, isLive = true): Span<C> {
  return new SpanRecord(run, offset, length, isLive, content)
}
