// The steps that turn one ProseMirror content into another, and the translation of single nodes.

import { type Node, Schema } from 'prosemirror-model'
import { Transform } from 'prosemirror-transform'
import { expect, test, vi } from 'vitest'
import { lineAround, positionIn, shownLines } from '../../../src/edit/bindings/prosemirror-lines'
import { translator } from '../../../src/edit/bindings/prosemirror-schema'
import {
  type InlinePatch,
  patchBlocks,
  patchInline,
  type Range,
  rewrap,
} from '../../../src/edit/bindings/prosemirror-steps'
import type { Values } from '../../../src/edit/blocks'

const schema = new Schema({
  nodes: {
    doc: { content: 'block+' },
    paragraph: { group: 'block', content: 'inline*' },
    heading: { group: 'block', content: 'text*', marks: '', attrs: { level: { default: 1 } } },
    quote: { group: 'block', content: 'block+' },
    rule: { group: 'block' },
    text: { group: 'inline' },
    image: { group: 'inline', inline: true, attrs: { src: { default: '' }, url: { default: '' } } },
    note: { group: 'inline', inline: true, content: 'text*' },
  },
  marks: {
    strong: {},
    link: { attrs: { title: { default: '' }, href: {} } },
    comment: { attrs: { id: {} }, excludes: '' },
  },
})
const maker =
  (type: string, attrs = {}) =>
  (...content: (Node | string)[]) =>
    schema.node(
      type,
      attrs,
      content.map(part => (typeof part === 'string' ? schema.text(part) : part)),
    )
const [doc, p, quote, note] = [maker('doc'), maker('paragraph'), maker('quote'), maker('note')]
const [h1, h2, rule] = [maker('heading'), maker('heading', { level: 2 }), schema.node('rule')]
const image = (src: string) => schema.node('image', { src })
const bold = schema.text('b', [schema.mark('strong')])

const stepsOf = (tr: Transform) =>
  tr.steps
    .map(step => {
      const { stepType, pos, from, to } = step.toJSON()
      return `${stepType} ${pos ?? `${from}-${to}`}`
    })
    .join()

test.each<[string, Node[], Node[], string]>([
  ['typing', [quote(p('ac'))], [quote(p('abc'))], 'replace 4-4'],
  ['a new mark', [p('abc')], [p('a', bold, 'c')], 'addMark 3-4'],
  ['a removed mark', [p('a', bold, 'c')], [p('abc')], 'removeMark 3-4'],
  ['a level', [h1('a')], [h2('a')], 'attr 1'],
  ['an address', [p('a', image('/a'))], [p('a', image('/b'))], 'attr 3'],
  ['a block type', [p('a')], [h1('a')], 'replaceAround 1-4'],
  ['a type that forbids the content', [p(bold)], [h1('b')], 'replace 1-4'],
  ['a new leaf', [p()], [rule], 'replace 1-3'],
  ['a former leaf', [rule], [p()], 'replace 1-2'],
  ['a split', [p('ab')], [p('a'), p('b')], 'replace 3-3'],
  ['a join', [p('a'), p('b')], [p('ab')], 'replace 3-5'],
  ['a leaf that becomes an empty inline node', [p('a', image('/a'))], [p('a', note())], 'replace 3-4'],
  ['an empty inline node that becomes a leaf', [p(note(), 'a')], [p(image('/a'), 'a')], 'replace 2-4'],
  ['typing after an empty inline node', [p(note(), 'ac')], [p(note(), 'abc')], 'replace 5-5'],
  ['a repeated character in an inline node', [p(note('aa'))], [p(note('aaa'))], 'replace 5-5'],
])('%s takes the smallest step', (_, older, newer, steps) => {
  const tr = new Transform(doc(rule, ...older))
  patchBlocks(tr, [doc(...older).content, 1, () => 'old'], [doc(...newer).content, 1, () => 'new'])
  expect([stepsOf(tr), tr.doc.toJSON()]).toEqual([steps, doc(rule, ...newer).toJSON()])
})

