/**
 * Sets a stored document from HTML, or from a source that converts to HTML.
 */

import { invariant, show } from '../../core/base/error'
import type { Receipt } from '../../runtime/receipt'
import type { TextHandle } from '../adapter'
import { linesIn, linesOf } from '../blocks-tree'
import { checkUrls, documentOf } from './access'
import { difference } from './difference'
import { type Dropped, type MarkupOptions, type Position, positionsIn, reporterOf } from './dropped'
import { type ElementReader, readHtml } from './html-read'
import { checkContent, checkSource } from './limits'
import { isMarkupMark, markupTrees } from './markup'
import { type FormatLine, matched } from './match'
import { fittedTables } from './table-layout'

/** The HTML of a source in another format. */
export interface Converted {
  readonly html: string
  /** Returns the position in the source for an offset in `html`. */
  readonly positionOf?: (offset: number) => Position
  /** Lists the content that the conversion itself left out. */
  readonly dropped?: readonly Dropped[]
}

/** The differences between a format and plain HTML. */
export interface MarkupFormat {
  /** Converts Markdown. `name` is that of the document, for errors. */
  readonly toHtml?: (source: string, name: string) => Converted
  readonly readElement?: ElementReader
}

/** Sets a document for the public function `call`. */
export function setMarkup(
  call: string,
  handle: TextHandle,
  source: string,
  options: MarkupOptions | undefined,
  { toHtml, readElement }: MarkupFormat = {},
): Receipt {
  const { name, lines, write } = documentOf(call, handle, options, isMarkupMark)
  invariant(typeof source === 'string', 'argument', () => `${call}: expected a string, got ${show(source)}.`)
  checkSource(name, source, !!toHtml)
  const report = reporterOf(call, options?.onDropped)
  // Files from Windows often start with a byte order mark.
  const text = source.replace(/^\ufeff/, '')
  const converted = toHtml?.(text, name) ?? { html: text }
  const dropped = converted.dropped?.slice() ?? []
  const positionOf = report && (converted.positionOf ?? positionsIn(converted.html))
  const onDropped = positionOf && ((kind: string, offset: number) => dropped.push({ kind, ...positionOf(offset) }))
  const trees = fittedTables(name, readHtml(name, converted.html, readElement, onDropped, !!toHtml))
  checkContent(name, trees, source.length)
  checkUrls(name, trees)
  const parsed = linesOf(trees).map(([line, block]) => ({ ...line, block }))
  const older = markupTrees(lines, !!toHtml)
  const newer = markupTrees(parsed, !!toHtml)
  for (const line of newer.flatMap(linesIn) as FormatLine[]) line.key = undefined
  for (const each of dropped.sort((a, b) => a.line - b.line || a.column - b.column)) report?.(each)
  return write(difference(older, matched(older, newer)))
}
