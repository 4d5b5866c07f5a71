/**
 * Converts Markdown to HTML, and finds the position in the source of whatever an import drops.
 */

import type { MarkdownIt, Token } from 'markdown-it'
import { type Dropped, positionsIn } from './dropped'
import type { Converted } from './set-markup'

/** Converts a source like `parser.render`, with positions. It changes the parser, so pass a new one. */
export function convertWithPositions(parser: MarkdownIt, markdown: string): Converted {
  const source = markdown.replace(/\r\n?/g, '\n').replaceAll('\0', '\ufffd')
  const lineStarts = [0, ...Array.from(source.matchAll(/\n/g), match => match.index + 1)]
  const positionAt = positionsIn(source)
  const dropped: Dropped[] = []
  const drop = (kind: string, offset: number): unknown => dropped.push({ kind, ...positionAt(offset) })
  const starts = trackStarts(parser)
  const { references, unused } = trackDefinitions(parser)
  const env = { references }
  const tokens = parser.parse(source, env)
  for (const offset of unused.values()) drop('definition', offset)

  const { renderer, options } = parser
  const parts: (readonly [html: string, originOf: (offset: number) => number | undefined])[] = []
  const rendered = (list: Token[], i: number): string =>
    renderer.rules[list[i]?.type as string]?.(list, i, options, env, renderer) ?? renderer.renderToken(list, i, options)
  let cursor = 0
  /** A block's content is its source without markers and with other indentation, so the rest is found in order. */
  const originsOf = (content: string): Uint32Array =>
    new Uint32Array(content.length).map((_, i) => {
      if (content.charCodeAt(i) <= 32) return cursor
      cursor = source.indexOf(content.charAt(i), cursor) + 1
      return cursor - 1
    })
  tokens.forEach(({ type, map, content, children }, i) => {
    cursor = Math.max(cursor, lineStarts[map?.[0] ?? 0] as number)
    const start = cursor
    const origins = type === 'inline' || type === 'html_block' ? originsOf(content) : []
    if (type === 'tr_close' && tokens[i - 1]?.type === 'td_close') {
      // The parser ignores the cells of a row beyond those of the header.
      const extra = source.slice(cursor, lineStarts[positionAt(cursor).line]).search(/[^\s|>]/)
      if (extra >= 0) drop('cell', cursor + extra)
    }
    if (!children) parts.push([rendered(tokens, i), offset => origins[offset] ?? start])
    children?.forEach((child, j) => {
      parts.push([rendered(children, j), () => origins[starts.get(child) ?? 0] ?? start])
    })
  })

  const html = parts.map(([part]) => part).join('')
  const origins = new Uint32Array(html.length)
  let at = 0
  for (const [part, originOf] of parts) for (let i = 0; i < part.length; i++) origins[at++] = originOf(i) ?? 0
  return { html, dropped, positionOf: offset => positionAt(origins[offset] ?? source.length) }
}

/** Returns a map that will hold the offset of each inline token in the content of its block. */
function trackStarts(parser: MarkdownIt): Map<Token, number> {
  const starts = new Map<Token, number>()
  parser.inline.ruler.before('text', 'token_starts', state => {
    if (Object.hasOwn(state, 'push')) return false
    const push = state.push.bind(state)
    state.push = (type, tag, nesting) => {
      const token = push(type, tag, nesting)
      // A link is added once its bracket is passed.
      starts.set(token, state.pos - Number(type === 'link_open' && state.src[state.pos - 1] === '['))
      return token
    }
    return false
  })
  return starts
}

/** Returns a record for the parser's link definitions, and the offsets of those that no link has used. */
function trackDefinitions(parser: MarkdownIt) {
  const unused = new Map<string | symbol, number>()
  let start = 0
  let isInline = false
  parser.block.ruler.before('reference', 'definition_start', ({ bMarks, tShift }, line) => {
    start = (bMarks[line] as number) + (tShift[line] as number)
    return false
  })
  parser.core.ruler.after('block', 'definitions_end', () => {
    isInline = true
  })
  // The parser looks up the label of each definition, since only the first one counts.
  const get = (known: object, label: string | symbol): unknown => {
    if (isInline) unused.delete(label)
    else unused.set(label in known ? Symbol() : label, start)
    return Reflect.get(known, label)
  }
  return { references: new Proxy(Object.create(null), { get }), unused }
}
