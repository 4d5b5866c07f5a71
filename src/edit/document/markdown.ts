/**
 * Reads and sets a document as Markdown. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import markdownIt, { type MarkdownIt, type StateCore } from 'markdown-it'
import type { Receipt } from '../../store/receipt'
import type { TextHandle } from '../adapter'
import { type DocumentOptions, documentOf } from './access'
import type { MarkupOptions } from './dropped'
import { escaped } from './html-write'
import { markdownOf } from './markdown-write'
import { isMarkupMark, markupTrees } from './markup'
import { setMarkup } from './set-markup'

/** Returns a parser for CommonMark with the tables, task lists and strikethrough of GitHub. */
function markdownParser(): MarkdownIt {
  // The parser drops content below `maxNesting`, so that must be deeper than what is refused later.
  const parser = markdownIt({ html: true, maxNesting: 500 } as object)
  // URLs are stored as they are written, and checked later.
  const asWritten = (url: string): string => url
  Object.assign(parser, { validateLink: () => true, normalizeLink: asWritten, normalizeLinkText: asWritten })
  parser.core.ruler.before('inline', 'tasks', readTasks)
  parser.core.ruler.push('tags', readTags)
  parser.core.ruler.push('images', showParagraphs)
  const code: MarkdownIt['renderer']['rules'][string] = (tokens, i) => {
    const { info = '', content = '' } = tokens[i] ?? {}
    const language = /^[\w#+.-]*/.exec(info.trim())?.[0] as string
    return `<pre><code class="language-${escaped(language)}">${escaped(content.replace(/\n$/, ''))}</code></pre>`
  }
  Object.assign(parser.renderer.rules, { fence: code, code_block: code, hardbreak: () => '<br>' })
  return parser
}

/**
 * Turns inline HTML into text, unless it is a known element that ends in its block. Otherwise `List<T>` vanishes, and
 * `List<U>` underlines the rest.
 */
function readTags({ tokens }: StateCore): void {
  const known = /^<(\/?)(a|b|code|del|em|i|ins|kbd|mark|s|small|span|strike|strong|sub|sup|u)[\s/>]/
  for (const { children } of tokens) {
    const open: Record<string, { type: string }[]> = {}
    for (const token of children ?? []) {
      if (token.type !== 'html_inline' || /^<(!--|(br|img)[\s/>])/i.test(token.content)) continue
      token.type = 'text'
      const [, isEnd, tag] = known.exec(token.content.toLowerCase()) ?? []
      if (!tag) continue
      open[tag] ??= []
      if (!isEnd) open[tag].push(token)
      const start = isEnd && open[tag].pop()
      if (start) start.type = token.type = 'html_inline'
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
export function setMarkdown(handle: TextHandle, markdown: string, options?: MarkupOptions): Receipt {
  return setMarkup('setMarkdown', handle, markdown, options, {
    toHtml: source => ({ html: markdownParser().render(source) }),
  })
}
