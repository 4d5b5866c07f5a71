// @vitest-environment dom
// An imported document shows what the editor showed with its Yjs binding.
// @module-tag slow

import { prosemirrorJSONToYDoc, yXmlFragmentToProseMirrorRootNode } from '@tiptap/y-tiptap'
import fc from 'fast-check'
import { getProseMirror, setProseMirror } from 'meldkit/document/prosemirror'
import { bindQuill } from 'meldkit/editor/quill'
import { Schema } from 'prosemirror-model'
import Quill from 'quill'
import { expect, test } from 'vitest'
import { QuillBinding } from 'y-quill'
import * as Y from 'yjs'
import type { Span } from '../../../src/edit/blocks-lines'
import { byDepth } from '../../support/depth'
import { client, exchange, tick } from '../bindings/prosemirror-support'
import { contentOf, knownBlocks, pageWith, schema as tiptapSchema } from './support'
import { element, fragmentDoc, imported, textDoc, words } from './yjs-support'

const runs = { numRuns: byDepth(15, 30, 300) }
const attrs = { a: { default: 'usual' }, b: { default: null } }
const outer = { attrs, toDOM: () => ['div', 0] as const }
const leaf = { attrs, toDOM: () => ['img'] as const }
const schema = new Schema({
  nodes: {
    doc: { content: 'block+' },
    paragraph: { ...outer, group: 'block', content: 'inline*' },
    caption: { ...outer, group: 'block', content: 'inline*' },
    call_out: { ...outer, group: 'block', content: 'block+' },
    widget: { ...leaf, group: 'block' },
    text: { group: 'inline' },
    mention: { ...leaf, group: 'inline', inline: true },
  },
  marks: { link: { ...outer, attrs: { ...attrs, href: { default: '/' } } }, textStyle: outer, note: outer },
})

const some = <T>(item: fc.Arbitrary<T>, minLength = 1) => fc.array(item, { minLength, maxLength: 3 })
const optional = (model: Record<string, fc.Arbitrary<unknown>>) => fc.record(model, { requiredKeys: [] })
const value = fc.oneof(
  fc.constant(null),
  fc.constantFrom<unknown>(undefined, 'usual', '', 0, false, [], {}, [null], { x: null }),
)
const values = optional({ a: value, b: value })
const marks = optional({ link: values.map(own => ({ ...own, href: '/a' })), textStyle: values, note: values })
const run = fc.record({ insert: fc.constantFrom('tea', '😀 '), attributes: marks })
type Make = () => unknown
const node = (name: string, children: fc.Arbitrary<Make[]> = fc.constant([])): fc.Arbitrary<Make> =>
  fc.tuple(children, values).map(
    ([all, own]) =>
      () =>
        element(
          name,
          all.map(make => make()),
          own,
        ),
  )
const inline = some(
  fc.oneof(
    node('mention'),
    some(run).map(ops => () => words(structuredClone(ops))),
  ),
  0,
)
const leaves = fc.oneof(node('paragraph', inline), node('caption', inline), node('widget'))
const blocks = some(fc.oneof(leaves, node('call_out', some(fc.oneof(leaves, node('call_out', some(leaves)))))))
// The first paragraph shows that a mention is inline.
const updates = blocks.map(all =>
  Y.encodeStateAsUpdate(fragmentDoc([element('paragraph', [element('mention')]), ...all.map(make => make())])),
)

function shownByYjs(update: Uint8Array, own: Schema = schema) {
  const doc = new Y.Doc()
  Y.applyUpdate(doc, update)
  return yXmlFragmentToProseMirrorRootNode(doc.getXmlFragment('page'), own)
}

test('null and other empty attributes read as in y-tiptap', async () => {
  await fc.assert(
    fc.asyncProperty(updates, async update => {
      const { store, dropped } = await imported(update)
      expect(getProseMirror(store.page, schema)).toEqual(shownByYjs(update).toJSON())
      expect(dropped.filter(report => !report.startsWith('undefined'))).toEqual([])
    }),
    runs,
  )
})

