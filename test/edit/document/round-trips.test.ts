// Laws of the conversions, on generated documents. No test of this file has a DOM.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { type DefaultTreeAdapterMap, parseFragment } from 'parse5'
import { describe, expect, test } from 'vitest'
import { isScriptUrl } from '../../../src/edit/blocks'
import { contentOf, extendedBlocks, formats, knownBlocks, linesAt, pageWith, storedBlocks } from './support'

const documents = storedBlocks.map(contentOf)
const extended = extendedBlocks.map(contentOf)

test.each(formats.slice(0, 2))("$name keeps Markdown's extensions, however they were edited", ({ get, set }) =>
  fc.assert(
    fc.asyncProperty(extended, async content => {
      const [page, copy] = [await pageWith(content), await pageWith()]
      const source = get(page)
      expect(set(page, source).operation, source).toBeUndefined()
      set(copy, source)
      expect(get(copy)).toBe(source)
    }),
  ),
)

describe.each(formats)('$name', ({ name, get, set }) => {
  test('setting what was read writes nothing', () =>
    fc.assert(
      fc.asyncProperty(documents, async content => {
        const page = await pageWith(content)
        expect(set(page, get(page)).operation, get(page)).toBeUndefined()
      }),
    ))

  test('a new document reads as it was set', () =>
    fc.assert(
      fc.asyncProperty(documents, async content => {
        const [source, page] = [get(await pageWith(content)), await pageWith()]
        set(page, source)
        expect(get(page)).toBe(source)
      }),
    ))

  test('an edited document reads as it was set', () =>
    fc.assert(
      fc.asyncProperty(knownBlocks, knownBlocks, knownBlocks, async (shared, older, newer) => {
        // In Tiptap's schema, code hides other marks. They are kept, so they show again without it.
        const page = await pageWith(
          contentOf([...older, ...shared]).map(([text, marks = {}]) => [
            text,
            name === 'ProseMirror' && marks.code ? { code: true, ...(marks.embed && { embed: marks.embed }) } : marks,
          ]),
        )
        const source = get(await pageWith(contentOf([...shared, ...newer])))
        set(page, source)
        expect(get(page)).toBe(source)
      }),
    ))

  test('a new paragraph leaves all stored text and marks alone', () =>
    fc.assert(
      fc.asyncProperty(documents, async content => {
        const page = await pageWith([['First\n'], ...content])
        const spans = () => linesAt(page).flatMap(line => line.spans)
        const before = spans()
        set(page, get(await pageWith([['New\nFirst\n'], ...content])))
        expect(spans(), name).toEqual([{ text: 'New', marks: {} }, ...before])
      }),
    ))
})

const oneOf = (...names: string[]) => new RegExp(`^(${names.join('|')})$`)
const safeTags = oneOf(
  '#text|p|h[1-6]|pre|code|hr|br|img|a|strong|em|u|s|blockquote|[ou]l|li|input|table|tbody|t[rdh]',
  'sup|span|div|details|summary',
)
const safeAttributes = oneOf(
  'href|src|alt|title|class|align|start|(col|row)span|type|disabled|checked|id|open',
  'data-(type|checked|markdown|label|fence)',
)

function expectSafe(html: string): void {
  const visit = (node: DefaultTreeAdapterMap['childNode']): void => {
    expect(node.nodeName).toMatch(safeTags)
    if (!('attrs' in node)) return
    for (const { name, value } of node.attrs) {
      expect(name).toMatch(safeAttributes)
      if (name === 'id') expect(value).toMatch(/^footnote-/)
      expect(/href|src/.test(name) && isScriptUrl(value)).toBe(false)
    }
    node.childNodes.forEach(visit)
  }
  parseFragment(html).childNodes.forEach(visit)
}

test('hostile text adds no element, attribute or script URL to the HTML', () =>
  fc.assert(
    fc.asyncProperty(fc.oneof(documents, extended), async content => expectSafe(getHtml(await pageWith(content)))),
  ))

test('malformed stored values are read safely, and kept', () => {
  const names = ['level', 'language', 'start', 'checked', 'colspan', 'rowspan', 'align', 'src', 'alt', 'href', 'title']
  const value = fc.oneof(fc.jsonValue({ maxDepth: 1 }), fc.constantFrom('" onload="a', ['javascript:a'], 3, '/a'))
  const attrs = fc.dictionary(fc.constantFrom(...names), value, { noNullPrototype: true })
  const types = [
    'paragraph',
    'heading',
    'codeBlock',
    'image',
    'horizontalRule',
    'blockquote',
    'orderedList',
    'listItem',
  ]
  const type = fc.constantFrom(...types, 'taskList', 'table', 'tableRow', 'tableCell', 'script', 'constructor')
  const shape = fc.record({ type, attrs }, { noNullPrototype: true })
  const block = fc.record({ type, attrs, parents: fc.array(shape, { maxLength: 3 }), opens: value })
  const marks = fc.record({
    link: fc.oneof(value, attrs),
    embed: fc.oneof(value, shape),
    block: fc.oneof(value, block),
  })
  const content = fc.array(fc.tuple(fc.constantFrom('a', '\n', '\n', '\ufffc'), marks), { maxLength: 8 })
  return fc.assert(
    fc.asyncProperty(content, async given => {
      const page = await pageWith(JSON.parse(JSON.stringify(given, (_, part) => part ?? undefined)))
      expectSafe(getHtml(page))
      for (const { get, set } of formats) expect(set(page, get(page)).operation, get(page)).toBeUndefined()
    }),
  )
})

test('any text is valid Markdown and HTML', () => {
  const parts = [
    '<table>',
    '<tr>',
    '<td>',
    '<ul>',
    '<li>',
    '</li>',
    '<p>',
    '<pre>',
    '<b>',
    '<img>',
    '<a>',
    '<hr>',
    '<h2>',
    ...['<details>', '<summary>', '</summary>', '$', '$$', '[^1]', '[^1]: ', '[!TIP]', '---\n', 'a: b', 'www.a/', '_'],
  ]
  const source = fc.array(fc.constantFrom(...parts, 'a', ' ', '\n', '\n\n', '- ', '> ', '|', '*', '[ ]', '\ufffc'), {
    size: 'medium',
  })
  return fc.assert(
    fc.asyncProperty(source, async parts => {
      for (const [get, set] of [
        [getMarkdown, setMarkdown],
        [getHtml, setHtml],
      ] as const) {
        const page = await pageWith()
        set(page, parts.join(''))
        expect(set(page, parts.join('')).operation).toBeUndefined()
        expect(set(page, get(page)).operation).toBeUndefined()
      }
    }),
  )
})
