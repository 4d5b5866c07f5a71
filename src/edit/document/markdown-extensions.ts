/**
 * Teaches the parser front matter, footnotes, alerts, math and bare URLs. See docs/editors/markdown.md.
 *
 * Only the definitions of footnotes come from a plugin. The other rules share their patterns with the writer, which
 * must know exactly what will be read back.
 */

import type { MarkdownIt, StateBlock, StateCore, StateInline, Token } from 'markdown-it'
// @ts-expect-error The package has no types. The build bundles it.
import footnotePlugin from 'markdown-it-footnote'
import { escaped, footnoteStart, footnotesIn, syntaxHtml } from './html-write'
import { endsMath, footnoteKey, frontMatterOf, labelOf, syntaxes } from './markup-syntax'

/** The facts about a document that inline rules need. They are part of the parser's environment. */
export type InlineContext = {
  readonly hasFootnote: (label: string) => boolean
  /** Takes the list that receives the tokens of a paragraph. */
  readonly startsQuote: (tokens: readonly Token[]) => boolean
}

/** The start of a URL that GitHub turns into a link. */
export const urlStart = '(?<![a-z\\d])(?:(?:https?|ftp)://|www\\.)'

/** Adds all extensions to a parser. */
export function addExtensions(parser: MarkdownIt): void {
  // These rules of the plugin drop unused footnotes, mind the case of labels, and take quadratic time.
  parser.use(footnotePlugin).disable(['footnote_inline', 'footnote_ref', 'footnote_tail'])
  parser.block.ruler.before('table', 'front_matter', readFrontMatter)
  parser.block.ruler.after('fence', 'math', readMath, { alt: ['paragraph', 'reference', 'blockquote', 'list'] })
  parser.block.ruler.before('lheading', 'directive', readDirective, { alt: ['paragraph', 'blockquote'] })
  parser.core.ruler.before('inline', 'context', readContext)
  parser.inline.ruler.after('text', 'urls', urlRule())
  parser.inline.ruler.after('image', 'syntax', syntaxRule())
  const { rules } = parser.renderer
  rules.syntax = (tokens, i) => syntaxHtml(tokens[i]?.info, tokens[i]?.content as string)
  rules.footnote_reference_open = (tokens, i) => footnoteStart(Object(tokens[i]?.meta).label)
  rules.footnote_reference_close = () => '</div>'
}

const startOf = ({ bMarks, tShift }: StateBlock, line: number): number =>
  (bMarks[line] as number) + (tShift[line] as number)

function pushCode(state: StateBlock, markup: string, lines: readonly string[], from: number, to: number): true {
  Object.assign(state.push('fence', 'code', 0), { markup, content: `${lines.join('\n')}\n`, map: [from, to] })
  state.line = to
  return true
}

function readFrontMatter(state: StateBlock, from: number): boolean {
  const found = from === 0 && state.level === 0 && frontMatterOf(state.src)
  return !!found && pushCode(state, found.fence, found.lines, 0, found.lines.length + 2)
}

/** Reads `$$` math of several lines. Without an end, the dollar signs are text. */
function readMath(state: StateBlock, from: number, to: number, isSilent: boolean): boolean {
  const start = startOf(state, from)
  const indent = state.sCount[from] as number
  if (!state.src.startsWith('$$', start) || indent - state.blkIndent >= 4) return false
  const first = state.src.slice(start + 2, state.eMarks[from]).trim()
  if (first.includes('$')) return false
  const lines = first ? [first] : []
  for (let at = from + 1; at < to; at++) {
    if (state.isEmpty(at) ? first : (state.sCount[at] as number) < Math.min(indent, state.blkIndent)) return false
    const line = state.getLines(at, at + 1, indent, false)
    if (endsMath(line, lines.length)) {
      const last = line.trimEnd().slice(0, -2)
      if (line.indexOf('$$') !== last.length) return false
      if (last.trim()) lines.push(last.trimEnd())
      return lines.length > 0 && (isSilent || pushCode(state, '$$', lines, from, at + 1))
    }
    lines.push(line)
  }
  return false
}

/** A line such as `:::tip` becomes a paragraph, since site generators need it on a line of its own. */
function readDirective(state: StateBlock, from: number, _: number, isSilent: boolean): boolean {
  if (!state.src.startsWith(':::', startOf(state, from))) return false
  if (isSilent) return true
  const content = state.src.slice(startOf(state, from), state.eMarks[from]).trimEnd()
  state.line = from + 1
  state.push('paragraph_open', 'p', 1)
  Object.assign(state.push('inline', '', 0), { content, children: [], map: [from, state.line] })
  state.push('paragraph_close', 'p', -1)
  return true
}

