// How a new version of a document is matched with the old one, and turned into changes. No store is involved.

import { describe, expect, test } from 'vitest'
import { type Block, paragraph } from '../../../src/edit/blocks'
import { type Line, lineOf, type Span } from '../../../src/edit/blocks-lines'
import { linesIn, linesOf, type Tree, treesOf } from '../../../src/edit/blocks-tree'
import type { Changes } from '../../../src/edit/changes'
import { type BlocksEdit, blocksEdit, storedNode, treeOf } from '../../../src/edit/document/block-operations'
import { difference } from '../../../src/edit/document/difference'
import { markupTrees } from '../../../src/edit/document/markup'
import { type FormatLine, matched } from '../../../src/edit/document/match'
import { changed, rebased } from '../../../src/edit/document/rebase'
import { errorNaming } from '../../support/naming'

/**
 * A container with its children, or a line. `#` starts a heading and `` ` `` code, with `/` between its lines. HTML
 * hides the block `?` and the object `@`. Capitals are bold.
 */
type Outline = string | readonly [string, ...Outline[]]

function treeFor(outline: Outline): Tree {
  if (typeof outline !== 'string') return { type: outline[0], children: outline.slice(1).map(treeFor) }
  const type = { '#': 'heading', '`': 'codeBlock', '?': 'widget' }[outline.charAt(0)]
  const spanOf = (text: string): Span =>
    text === '@'
      ? { text: '\ufffc', marks: { embed: { type: 'mention' } } }
      : { text: text.toLowerCase(), marks: /[A-Z]/.test(text) ? { bold: true } : {} }
  const texts = outline.slice(type ? 1 : 0).split('/')
  const lines = texts.map(text => lineOf((text.match(/@|[A-Z]+|[^@A-Z]+/g) ?? []).map(spanOf), paragraph))
  return { type: type ?? 'paragraph', lines }
}

function outlineOf({ type, children, lines = [] }: Tree): Outline {
  if (children) return [type, ...children.map(outlineOf)]
  const textOf = ({ spans }: Line) =>
    spans.map(({ text, marks }) => (marks.embed ? '@' : marks.bold ? text.toUpperCase() : text)).join('')
  return ({ heading: '#', codeBlock: '`', widget: '?' }[type] ?? '') + lines.map(textOf).join('/')
}

const stored = (outlines: readonly Outline[]) =>
  linesOf(outlines.map(treeFor)).map(([line, block]): Line => ({ ...line, block }))

/** Compares two documents as `setHtml` does. */
function compared(older: readonly Outline[], newer: readonly Outline[]) {
  const lines = stored(older)
  const [before, after] = [markupTrees(lines, false), markupTrees(stored(newer), false)]
  for (const line of after.flatMap(linesIn) as FormatLine[]) line.key = undefined
  const trees = matched(before, after)
  const origins = trees.flatMap(linesIn).map(({ key }) => (key ? lines.indexOf(key as Line) : '-'))
  return { lines, origins: origins.join(''), changes: () => difference(before, trees) }
}

const quote = (...children: Outline[]): Outline => ['blockquote', ...children]
const list = (...items: Outline[]): Outline => ['bulletList', ...items.map((item): Outline => ['listItem', item])]
const row = (...cells: string[]): Outline => [
  'table',
  ['tableRow', ...cells.map((cell): Outline => ['tableCell', cell])],
]

