// Stores with a document, and generators of stored documents.

import { getSchema } from '@tiptap/core'
import Image from '@tiptap/extension-image'
import { TaskItem, TaskList } from '@tiptap/extension-list'
import { TableKit } from '@tiptap/extension-table'
import TextAlign from '@tiptap/extension-text-align'
import StarterKit from '@tiptap/starter-kit'
import fc from 'fast-check'
import { causal, type Json, richDocument } from 'meldkit'
import type { DocumentBlock } from 'meldkit/document'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { getProseMirror, setProseMirror } from 'meldkit/document/prosemirror'
import { open } from 'meldkit/store'
import { onTestFinished } from 'vitest'
import type { TextHandle } from '../../../src/edit/adapter'
import { compact, objectUnit, type Shape, type Values } from '../../../src/edit/blocks'
import type { Span } from '../../../src/edit/blocks-lines'
import { linesOf, type Tree } from '../../../src/edit/blocks-tree'
import { type DocumentOptions, documentOf } from '../../../src/edit/document/access'

export const extensions = [
  StarterKit,
  Image,
  TableKit,
  TaskList,
  TaskItem.configure({ nested: true }),
  TextAlign.configure({ types: ['paragraph'] }),
]
export const schema = getSchema(extensions)

export type Content = readonly (readonly [text: string, marks?: Values])[]

/** Returns a document with this stored content. */
export async function pageWith(content: Content = []) {
  const store = await open({ page: causal(richDocument()) })
  onTestFinished(() => store.close())
  store.page.change(page => {
    for (const [text, marks = {}] of content) page.insert(page.length, text, marks)
  })
  return store.page
}

export async function pageOf(markdown: string) {
  const page = await pageWith()
  setMarkdown(page, markdown)
  return page
}

/** Returns the lines of a document as a binding reads them. */
export const linesAt = (page: TextHandle) => documentOf('test', page).lines

/** Writes a block as `type name=value(content)`. */
export function outline({ type, attrs, text, children }: DocumentBlock): string {
  const pairs = Object.entries(attrs).map(entry => ` ${entry.join('=')}`)
  return `${type}${pairs.sort().join('')}(${children.length > 0 ? children.map(outline) : text})`
}

/** Each format, with its content as a string. */
export const formats = [
  { name: 'Markdown', get: getMarkdown, set: setMarkdown },
  { name: 'HTML', get: getHtml, set: setHtml },
  {
    name: 'ProseMirror',
    get: (page: TextHandle, options?: DocumentOptions) => JSON.stringify(getProseMirror(page, schema, options)),
    set: (page: TextHandle, json: string, options?: DocumentOptions) =>
      setProseMirror(page, schema, JSON.parse(json), options),
  },
]

const pieces = [
  ...['tea', 'milk', 'a', ' ', ' ', '  ', '\t', '\u00a0', '😀', '茶', '\0', '\u2028', '1.', '2) ', '- ', '---', '==='],
  ...'*_`~\\[]()<>!#|&"\':+',
  ...['```', '&amp;', '[x] ', '<script>', '</p>', '<!--', 'http://a.b', '[a]: b'],
]
const text = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 4 }).map(parts => parts.join(''))
const sometimes = <T>(value: fc.Arbitrary<T>) => fc.oneof({ arbitrary: fc.constant(undefined), weight: 4 }, value)
const valuesOf = (model: Record<string, fc.Arbitrary<Json>>): fc.Arbitrary<Values> =>
  fc
    .record(Object.fromEntries(Object.entries(model).map(([name, value]) => [name, sometimes(value)])))
    .map(values => compact<Values>(values))
const url = fc.oneof(text, fc.constant('/a'), fc.constant(' Java\tScript:alert(1)'))
const image = fc.record({ src: url, alt: text }).map((attrs): Shape => ({ type: 'image', attrs }))
const on = fc.constant(true)
const marks = valuesOf({
  ...{ bold: on, italic: on, strike: on, code: on, underline: on, color: fc.constant('red') },
  link: fc.oneof(
    url,
    fc.record({ href: url, title: text }).map(link => ({ ...link })),
  ),
})
const embed = fc.oneof(image, fc.constant({ type: 'hardBreak' }), fc.constant({ type: 'mention', attrs: { id: 7 } }))
const span: fc.Arbitrary<Span> = fc.oneof(
  { arbitrary: fc.record({ text, marks: fc.oneof(fc.constant({}), marks) }), weight: 5 },
  fc.tuple(embed, marks).map(([embed, marks]) => ({ text: objectUnit, marks: { ...marks, embed } })),
)
const line = fc.array(span, { maxLength: 4 })
const some = <T>(item: fc.Arbitrary<T>) => fc.array(item, { minLength: 1, maxLength: 3 })
type Block = Tree<Span[]>
const leaf = (type: string, attrs: fc.Arbitrary<Values>, lines: fc.Arbitrary<Span[][]>): fc.Arbitrary<Block> =>
  fc.record({ type: fc.constant(type), attrs, lines })
const holding = (type: string, attrs: fc.Arbitrary<Values>, child: fc.Arbitrary<Block>): fc.Arbitrary<Block> =>
  fc.record({ type: fc.constant(type), attrs, children: some(child) })
