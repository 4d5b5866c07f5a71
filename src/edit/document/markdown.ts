/**
 * Reads and sets a document as Markdown. See docs/editors/markdown.md.
 *
 * @packageDocumentation
 */

import markdownIt, { type MarkdownIt, type StateCore, type Token } from 'markdown-it'
import type { Receipt } from '../../runtime/receipt'
import type { TextHandle } from '../adapter'
import { compact, type Values } from '../blocks'
import { type DocumentOptions, documentOf } from './access'
import type { MarkupOptions } from './dropped'
import { codeHtml, escaped } from './html-write'
import { addExtensions } from './markdown-extensions'
import { limitMarkdown } from './markdown-limits'
import { convertWithPositions } from './markdown-positions'
import { markdownOf } from './markdown-write'
import { isMarkupMark, markupTrees } from './markup'
import { readElement } from './markup-elements'
import { fenceLanguages } from './markup-syntax'
import { setMarkup } from './set-markup'

/** Returns a parser for CommonMark with the extensions of GitHub. */
function markdownParser(): MarkdownIt {
  // The parser drops content below `maxNesting`, so that must be deeper than what is refused later.
  const parser = markdownIt({ html: true, maxNesting: 500 } as object)
  // URLs are stored as they are written, and checked later.
  const asWritten = (url: string): string => url
  Object.assign(parser, { validateLink: () => true, normalizeLink: asWritten, normalizeLinkText: asWritten })
  parser.core.ruler.before('inline', 'tasks', readTasks)
  addExtensions(parser)
  parser.core.ruler.push('tags', readTags)
  parser.core.ruler.push('images', showParagraphs)
  const code: MarkdownIt['renderer']['rules'][string] = (tokens, i) => {
    const { info = '', content = '', markup } = tokens[i] ?? {}
    const attrs = { fence: fenceLanguages.has(markup) && markup, info: parser.utils.unescapeAll(info).trim() }
    return codeHtml(compact<Values>(attrs), escaped(content.replace(/\n$/, '')))
  }
  Object.assign(parser.renderer.rules, { fence: code, code_block: code, hardbreak: () => '<br>' })
  return parser
}

const pairedTags = [
  'a|abbr|acronym|b|bd[io]|big|cite|code|del|dfn|em|font|i|ins|kbd|mark|nobr|q|r[pt]|ruby|s|samp|small|span|strike',
  'strong|su[bp]|time|tt|u|var|audio|iframe|object|picture|svg|video|script|noscript|style|template',
  'blockquote|center|d[ldt]|details|div|figcaption|figure|h[1-6]|li|[ou]l|p|pre|summary|table|tbody|t[rdh]|thead',
].join('|')

/** Elements without an end tag. Prose mentions some of them, but then without these attributes. */
const singleTag = /^<(!--|(br|img|wbr)[\s/>]|(source|track|embed)\s[^>]*src|a\s+(name|id)=[^\s>]*\s*\/?>)/i

/** Attributes that can hide an element. As text, it would show its content. */
const hidingAttribute = /\s(hidden[\s/>=]|(style|class)\s*=)/i
const hiddenTag = /\shidden[\s/>=]|display: ?none|visibility: ?hidden/i

/**
 * Turns inline HTML into text, unless it ends in its block and is a known or styled element. Otherwise `List<T>`
 * vanishes, and `List<U>` underlines the rest.
 */
function readTags({ tokens, Token }: StateCore): void {
  const known = new RegExp(`^(${pairedTags})$`)
  // Counts the elements that HTML blocks have left open, as in `<details>`, a blank line, and `text</details>`.
  const outer = new Map<string, number>()
  const count = (tag: string, step: number): unknown => outer.set(tag, Math.max((outer.get(tag) ?? 0) + step, 0))
  for (const { type, content, children } of tokens) {
    if (type === 'html_block')
      for (const [, isEnd, tag = ''] of content.matchAll(/<(\/?)(\w+)/g)) count(tag.toLowerCase(), isEnd ? -1 : 1)
    const open: Record<string, Token[]> = Object.create(null)
    for (const token of children ?? []) {
      // The description of an image is plain text.
      for (const part of token.children ?? []) if (/^(syntax|code_inline)$/.test(part.type)) part.type = 'text'
      if (token.type !== 'html_inline') continue
      if (!singleTag.test(token.content)) token.type = 'text'
      const [, isEnd, tag] = /^<(\/?)([\w-]+)/.exec(token.content.toLowerCase()) ?? []
      if (!tag) continue
      open[tag] ??= []
      if (!isEnd) open[tag].push(token)
      const start = isEnd && open[tag].pop()
      if (start && (known.test(tag) || hidingAttribute.test(start.content))) start.type = token.type = 'html_inline'
      else if (isEnd && !start && outer.get(tag)) {
        count(tag, -1)
        token.type = 'html_inline'
      }
    }
    // An anchor that stayed open would wrap the rest of the document.
    for (const token of open.a ?? []) if (token.type !== 'text') token.content += '</a>'
    // A hidden element without an end tag hides the rest of its block.
    for (const [tag, starts] of Object.entries(open))
      for (const token of starts.filter(({ content }) => known.test(tag) && hiddenTag.test(content))) {
        token.type = 'html_inline'
        children?.push(Object.assign(new Token('html_inline', '', 0), { content: `</${tag}>` }))
      }
  }
}

