import fc from 'fast-check'
import { causal, eventual, evolve, InvariantError, lwwMap, renamed, richDocument, withInitial } from 'meldkit'
import { getBlocks } from 'meldkit/document'
import { getMarkdown } from 'meldkit/document/markdown'
import { importYjs } from 'meldkit/import/yjs'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'
import * as Y from 'yjs'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import { outline } from './support'
import {
  docWith,
  element,
  emptyStore,
  fragmentDoc,
  imported,
  paragraph,
  quoted,
  table,
  textDoc,
  times,
  valueDoc,
  words,
} from './yjs-support'

const formsOf = (doc: Y.Doc) => [doc, Y.encodeStateAsUpdate(doc), Y.encodeStateAsUpdateV2(doc)]

test.each<[string, unknown, unknown, string[]]>([
  ['an unset property in an array', [{ x: 1, y: undefined }], [{ x: 1 }], ['undefined values.a.0.y']],
  ['an unset item', [[undefined, 2]], [[null, 2]], ['undefined values.a.0.0']],
  ['a hole', Array(1), [null], ['undefined values.a.0']],
  ['NaN', { x: NaN }, { x: null }, ['nan values.a.x']],
  ['a negative zero', [-0], [0], []],
  ['a small bigint', [7n], [7], ['bigint values.a.0']],
  ['bytes', [Uint8Array.of(1)], [Uint8Array.of(1)], []],
  ['an object that looks like bytes', { $bytes: 'AQ' }, { $bytes: 'AQ' }, []],
  ['a lone surrogate', { '\ud800': 'a\udc00😀' }, { '\ufffd': 'a\ufffd😀' }, []],
])('%s is imported, with or without a listener', slow, async (_, value, expected, reports) => {
  for (const source of formsOf(valueDoc(value))) {
    const { store, dropped } = await imported(source)
    expect([store.values.value.get('a'), dropped]).toStrictEqual([expected, reports])
    expect(importYjs(await emptyStore(), source).imported).toEqual(['values'])
  }
})

test('a key __proto__ stays a key', async () => {
  const json = '[{"__proto__":{"__proto__":[1],"a":1},"b":2}]'
  for (const source of formsOf(docWith(doc => doc.getMap('values').set('__proto__', JSON.parse(json)))))
    expect(JSON.stringify((await imported(source)).store.values.value)).toBe(`{"__proto__":${json}}`)
})

test('a Y.Doc keeps the values that its update would lose', async () => {
  const doc = valueDoc([new Date(5), JSON.parse('{"__proto__":1}'), new Set([1])])
  doc.getText('page').insert(0, 'a', { note: { at: new Date(0), id: 1n } })
  const { store, dropped } = await imported(doc)
  expect(store.values.value.get('a')).toEqual([new Date(5), JSON.parse('{"__proto__":1}'), {}])
  expect(store.page.value.spans[0]?.marks).toEqual({ note: { at: '1970-01-01T00:00:00.000Z', id: 1 } })
  expect(dropped).toEqual(['class values.a.2', 'bigint page.0.note.id'])
})

test('any value becomes its JSON, with one report for each difference', slow, async () => {
  const odd = [undefined, NaN, Infinity, -Infinity]
  const key = fc.constantFrom('a', '', '__proto__', 'constructor', 'toJSON', 'length', '$bytes')
  const value = fc.anything({ key, maxDepth: 3, values: [fc.constantFrom(...odd, null, -0, 1.5, '', 'AQ', false)] })
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(value), { minLength: 3 }), async items => {
      const doc = docWith(doc => doc.getArray('items').push(items))
      doc.getArray('items').delete(1)
      let differences = 0
      const json = JSON.stringify(doc.getArray('items'), (_, part) => {
        differences += Number(odd.includes(part))
        return part
      })
      const { store, dropped } = await imported(doc)
      expect([[...store.items.value], dropped.length]).toEqual([JSON.parse(json), differences])
    }),
  )
})

test('an unset item of a typed list becomes an empty one', async () => {
  const last = new Y.Map([['parts', Y.Array.from([new Y.Doc(), new Y.Text('c')] as never)]])
  const rows = [new Y.Doc(), { size: undefined, parts: [undefined, 'b'] }, last]
  const { store } = await imported(docWith(doc => doc.getArray('rows').push(rows)))
  expect(store.rows.value.map(row => `${row.size}:${row.parts.map(part => part.text)}`)).toEqual(['1:', '1:,b', '1:,c'])
})

