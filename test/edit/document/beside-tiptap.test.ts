// @vitest-environment dom
// @module-tag slow

import { changeBlocks } from 'meldkit/document'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { getProseMirror } from 'meldkit/document/prosemirror'
import { editing } from 'meldkit/edit'
import { describe, expect, test } from 'vitest'
import { client, exchange, startOf } from '../bindings/prosemirror-support'
import { extensions, formats, pageOf, schema } from './support'

async function serverAndEditor(markdown: string) {
  const [server, ann] = [await client('server'), await client('ann')]
  setMarkdown(server.store.page, markdown)
  const editor = ann.tiptap(extensions)
  await exchange(server, ann)
  const typeAfter = (word: string, text: string) =>
    editor.view.dispatch(editor.state.tr.insertText(text, startOf(editor, word) + word.length))
  return { page: server.store.page, editor, typeAfter, sync: () => exchange(server, ann) }
}

const plan = (intro: string, items: string, rows: string) =>
  `${intro}\n\n${items}\n\n| Day | Km |\n| --- | --- |\n${rows}\n\nEnd\n`

describe.each(formats)('$name', ({ get, set }) => {
  test.each([false, true])('typing stays in place (arrived before the write: %s)', async hasArrived => {
    const { page, editor, typeAfter, sync } = await serverAndEditor(
      plan('We go on Monday', '- milk\n- eggs', '| Mon | 40 |\n| Tue | 50 |'),
    )
    const { version } = editing(page)
    typeAfter('Monday', ' at 8')
    typeAfter('milk', ' (oat)')
    typeAfter('50', ' uphill')
    if (hasArrived) await sync()
    const next = plan(
      '## We leave on Monday\n\nPack:',
      '1. milk\n2. tea\n3. eggs',
      '| Mon | 41 |\n| Sun | 0 |\n| Tue | 50 |',
    )
    set(page, get(await pageOf(next)), { version })
    await sync()
    expect(getMarkdown(page)).toBe(
      next.replace('Monday', '$& at 8').replace('milk', '$& (oat)').replace('50', '$& uphill'),
    )
    expect(getProseMirror(page, schema)).toEqual(editor.getJSON())
  })
})

test('an item inserted by a script continues the list that a user edits', async () => {
  const { page, editor, typeAfter, sync } = await serverAndEditor('- milk\n- eggs\n\nEnd')
  typeAfter('milk', '!')
  changeBlocks(page, edit =>
    edit.insertAfter(
      edit.find(block => block.type === 'listItem'),
      'tea',
    ),
  )
  await sync()
  expect(editor.getHTML()).toBe('<ul><li><p>milk!</p></li><li><p>tea</p></li><li><p>eggs</p></li></ul><p>End</p>')
})

test("Tiptap and the server read each other's HTML", async () => {
  const markdown = plan('## A [b](/c)\n\n```ts\nd\n```\n\n![e](/f)', '- [x] g\n  - h', '| 1 | 2 |')
  const { page, editor } = await serverAndEditor(markdown)
  expect(setHtml(page, editor.getHTML()).operation).toBeUndefined()
  const json = editor.getJSON()
  editor.commands.setContent(getHtml(page))
  expect(editor.getJSON()).toEqual(json)
})

test.each(['nothing', 'an edit', 'an edit that stores the line'])(
  'a script reads and edits a restored line, after %s',
  async since => {
    const { page, typeAfter, sync } = await serverAndEditor('one\n\n## milk\n\nend\n')
    setMarkdown(page, 'one\n\nend\n')
    typeAfter('mi', 'X')
    await sync()
    const { version } = editing(page)
    expect(getMarkdown(page)).toBe('one\n\n## X\n\nend\n')
    setMarkdown(page, getMarkdown(page))
    expect(editing(page).version, 'the same content writes nothing').toBe(version)
    if (since === 'an edit') page.change(edit => edit.insert(3, '!'))
    else if (since !== 'nothing') typeAfter('one', '!')
    await sync()
    setMarkdown(page, 'one\n\n### X Y\n\nthe end\n', { version })
    expect(getHtml(page).replace('!', '')).toBe('<p>one</p><h3>X Y</h3><p>the end</p>')
  },
)
