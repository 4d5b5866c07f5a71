/**
 * Prints the blocks of `markup.ts` as Markdown. It uses HTML for what Markdown has no syntax for, such as merged cells.
 */

import type { MarkdownIt } from 'markdown-it'
import { spliced } from '../../core/collections/arrays'
import type { Values } from '../blocks'
import type { Line } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { blockHtml } from './html-write'
import { entity, fenceFor, imageMarkdown, inlineMarkdown } from './markdown-inline'
import { itemNumberMax, itemTypeOf } from './markup'
import { frontMatterOf } from './markup-syntax'
import { visible } from './match'

function fenced(code: string, { fence, language = '', info = language }: Values): string {
  if (fence) return `${fence}\n${code}\n${fence}`
  const ticks = fenceFor(code, 3)
  return `${ticks}${`${info}`.replace(/\\|&(?=[#\w]+;)/g, '\\$&').replaceAll('`', entity)}\n${code}\n${ticks}`
}

/** Returns a document as Markdown. */
export function markdownOf(trees: readonly Tree[], parser: MarkdownIt): string {
  const inline = ({ spans }: Line, canBreak = false): string => inlineMarkdown(parser, spans, canBreak)

  /** Returns the text of a paragraph or image, or undefined for one that would be read as another block. */
  function simple({ type, attrs, lines: [line] = [] }: Tree, canBreak = false): string | undefined {
    if (type === 'image') return imageMarkdown(parser, attrs)
    const solid = line?.spans.filter(span => /[^ \t]/.test(span.text)) ?? []
    const isObject = solid.length > 0 && solid.every(({ marks }) => marks.embed && !marks.link)
    return type === 'paragraph' && line && !isObject ? inline(line, canBreak) : undefined
  }

  function table({ children: rows = [] }: Tree): string | undefined {
    const cells = rows.map(({ children: own = [] }, y) =>
      own.map(({ type, attrs, children }) => {
        const [only, other] = visible(children)
        const isPlain = only && !other && !attrs?.colspan && !attrs?.rowspan && (type === 'tableHeader') === (y === 0)
        // The parser would trim these spaces.
        return isPlain && !/^\s|\s$/.test(only.lines?.[0]?.text ?? '')
          ? simple(only)?.replaceAll('|', '\\|')
          : undefined
      }),
    )
    if (cells.some(row => row.length === 0 || row.includes(undefined))) return undefined
    const rule = ({ attrs }: Tree): string =>
      ({ left: ':---', center: ':---:', right: '---:' })[`${attrs?.align}`] ?? '---'
    const all = spliced(cells, 1, 1, [rows[0]?.children?.map(rule) ?? []])
    return all.map(row => `| ${row.join(' | ')} |`).join('\n')
  }

  function list({ type, attrs, children = [] }: Tree, isAlternate: boolean): string {
    const items = children.map((item, i) => {
      const number = Math.min(Number(attrs?.start ?? 1) + i, itemNumberMax)
      const marker = type === 'orderedList' ? `${number}${isAlternate ? ')' : '.'}` : isAlternate ? '+' : '-'
      const [first] = visible(item.children)
      const text = blocks(item.children, true)
      const box = type === 'taskList' ? `[${item.attrs?.checked ? 'x' : ' '}]` : ''
      // A checkbox must be followed by a paragraph, and three dashes in one line would be read as a horizontal rule.
      const isApart = box ? first?.type !== 'paragraph' || simple(first) === undefined : /^-(\n|$)/.test(text)
      const content = !text ? box : isApart ? `${box}${box && '\n'}\n${text}` : `${box}${box && ' '}${text}`
      return marker + ` ${content}`.replace(/^ (?=\n|$)/, '').replace(/\n(?!\n)/g, `\n ${' '.repeat(marker.length)}`)
    })
    return items.join('\n')
  }

  function block(tree: Tree, isAlternate: boolean, isInItem: boolean): string | undefined {
    const { type, attrs = {}, children, lines = [] } = tree
    const code = lines.map(line => line.text).join('\n')
    if (itemTypeOf(type)) return list(tree, isAlternate)
    if (type === 'table') return table(tree)
    if (type === 'blockquote')
      return blocks(children)
        .split('\n')
        .map(line => (line ? `> ${line}` : '>'))
        .join('\n')
    if (type === 'horizontalRule') return isInItem ? '___' : '---'
    if (type === 'codeBlock') return fenced(code, attrs)
    if (type === 'footnoteDefinition') {
      const text = blocks(children)
      const space = visible(children)[0]?.type === 'paragraph' ? ' ' : '\n'
      return `[^${attrs.label}]:${text && space}${text}`.replace(/\n(?!\n)/g, '\n    ')
    }
    if (type === 'details') {
      const [summary, content] = children as [Tree, Tree]
      const start = `<details${attrs.open ? ' open' : ''}>\n${blockHtml(summary)}`.trimEnd()
      return [start, blocks(content.children), '</details>'].filter(Boolean).join('\n\n')
    }
    if (type !== 'heading') return simple(tree, true)
    return `${'#'.repeat(Number(attrs.level ?? 1))} ${inline(lines[0] as Line).replace(/(?<=\s)#+$/, '\\$&')}`.trimEnd()
  }

  function blocks(all: readonly Tree[] | undefined, isInItem = false): string {
    let isAlternate = false
    let previous = ''
    const printed = visible(all).map((tree, i, siblings) => {
      const before = siblings[i - 1]
      // Adjacent lists alternate their markers, or Markdown would read them as one list.
      isAlternate = !!itemTypeOf(before?.type) && !isAlternate
      const text = block(tree, isAlternate, isInItem) ?? blockHtml(tree).replaceAll('\n', entity('\n'))
      const isTight = isInItem && before?.type === 'paragraph' && /^(-|1\.) /.test(text) && simple(before) !== undefined
      // An alert continues on the next line, unless that would make its marker a heading or a table.
      const isAlert = before?.lines?.[0]?.spans[0]?.marks.markdown === 'alert' && previous.startsWith('[!')
      const continues = isAlert && (tree.type === 'paragraph' ? /^[^=|:<]/ : /^(- [^-|:]|1\. |```|#)/).test(text)
      previous = text
      return (i === 0 ? '' : isTight || continues ? '\n' : '\n\n') + text
    })
    return printed.join('')
  }

  const text = blocks(trees)
  // A rule at the start must not open front matter.
  const isMisread = visible(trees)[0]?.type === 'horizontalRule' && frontMatterOf(text)
  return text && `${isMisread ? text.replace('---', '***') : text}\n`
}