test.each<[string, Y.Doc, unknown?]>([
  ['subdocument values.a', valueDoc(new Y.Doc())],
  ['infinity values.a', valueDoc(-Infinity), null],
  ['bigint values.a.0', valueDoc([2n ** 60n]), ['1152921504606846976']],
  ['node page.0.1', fragmentDoc([element('blockquote', [paragraph(), new Y.XmlHook('chart')])])],
  ['embed page.0.0.2', fragmentDoc([element('paragraph', [words([{ insert: 'ab' }, { insert: { a: 1 } }])])])],
  ['embed page.1', textDoc([{ insert: 'a' }, { insert: {} }])],
])('data is dropped only if a listener learns of it: %s', async (report, doc, kept) => {
  const { store, dropped } = await imported(doc)
  expect([dropped, store.values.value.get('a')]).toEqual([[report], kept])
  const other = await emptyStore()
  expect(() => importYjs(other, doc)).toThrow('pass the option onDropped')
})

const withLanguage = textDoc([{ insert: 'a' }])
withLanguage.getText('page').setAttribute('lang', 'en')

test.each<[string, Y.Doc]>([
  ['attribute page.lang', withLanguage],
  ['attribute page.0.b', textDoc([{ insert: { a: 1, b: 2 } }])],
  ['mark page.0.block', textDoc([{ insert: 'a', attributes: { block: true } }])],
  ['mark page.0.0.valueOf', fragmentDoc([words([{ insert: 'a', attributes: { valueOf: {} } }])])],
  ['format page.0.header', textDoc([{ insert: '\n', attributes: { header: 1, list: 'bullet' } }])],
  ['custom-format page.1.callout', textDoc([{ insert: 'a' }, { insert: '\n', attributes: { callout: true } }])],
  ['undefined page.0.sizes.1', fragmentDoc([element('image', [], { sizes: [1, undefined] })])],
  ['table-layout page.1', fragmentDoc([table(2, 2), table(2, 2, y => ({ colspan: y ? 1 : 1000 }))])],
])('a document reports what it cannot hold: %s', async (report, doc) => {
  expect((await imported(doc)).dropped).toEqual([report])
})

test('text between blocks becomes a paragraph, and the blocks stay blocks', async () => {
  const quote = element('blockquote', [new Y.XmlText(), paragraph('b')])
  const { store } = await imported(fragmentDoc([new Y.XmlText('a'), quote]))
  expect(getMarkdown(store.page)).toBe('a\n\n> b\n')
})

test('a cell that is not merged stores no span', async () => {
  const { store } = await imported(fragmentDoc([table(1, 1)]))
  expect(JSON.stringify(store.page.value.spans)).not.toMatch(/(col|row)span/)
})

test('a listener can refuse the import, and gets no report for a skipped field', async () => {
  const doc = textDoc([{ insert: 'a' }])
  doc.getMap('old').set('a', NaN)
  const store = await emptyStore()
  const before = store.value
  const run = (onDropped?: unknown) =>
    importYjs(store, doc, { fields: { old: 'values' }, onDropped: onDropped as never })
  const refuse = (dropped: object) => expect.unreachable(JSON.stringify(dropped))
  expect(() => run(refuse)).toThrow('{"kind":"nan","path":["old","a"]}')
  expect(() => run(async () => {})).toThrow('synchronous')
  expect(() => run(7)).toThrow('onDropped')
  expect(store.value).toBe(before)
  run()
  expect(run(refuse).imported).toEqual([])
})

test('renamed fields and initial content pass the trial of both changes', async () => {
  const old = { a: causal(withInitial(richDocument(), 'Untitled')), b: eventual(lwwMap()) }
  const store = await open(evolve(old, { page: renamed('a'), values: renamed('b') }))
  const doc = valueDoc(1)
  doc.getText('page').insert(0, 'tea')
  importYjs(store, doc)
  expect([getMarkdown(store.page), store.values.value.get('a')]).toEqual(['tea\n', 1])
  await store.close()
})

test('a photo of 5 MB and 100 levels are imported', slow, async () => {
  const src = `data:image/png;base64,${'A'.repeat(5e6)}`
  const { store } = await imported(fragmentDoc([quoted(100), element('image', [], { src })]))
  expect(getBlocks(store.page)[1]?.attrs.src === src).toBe(true)
})