const none = fc.constant({})
const paragraph = leaf('paragraph', valuesOf({ textAlign: fc.constant('right') }), fc.tuple(line))

function blocks(depth: number, container: string): fc.Arbitrary<Block> {
  const leaves = fc.oneof(
    { arbitrary: paragraph, weight: 6 },
    leaf('heading', valuesOf({ level: fc.integer({ min: 2, max: 6 }) }), fc.tuple(line)),
    leaf(
      'codeBlock',
      valuesOf({ language: fc.constantFrom('ts', '"><b') }),
      some(fc.array(fc.record({ text, marks: none }), { maxLength: 2 })),
    ),
    leaf('horizontalRule', none, fc.constant([[]])),
    leaf(container === 'callout' ? 'widget' : 'paragraph', none, fc.constant([[]])),
    image.map(shape => ({ ...shape, lines: [[]] })),
  )
  if (depth === 0) return leaves
  const inner = blocks(depth - 1, container)
  const align = fc.constantFrom('left', 'center')
  const spans = valuesOf({ colspan: fc.constant(2), rowspan: fc.constant(2), align })
  const row = (type: string) =>
    holding(
      'tableRow',
      none,
      fc.tuple(paragraph, valuesOf({ align })).map(([only, attrs]) => ({ type, attrs, children: [only] })),
    )
  return fc.oneof(
    { arbitrary: leaves, weight: 6 },
    holding('blockquote', none, inner),
    holding(container, none, inner),
    holding('bulletList', none, holding('listItem', none, inner)),
    holding('orderedList', valuesOf({ start: fc.constant(9) }), holding('listItem', none, inner)),
    holding('taskList', none, holding('taskItem', valuesOf({ checked: on }), inner)),
    holding('table', none, holding('tableRow', none, holding('tableCell', spans, leaves))),
    fc.tuple(row('tableHeader'), row('tableCell')).map(children => ({ type: 'table', children })),
  )
}

/** Top-level blocks with hostile text, and with content that some formats cannot express. */
export const storedBlocks = fc.array(blocks(2, 'callout'), { minLength: 1, maxLength: 4 })

/**
 * The same without unknown blocks. Those are kept, so they can cut a new list in two, or stand in for a new paragraph.
 */
export const knownBlocks = fc.array(blocks(2, 'blockquote'), { minLength: 1, maxLength: 4 })

const sources = {
  math: ['$a_b$', '$$\\{a\\} * b$$', '$`<a>`$', '$\\|a|$', '$a', 'b$'],
  footnoteReference: ['[^1]', '[^A"<b>]', '[^', '1]'],
  alert: ['[!NOTE]', '[!tip]- a'],
}
const lookalike = fc.constantFrom(
  ...Object.values(sources).flat(),
  ...['$', '$$', '5', ':', '(a)', 'a: b', 'a = b', '+++', '...', 'www.a.b/_c_/', 'https://a.b/~c*', '_a@b.c'],
)
const extendedLine = fc.array(
  fc.oneof(
    span,
    fc.record({ text: lookalike, marks: valuesOf({ superscript: on, bold: on }) }),
    ...Object.entries(sources).map(([markdown, texts]) =>
      fc.record({ text: fc.constantFrom(...texts), marks: fc.oneof(none, marks).map(own => ({ ...own, markdown })) }),
    ),
  ),
  { maxLength: 4 },
)

function extended(depth: number): fc.Arbitrary<Block> {
  const prose = (type: string) => leaf(type, none, fc.tuple(extendedLine))
  const fence = fc.constantFrom('---', '+++', '$$').map(fence => ({ fence }))
  const code = some(fc.array(fc.record({ text: fc.oneof(lookalike, text), marks: none }), { maxLength: 1 }))
  const leaves = fc.oneof(
    { arbitrary: prose('paragraph'), weight: 4 },
    prose('heading'),
    leaf(
      'codeBlock',
      fc.oneof(
        fence,
        text.map(info => ({ info })),
      ),
      code,
    ),
    blocks(depth && 1, 'blockquote'),
  )
  if (depth === 0) return leaves
  const inner = extended(depth - 1)
  return fc.oneof(
    { arbitrary: leaves, weight: 3 },
    holding('blockquote', none, inner),
    holding('footnoteDefinition', fc.constantFrom({ label: '1' }, { label: 'a"<b>' }), inner),
    holding('bulletList', none, holding('listItem', none, inner)),
    holding('table', none, holding('tableRow', none, holding('tableHeader', none, prose('paragraph')))),
    fc
      .tuple(prose('detailsSummary'), holding('detailsContent', none, inner))
      .map(children => ({ type: 'details', children })),
  )
}

/** Blocks with Markdown's extensions, both valid and broken, and with text that looks like them. */
export const extendedBlocks = fc.array(extended(2), { minLength: 1, maxLength: 4 })

export const contentOf = (trees: readonly Block[]): Content =>
  linesOf(trees).flatMap(([spans, block]) => [
    ...spans.map(({ text, marks }) => [text, marks] as const),
    ['\n', { block }] as const,
  ])
