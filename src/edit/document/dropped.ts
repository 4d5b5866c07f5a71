/**
 * Reports the content that an import leaves out. See docs/editors/importing.md.
 */

import { invariant, show } from '../../core/base/error'
import { countLeading } from '../../core/collections/arrays'
import { refusePromise } from '../../store/context'
import type { DocumentOptions } from './access'

/** Content of an HTML or Markdown source that the document cannot hold. */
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