/** Finds the footnotes and alerts of a document. The first line of an alert becomes a paragraph of its own. */
function readContext(state: StateCore): void {
  if (state.inlineMode) return
  // A footnote in a table cell is written as HTML, so labels are compared as HTML has them.
  const footnotes = new Set<string>()
  const keyOf = (label: string): string => footnoteKey(escaped(label))
  const titles = new Set<unknown>()
  const marker = new RegExp(`(${syntaxes.alert})(?![(:[])(?:\\\\(?=\n)|([^\n]*))\n?`)
  state.tokens = state.tokens.flatMap((token, i, all) => {
    if (token.type === 'footnote_reference_open') footnotes.add(keyOf(Object(token.meta).label))
    if (token.type === 'html_block') for (const label of footnotesIn(token.content)) footnotes.add(footnoteKey(label))
    const isFirst = all[i - 2]?.type === 'blockquote_open' && all[i - 1]?.type === 'paragraph_open'
    const [line, name, title = ''] = (isFirst && marker.exec(token.content)) || []
    if (!line) return token
    titles.add(token.children)
    const content = token.content.slice(line.length).replace(/^[ \t]+/, '')
    token.content = `${name}${title.trimEnd()}`
    if (!content) return token
    const rest = Object.assign(new state.Token('inline', '', 0), { content, children: [], map: token.map })
    return [token, new state.Token('paragraph_close', 'p', -1), new state.Token('paragraph_open', 'p', 1), rest]
  })
  const context: InlineContext = {
    hasFootnote: label => footnotes.has(keyOf(label)),
    startsQuote: list => titles.has(list),
  }
  Object.assign(state.env, context)
}

/** Distinguishes a formula from prices and variables, as in `$5-$10`, `5$/6$` and `$HOME/$USER`. */
function isFormula(before: string, source: string, after: string): boolean {
  if (before === '$' || after === '$' || /<\/\w|\]\((http|[/#.])/.test(source)) return false
  if (/^\$[$`]/.test(source)) return true
  const isPrice =
    /\d/.test(after) ||
    /^\$[\d.,]+ +\p{L}{2}[^\\^_=]*$/u.test(source) ||
    (/\d/.test(before) && !/^\$[\\^_]/.test(source))
  const isVariable = /[a-z{]/i.test(after) && /[-/:.,;_*"'=@[]\$$/.test(source) && source.length > 3
  return !isPrice && !isVariable && !/^\$([),;"]|\*\*)|(\(|\*\*)\$$/.test(source)
}

type InlineRule = (state: StateInline, isSilent: boolean) => boolean

function syntaxRule(): InlineRule {
  const patterns = new Map(Object.entries(syntaxes).map(([kind, source]) => [kind, new RegExp(source, 'y')]))
  return (state, isSilent) => {
    const { src, pos } = state
    // A link's text is scanned silently, and a token that starts with a bracket would count as a nested link.
    if (src[pos] !== '$' && (src[pos] !== '[' || isSilent)) return false
    const info = src[pos] === '$' ? 'math' : src[pos + 1] === '!' ? 'alert' : 'footnoteReference'
    const [source] = Object.assign(patterns.get(info) as RegExp, { lastIndex: pos }).exec(src) ?? []
    if (!source || pos + source.length > state.posMax) return false
    const after = src.charAt(pos + source.length)
    const { hasFootnote, startsQuote } = state.env as InlineContext
    if (info === 'math' && !isFormula(src.charAt(pos - 1), source, after)) return false
    if (info === 'alert' && (!startsQuote(state.tokens) || /[(:[]/.test(after))) return false
    if (info === 'footnoteReference' && !hasFootnote(labelOf(source))) return false
    if (!isSilent) Object.assign(state.push('syntax', '', 0), { info, content: source })
    state.pos += source.length
    return true
  }
}

/** Keeps `_`, `*`, `~` and `$` inside a bare URL as text. The URL does not become a link, as in CommonMark. */
function urlRule(): InlineRule {
  const part = /[^\s<>\\`"()[\]\u2010-\u2027\u3000-\u303f\uff00-\uffef]*/.source
  const pattern = new RegExp(`${urlStart}${part}(?:\\(${part}\\)${part}){0,20}`, 'gi')
  const found = new WeakMap<StateInline, Uint8Array>()
  const urlsIn = (source: string): Uint8Array => {
    const isInUrl = new Uint8Array(source.length)
    for (const { 0: url, index } of source.matchAll(pattern)) {
      // Emphasis around a URL ends it, and so does the punctuation of the sentence.
      let end = url.search(source[index - 1] === '*' ? /\*|$/ : /(?<![/=*])\*\*|~~|$/)
      while ("?!.,:;'*_~$".includes(url[end - 1] as string)) end--
      isInUrl.fill(1, index, index + end)
    }
    return isInUrl
  }
  return (state, isSilent) => {
    const character = state.src.charAt(state.pos)
    if (!'_*~$'.includes(character) || state.linkLevel > 0) return false
    if (!found.has(state)) found.set(state, urlsIn(state.src))
    if (!found.get(state)?.[state.pos]) return false
    if (!isSilent) state.pending += character
    state.pos++
    return true
  }
}
