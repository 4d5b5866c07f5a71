// @vitest-environment dom
// @module-tag slow

import type { ChainedCommands, Editor } from '@tiptap/core'
import { describe, expect, test } from 'vitest'
import { client, exchange, startOf } from './prosemirror-support'

/** A command with the caret behind a text. */
type Edit = readonly [after: string, run: (chain: ChainedCommands) => ChainedCommands]

const type = (after: string, text: string): Edit => [after, chain => chain.insertContent(text)]
const html = (editor: Editor) => editor.getHTML().replace(/<p><\/p>$/, '')
const grid = ({ state }: Editor) =>
  state.doc
    .child(0)
    .children.map(row => row.children.map(cell => cell.textContent || '_').join(' '))
    .join(' / ')
const table = `<table>${['abc', 'def'].map(row => `<tr>${row.replace(/./g, '<td>$&</td>')}</tr>`).join('')}</table>`

describe.each(['ab', 'ba'])('concurrent edits by the stores %s', names => {
  async function merged(content: string, ...edits: [Edit, Edit]) {
    const [a, b] = [await client(names.charAt(0)), await client(names.charAt(1))]
    const editors = [a.tiptap(), b.tiptap()] as const
    editors[0].commands.setContent(content)
    await exchange(a, b)
    edits.forEach(([after, run], i) => {
      const editor = editors[i] as Editor
      run(editor.chain().setTextSelection(startOf(editor, after) + after.length)).run()
    })
    await exchange(a, b)
    expect(a.value(), 'nobody writes a repair').toEqual(b.value())
    expect(editors[0].getJSON()).toEqual(editors[1].getJSON())
    return Object.assign(editors[0], { other: editors[1], exchange: () => exchange(a, b) })
  }

  test.each<[string, Edit, string]>([
    ['a split', ['t', c => c.splitBlock()], '<p>one</p><p>t</p><p>wXo</p>'],
    ['a join', ['one', c => c.joinForward()], '<p>onetwXo</p>'],
    ['a heading', ['t', c => c.setHeading({ level: 2 })], '<p>one</p><h2>twXo</h2>'],
    ['code', ['t', c => c.setCodeBlock()], '<p>one</p><pre><code>twXo</code></pre>'],
    ['a list', ['t', c => c.toggleBulletList()], '<p>one</p><ul><li><p>twXo</p></li></ul>'],
    ['edits around it', ['t', c => c.insertContentAt(9, ')').insertContentAt(6, '(')], '<p>one</p><p>(twXo)</p>'],
  ])('typing stays in place under %s', async (_, edit, expected) => {
    expect(html(await merged('<p>one</p><p>two</p>', edit, type('tw', 'X')))).toBe(expected)
  })

  test('a repeated character goes where it was typed', async () => {
    expect(html(await merged('baaa', type('b', 'a'), type('baa', 'X')))).toBe('<p>baaaXa</p>')
  })

  test('two splits of the first item leave one list', async () => {
    const split = (after: string): Edit => [after, c => c.splitListItem('listItem')]
    expect(html(await merged('<ol><li>abc</li></ol>', split('a'), split('b')))).toBe(
      '<ol><li><p>a</p></li><li><p>b</p></li><li><p>c</p></li></ol>',
    )
  })

  test('text of a deleted paragraph shows before the image that follows', async () => {
    const editor = await merged('<p>ab</p><img src="/i">', ['a', c => c.deleteNode('paragraph')], type('a', 'X'))
    expect(html(editor)).toBe('<p>X</p><img src="/i">')
  })

  test.each([
    ['a', 'addRowAfter', 'a', 'addColumnAfter', 'a _ b c / _ _ _ _ / d _ e f'],
    ['a', 'addRowAfter', 'c', 'addColumnAfter', 'a b c _ / _ _ _ _ / d e f _'],
    ['a', 'addRowAfter', 'a', 'addColumnBefore', '_ a b c / _ _ _ _ / _ d e f'],
    ['a', 'addColumnBefore', 'a', 'addColumnBefore', '_ _ a b c / _ _ d e f'],
    ['a', 'addColumnBefore', 'c', 'addColumnAfter', '_ a b c _ / _ d e f _'],
    ['a', 'deleteColumn', 'b', 'deleteColumn', 'c / f'],
    ['a', 'deleteRow', 'b', 'deleteColumn', 'd f'],
    ['a', 'deleteRow', 'a', 'addColumnAfter', '_ _ _ _ / d _ e f'],
    ['a', 'addRowAfter', 'b', 'deleteColumn', 'a _ c / _ _ _ / d _ f'],
    ['a', 'splitBlock', 'a', 'splitBlock', 'a b c / d e f'],
  ] as const)('table: in %s %s, in %s %s', async (x, one, y, two, expected) => {
    expect(grid(await merged(table, [x, c => c[one]()], [y, c => c[two]()]))).toBe(expected)
  })

  test('a new row keeps its columns, and its missing cell can be filled', async () => {
    const row: Edit = ['c', c => c.addRowAfter().command(({ tr }) => !!tr.insertText('X', 25))]
    const editor = await merged(table, row, ['a', c => c.addColumnAfter()])
    expect(grid(editor)).toBe('a _ b c / _ _ X _ / d _ e f')
    editor.commands.insertContentAt(startOf(editor, 'X') - 4, 'Y')
    await editor.exchange()
    expect(grid(editor.other)).toBe('a _ b c / _ Y X _ / d _ e f')
  })
})