test.each<[string, Node, Node, number, number, boolean, string]>([
  ['wraps', p('a'), quote(p('a')), 1, 2, true, 'replaceAround 1-4'],
  ['lifts', quote(p('a')), p('a'), 2, 1, true, 'replaceAround 1-6'],
  ['leaves equal content', p('a'), p('a'), 1, 1, true, ''],
  ['declines a changed text', p('a'), quote(p('b')), 1, 2, false, ''],
])('rewrap %s', (_, older, newer, was, now, ...expected) => {
  const tr = new Transform(doc(rule, older))
  const isDone = rewrap(tr, 1, doc(older).content, doc(newer).content, [was, was + 3], [now, now + 3])
  expect([isDone, stepsOf(tr)]).toEqual(expected)
})

test('an inline node with content counts as one character', () => {
  const lines = shownLines(translator(schema, {}, undefined, vi.fn()), [p('a', note('xy'), 'b'), p('c')], 0)
  expect([0, 1, 2, 3, 4].map(offset => positionIn(lines[0]!, offset))).toEqual([1, 2, 6, 7, 7])
  expect([0, 2, 3, 6, 7, 8, 99].map(at => lineAround(lines, at).join(':')).join(' ')).toBe(
    '0:0 0:1 0:2 0:2 0:3 1:0 1:1',
  )
})

const script = 'javascript:void 0'
const embed = (type: string, attrs?: Values) => ({ embed: { type, ...(attrs && { attrs }) } })
const span = { text: 'a', marks: {} }

test.each<[Values, Values, string]>([
  [{ bold: true, link: '/a' }, { bold: true, link: '/a' }, ''],
  [{ link: { href: '/a', title: script } }, { link: { href: '/a', title: script } }, ''],
  [{ link: { href: '/a', rel: 'x' } }, { link: '/a' }, 'attribute link.rel'],
  [{ link: script }, {}, 'mark link'],
  [{ comment: [2, 1] }, { comment: [{ id: 1 }, { id: 2 }] }, ''],
  [{ comment: true }, {}, 'mark comment'],
  [embed('image', { src: '/a', url: script }), embed('image', { src: '/a' }), ''],
  [embed('image', { src: script, url: script }), embed('image'), ''],
  [embed('rule'), {}, 'embed rule'],
  [
    embed('note', { $content: [span, { text: 'b' }, { ...span, text: 1 }, { ...span, text: '' }] }),
    embed('note', { $content: [span] }),
    '',
  ],
])('the marks %j are shown as %j', (marks, shown, reported) => {
  const report = vi.fn()
  const { inlineOf, spansOf } = translator(schema, {}, undefined, report)
  expect(spansOf(inlineOf([{ text: '\ufffc', marks }], p().type))[0]?.marks).toEqual(shown)
  expect(report.mock.calls.flat().join(' ')).toBe(reported)
})

/** The stored line of a block is the first letter of its text. */
const sideOf = (top: Node) => [top.content, 0, (at: number) => top.resolve(at).parent.textContent[0]] as const

test.each<[string, Node, Node, string]>([
  [
    'a block between two edited ones',
    doc(p('a'), p('c')),
    doc(p('a!'), p('b'), p('c!')),
    'replace 5-5,replace 3-3,replace 2-2',
  ],
  ['a removed first block', doc(p('a'), p('b')), doc(p('b!')), 'replace 5-5,replace 0-3'],
  ['a block before an edited quote', doc(quote(p('b'))), doc(p('a'), quote(p('b!'))), 'replace 3-3,replace 0-0'],
  ['a block in a quote', doc(quote(p('b'))), doc(quote(p('a'), p('b!'))), 'replace 3-3,replace 1-1'],
  [
    'a new mark between two edits',
    doc(rule, p('a one b two')),
    doc(rule, p('ax one ', bold, ' two y')),
    'replace 13-13,addMark 8-9,replace 3-3',
  ],
  ['two edits in a line', doc(p('a one b')), doc(p('ax one b y')), 'replace 8-8,replace 2-2'],
])('%s leaves the rest in place', (_, older, newer, steps) => {
  const tr = new Transform(older)
  patchBlocks(tr, sideOf(older), sideOf(newer))
  expect([stepsOf(tr), tr.doc.toJSON()]).toEqual([steps, newer.toJSON()])
})

