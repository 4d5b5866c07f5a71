// @vitest-environment dom
// How ProseMirror displays remote carets, and stored content that does not fit its schema.

import { proseMirror } from 'meldkit/editor/prosemirror'
import { Schema } from 'prosemirror-model'
import { EditorState, TextSelection } from 'prosemirror-state'
import { EditorView } from 'prosemirror-view'
import { expect, onTestFinished, test, vi } from 'vitest'
import { built } from '../../../src/edit/bindings/prosemirror-build'
import { translator } from '../../../src/edit/bindings/prosemirror-schema'
import { changedLines } from '../../../src/edit/blocks-lines'
import { endIn, type Spans } from '../../system/editors/support/documents'
import { embed, end, mounted, sharedNote } from './dom-support'
import { listSchema } from './prosemirror-editors'
import { client, startOf, tick } from './prosemirror-support'

const schemaWith = (content: string) =>
  new Schema({
    nodes: {
      doc: { content },
      paragraph: { content: 'text*', toDOM: () => ['p', 0] },
      heading: { content: 'text*', toDOM: () => ['h1', 0] },
      blockquote: { content: 'paragraph+', toDOM: () => ['blockquote', 0] },
      section: { content: 'blockquote+', toDOM: () => ['section', 0] },
      rule: { toDOM: () => ['hr'] },
      text: {},
    },
  })

test.each<[string, Spans, string]>([
  ['heading paragraph+ rule', [['a\n']], 'heading, paragraph("a"), rule'],
  ['blockquote+', [['a\n']], 'blockquote(paragraph("a"))'],
  ['section+', [['a'], endIn('blockquote', 0)], 'section(blockquote(paragraph("a")))'],
  ['paragraph+', [['a'], endIn('blockquote', 0)], 'paragraph("a")'],
  ['heading+', [['a\n']], 'heading("a")'],
  ['(paragraph | rule)+', [['a'], end('rule')], 'paragraph("a"), rule'],
])('a document of "%s" shows any text, and typing in it reaches other editors', async (content, spans, shown) => {
  const a = await client('a')
  a.append(...spans)
  const view = await a.proseMirror(schemaWith(content))
  expect(`${view.state.doc}`).toBe(`doc(${shown})`)
  view.dispatch(view.state.tr.insertText('b', startOf(view, 'a')))
  await tick()
  expect(`${(await a.proseMirror(schemaWith(content))).state.doc}`).toBe(`doc(${shown.replace('"a"', '"ba"')})`)
  expect(a.store.page.value.text.trimEnd()).toBe('ba')
})

test('an inline node follows a remote change of its type, and drops only an unsafe attribute', async () => {
  const a = await client('a')
  a.append(embed('hardBreak'), ['\n'])
  const editor = a.tiptap()
  const view = await a.proseMirror()
  a.store.page.change(edit => edit.mark(0, 1, 'embed', { type: 'image', attrs: { src: '/a' } }))
  await tick()
  expect(`${view.state.doc}`).toBe('doc(paragraph(image))')
  a.append(end('image', { src: 'javascript:void 0', alt: 'I' }))
  await tick()
  expect(editor.state.doc.child(1).attrs).toMatchObject({ src: null, alt: 'I' })
})

test('selections are exchanged in the positions of the document', async () => {
  const { note, options, selectAsBob, published } = await sharedNote('my\nteapot')
  const binding = proseMirror(note, options)
  const view = new EditorView(mounted('div'), { state: EditorState.create({ schema: listSchema, plugins: [binding] }) })
  onTestFinished(() => view.destroy())
  selectAsBob(6, 3)
  expect([view.dom.textContent, view.dom.querySelector('.meldkit-selection')?.textContent]).toEqual([
    'myBobteapot',
    'tea',
  ])
  view.focus()
  view.dispatch(view.state.tr.setSelection(TextSelection.create(view.state.doc, 2, 6)))
  expect([await published(), binding.positions()?.[2]?.(4)]).toEqual([[1, 4], 6])
})

test.each<[string, Spans, string, string[], boolean, string[]]>([
  ['paragraph+', [['a\nb\n']], 'paragraph("a"),paragraph("b")', ['a', 'b'], true, []],
  ['heading paragraph rule', [['a\n']], 'heading,paragraph("a"),rule', ['+', 'a', '+'], true, []],
  ['paragraph', [['a\nb\nc\n']], 'paragraph("a")', ['a', 'b', 'c'], false, ['paragraph']],
  ['heading', [['a\n']], 'heading("a")', ['a'], true, []],
  ['paragraph+', [['a'], end('poll')], 'paragraph("a")', ['a'], true, ['poll']],
  ['paragraph+', [['a'], end('blockquote')], 'paragraph("a")', ['a'], true, ['blockquote']],
  [
    'paragraph+',
    [['a'], endIn('callout', 0), ['b'], endIn('callout', 0)],
    'paragraph("a"),paragraph("b")',
    ['a', 'b'],
    true,
    ['callout'],
  ],
  ['(paragraph | rule)+', [['a'], endIn('rule', 0)], 'paragraph("a")', ['a'], true, ['rule']],
  ['(paragraph | heading)+', [['a'], endIn('heading', 0)], 'paragraph("a")', ['a'], true, ['heading']],
  ['(paragraph | rule)+', [['a'], end('rule')], 'paragraph("a"),rule', ['+a', ''], true, []],
  ['(blockquote | heading)+', [['a'], end('poll')], 'heading("a")', ['a'], true, ['poll']],
  ['blockquote+', [['a'], end('poll')], 'blockquote(paragraph("a"))', ['a'], true, ['poll']],
])(
  '"%s" builds nodes from %j, accounts for each line, and reports what it lacks',
  (content, spans, nodes, lines, isWhole, lacks) => {
    const [schema, report] = [schemaWith(content), vi.fn()]
    const [, , stored] = changedLines(
      [],
      spans.map(([insert, marks = {}]) => ({ insert, marks })),
    )
    const top = schema.topNodeType
    const result = built(translator(schema, {}, undefined, report), stored, top, top.contentMatch, true)
    expect([
      result.nodes.join(),
      result.lines.map(({ text, isFiller }) => (isFiller ? `+${text}` : text)),
      !!result.match,
      report.mock.calls.map(([, type]) => type),
    ]).toEqual([nodes, lines, isWhole, lacks])
  },
)
