/**
 * Reads and sets a document as Markdown. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import type { Receipt } from '../../store/receipt'
import type { TextHandle } from '../adapter'
import { type DocumentOptions, documentOf } from './access'
import { setMarkup } from './html-read'
import { markdownParser } from './markdown-read'
import { markdownOf } from './markdown-write'
import { isMarkupMark, markupTrees } from './markup'

/**
 * Returns a document as Markdown, with the tables, task lists and strikethrough of GitHub.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { getMarkdown } from 'meldkit/document/markdown'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * store.page.change(page => page.insert(0, 'Boots', { bold: true }))
 * getMarkdown(store.page) // => '**Boots**\n'
 * ```
 *
 * @see docs/editors/server.md
 */
export function getMarkdown(handle: TextHandle, options?: DocumentOptions): string {
  const { lines } = documentOf('getMarkdown', handle, options, isMarkupMark)
  return markdownOf(markupTrees(lines, true), markdownParser())
}

/**
 * Sets a document from Markdown by writing only the difference.
 *
 * @throws InvariantError `argument` for a script URL, or `permission` if the field is read-only.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { setMarkdown } from 'meldkit/document/markdown'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * setMarkdown(store.page, '**Boots**')
 * store.page.value.spans[0] // => { text: 'Boots', marks: { bold: true } }
 * ```
 *
 * @see docs/editors/server.md
 */
export function setMarkdown(handle: TextHandle, markdown: string, options?: DocumentOptions): Receipt {
  return setMarkup('setMarkdown', handle, markdown, options, source => markdownParser().render(source))
}
