/** Reads a Yjs text with formats, as both ProseMirror and Quill write it. */

import { AbstractType, type Text as YText } from 'yjs'
import type { Json } from '../../codec/value'
import { invariant } from '../../core/base/error'
import { paragraph, type Values } from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { withLineFeeds } from '../line-endings'
import { drop, inside, nameAt, type YjsPosition } from './yjs-dropped'
import { entriesOf, jsonOf } from './yjs-values'

/** A string or an embed of a text, with its formats. */
export interface TextOp {
  readonly insert: unknown
  readonly attributes: Values
  readonly at: YjsPosition
}

/** Returns the operations of a text. Lexical and Slate nest shared types in theirs, in layouts of their own. */
export function opsOf(text: YText, start: YjsPosition): TextOp[] {
  // A format is converted and reported once, however many operations it covers.
  let known = new Map<string, readonly [given: unknown, kept: Json | undefined]>()
  let offset = 0
  return text.toDelta().map(({ insert, attributes = {} }: Partial<TextOp>): TextOp => {
    invariant(!(insert instanceof AbstractType), 'argument', () => {
      return `${nameAt(start)}: cannot import a Y.Text that embeds shared types, as Lexical and Slate write it. \
Copy it with the editor.`
    })
    const at = inside(start, offset)
    if (typeof insert === 'string') for (const _ of insert.matchAll(/\r\n?|\n/g)) at.countLineFeeds(1)
    offset += typeof insert === 'string' ? insert.length : 1
    known = new Map(
      entriesOf(attributes, at).map(([key, value]) => {
        const last = known.get(key)
        return [key, last && Object.is(last[0], value) ? last : [value, jsonOf(value, inside(at, key))]]
      }),
    )
    const kept = [...known].flatMap(([key, [, value = null]]) => (value === null ? [] : [[key, value]]))
    return { insert, attributes: Object.fromEntries(kept), at }
  })
}

/** Returns false for a name that no mark can have, and reports it. `key` is its name in Yjs. */
export function keepsMark(name: string, at: YjsPosition, key = name): boolean {
  const isReserved = name === 'block' || name === 'embed' || name in Object.prototype
  if (isReserved) drop(inside(at, key), 'mark')
  return !isReserved
}

/** Splits spans at their line feeds. */
export function linesFor(spans: readonly Span[]): Line[] {
  const lines: Span[][] = [[]]
  for (const { text, marks } of spans)
    for (const [i, part] of withLineFeeds(text).split('\n').entries()) {
      if (i > 0) lines.push([])
      if (part) lines.at(-1)?.push({ text: part, marks })
    }
  return lines.map(own => lineOf(own, paragraph))
}