const nested = (depth: number) => times(depth, Number).reduce<unknown>(inner => [inner], 1)
const itemDoc = (item: unknown) => docWith(doc => doc.getArray('items').push([item]))

test.each<[string, () => Y.Doc, Parameters<typeof emptyStore>[0]?]>([
  ['at most 100 levels', () => fragmentDoc([quoted(101)])],
  ['more than 64 levels', () => itemDoc(nested(65))],
  ['nested too deeply', () => itemDoc(nested(1000))],
  ['repeated links', () => textDoc([{ insert: 'a\n'.repeat(1000), attributes: { link: 'a'.repeat(1e5) } }])],
  ['500,000 lines', () => textDoc([{ insert: '\n'.repeat(5e6) }])],
  ['fieldBytesMax', () => itemDoc('a'.repeat(2e5)), { limits: { fieldBytesMax: 1e5 } }],
  ['"items"', () => itemDoc('a'.repeat(2e6)), { connections: { messageBytesMax: 2 ** 20 } }],
])('input beyond a limit changes no field: %s', slow, async (message, make, options) => {
  const doc = make()
  doc.getMap('values').set('a', 1)
  const store = await emptyStore(options)
  const before = store.value
  expect(() => importYjs(store, doc)).toThrow(message)
  expect(store.value).toBe(before)
})

test('an update beyond 64 MiB is not decoded', async () => {
  await expect(imported(new Uint8Array(2 ** 26 + 1))).rejects.toThrow('64 MiB')
})

test('a damaged update is imported, or refused without a change', slow, async () => {
  const doc = new Y.Doc()
  doc.clientID = 1
  doc.getXmlFragment('page').push([table(1, 2), words([{ insert: 'a', attributes: { link: { href: null } } }])])
  doc.getMap('values').set('a', [{ b: 1 }])
  const update = Y.encodeStateAsUpdate(doc)
  await fc.assert(
    fc.asyncProperty(fc.nat(update.length - 1), fc.nat(255), async (at, byte) => {
      const store = await emptyStore()
      const before = store.value
      try {
        importYjs(store, update.with(at, byte))
      } catch (error) {
        expect(error).toBeInstanceOf(InvariantError)
        expect(store.value).toBe(before)
      }
    }),
  )
})

test.each<[unknown, unknown, string[]]>([
  [[undefined, NaN, Infinity, null, new Date(NaN)], Array(5).fill(null), ['undefined', 'nan', 'infinity', 'nan']],
  [
    { '\ud800': 'a\udc00', b: undefined, c: Uint8Array.of(1) },
    { '\ufffd': 'a\ufffd', c: Uint8Array.of(1) },
    ['undefined'],
  ],
  [[Object.assign(Object.create(null), { a: 1 })], [{ a: 1 }], []],
  [new Y.Text('tea'), 'tea', []],
  [new Y.Map([['a', Y.Array.from([1])]]), { a: [1] }, []],
])('the value %# of a map becomes plain data', slow, async (value, expected, kinds) => {
  const { store, dropped } = await imported(valueDoc(value))
  expect([store.values.value.get('a'), dropped.map(report => report.split(' ')[0])]).toEqual([expected, kinds])
})

test('a plain value cannot hold a document, nor a document a plain value', slow, async () => {
  const rich = (op: object) => {
    const text = new Y.Text()
    text.applyDelta([{ insert: 'a' }, op])
    return valueDoc(text)
  }
  const page = (value: unknown) => docWith(doc => doc.getMap('pages').set('a', value))
  for (const [doc, fact] of [
    [rich({ insert: 'b', attributes: { bold: true } }), 'Y.Text with formats'],
    [rich({ insert: { image: '/a' } }), 'Y.Text with formats'],
    [valueDoc(new Y.XmlFragment()), 'Y.XmlFragment'],
    [page(new Y.Map()), 'Y.Map'],
    [page(77), '77'],
  ] as const)
    await expect(imported(doc)).rejects.toThrow(errorNaming('value', fact))
})

const quillLines = (...formats: object[]) =>
  formats.flatMap(attributes => [{ insert: 'a' }, { insert: '\n', attributes }])
const a = 'paragraph(a)'

