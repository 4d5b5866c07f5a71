/**
 * Reads and sets a document as HTML, without a DOM. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import type { Receipt } from '../../store/receipt'
import type { TextHandle } from '../adapter'
import { type DocumentOptions, documentOf } from './access'
import type { Dropped, MarkupOptions } from './dropped'
import { blockHtml } from './html-write'
import { isMarkupMark, markupTrees } from './markup'
import { readElement } from './markup-elements'
import { visible } from './match'
import { setMarkup } from './set-markup'

export type { Dropped, MarkupOptions }

/**
 * Returns a document as HTML, with all text escaped and without script URLs.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { getHtml } from 'meldkit/document/html'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * store.page.change(page => page.insert(0, '1 < 2'))
 * getHtml(store.page) // => '<p>1 &lt; 2</p>'
 * ```
 *
 * @see docs/editors/server.md
 */
export function getHtml(handle: TextHandle, options?: DocumentOptions): string {
  const { lines } = documentOf('getHtml', handle, options, isMarkupMark)
  return visible(markupTrees(lines, false)).map(blockHtml).join('')
}

/**
 * Sets a document from HTML by writing only the difference.
 *
 * @throws InvariantError `argument` for a script URL or too much content, or `permission` if the field is read-only.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { setHtml } from 'meldkit/document/html'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * setHtml(store.page, '<p><b>Boots</b></p>')
 * store.page.value.spans[0] // => { text: 'Boots', marks: { bold: true } }
 * ```
 *
 * @see docs/editors/importing.md
 */
export function setHtml(handle: TextHandle, html: string, options?: MarkupOptions): Receipt {
  return setMarkup('setHtml', handle, html, options, { readElement })
}
