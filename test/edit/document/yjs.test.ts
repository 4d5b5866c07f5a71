// @vitest-environment dom

import { Editor, Extension, Mark, Node } from '@tiptap/core'
import { prosemirrorJSONToYDoc, ySyncPlugin } from '@tiptap/y-tiptap'
import {
  causal,
  eventual,
  type Json,
  list,
  lwwMap,
  lwwRegister,
  orMap,
  richDocument,
  struct,
  text,
  withInitial,
} from 'meldkit'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { getProseMirror } from 'meldkit/document/prosemirror'
import { bindQuill } from 'meldkit/editor/quill'
import { importYjs } from 'meldkit/import/yjs'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import Quill from 'quill'
import { expect, onTestFinished, test } from 'vitest'
import { QuillBinding } from 'y-quill'
import * as Y from 'yjs'
import { slow } from '../../support/depth'
import { listSchema } from '../bindings/prosemirror-editors'
import { tick } from '../bindings/prosemirror-support'
import { extensions, pageOf } from './support'

const opened: typeof open = async (fields, options) => {
  const store = await open(fields, options)
  onTestFinished(() => store.close())
  return store
}
const page = causal(richDocument())

test('a document that Tiptap wrote reads the same', slow, async () => {
  const doc = new Y.Doc()
  const own = [
    Mark.create({
      name: 'comment',
      excludes: '',
      addAttributes: () => ({ id: {} }),
      parseHTML: () => [{ tag: 'q' }],
      renderHTML: () => ['q', 0],
    }),
    Node.create({
      name: 'mention',
      group: 'inline',
      inline: true,
      addAttributes: () => ({ id: {} }),
      parseHTML: () => [{ tag: 'var' }],
      renderHTML: () => ['var'],
    }),
    Extension.create({ addProseMirrorPlugins: () => [ySyncPlugin(doc.getXmlFragment('default'))] }),
  ]
  const editor = new Editor({ extensions: [...extensions, ...own] })
  onTestFinished(() => editor.destroy())
  await tick()
  editor.commands.setContent(`<h2>Trip</h2>
    <p style="text-align: right"><b>a</b><br><a href="/b">b</a> <q id="1">c<q id="2">d</q></q></p>
    <p><var id="ann"></var></p><p></p><img src="/a.png" alt="A"><hr>
    <pre><code class="language-ts">a\n\nb</code></pre><pre>c</pre>
    <ol start="3"><li><p>a</p><ul><li>b</li></ul></li></ol>
    <ul data-type="taskList"><li data-type="taskItem" data-checked="true">c</li></ul>
    <table><tr><th colspan="2">a</th></tr><tr><td></td><td><p>b</p><p>c</p></td></tr></table>
    <blockquote>d</blockquote><p>End</p>`)
  expect(JSON.stringify(doc.getXmlFragment('default').toJSON())).toContain('comment--')
  const store = await opened({ page })
  importYjs(store, Y.encodeStateAsUpdate(doc), { fields: { default: 'page' } })
  expect(getProseMirror(store.page, editor.schema)).toEqual(editor.getJSON())
})

test('the names of the basic ProseMirror schema become the shared ones', async () => {
  const markdown = '3. **a** *b*<br>c ![d](/e)\n\n---\n\n```\nf\n```\n'
  const doc = prosemirrorJSONToYDoc(listSchema, getProseMirror(await pageOf(markdown), listSchema), 'page')
  const store = await opened({ page })
  importYjs(store, doc)
  expect(getMarkdown(store.page)).toBe(markdown)
})