test.each<[Outline[], Outline[], string]>([
  [['a b c d'], ['a b x y', 'q'], '0-'],
  [['a b c d'], ['a x y z', 'q'], '--'],
  [['a'], ['a x y', 'q'], '0-'],
  [['a b c d'], ['x', 'y', 'a b c z'], '--0'],
  [['茶碗蒸'], ['茶碗酒', 'q'], '0-'],
  [['a', 'b'], ['x', 'y'], '01'],
  [['a', 'b'], ['x', '#y'], '--'],
  [['a', 'b'], ['b', 'x'], '1-'],
  [['a'], ['#x'], '-'],
  [['a'], ['x', 'y'], '--'],
  [['a', 'b'], ['x'], '-'],
  [['a', 'k', 'b', 'l', 'c'], ['x', 'k', 'y', 'l', 'z'], '01234'],
  [['a b c d e'], ['a b c d', 'e'], '--'],
  [['a b c d e'], ['a', 'b c d e'], '--'],
  [['a b c d', 'e'], ['a b c d e'], '-'],
  [['a b c d e'], ['a b c d', ''], '0-'],
  [['a b c d e'], ['a b c d x', 'a'], '0-'],
  [['a b c d', 'd e'], ['q', 'a b c', 'd'], '-01'],
  [[list('a b c d e')], [list('a b c d', 'e')], '--'],
  [[quote('a b c d', 'e')], [quote('a b c x', 'y'), 'e'], '01-'],
  [[row('a', 'b')], [row('b', 'a')], '01'],
  [[row('a', 'b')], [row('x', 'a', 'b')], '-01'],
  [[row('a b', 'c d')], [row('c d e', 'f')], '01'],
  [[['table', ['tableRow', ['tableHeader', 'a']]]], [row('x')], '0'],
  [['a', 'b'], [list('a', 'b')], '01'],
  [['`a/b'], ['`x/a/b'], '-01'],
  [['`a'], ['`x/a'], '-0'],
  [['`a/b'], ['`b'], '1'],
  [['?', 'a'], ['x'], '01'],
  [['a', '?', 'b'], ['a', 'x', 'b'], '0-12'],
  [['a', '?', 'b'], ['#x', '#y', '#z'], '-1--'],
  [['a', 'b', '?', 'c', 'd'], ['#x', 'd'], '-24'],
  [[quote('a', '?', '?'), 'b', '?'], ['a', 'b'], '01234'],
  [['a', quote('b', '?')], ['a'], '0'],
  [[quote('a', '?')], [list('a')], '01'],
])('from %j to %j, the lines come from %s', (older, newer, origins) => {
  expect(compared(older, newer).origins).toBe(origins)
})

test('among many new lines, an edited one is found by a word that no other has', () => {
  const many = Array<string>(50).fill('q')
  const newer = ['is a new', ...many, 'is b new', ...many, 'is c new', 'z']
  expect(compared(['is a old', 'is b old', 'is c old'], newer).origins).toMatch(/^0-+1-+2-$/)
})

test.each<[Outline[], Outline[], Outline[]]>([
  [['a@b@c'], ['abc'], ['a@b@c']],
  [['a @b @c'], ['x a b c y'], ['x a @b @c y']],
  [['a b@c d'], ['a xy d'], ['a @xy d']],
  [['@a'], ['x'], ['@x']],
  [['a@'], [''], ['@']],
  [['a @b c @d e@'], ['a b', 'c d', 'e'], ['a @b', 'c @d', 'e@']],
  [['a b@ c'], ['a b', 'c'], ['a b@', 'c']],
  [['a@ b', 'c@ d'], ['a b c d'], ['a@ b c@ d']],
  [
    ['k', 'a@b', 'l'],
    ['k', 'l'],
    ['k', 'l'],
  ],
  [
    ['k', 'a@b', 'l'],
    ['k', 'x', 'y', 'l'],
    ['k', 'x', 'y', 'l'],
  ],
  [
    ['k', '@a', 'l'],
    ['k', 'x', 'y', 'l'],
    ['k', 'x', 'y', 'l'],
  ],
  [
    ['ab', 'cD'],
    ['aB', 'Cd'],
    ['aB', 'Cd'],
  ],
  [['Abc'], ['ABc'], ['ABc']],
  [
    ['a', 'k', 'b', 'l', 'c@ d'],
    ['k', 'l!', 'c', 'd'],
    ['k', 'l!', 'c@', 'd'],
  ],
  [
    [
      ['box', list('k')],
      ['box', list('a')],
    ],
    [list('k'), list('a', 'x')],
    [
      ['box', list('k')],
      ['box', list('a', 'x')],
    ],
  ],
  [[['box', list('k'), list('a')]], [list('k'), list('a', 'x')], [['box', list('k'), list('a', 'x')]]],
  [
    [list('k'), list('a')],
    [list('k'), list('a', 'x')],
    [list('k'), list('a', 'x')],
  ],
  [
    ['a', 'b', 'c', 'd'],
    ['a', '#b', 'c', '#d', 'e'],
    ['a', '#b', 'c', '#d', 'e'],
  ],
  [
    [list('a', 'b'), 'c'],
    [list('a'), list('b', 'c')],
    [list('a'), list('b', 'c')],
  ],
  [
    [['callout', list('a', 'b')], 'c'],
    [list('a', 'b', 'x'), 'c'],
    [['callout', list('a', 'b', 'x')], 'c'],
  ],
  [[['callout', list('a')]], [list('a'), 'x'], [['callout', list('a')], 'x']],
  [
    [
      ['callout', 'k'],
      ['callout', list('a')],
    ],
    ['k', list('a', 'x', 'y')],
    [
      ['callout', 'k'],
      ['callout', list('a', 'x', 'y')],
    ],
  ],
])('%j, set to %j, becomes %j', (older, newer, expected) => {
  const { lines, changes } = compared(older, newer)
  const { inline, structure } = changes()
  expect(treesOf(changed(changed(lines, inline), structure)).map(outlineOf)).toEqual(expected)
})

