import { bindQuill } from 'meldkit/editor/quill'
import type Table from 'quill/modules/table'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { eventually, given, settled } from './support/checks'
import { seededDice } from './support/dice'
import { endIn, foreign, holding, nonsense } from './support/documents'
import { keepsChosenFormat } from './support/scenarios'
import type { Room } from './support/stage'
import { editorSuite } from './support/suite'

const scenario = editorSuite('quill', ['page', 'rich', 'note'])
const spans = ({ server }: Room) =>
  server.page.value.spans.map(({ text, marks }) => (Object.keys(marks).length ? [text, marks] : [text]))

test('loads without a DOM, and rejects what is not an editor', () => {
  expect(() => bindQuill({} as never, {} as never)).toThrow('expected a Quill 2 editor')
})

scenario('formats arrive as they are, and are stored under the shared names', async room => {
  const lines = [
    { header: 2, align: 'center' },
    { list: 'ordered' },
    { list: 'bullet', indent: 1 },
    { list: 'checked', indent: 3 },
    { list: 'unchecked' },
    { blockquote: true },
    { 'code-block': 'plain' },
    { indent: 2, direction: 'rtl' },
  ]
  const ops = [
    ...lines.flatMap(attributes => [{ insert: 'a' }, { insert: '\n', attributes }]),
    { insert: { video: 'about:blank' }, attributes: { width: '30' } },
    { insert: { image: 'data:image/gif,' }, attributes: { alt: 'I', link: '/a' } },
    { insert: { mention: { name: 'Al' } } },
    { insert: 'b', attributes: { bold: true, color: '#ff0000', script: 'sub', size: 'large' } },
    { insert: '\n' },
  ]
  await room.alice.page.evaluate(ops => void quill.setContents(ops, 'silent'), ops)
  await settled(room)
  expect(await room.bob.page.evaluate(() => quill.getContents().ops)).toEqual(ops)
  expect(spans(room)).toEqual(
    expect.arrayContaining([
      ['\n', { block: { type: 'heading', attrs: { level: 2, textAlign: 'center' } } }],
      endIn('orderedList listItem bulletList listItem'),
      endIn('blockquote', 0),
      ['\ufffc', { link: '/a', embed: { type: 'image', attrs: { src: 'data:image/gif,', alt: 'I' } } }],
    ]),
  )
})

scenario('an editor with few formats keeps the others', async room => {
  const rest = [['cd', { bold: true }], endIn('bulletList listItem')] as const
  room.server.page.change(holding([...foreign, ...rest]))
  await settled(room)
  await room.alice.page.evaluate(() => {
    globalThis.quillFormats = ['italic']
    const editor = tab.mount()
    quill.insertText(5, 'y')
    quill.insertText(1, 'x')
    tab.unmount(editor)
  })
  await settled(room)
  expect(spans(room)).toEqual([['axb', { comment: 7 }], ...foreign.slice(1), ['cyd', { bold: true }], rest[1]])
})

scenario('typing stays in its cell while another user adds a column', async room => {
  const { alice, bob } = room
  await alice.select(0)
  await alice.page.evaluate(() => (quill.getModule('table') as Table).insertTable(2, 2))
  await alice.page.evaluate(() => void quill.insertText(3, 'a'))
  await settled(room)
  await bob.setOnline(false)
  await alice.page.evaluate(() => (quill.getModule('table') as Table).insertColumnRight())
  await bob.select(4)
  await bob.type('x')
  await bob.setOnline(true)
  await settled(room)
  expect(await alice.page.locator('tr:nth-child(2) td').allTextContents()).toEqual(['', '', 'ax'])
})

scenario('cells with which the table module pads rows during a remote change are sent', async room => {
  const { alice, bob } = room
  await alice.select(0)
  await alice.page.evaluate(() => (quill.getModule('table') as Table).insertTable(2, 2))
  await settled(room)
  await alice.page.evaluate(() => {
    // Quill reads this cell only when the store's change arrives, and then pads the other row.
    const cell = quill.root.querySelector('td') as HTMLElement
    tab.store.page.change(edit => edit.insert(edit.length, 'end\n', {}))
    cell.after(cell.cloneNode(true))
  })
  await settled(room)
  for (const { page } of [alice, bob]) expect(await page.locator('td').count()).toBe(6)
})

scenario('listeners get remote changes, and may edit', async room => {
  await room.alice.page.evaluate(
    () =>
      void quill.once('text-change', (delta, _, source) => quill.insertText(0, `${source} ${delta.ops[0]?.insert} `)),
  )
  room.write(0, 'tea')
  await settled(room, 'api tea tea')
})

scenario('a format chosen at the caret outlasts remote typing', keepsChosenFormat)

scenario('a caret is drawn at its position, outside of the content', async room => {
  await given(room, 'tea\n\npot')
  for (const at of [2, 4, 8]) {
    await room.bob.select(at)
    const distance = (at: number) => {
      const drawn = document.querySelector('.ql-editor ~ * .meldkit-caret')?.getBoundingClientRect()
      const wanted = quill.selection.getBounds(at)
      return drawn && wanted ? Math.hypot(drawn.left - wanted.left, drawn.top - wanted.top) : 99
    }
    await eventually(() => room.alice.page.evaluate(distance, at)).toBeLessThan(3)
  }
})

scenario('fuzz: any document shows all its letters', async room => {
  const dice = seededDice(Number(process.env.MELDKIT_SEED ?? 1))
  const letters = (text: string) => text.replace(/[\n\ufffc]/g, '')
  for (let step = 0; step < byDepth(15, 30, 400); step++) {
    room.server.page.change(holding(nonsense(dice)))
    const { value } = room.server.page
    await room.bob.page.evaluate(() => {
      tab.unmount(tab.editor)
      tab.editor = tab.mount()
    })
    await settled(room)
    expect(letters(await room.alice.text())).toBe(letters(value.text))
    expect(await room.alice.page.locator('[href^=javascript], [src^=javascript]').count()).toBe(0)
    expect(room.server.page.value).toBe(value)
  }
})
