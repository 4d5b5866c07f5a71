/**
 * Applies the limits of an import while Markdown is parsed.
 *
 * markdown-it has limits of its own, but beyond them it silently turns table rows and reference links into plain text.
 */

import type { MarkdownIt, StateBlock, StateCore } from 'markdown-it'
import { findLastIndex } from '../../core/collections/arrays'
import { counterOf, repeatCounter, sizeOf } from './limits'

/** Adds the checks to a parser for one import, after all plugins. `name` is that of the document, for errors. */
export function limitMarkdown(parser: MarkdownIt, name: string): MarkdownIt {
  limitElements(parser, name)
  limitTables(parser, name)
  parser.core.ruler.before('block', 'all_references', ({ env }) => {
    Object.defineProperty(env, 'referenceBudget', { configurable: true, get: () => Infinity, set: () => undefined })
  })
  parser.core.ruler.after('inline', 'limit_references', ({ src, tokens }) => {
    const countRepeated = repeatCounter(name, src.length)
    for (const { children } of tokens) for (const { attrs } of children ?? []) if (attrs) countRepeated(sizeOf(attrs))
  })
  return parser
}

/** Tokens take far more memory than their source, so they are counted as they are made. */
function limitElements(parser: MarkdownIt, name: string): void {
  const countElements = counterOf(name, 'elements')
  const counted = new WeakMap<object, number>()
  const count = ({ tokens }: { readonly tokens: readonly unknown[] }): boolean => {
    // An element has a start, content and an end.
    countElements((tokens.length - (counted.get(tokens) ?? 0)) / 3)
    counted.set(tokens, tokens.length)
    return false
  }
  parser.block.ruler.before('table', 'limit_blocks', count, { alt: ['blockquote'] })
  parser.inline.ruler.before('text', 'limit_inline', count)
}

/** Counts the cells that the parser adds to short rows, and removes them again. `fittedTables` fills such rows. */
function limitTables(parser: MarkdownIt, name: string): void {
  const countOmitted = counterOf(name, 'omitted')
  const omitted = new Map<number | undefined, number>()
  const countRow = (state: StateBlock, line: number): boolean => {
    if (state.parentType !== 'table') return false
    const { tokens, src, bMarks, tShift, eMarks } = state
    const text = src.slice((bMarks[line] as number) + (tShift[line] as number), eMarks[line]).trim()
    const previous = tokens.slice(findLastIndex(tokens, token => token.type === 'tr_open'))
    const columns = previous.filter(token => token.type === 'inline').length
    const cells = text.replace(/^\||\|$/g, '').split(/(?<!\\)\|/, columns).length
    // A lone pipe has no cell, but its row keeps one.
    if (text) countOmitted(columns - cells + Number(text === '|'))
    omitted.set(line, columns - cells)
    return false
  }
  // Before each row, a table asks the rules of this group whether another block starts.
  parser.block.ruler.push('limit_rows', countRow, { alt: ['blockquote'] })
  parser.core.ruler.after('block', 'short_rows', state => {
    const kept: StateCore['tokens'] = []
    let added = 0
    for (const token of state.tokens) {
      if (token.type === 'tr_open') added = omitted.get(token.map?.[0]) ?? 0
      if (token.type === 'tr_close') while (added-- > 0 && kept.at(-2)?.content === '') kept.length -= 3
      kept.push(token)
    }
    state.tokens = kept
  })
}
