// Documents that grow in one direction, in each format. The cost tests and the benchmark share them.

import type { ProseMirrorJson } from 'meldkit/document/prosemirror'

/** One piece of content in all formats. */
export interface Source {
  readonly HTML: string
  readonly Markdown: string
  readonly ProseMirror: ProseMirrorJson
}

/** Returns the text with a number. */
export type Words = (i: number) => string

/** The text of a first import, and the variations for a second one. */
export const versions = {
  same: i => `line n${i} is old`,
  edited: i => `line n${i} is new`,
  rewritten: i => `other${i} words${i}`,
  shuffled: i => `line n${(i * 7919) % 1009} is old`,
} satisfies Record<string, Words>

const times = <T>(count: number, item: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => item(i))
const markdown = (parts: Source[], between: string): string => parts.map(part => part.Markdown).join(between)

function node(type: string, tag: string, parts: Source[], Markdown?: string): Source {
  const HTML = `<${tag}>${parts.map(part => part.HTML).join('')}</${tag}>`
  return { HTML, Markdown: Markdown ?? HTML, ProseMirror: { type, content: parts.map(part => part.ProseMirror) } }
}

const text = (text: string): Source => ({ HTML: text, Markdown: text, ProseMirror: { type: 'text', text } })
const bold = (text: string): Source => ({
  HTML: `<b>${text}</b>`,
  Markdown: `**${text}**`,
  ProseMirror: { type: 'text', text, marks: [{ type: 'bold' }] },
})
const lineBreak: Source = { HTML: '<br>', Markdown: '<br>', ProseMirror: { type: 'hardBreak' } }
const inline = (parts: Source[]): Source => node('paragraph', 'p', parts, markdown(parts, ''))
const line = (words: string): Source => inline([text(words)])
const code = (lines: string): Source => node('codeBlock', 'pre', [text(lines)], `~~~\n${lines}\n~~~`)
const quote = (parts: Source[]): Source =>
  node('blockquote', 'blockquote', parts, markdown(parts, '\n\n').replace(/^/gm, '> '))
const item = (parts: Source[]): Source =>
  node('listItem', 'li', parts, `- ${markdown(parts, '\n\n').replace(/\n(?!\n)/g, '\n  ')}`)
const list = (items: Source[]): Source => node('bulletList', 'ul', items, markdown(items, '\n'))
const boxed = (parts: Source[]): Source =>
  node('table', 'table', [node('tableRow', 'tr', [node('tableCell', 'td', parts)])])

function table(height: number, width: (y: number) => number, words: Words): Source {
  const rows = times(height, y => {
    const texts = times(width(y), x => words(y * width(0) + x))
    const cells = texts.map(own => node(y ? 'tableCell' : 'tableHeader', y ? 'td' : 'th', [line(own)]))
    return node('tableRow', 'tr', cells, `|${texts.join('|')}|${y ? '' : `\n${'|-'.repeat(cells.length)}|`}`)
  })
  return node('table', 'table', rows, markdown(rows, '\n'))
}

const lines = (count: number, words: Words): Source[] => times(count, i => line(words(i)))

/** Returns a block with a line at every level. */
function nested(depth: number, words: Words, wrap: (parts: Source[]) => Source): Source[] {
  return lines(depth, words).reduce<Source[]>((inner, own) => [wrap([own].concat(inner))], [])
}

/** Each shape by its size. `deepest` has the largest size of those that nest. */
export const shapes = {
  'long table': (n, words) => [table(n / 4, () => 4, words)],
  'wide table': (n, words) => [table(2, () => n / 2, words)],
  'deep table': (n, words) => nested(n, words, boxed),
  'ragged table': (n, words) => [table(2, y => (y ? 1 : n / 2), words)],
  'long list': (n, words) => [list(lines(n, words).map(own => item([own])))],
  'wide list': (n, words) => [list([item(lines(n, words))])],
  'deep list': (n, words) => nested(n, words, parts => list([item(parts)])),
  'long quote': (n, words) => [quote(lines(n, words))],
  'wide quote': (n, words) => [quote(lines(n, words).map(own => quote([own])))],
  'deep quote': (n, words) => nested(n, words, quote),
  paragraphs: lines,
  'long paragraph': (n, words) => [line(times(n, words).join(' '))],
  'many marks': (n, words) => [inline(times(n, i => [bold(words(i)), text(' and,')]).flat())],
  'many breaks': (n, words) => [inline(times(n, i => [lineBreak, text(words(i))]).flat())],
  'long code': (n, words) => [code(times(n, words).join('\n'))],
} satisfies Record<string, (size: number, words: Words) => Source[]>

export type ShapeName = keyof typeof shapes

/** A table takes three of the 100 levels, and a list two. */
export const deepest: Partial<Record<ShapeName, number>> = { 'deep table': 30, 'deep list': 50, 'deep quote': 100 }

/** Returns a whole document as a string. */
export function sourceOf(format: keyof Source, shape: ShapeName, size: number, words: Words, copies = 1): string {
  const blocks = times(copies, k => shapes[shape](size, i => words(k * size + i))).flat()
  const source = node('doc', 'body', blocks, markdown(blocks, '\n\n'))[format]
  return typeof source === 'string' ? source : JSON.stringify(source)
}

/** The HTML around a line, and how many of the 100 levels it takes. */
const nestings = {
  nothing: ['', '', 1],
  quotes: ['<blockquote>', '</blockquote>', 1],
  bullets: ['<ul><li>', '</li></ul>', 2],
  numbers: ['<ol><li>', '</li></ol>', 2],
  tasks: ['<ul><li data-checked="true">', '</li></ul>', 2],
  tables: ['<table><tr><td>', '</td></tr></table>', 3],
} as const

export type Nesting = keyof typeof nestings

const nestingNames = Object.keys(nestings) as Nesting[]

/** Each change from one kind of container to another, with the largest depth that is a multiple of ten. */
export const renestings = nestingNames.flatMap(from =>
  nestingNames
    .filter(to => to !== from)
    .map(to => [from, to, 10 * Math.floor(10 / Math.max(nestings[from][2], nestings[to][2]))] as const),
)

/** Returns HTML with a line at every level. All nestings have the same text. */
export function nestedHtml(nesting: Nesting, depth: number, copies = 1): string {
  const [start, end] = nestings[nesting]
  const starts = (k: number): string[] => times(depth, i => `${start}<p>${versions.same(k * depth + i)}</p>`)
  return times(copies, k => starts(k).join('') + end.repeat(depth)).join('')
}