test.each<[object[], string]>([
  [quillLines({ header: 1 }, { header: 2, align: 'right' }), 'heading(a),heading level=2 textAlign=right(a)'],
  [
    quillLines({ blockquote: true }, { indent: 2, direction: 'rtl' }),
    `blockquote(${a}),paragraph direction=rtl indent=2(a)`,
  ],
  [
    quillLines({ 'code-block': true }, {}, { 'code-block': 'plain' }, {}, { 'code-block': 'js' }),
    `codeBlock(a),${a},codeBlock(a),${a},codeBlock language=js(a)`,
  ],
  [quillLines({ list: 'checked' }, { list: 'unchecked' }), `taskList(taskItem checked=true(${a}),taskItem(${a}))`],
  [
    quillLines({ list: 'ordered' }, { list: 'bullet', indent: 1 }, { list: 'bullet', indent: 1 }, { list: 'ordered' }),
    `orderedList(listItem(${a},bulletList(listItem(${a}),listItem(${a}))),listItem(${a}))`,
  ],
  [
    quillLines({ blockquote: true }, { list: 'bullet', indent: 1 }),
    `blockquote(${a}),bulletList(listItem(bulletList(listItem(${a}))))`,
  ],
  [
    quillLines({ table: 1 }, { table: 1 }, { table: 2 }, { table: 2 }),
    `table(${Array(2).fill(`tableRow(tableCell(${a}),tableCell(${a}))`)})`,
  ],
  [quillLines({ callout: 'tip', bold: true }), 'paragraph callout=tip(a)'],
  [[{ insert: 'a\nb', attributes: { comment: 1 } }], `${a},paragraph(b)`],
  [
    [
      { insert: 'a' },
      ...Array(2).fill({ insert: { video: '/v' }, attributes: { width: 3, align: 'right', header: 1 } }),
    ],
    `${a},${Array(2).fill('video src=/v textAlign=right width=3()')}`,
  ],
])("Quill's lines %j become blocks", async (ops, expected) => {
  expect(
    getBlocks((await imported(textDoc(ops))).store.page)
      .map(outline)
      .join(),
  ).toBe(expected)
})

test("Quill's embeds keep their value and attributes, and the formats of text as marks", async () => {
  const { store } = await imported(
    textDoc([
      { insert: { image: '/a' }, attributes: { alt: 'A', bold: true, float: 'left' } },
      { insert: { formula: 'x' } },
      { insert: { star: true } },
    ]),
  )
  expect(store.page.value.spans.slice(0, 3).map(span => span.marks)).toEqual([
    { bold: true, float: 'left', embed: { type: 'image', attrs: { src: '/a', alt: 'A', float: 'left' } } },
    { embed: { type: 'formula', attrs: { value: 'x' } } },
    { embed: { type: 'star' } },
  ])
})

test.each<[object, object]>([
  [
    { strong: {}, size: 3, link: { href: '/a' } },
    { bold: true, size: 3, link: '/a' },
  ],
  [
    { link: { href: '/a', title: 'T' }, cite: { href: '/b' } },
    { link: { href: '/a', title: 'T' }, cite: { href: '/b' } },
  ],
  [{ 'comment--aaaaaaaa': { id: 2 }, 'comment--bbbbbbbb': { id: 1 } }, { comment: [{ id: 1 }, { id: 2 }] }],
])("ProseMirror's marks %j are stored as %j", async (attributes, marks) => {
  const { store } = await imported(fragmentDoc([element('paragraph', [words([{ insert: 'a', attributes }])])]))
  expect(store.page.value.spans[0]?.marks).toEqual(marks)
})

test('without a schema, a node is inline if one of its type stands beside text', async () => {
  const { store } = await imported(
    fragmentDoc([
      element('paragraph', [new Y.XmlText('a'), element('image')]),
      element('caption', [element('image')]),
      element('title', [element('hard_break')]),
      element('blockquote', [element('image')]),
      element('figure', [element('chart', [], { rowspan: 1 })]),
      element('callout', [element('image'), paragraph()]),
      element('ordered_list', [element('list_item', [paragraph()])], { order: 3 }),
    ]),
  )
  expect(getBlocks(store.page).map(outline)).toEqual([
    'paragraph(a\ufffc)',
    'caption(\ufffc)',
    'title(\ufffc)',
    'blockquote(image())',
    'figure(chart rowspan=1())',
    `callout(image(),${a})`,
    `orderedList start=3(listItem(${a}))`,
  ])
})
