/**
 * Prints the blocks of `markup.ts` as Markdown. It uses HTML for what Markdown has no syntax for, such as merged cells.
 */

import type { MarkdownIt } from 'markdown-it'
import { spliced } from '../../core/collections/arrays'
import { objectUnit, readShape, type Values } from '../blocks'
import type { Line, Span } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { blockHtml, imageHtml, inlineHtml, linkOf, markHtml, nested } from './html-write'
import { itemTypeOf } from './markup'
import { visible } from './match'

const entity = (character: string): string => `&#${character.charCodeAt(0)};`

function escapedText(text: string): string {
  return text.replace(/[\\`*[\]<~]|&(?=[#\w]+;)|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/gu, '\\$&')
}

/** Returns more backticks than any run in a text has. */
function fenceFor(text: string, min: number): string {
  return '`'.repeat((text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), min))
}

function target({ href, src = href, title }: Values): string {
  const quoted = (text: unknown): string => `${text}`.replace(/[\\<>"]|&(?=[#\w]+;)/g, '\\$&')
  const url = /[\s()]/.test(`${src}`) ? `<${quoted(src)}>` : quoted(src)
  return title ? `(${url} "${quoted(title)}")` : `(${url})`
}

const image = (attrs: Values = {}): string => `![${escapedText(`${attrs.alt ?? ''}`)}]${target(attrs)}`

function delimited(mark: Parameters<typeof markHtml>[0], inner: string, spans: readonly Span[]): string {
  const [name] = mark
  const text = spans.map(span => span.text).join('')
  if (name === 'link') return `[${inner}]${target(linkOf(spans[0]?.marks ?? {}))}`
  if (name === 'code' && !text.includes(objectUnit)) {
    const [fence, space] = [fenceFor(text, 1), /^[` ]|[` ]$/.test(text) && text.trim() ? ' ' : '']
    return fence + space + text + space + fence
  }
  const delimiter = name === 'bold' ? '**' : name === 'italic' ? '*' : name === 'strike' && '~~'
  return delimiter && inner === inner.trim() ? delimiter + inner + delimiter : markHtml(mark, inner, spans)
}

/** Returns a document as Markdown. The parser checks each line, because the rules for emphasis have many exceptions. */
export function markdownOf(trees: readonly Tree[], parser: MarkdownIt): string {
  const checked = (html: string, wanted: string, fallback: () => string): string =>
    parser.renderInline(wanted) === html ? wanted : fallback()

  function inline({ spans }: Line, canBreak = false): string {
    const printed = (isPlain: boolean): string => {
      const print = (group: readonly Span[]): string => {
        const embeds = group.flatMap(span => readShape(span.marks.embed) ?? []).values()
        // Escaping depends on the neighbours, so spans that differ only in hidden marks are joined first.
        return escapedText(group.map(span => span.text).join('')).replace(/\ufffc/g, (_, at: number, text: string) => {
          const { type, attrs } = embeds.next().value ?? {}
          if (type === 'image') return isPlain ? image(attrs) : imageHtml(attrs)
          return isPlain && canBreak && /^[^\s\ufffc]\ufffc\p{L}/u.test(text.slice(Math.max(at - 1, 0), at + 2))
            ? '\\\n'
            : '<br>'
        })
      }
      return nested(spans, print, isPlain ? delimited : markHtml)
        .replace(/^\s|\s$/g, entity)
        .replace(/^[#>+-]/, '\\$&')
        .replace(/^(\d+)([.)])(?=\s|$)/, '$1\\$2')
    }
    const isMarked = spans.some(span => Object.keys(span.marks).length > 0)
    return isMarked ? checked(inlineHtml(spans), printed(true), () => printed(false)) : printed(true)
  }

  /** Returns the text of a paragraph or image, or undefined for one that would be read as another block. */
  function simple({ type, attrs, lines: [line] = [] }: Tree, canBreak = false): string | undefined {
    if (type === 'image') return checked(imageHtml(attrs), image(attrs), () => '') || undefined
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
      const number = Number(attrs?.start ?? 1) + i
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
    if (type === 'codeBlock') return `${fenceFor(code, 3)}${attrs.language ?? ''}\n${code}\n${fenceFor(code, 3)}`
    if (type !== 'heading') return simple(tree, true)
    return `${'#'.repeat(Number(attrs.level ?? 1))} ${inline(lines[0] as Line).replace(/(?<=\s)#+$/, '\\$&')}`.trimEnd()
  }

  function blocks(all: readonly Tree[] | undefined, isInItem = false): string {
    let isAlternate = false
    const printed = visible(all).map((tree, i, siblings) => {
      const before = siblings[i - 1]
      // Adjacent lists alternate their markers, or Markdown would read them as one list.
      isAlternate = !!itemTypeOf(before?.type) && !isAlternate
      const text = block(tree, isAlternate, isInItem) ?? blockHtml(tree).replaceAll('\n', entity('\n'))
      const isTight = isInItem && before?.type === 'paragraph' && /^(-|1\.) /.test(text) && simple(before) !== undefined
      return (i === 0 ? '' : isTight ? '\n' : '\n\n') + text
    })
    return printed.join('')
  }

  const text = blocks(trees)
  return text && `${text}\n`
}
