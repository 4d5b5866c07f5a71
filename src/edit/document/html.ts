/**
 * Reads and sets a document as HTML, without a DOM. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import type { Receipt } from '../../runtime/receipt'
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
 * @remarks
 * HTML and Markdown both express paragraphs, headings, quotes, lists, task lists, tables, code blocks, rules, images
 * and line breaks. Their marks are bold, italic, underline, strike, superscript, subscript, highlight, code, link,
 * `kbd`, `ins` and `small`.
 *
 * Other stored content is kept when you set the document:
 *
 * - Other marks and attributes, such as comments, colours and a paragraph's alignment, are left out when you read. They
 *   stay with their text or block.
 * - Other inline objects, such as mentions, are left out. They stay unless the text around them is deleted.
 * - Other containers, and other blocks with text, read as their content. They stay even if that cuts a new list in two.
 * - Other blocks without text are left out, and so are empty paragraphs in Markdown. They stay unless their container
 *   is deleted.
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
 * @remarks
 * **Formats**
 *
 * | mark | tags | styles |
 * |---|---|---|
 * | `bold` | `b`, `strong` | a weight of 500 or more, as in Tiptap, from `font-weight` or `font` |
 * | `italic` | `i`, `em`, `cite`, `dfn`, `var` | `font-style`, `font` |
 * | `underline`, `strike` | `u`; `s`, `del`, `strike` | `text-decoration`, `text-decoration-line` |
 * | `superscript`, `subscript` | `sup`, `sub` | `vertical-align`, or a shift of 3 pixels or more |
 * | `code` | `code`, `samp`, `tt` | |
 * | `highlight`, `kbd`, `ins`, `small` | `mark`, `kbd`, `ins`, `small` | |
 *
 * An inner style can switch bold and italic off. As in a browser, `text-decoration: none` does not remove the line of
 * an outer element. A style that underlines a link, or makes a heading element bold, adds no mark.
 *
 * Some layouts become text, so that they keep their meaning:
 *
 * | source | text |
 * |---|---|
 * | MathML | `(a+b)/2`, `x_1^2` |
 * | ruby | `漢(kan)` |
 * | a superscript in a code block, or in another superscript | `10^(6)` |
 *
 * **Lists**
 *
 * | source | what is read |
 * |---|---|
 * | HTML | `start`, `reversed`, `value` and `list-style-type`; a checkbox makes an item a task |
 * | Word, Outlook | bullets, numbers and levels, with or without the style sheet |
 * | Word online | levels, and lists that are split into many elements |
 * | Google Docs | levels in copies and downloads; checklists in copies |
 * | Quill 1 and 2, Lexical | types, levels and checklists |
 * | Notion | checklists in exports and copies |
 * | Evernote | checklists, `<en-todo>` and code blocks, in its own markup, exports and copies |
 * | OneNote | the checkboxes of `data-tag`, as in the pages of its API |
 *
 * Outside a list, a checkbox at the start of a line makes that line a task. Any other one is reported as `input`.
 *
 * A stored list counts up by one, so a new list starts wherever the numbers jump. Skipped levels are closed up. Word's
 * numbered headings, and labels with words such as "Article 3", keep their number as text.
 *
 * **Hidden content**
 *
 * These are left out:
 *
 * - the attributes `hidden` and `popover`, a closed `dialog`, `template`, `datalist` and `noscript`;
 * - `display: none`, `visibility: hidden` and Word's `mso-hide: all`;
 * - the content of a table column whose `<col>` is hidden or collapsed;
 * - content that is transparent, has the size 0, is clipped away or lies far off the screen.
 *
 * A closed `details` element keeps its content, since a reader can open it. A style that hides the whole `body` is
 * ignored. Nothing is rendered, so white text on white stays, and is reported as `color`.
 *
 * **Style sheets**
 *
 * `<style>` elements apply as on a screen 1,280 pixels wide. Nothing is downloaded: inline a linked style sheet first
 * if its classes hide or format content.
 *
 * Selectors can use tags, classes, ids, attributes, combinators, nesting, `:is`, `:where`, `:not`, a simple `:has`, and
 * positions such as `:nth-child`. Variables are resolved. `calc()`, generated content, `@container`, `@scope` and rare
 * media features are not evaluated.
 *
 * **Tables and images**
 *
 * Tables get the layout that a browser shows: a title with `colspan="1000"` above two columns spans two. Short rows get
 * empty cells. If about nine tenths of a table are missing, one merged cell fills each gap instead.
 *
 * Table alignment is the attribute `align` of each cell, as in Tiptap. An image on its own becomes a block, as in
 * Tiptap's default. For an inline one, write `<p><img src="…"></p>`.
 *
 * @see docs/editors/importing.md
 */
export function setHtml(handle: TextHandle, html: string, options?: MarkupOptions): Receipt {
  return setMarkup('setHtml', handle, html, options, { readElement })
}
