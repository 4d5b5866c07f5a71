// Quill, Lexical and Tiptap edit the same field.

import { afterAll, expect, test } from 'vitest'
import { settled } from './support/checks'
import { endIn, foreign, holding } from './support/documents'
import { fuzz, seeds } from './support/scenarios'
import { openStage } from './support/stage'

const stage = await openStage('../support/mixed-driver')
afterAll(() => stage.close())

test('three editors type into every block, and nothing is lost', { timeout: 600_000 }, async ({ onTestFinished }) => {
  const room = await stage.room('page')
  onTestFinished(room.close)
  const { alice, bob, server } = room
  server.page.change(
    holding([
      ['[title]', { color: '#ff0000' }],
      ['\n', { block: { type: 'heading', attrs: { level: 2, textAlign: 'center' } } }],
      ['[item]', { link: { href: '/a', title: 'A' }, highlight: true }],
      endIn('blockquote orderedList listItem'),
      ['[task]', { comment: 7 }],
      endIn('taskList taskItem'),
      ['[cell]', { bold: true }],
      ['\ufffc', { embed: { type: 'hardBreak' } }],
      ['\ufffc', { embed: { type: 'image', attrs: { src: 'data:image/gif,', title: 'I' } } }],
      endIn('table tableRow tableHeader'),
      ['\n', { block: { type: 'horizontalRule' } }],
      ['\n', { block: { type: 'video', attrs: { src: 'about:blank' } } }],
      ['[code]'],
      ['\n', { block: { type: 'codeBlock', attrs: { language: 'js' } } }],
      ...foreign,
    ]),
  )
  const before = server.page.value.spans
  await settled(room)
  await bob.setOnline(false)
  for (const word of ['title', 'item', 'task', 'cell', 'code'])
    for (const [i, user] of [alice, bob, alice].entries()) {
      const editor = user.page.locator('[contenteditable=true]').nth(i)
      await editor.focus()
      await editor.getByText(word).evaluate(element => {
        getSelection()?.collapse(document.createTreeWalker(element, NodeFilter.SHOW_TEXT).nextNode(), 1)
        return new Promise(resolve => document.addEventListener('selectionchange', resolve, { once: true }))
      })
      await user.type(`${i}`)
    }
  await bob.setOnline(true)
  await settled(room)
  const after = server.page.value.spans
  expect(
    after.map(span => ({ ...span, text: span.text.replace(/\[(\d{3})?/, (_, typed) => (typed ? '[' : '')) })),
  ).toEqual(before)

  await fuzz(room, seeds[0]!)
  const letters = (text: string) => text.replace(/[\n\ufffc]/g, '')
  for (const text of await bob.page.evaluate(() => mixed.map(editor => editor.text())))
    expect(letters(text)).toBe(letters(server.page.value.text))
  expect(stage.errors).toEqual([])
})
