// How single Lexical nodes are read as lines, shapes and marks, and made from them.

import * as lexical from 'lexical'
import { expect, test } from 'vitest'
import { $blocks, $patch } from '../../../src/edit/bindings/lexical-document'
import { lexicalReader } from '../../../src/edit/bindings/lexical-read'
import {
  $create,
  $marksOf,
  $shapeOf,
  isBuiltInMark,
  jsonOf,
  textJson,
  wrapperJson,
} from '../../../src/edit/bindings/lexical-shapes'
import type { Block, Values } from '../../../src/edit/blocks'
import { lineOf } from '../../../src/edit/blocks-lines'
import { richEditor } from '../../system/editors/support/lexical-editor'

const inEditor = ($run: () => void) =>
  richEditor().update(
    () => {
      $run()
      lexical.$getRoot().clear()
    },
    { discrete: true },
  )

/** A type and its children. A string is a text node. */
type Outline = string | readonly [string, ...Outline[]]

function $build(outline: Outline): lexical.LexicalNode {
  if (typeof outline === 'string') return lexical.$createTextNode(outline)
  const [type, ...children] = outline
  const node = $create({ type, src: '/a', url: '/a', tag: 'h1', headerState: 0 })!
  return lexical.$isElementNode(node) ? node.append(...children.map($build)) : node
}

function $read(outlines: Outline[], hasBreaks = true) {
  const [reader, nodes] = [lexicalReader(hasBreaks), outlines.map($build)]
  lexical.$getRoot().append(...nodes)
  return { reader, nodes, lines: reader.$lines(nodes) }
}

test.each<[Outline, string[]]>([
  [['image'], ['image:']],
  [['paragraph', 'a', ['horizontalrule']], ['paragraph:a\ufffc']],
  [['paragraph', ['link', ['horizontalrule']]], ['paragraph:\ufffc']],
  [
    ['paragraph', 'a\n\nb'],
    ['paragraph:a', 'paragraph:', 'paragraph:b'],
  ],
  [
    ['paragraph', 'a', ['heading', 'b'], 'c'],
    ['paragraph:a', 'heading:b', 'paragraph:c'],
  ],
  [['heading', ['code', 'a']], ['codeBlock:a']],
  [['quote', ['heading', 'a']], ['blockquote heading:a']],
  [['tablecell'], ['tableCell paragraph:']],
  [
    ['tablecell', 'a', ['link', 'b'], ['image']],
    ['tableCell paragraph:ab', 'tableCell image:'],
  ],
])('%j is read as %j', (outline, expected) =>
  inEditor(() => {
    const lines = $read([outline]).lines.map(({ block, text }) => {
      return `${[...(block.parents ?? []), block].map(({ type }) => type).join(' ')}:${text}`
    })
    expect(lines).toEqual(expected)
  }),
)

test('in a plain text, every line break ends a line, and lines can be read again', () =>
  inEditor(() => {
    const { reader, lines } = $read(
      [['paragraph', 'a', ['linebreak'], 'b', ['linebreak'], ['link', 'c', ['linebreak'], 'd']]],
      false,
    )
    expect(lines.map(line => line.text)).toEqual([...'abcd'])
    expect([reader.$again(lines[0]!, 2), reader.$again(lines[1]!)]).toEqual([lines.slice(0, 2), [lines[1]]])
  }))

test('a point between blocks belongs to the next line, or to the end of the last one', () =>
  inEditor(() => {
    const { reader, lines } = $read([
      ['paragraph', 'a'],
      ['horizontalrule'],
      ['paragraph', ['link', 'bc', ['image']], 'd'],
    ])
    const [a, b, c] = lines.map(line => line.key)
    expect([0, 1, 2, 3].map(at => reader.$locate(lexical.$getRoot(), at))).toEqual([
      [a, 0],
      [b, 0],
      [c, 0],
      [c, 4],
    ])
  }))