function readTasks({ tokens }: StateCore): void {
  tokens.forEach((item, i) => {
    const text = item.type === 'list_item_open' && tokens[i + 1]?.type === 'paragraph_open' && tokens[i + 2]
    const box = text && /^\[([ xX])\](?:[ \t\n]+|$)/.exec(text.content)
    if (!box) return
    item.attrSet('data-checked', `${box[1] !== ' '}`)
    text.content = text.content.slice(box[0].length)
  })
}

/** All text goes into paragraphs, which keep their spaces. An image that stands alone is a block. */
function showParagraphs({ tokens }: StateCore): void {
  tokens.forEach((token, i) => {
    if (!token.type.startsWith('paragraph_')) return
    const { children } = tokens[i + token.nesting] ?? {}
    const isImage = children?.length === 1 && children[0]?.type === 'image'
    Object.assign(token, { hidden: false, tag: isImage ? 'div' : 'p' })
  })
}

/**
 * Returns a document as Markdown, with front matter and the extensions of GitHub.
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
 * @remarks
 * Math, footnotes, alerts and front matter are stored as text that every editor shows.
 *
 * - The mark `markdown` is `math`, `footnoteReference` or `alert`. It covers source text, such as `$a$`, `[^1]` or
 *   `[!NOTE]`. On other text, it has no effect.
 * - A `codeBlock` has the attribute `fence` if it is front matter (`---`, `+++`) or display math (`$$`). Its `language`
 *   is then `yaml`, `toml` or `math`.
 * - Its attribute `info` holds the text after the opening fence, if that is more than the language.
 *
 * @see docs/editors/markdown.md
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
 * @remarks
 * **Extensions**
 *
 * - Front matter: YAML in `---`, TOML in `+++`. Editors show a code block, and `getHtml` returns `<pre data-fence>`.
 * - Display math: lines between `$$`. Editors show a code block, and `getHtml` returns `<pre data-fence="$$">`.
 * - Inline math: `$a$`, `$$a$$`, ``$`a`$``. Editors show its source, and `getHtml` returns its source in
 *   `<span data-markdown="math">`.
 * - A reference: `[^name]`. Editors show its source, and `getHtml` returns a link in
 *   `<sup data-markdown="footnoteReference">`.
 * - A footnote: `[^name]: text`. Editors show its blocks, without the name, and `getHtml` returns
 *   `<div data-markdown="footnoteDefinition">`.
 * - An alert: `> [!NOTE]`, also with a title. Editors show a quote that starts with the marker, and `getHtml` returns a
 *   quote that starts with `<strong data-markdown="alert">`.
 * - `<details>`. Editors show its summary and blocks, and `getHtml` returns `<details>`.
 *
 * `setHtml` reads these elements too.
 *
 * - **Front matter** must be the first block, and start with a key. Otherwise its dashes are rules. If an edit breaks
 *   this condition, it is written as a code block.
 * - **Footnotes** stay in place, even without a reference. A reference without a footnote is text.
 * - **Inline math** has no space next to the inside of a single `$`. Prices and variables, such as `$5-$10` and
 *   `$HOME/$USER`, stay text.
 * - **Bare URLs and email addresses** stay text, as in CommonMark. They are written without backslashes, so GitHub
 *   links them.
 * - **Text after a fence**, such as `js title="a.js"`, is kept until the language changes.
 * - **A line that starts with `:::`** stays on its own line, for site generators.
 *
 * Text that only looks like syntax is escaped. So a formula that a user types in an editor is written as `\$a\$`. Other
 * dialects are text too, such as `[[wiki links]]`, `^[inline notes]` and `~single tildes~`. In `\(a\)`, the backslashes
 * are escapes.
 *
 * A table column has the alignment of its header.
 *
 * **HTML in Markdown**
 *
 * `getMarkdown` uses HTML where Markdown has no syntax, as for superscripts or merged cells. `setMarkdown` reads HTML
 * like `setHtml`. Inside a paragraph, tags without an end stay text, as in `List<T>`. So do unknown tags without
 * `class`, `style` or `hidden`. A hidden element without an end hides the rest of its paragraph.
 *
 * @see docs/editors/markdown.md
 */
export function setMarkdown(handle: TextHandle, markdown: string, options?: MarkupOptions): Receipt {
  return setMarkup('setMarkdown', handle, markdown, options, {
    toHtml(source, name) {
      const parser = limitMarkdown(markdownParser(), name)
      return options?.onDropped ? convertWithPositions(parser, source) : { html: parser.render(source) }
    },
    readElement,
  })
}