test('the comparison catches an import that drops null attributes', async () => {
  const mutant = fc.asyncProperty(updates, async update => {
    const { spans } = (await imported(update)).store.page.value
    const stripped: Span[] = JSON.parse(
      JSON.stringify(spans, (key, part) => (key === 'a' ? (part ?? undefined) : part)),
    )
    const page = await pageWith(stripped.map(span => [span.text, span.marks]))
    expect(getProseMirror(page, schema)).toEqual(shownByYjs(update).toJSON())
  })
  expect(`${(await fc.check(mutant, { endOnFailure: true })).errorInstance}`).toContain('to deeply equal')
})

test('lists, tables and the other nodes of Tiptap read as in y-tiptap', async () => {
  await fc.assert(
    fc.asyncProperty(knownBlocks, async trees => {
      const json = getProseMirror(await pageWith(contentOf(trees)), tiptapSchema)
      const update = Y.encodeStateAsUpdate(prosemirrorJSONToYDoc(tiptapSchema, json, 'page'))
      const { store, dropped } = await imported(update)
      expect([getProseMirror(store.page, tiptapSchema), dropped]).toEqual([
        shownByYjs(update, tiptapSchema).toJSON(),
        [],
      ])
    }),
    runs,
  )
})

test('setProseMirror sets and removes null attributes of an imported document', async () => {
  await fc.assert(
    fc.asyncProperty(updates, some(updates), async (first, later) => {
      const { store } = await imported(first)
      for (const json of later.map(update => shownByYjs(update).toJSON())) {
        setProseMirror(store.page, schema, json)
        expect(getProseMirror(store.page, schema)).toEqual(json)
      }
    }),
    runs,
  )
})

test('null attributes reach the editor of another user', async () => {
  await fc.assert(
    fc.asyncProperty(some(updates), async all => {
      const users = [await client('alice'), await client('bob')] as const
      const writer = await users[0].proseMirror(schema)
      const reader = await users[1].proseMirror(schema)
      for (const doc of all.map(update => shownByYjs(update))) {
        writer.dispatch(writer.state.tr.replaceWith(0, writer.state.doc.content.size, doc.content))
        await exchange(...users)
        expect(reader.state.doc.toJSON()).toEqual(doc.toJSON())
      }
    }),
    runs,
  )
})

test('formats and embeds show as in y-quill', async () => {
  const { Attributor, Scope } = Quill.import('parchment')
  Quill.register('formats/spacing', new Attributor('spacing', 'data-spacing', { scope: Scope.BLOCK }))
  Quill.register('formats/note', new Attributor('note', 'data-note', { scope: Scope.INLINE }))
  const of = fc.constantFrom<unknown[]>
  const formats = optional({ bold: of(true, null, false), link: of('/a'), script: of('sub'), note: of('1', '2') })
  const image = fc.tuple(formats, optional({ alt: of('A', null), width: of('20') }))
  const content = fc.oneof(
    fc.record({ insert: of('tea', '😀'), attributes: formats }),
    image.map(([own, size]) => ({ insert: { image: 'data:image/png;base64,' }, attributes: { ...own, ...size } })),
  )
  const layout = optional({ align: of('center', null), indent: of(1, 3), direction: of('rtl'), spacing: of('2') })
  const kinds = optional({
    list: of('bullet', 'ordered', 'checked', 'unchecked'),
    header: of(1, 2),
    blockquote: of(true),
  })
  const line = fc
    .tuple(some(content, 0), layout, kinds)
    .map(([ops, a, b]) => [...ops, { insert: '\n', attributes: { ...a, ...b } }])
  const code = fc.constant([{ insert: 'a\n\n', attributes: { 'code-block': 'plain' } }])
  const video = optional({ width: of('20'), align: of('right') }).map(attributes => [
    { insert: { video: 'about:blank' }, attributes },
  ])
  await fc.assert(
    fc.asyncProperty(some(fc.oneof(line, line, code, video)), some(content, 0), async (lines, rest) => {
      const [old, next] = [0, 1].map(() => new Quill(document.createElement('div'))) as [Quill, Quill]
      const doc = textDoc(structuredClone([...lines.flat(), ...rest]))
      const binding = bindQuill((await imported(doc)).store.page, next)
      new QuillBinding(doc.getText('page'), old).destroy()
      await tick()
      binding.destroy()
      expect(next.getContents().ops).toEqual(old.getContents().ops)
    }),
    runs,
  )
})