test('a document that Quill wrote shows the same in Quill', slow, async () => {
  const quill = () => new Quill(document.body.appendChild(document.createElement('div')))
  const [doc, old, next] = [new Y.Doc(), quill(), quill()]
  new QuillBinding(doc.getText('page'), old)
  const line = (insert: string, attributes: Record<string, unknown>) => [{ insert }, { insert: '\n', attributes }]
  old.setContents(
    [
      ...line('Trip', { header: 2, align: 'center' }),
      { insert: 'a', attributes: { bold: true, color: '#ff0000', link: '/a' } },
      { insert: { image: 'https://a.invalid/a.png' }, attributes: { alt: 'A', width: '20' } },
      { insert: '\n' },
      ...[
        { list: 'bullet' },
        { list: 'ordered', indent: 1 },
        { list: 'bullet' },
        { list: 'checked' },
        { list: 'unchecked' },
      ].flatMap(format => line('b', format)),
      ...[
        { blockquote: true },
        { 'code-block': 'plain' },
        { 'code-block': 'plain' },
        { indent: 2, direction: 'rtl' },
      ].flatMap(format => line('c', format)),
      ...['x', 'x', 'y', 'y'].flatMap(table => line(table, { table })),
      { insert: 'End\n' },
    ],
    'user',
  )
  const store = await opened({ page })
  importYjs(store, doc)
  onTestFinished(bindQuill(store.page, next).destroy)
  await tick()
  const contents = (editor: Quill) =>
    JSON.parse(JSON.stringify(editor.getContents()).replace(/"table":"\w+"/g, '"table":1'))
  expect(contents(next)).toEqual(contents(old))
  expect(getMarkdown(store.page)).toContain('- b\n  1. b\n- b\n\n+ [x] b\n+ [ ] b')
  expect(getMarkdown(store.page)).toContain('<tr><td><p>x</p></td><td><p>x</p></td></tr>')
})

test('a video is a block, and other embeds are inline', async () => {
  const doc = new Y.Doc()
  doc.getText('page').applyDelta([{ insert: { video: '/v' } }, { insert: { formula: 'x' } }])
  const store = await opened({ page })
  importYjs(store, doc)
  expect(store.page.value.spans.slice(0, 2).map(span => span.marks)).toEqual([
    { block: { type: 'video', attrs: { src: '/v' } } },
    { embed: { type: 'formula', attrs: { value: 'x' } } },
  ])
})

test('a fragment with only inline content becomes a paragraph', async () => {
  const [doc, words] = [new Y.Doc(), new Y.XmlText()]
  doc.getXmlFragment('page').push([words, new Y.XmlElement('hard_break')])
  words.insert(0, 'a', { link: { href: '/a', title: null }, strong: {}, size: 2 })
  const store = await opened({ page })
  importYjs(store, doc)
  expect(store.page.value.spans.slice(0, 2).map(span => span.marks)).toEqual([
    { bold: true, link: { href: '/a', title: null }, size: 2 },
    { embed: { type: 'hardBreak' } },
  ])
})

test('undefined entries of a map are left out', async () => {
  const doc = new Y.Doc()
  doc.getMap('pages').set('kept', 'a')
  doc.getMap('pages').set('unset', undefined)
  const store = await opened({ pages: causal(orMap(richDocument())) })
  importYjs(store, doc)
  expect([...store.pages.value.keys()]).toEqual(['kept'])
})

const fields = {
  note: causal(text()),
  settings: eventual(lwwMap<Json>()),
  steps: eventual(list<Json>()),
  pages: causal(orMap(struct({ title: text(), stars: lwwRegister(0), parts: list(richDocument()) }))),
}

function lexicalParagraph(): Y.XmlText {
  const paragraph = new Y.XmlText()
  paragraph.setAttribute('__type', 'paragraph')
  return paragraph
}

function nested(): Y.Doc {
  const [doc, body] = [new Y.Doc(), new Y.Text()]
  doc.getText('note').insert(0, 'tea\n')
  doc.getMap('settings').set(
    'view',
    new Y.Map([
      ['tabs', Y.Array.from([1, 2])],
      ['name', new Y.Text('a')],
    ]),
  )
  doc.getArray('steps').push(['gone', 'pack', new Y.Map([['done', true]])])
  doc.getArray('steps').delete(0)
  doc.getMap('pages').set(
    'p1',
    new Y.Map([
      ['title', new Y.Text('Trip')],
      ['stars', 3],
      ['parts', Y.Array.from([body] as never)],
    ]),
  )
  body.insert(0, 'boots', { bold: true })
  doc.getMap('unused')
  return doc
}

test('texts, maps and arrays go into their fields, at any depth', async () => {
  const store = await opened(fields)
  const { imported, receipts } = importYjs(store, nested())
  expect([imported.toSorted(), receipts.length]).toEqual([['note', 'pages', 'settings', 'steps'], 2])
  expect([store.note.value, store.settings.value.get('view'), store.steps.value]).toEqual([
    'tea\n',
    { tabs: [1, 2], name: 'a' },
    ['pack', { done: true }],
  ])
  expect(store.pages.value.get('p1')).toMatchObject({ title: 'Trip', stars: 3 })
  expect(getMarkdown(store.pages, { path: ['p1', 'parts', 0] })).toBe('**boots**\n')
})