test('blocks whose lines are all new are recognized by their texts', () => {
  const [older, newer] = [doc(p('a'), p('b'), p('c')), doc(h1('a'), p('x'), h1('b'), h1('c'))]
  const tr = new Transform(older)
  patchBlocks(tr, [older.content, 0, () => 'old'], [newer.content, 0, () => 'new'])
  expect([tr.doc.toJSON(), [1, 4, 7].map(at => tr.mapping.map(at))]).toEqual([newer.toJSON(), [1, 7, 10]])
})

test('the marks of a block are replaced without its content', () => {
  const marked = new Schema({
    nodes: { doc: { content: 'paragraph', marks: '_' }, paragraph: { content: 'text*' }, text: {} },
    marks: { strong: {}, em: {} },
  })
  const docWith = (mark: string) =>
    marked.node('doc', null, marked.node('paragraph', null, marked.text('a'), [marked.mark(mark)]))
  const tr = new Transform(docWith('strong'))
  patchBlocks(tr, sideOf(tr.doc), sideOf(docWith('em')))
  expect([stepsOf(tr), tr.doc.toJSON()]).toEqual(['removeNodeMark 0,addNodeMark 0', docWith('em').toJSON()])
})

test.each([
  [50, 100],
  [51, 1],
])('twice %i inline patches take %i steps, and leave the other blocks', (count, steps) => {
  const docWith = (word: string) =>
    doc(p('first'), quote(p(`<${`${word} `.repeat(count)}>`)), rule, ...Array(count).fill(p(word)), p('last'))
  const tr = new Transform(docWith('x'))
  const patches: InlinePatch[] = []
  tr.doc.descendants((node, at) => {
    for (const { index } of node.text?.matchAll(/x/g) ?? [])
      patches.push({ at: at + index, older: p('x').content, newer: p('yz').content })
  })
  patchInline(tr, patches)
  expect([tr.steps.length, `${tr.doc}`]).toEqual([steps, `${docWith('yz')}`])
  expect([tr.doc.firstChild === tr.before.firstChild, tr.doc.lastChild === tr.before.lastChild]).toEqual([true, true])
})

test('a document without blocks takes many inline patches as one step', () => {
  const plain = new Schema({ nodes: { doc: { content: 'text*' }, text: {} } })
  const docOf = (text: string) => plain.node('doc', null, plain.text(text))
  const tr = new Transform(docOf('x '.repeat(101)))
  patchInline(
    tr,
    Array.from({ length: 101 }, (_, i) => ({ at: 2 * i, older: docOf('x').content, newer: docOf('y').content })),
  )
  expect([tr.steps.length, tr.doc.textContent]).toEqual([1, 'y '.repeat(101)])
})

test.each<[string, Node[], Node[], Range, Range]>([
  [
    'lifts the middle of a quote',
    [quote(p('a'), p('b'), p('c'))],
    [quote(p('a')), p('b'), quote(p('c'))],
    [5, 8],
    [6, 9],
  ],
  [
    'moves a block into the quote before it',
    [quote(p('a')), p('b'), rule],
    [quote(p('a'), p('b')), rule],
    [6, 9],
    [5, 8],
  ],
  ['moves a block into the quote after it', [p('a'), quote(p('b'))], [quote(p('a'), p('b'))], [1, 4], [2, 5]],
])('rewrap %s, and positions follow', (_, older, newer, was, now) => {
  const tr = new Transform(doc(rule, ...older))
  expect(rewrap(tr, 1, doc(...older).content, doc(...newer).content, was, now)).toBe(true)
  expect([`${tr.doc}`, tr.mapping.map(was[0] + 1)]).toEqual([`${doc(rule, ...newer)}`, now[0] + 1])
})

test('rewrap declines blocks that are not siblings', () => {
  const tr = new Transform(doc(p('a'), p('b')))
  expect([rewrap(tr, 0, tr.doc.content, doc(quote(p('a')), p('b')).content, [0, 6], [1, 8]), tr.steps]).toEqual([
    false,
    [],
  ])
})