test.each<[Outline, string[]]>([
  [['paragraph'], ['paragraph 0']],
  [['horizontalrule'], ['root 0']],
  [['code', 'a', ['linebreak']], ['code 2']],
  [
    ['paragraph', ['image'], 'a', ['image']],
    ['paragraph 0', 'text 0', 'text 1', 'paragraph 3'],
  ],
  [
    ['paragraph', ['link', 'a'], 'b'],
    ['text 0', 'text 0', 'text 1'],
  ],
])('the last line of %j has the points %j', (outline, points) =>
  inEditor(() => {
    const { reader, lines } = $read([outline])
    const found = points.map((_, offset) => reader.$pointAt(lines.at(-1)!, offset))
    expect(found.map(([node, offset]) => `${node.getType()} ${offset}`)).toEqual(points)
  }),
)

test.each<[Values, Values]>([
  [{}, {}],
  [{ format: lexical.IS_BOLD | lexical.IS_STRIKETHROUGH }, { bold: true, strike: true }],
  [{ mode: 'token' }, { textNode: { type: 'text', attrs: { mode: 'token' } } }],
  [{ detail: 2 }, { textNode: { type: 'text', attrs: { detail: 2 } } }],
])('a text node with %j has the marks %j', (json, marks) =>
  inEditor(() => {
    const node = $create({ type: 'text', text: 'a', mode: 'normal', detail: 0, ...textJson({}), ...json })
    expect($marksOf(node!)).toEqual(marks)
  }),
)

test('stored content cannot bring scripts, layout styles or reserved nodes', () =>
  inEditor(() => {
    const alt = 'javascript:void 0'
    expect($shapeOf($create(jsonOf({ type: 'image', attrs: { src: alt, alt } }))!).attrs).toEqual({
      src: 'about:blank',
      alt,
    })
    for (const type of ['root', 'text', 'poll', 'image']) expect($create(jsonOf({ type }))).toBeUndefined()
    const textStyle = { fontSize: '9px', color: 'red', position: 'fixed', lineHeight: 2, fontFamily: 'a;top:0' }
    expect(textJson({ textStyle }).style).toBe('color: red;font-size: 9px;')
  }))

test('a link needs an address, and is a usual link in an editor without automatic ones', () =>
  inEditor(() => {
    expect(wrapperJson('link', { href: 1 })).toBeUndefined()
    expect(wrapperJson('link', { href: '/a', auto: true })).toEqual({ type: 'link', url: '/a', rel: 'noreferrer' })
    expect(['strike', 'bold', 'link', 'toString'].filter(isBuiltInMark)).toEqual(['strike', 'bold'])
  }))

test.each([
  ['abc', 'ac', [0, 2]],
  ['ab', 'axb', [0, -1, 1]],
  ['abcd', 'bxd', [1, 2, 3]],
  ['ab', 'xyaz', [-1, -1, 0, 1]],
])('a patch from the paragraphs %s to %s reuses the nodes %j', (before, after, reused) =>
  inEditor(() => {
    const $paragraphs = (texts: string) => [...texts].map(text => $build(['paragraph', text]))
    const [first, ...older] = $paragraphs(`_${before}`)
    const root = lexical.$getRoot().append(first!, ...older)
    $patch(root, first!, older, $paragraphs(after))
    expect(root.getTextContent().split('\n\n')).toEqual(['_', ...after])
    expect(
      root
        .getChildren()
        .slice(1)
        .map(node => older.indexOf(node)),
    ).toEqual(reused)
  }),
)

test.each<[Block, Values, string]>([
  [{ type: 'horizontalRule' }, {}, 'paragraph'],
  [{ type: 'bulletList' }, {}, 'paragraph'],
  [{ type: 'tableRow' }, {}, 'paragraph'],
  [{ type: 'link', attrs: { url: '/a' } }, {}, 'paragraph'],
  [
    { type: 'paragraph', parents: ['heading', 'codeBlock', 'tableCell', 'image'].map(type => ({ type })) },
    {},
    'paragraph',
  ],
  [{ type: 'codeBlock' }, { embed: { type: 'hardBreak' } }, 'code'],
  [{ type: 'heading' }, { heading: true, textNode: { type: 'linebreak' } }, 'heading'],
])('a character in %j with the marks %j falls back to text in a %s', (block, marks, type) =>
  inEditor(() => {
    const [[node]] = $blocks([lineOf([{ text: '\ufffc', marks }], block)])
    expect([node!, ...(node as lexical.ElementNode).getChildren()].map(each => each.getType())).toEqual([type, 'text'])
  }),
)