test('a second import changes nothing, also after a restart and after users deleted everything', async () => {
  const [storage, doc] = [memoryStorage(), nested()]
  const first = await open(fields, { storage })
  importYjs(first, doc, { fields: { steps: false, pages: false } })
  first.note.change(note => note.delete(0, 4))
  first.settings.change(settings => settings.delete('view'))
  await first.close()
  const store = await opened(fields, { storage })
  const { imported, skipped } = importYjs(store, doc)
  expect([imported.toSorted(), skipped.toSorted()]).toEqual([
    ['pages', 'steps'],
    ['note', 'settings'],
  ])
  expect([store.note.value, store.settings.value.size]).toEqual(['', 0])
  expect(importYjs(store, doc)).toMatchObject({ imported: [], receipts: [] })
})

test('the import replaces initial content, but nothing that a user wrote', async () => {
  const doc = new Y.Doc()
  for (const name of ['a', 'b']) doc.getText(name).insert(0, 'old')
  const store = await opened({ a: causal(withInitial(richDocument(), 'Untitled')), b: page })
  setMarkdown(store.b, 'mine')
  importYjs(store, doc)
  expect([getMarkdown(store.a), getMarkdown(store.b)]).toEqual(['old\n', 'mine\n'])
})

test.each<[string, (doc: Y.Doc) => unknown]>([
  ['the store has no eventual or causal field "other"', doc => doc.getText('other').insert(0, 'a')],
  [
    'note: cannot import a Y.Text with formats or embeds into text',
    doc => doc.getText('note').format(0, 1, { bold: true }),
  ],
  ['settings.a: cannot import a Y.XmlFragment', doc => doc.getMap('settings').set('a', new Y.XmlFragment())],
  ['steps[2]: cannot import a subdocument', doc => doc.getArray('steps').push([new Y.Doc()])],
  ['pages: At p2', doc => doc.getMap('pages').set('p2', { title: 7 })],
  [
    'pages.p2.parts[0]: cannot import 7',
    doc => doc.getMap('pages').set('p2', new Y.Map([['parts', Y.Array.from([7])]])),
  ],
  ['as Lexical and Slate write it', doc => doc.get('page', Y.XmlText).insertEmbed(0, lexicalParagraph())],
])('a mismatch writes nothing: %s', async (message, spoil) => {
  const [doc, store] = [nested(), await opened({ ...fields, page })]
  const before = store.value
  spoil(doc)
  expect(() => importYjs(store, doc)).toThrow(message)
  expect(store.value).toBe(before)
})

test('an update in the second format of Yjs is imported, and an empty one imports nothing', async () => {
  const store = await opened(fields)
  for (const encode of [Y.encodeStateAsUpdate, Y.encodeStateAsUpdateV2])
    expect(importYjs(store, encode(new Y.Doc())).imported).toEqual([])
  expect(importYjs(store, Y.encodeStateAsUpdateV2(nested())).imported).toHaveLength(4)
  expect(store.note.value).toBe('tea\n')
})

test('bad arguments and incomplete updates are refused', async () => {
  const [doc, store] = [nested(), await opened(fields)]
  const known = Y.encodeStateVector(doc)
  doc.getText('note').delete(0, 1)
  expect(() => importYjs(store, Y.encodeStateAsUpdate(doc, known)), 'only deletions').toThrow('importYjs:')
  doc.getText('note').insert(0, 'a')
  expect(() => importYjs(store, Y.encodeStateAsUpdate(doc, known))).toThrow('updates that are missing')
  expect(() => importYjs(store, new Uint8Array([9, 9]))).toThrow('expected a Y.Doc or the bytes')
  expect(() => importYjs(store, 'a' as never)).toThrow('expected a Y.Doc or the bytes')
  expect(() => importYjs(store.note, doc)).toThrow('expected an open store')
  expect(() => importYjs(store, doc, { fields: { steps: 'settings' } })).toThrow('the same field')
})