const block = (value: Block | null) => ({ block: value })
const heading = { type: 'heading' }

test('edits within lines and changes of blocks are apart, and skip what stays', () => {
  const { inline, structure } = compared(['a b', 'k', 'c d', 'l'], ['a b!', 'k', '#c d?', 'l']).changes()
  expect(treesOf(changed(stored(['a b', 'k', 'c d', 'l']), inline)).map(outlineOf)).toEqual(['a b!', 'k', 'c d?', 'l'])
  expect(structure.filter(step => !('retain' in step) || step.marks)).toEqual([{ retain: 1, marks: block(heading) }])
  expect(compared(['a@', list('b')], ['a', list('b')]).changes()).toEqual({ inline: [], structure: [] })
})

describe('an edit of an old version', () => {
  const [keep, drop] = [(retain: number) => ({ retain }), (count: number) => ({ delete: count })]
  const add = (insert: string, own?: Block) => ({ insert, ...(own && { marks: block(own) }) })
  const make = (own: Block | null) => ({ retain: 1, marks: block(own) })

  test.each<[string, Outline[], Changes, Changes, Changes, Outline[]]>([
    ['types after the typing of users', ['a'], [add('s')], [], [add('u')], ['usa']],
    ['adds lines between new lines and typing', ['a'], [], [add('s\n')], [add('t\nu')], ['t', 's', 'ua']],
    ['adds lines after a line in parts', ['a'], [], [add('s\n')], [add('t'), add('\n', heading)], ['#t', 's', 'a']],
    [
      'adds lines before typing, whatever follows',
      ['a', 'b'],
      [],
      [add('s\n')],
      [add('t'), keep(2), add('u\n')],
      ['s', 'ta', 'u', 'b'],
    ],
    ['adds lines at the end', ['a'], [], [keep(2), add('s\n')], [keep(2), add('u\n')], ['a', 'u', 's']],
    ['restores a line for its text', ['#a', 'b'], [keep(1), add('s')], [], [drop(2)], ['#s', 'b']],
    ['restores a later line', ['a', '#b', 'c'], [keep(3), add('s')], [], [keep(2), drop(2)], ['a', '#s', 'c']],
    ['restores a line after a new one', ['#a', 'b'], [keep(1), add('s')], [], [add('u\n'), drop(2)], ['u', '#s', 'b']],
    ['follows joined lines', ['a', 'b', 'c'], [keep(3), add('s')], [], [keep(1), drop(3)], ['asc']],
    ['joins lines in which a user typed', ['a', 'b'], [], [keep(1), drop(1)], [add('u')], ['uab']],
    ['deletes a line above a new one', ['a', 'b'], [], [drop(2)], [add('u\n')], ['u', 'b']],
    ['resets a block', ['#a'], [], [keep(1), make(null)], [add('u')], ['ua']],
    ['formats the first part of a split line', ['ab'], [], [keep(2), make(heading)], [keep(1), add('\n')], ['#a', 'b']],
    ['splits a line that was formatted', ['ab'], [], [keep(1), add('\n')], [keep(2), make(heading)], ['#a', 'b']],
    ['adds a paragraph above a heading', ['#a'], [], [add('s\n')], [keep(1), add('u')], ['s', '#au']],
  ])('%s', (_, base, inline, structure, since, expected) => {
    const lines = stored(base)
    const result = rebased(lines, inline, structure, since).reduce(changed, changed(lines, since))
    expect(treesOf(result).map(outlineOf)).toEqual(expected)
  })
})

