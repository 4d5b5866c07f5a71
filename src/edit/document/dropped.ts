/**
 * Reports the content that an import leaves out. See docs/editors/importing.md.
 */

import { invariant, show } from '../../core/base/error'
import { countLeading } from '../../core/collections/arrays'
import { refusePromise } from '../../runtime/context'
import type { DocumentOptions } from './access'

/**
 * Content of an HTML or Markdown source that the document cannot hold.
 *
 * @remarks
 * Each `kind` names what is lost:
 *
 * - `video`, `audio`, `iframe`, `frame`, `object`, `embed`, `applet`, `canvas`, `svg`, `map`, `script`: the element,
 *   with its fallback content.
 * - `input`, `select`, `textarea`, `meter`, `progress`: the control, with its value.
 * - `comment`: an HTML comment, or a reviewer's comment from Word.
 * - `hidden`: hidden content, as `setHtml` defines it.
 * - `image`, `link`: an image without `src`; an image or a link's target inside a code block.
 * - `math`, `button`, `abbr`: the layout, control or title; the text stays.
 * - `numbering`: labels such as `b.`, `IV.` or `1.2`, which become plain numbers.
 * - `color`, `background`, `align`, `direction`: a format other than black on white, left to right.
 * - `font`, `size`: a font or size that differs from most of the text.
 * - `stylesheet`: a linked style sheet, or an unsupported rule that could hide content.
 * - `definition`: in Markdown, a link definition that no link uses, such as `[//]: # (note)`.
 * - `cell`: in Markdown, the cells of a row beyond those of the header.
 *
 * Expect new kinds in later versions. Metadata, conditional comments, clipboard markers and the colour of links are not
 * reported. Nor are other attributes and styles, such as ids, margins, borders and image sizes. Unknown elements keep
 * their content.
 */
export interface Dropped {
  /** The kind of content, such as `'video'`, `'comment'` or `'hidden'`. */
  readonly kind: string
  /** The line where it starts in the source, from 1. */
  readonly line: number
  /** The column where it starts, from 1, in UTF-16 code units. */
  readonly column: number
}

/** The options of `setHtml` and `setMarkdown`. */
export interface MarkupOptions extends DocumentOptions {
  /** Called for each thing that is left out, before anything is written. Throw to refuse the import. */
  readonly onDropped?: ((dropped: Dropped) => void) | undefined
}

/** A position in a source. */
export type Position = Omit<Dropped, 'kind'>

/** Validates the option `onDropped` of the public function `call`, and returns a function that calls it. */
export function reporterOf<T>(call: string, onDropped?: (dropped: T) => void): ((dropped: T) => void) | undefined {
  if (onDropped === undefined) return undefined
  invariant(typeof onDropped === 'function', 'argument', () => {
    return `${call}: expected a function for onDropped, got ${show(onDropped)}.`
  })
  // An async listener would refuse the import only after the write.
  return dropped => refusePromise(onDropped(dropped), `${call}: onDropped returned a promise. Make it synchronous.`)
}

/** Returns a function that finds the position of an offset in a text. */
export function positionsIn(text: string): (offset: number) => Position {
  const starts = Array.from(text.matchAll(/\r\n?|\n/g), match => match.index + match[0].length)
  return offset => {
    const breaks = countLeading(starts, start => start <= offset)
    return { line: breaks + 1, column: offset - (starts[breaks - 1] ?? 0) + 1 }
  }
}