describe('an operation on blocks', () => {
  function edited(outlines: Outline[], recipe: (edit: BlocksEdit) => unknown) {
    const lines = stored(outlines)
    const root = storedNode({ type: 'doc', children: treesOf(lines) })
    recipe(blocksEdit('page', root))
    const trees = root.children.map(treeOf)
    return [trees.map(outlineOf), trees.flatMap(linesIn).map(({ key }) => lines.indexOf(key as Line))]
  }

  test.each<[Outline, string, Outline, number[]]>([
    ['aBc', 'abc!', 'aBc!', [0]],
    ['aB c', 'abx c', 'aBX c', [0]],
    ['Ab', 'xab', 'XAb', [0]],
    ['a B c', 'a x c', 'a X c', [0]],
    ['a@', 'a\ufffcx', 'a@x', [0]],
    ['`a/b', 'x\na\nb', '`x/a/b', [-1, 0, 1]],
    ['`a', 'x\na', '`x/a', [-1, 0]],
  ])('sets the text of %j to %j', (outline, text, ...[expected, origins]) => {
    expect(edited([outline], edit => edit.update(edit.blocks[0]!, { text }))).toEqual([[expected], origins])
  })

  test.each<[string, number, string[], number[]]>([
    ['ab', 0, ['', 'ab'], [-1, 0]],
    ['ab', 1, ['a', 'b'], [-1, -1]],
    ['ab', 2, ['ab', ''], [0, -1]],
    ['', 0, ['', ''], [0, -1]],
  ])('splits %j at %i, and a whole part stays the stored line', (text, offset, ...expected) => {
    expect(edited([text], edit => edit.split(edit.blocks[0]!, offset))).toEqual(expected)
  })

  test('sees the cells that a short row lacks', () => {
    const table: Outline = [
      'table',
      ['tableRow', ['tableCell', 'a'], ['tableCell', 'b']],
      ['tableRow', ['tableCell', 'c']],
    ]
    edited([table], ({ blocks }) => expect(blocks[0]?.children.map(({ text }) => text)).toEqual(['a\nb', 'c\n']))
  })

  test.each<[string, Outline, (edit: BlocksEdit, inner: BlocksEdit['blocks'][number]) => unknown]>([
    ['listItem', list('a'), (edit, item) => edit.insertAfter(item, { type: 'tableCell' })],
    ['tableRow', row('a'), (edit, tableRow) => edit.append({ type: 'heading' }, tableRow)],
    ['blockquote', quote(quote('a', 'b')), (edit, inner) => edit.update(inner, { text: 'x' })],
    ['video', quote(quote('a')), (edit, inner) => edit.update(inner, { type: 'video' })],
    ['bulletList', quote(quote('a')), (edit, inner) => edit.update(inner, { type: 'bulletList' })],
    ['blockquote', quote(list('a')), (edit, inner) => edit.update(inner, { type: 'blockquote' })],
  ])('refuses content that does not fit a %s', (type, outline, recipe) => {
    expect(() => edited([outline], edit => recipe(edit, edit.blocks[0]!.children[0]!))).toThrow(
      errorNaming('argument', type),
    )
  })

  test('wraps a block in exactly 100 levels', () => {
    const wrapped = (count: number) => () =>
      edited(['a'], ({ blocks: [line], wrap }) => Array.from({ length: count }, () => wrap(line!, 'blockquote')))
    expect(wrapped(100)).not.toThrow()
    expect(wrapped(101)).toThrow(errorNaming('argument', '100 levels'))
  })
})
