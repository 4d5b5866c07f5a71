// @vitest-environment dom
// @module-tag slow
// An edit of every line costs its author and its readers linear work.

import { editable, richModel } from 'meldkit/edit'
import { bindLexical } from 'meldkit/editor/lexical'
import { bindQuill } from 'meldkit/editor/quill'
import Quill from 'quill'
import { expect, onTestFinished, test, vi } from 'vitest'
import { editOf } from '../../src/edit/blocks-edit'
import { lineOf } from '../../src/edit/blocks-lines'
import { growth, stepsOf, stepsOfAsync } from '../support/steps'
import { richEditor } from '../system/editors/support/lexical-editor'
import { mounted } from './bindings/dom-support'
import { listSchema } from './bindings/prosemirror-editors'
import { client, tick } from './bindings/prosemirror-support'

async function costsPerLine(length: number): Promise<number[]> {
  const a = await client('a')
  const author = await a.proseMirror()
  await a.proseMirror()
  onTestFinished(bindLexical(a.store.page, richEditor()).destroy)
  const lines = Array.from({ length }, (_, i) => listSchema.node('heading', null, listSchema.text(`line ${i}`)))
  const costs: number[] = []
  for (const edit of [
    (end: number) => author.state.tr.replaceWith(0, end, lines),
    (end: number) => author.state.tr.addMark(0, end, listSchema.mark('em')),
    (end: number) => author.state.tr.delete(0, end),
  ]) {
    const steps = await stepsOfAsync(() => {
      author.dispatch(edit(author.state.doc.content.size))
      return tick()
    })
    costs.push(steps / length)
  }
  return costs
}

test('a paste, a format and a deletion cost about the same for each line of a longer document', async () => {
  const [short, long] = [await costsPerLine(75), await costsPerLine(300)]
  for (const [i, cost] of long.entries()) expect(cost / short[i]!).toBeLessThan(1.3)
})

/** The steps to paste a line 500 times. */
async function pasteSteps(line: readonly object[]): Promise<number> {
  const { store } = await client('a')
  const core = editable(store.page, {
    model: richModel(
      () => true,
      () => false,
    ),
    show() {},
  })
  onTestFinished(core.destroy)
  return stepsOf(() => core.edit(Array(500).fill(line).flat()))
}

test('a paste writes its marks without reading them back', async () => {
  const marked = await pasteSteps([
    { insert: 'tea', marks: { bold: true } },
    { insert: '\n', marks: { block: { type: 'heading' } } },
  ])
  expect(marked / (await pasteSteps([{ insert: 'tea\n' }]))).toBeLessThan(4.95)
})

test('formatting a line is linear in its spans', () => {
  const line = (length: number, italic: boolean) => [
    lineOf(
      Array.from({ length }, (_, size) => ({ text: 'a', marks: { size, italic } })),
      { type: 'paragraph' },
    ),
  ]
  expect(growth(size => editOf(line(size, false), line(size, false), line(size, true)), 500)).toBeLessThan(2.2)
})

test('Quill formats many lines without a search for each, and reports only the formats', async () => {
  const { store, append } = await client('a')
  append(['tea\n'.repeat(210)])
  const quill = new Quill(mounted('div'))
  onTestFinished(bindQuill(store.page, quill).destroy)
  const searches = vi.spyOn(quill.scroll, 'formatAt')
  const listener = vi.fn()
  const line = quill.root.children[100]
  quill.on('text-change', listener)
  const markLines = async (offset: number, name: string, value: true | { type: string }) => {
    store.page.change(edit => {
      for (let at = offset; at < edit.length; at += 4) edit.mark(at, at + 1, name, value)
    })
    await tick()
    const [change, before] = listener.mock.lastCall!
    expect(before.compose(change)).toEqual(quill.getContents())
    expect(change.ops.every((op: object) => 'retain' in op)).toBe(true)
  }
  await markLines(1, 'bold', true)
  expect(quill.root.children[100]).toBe(line)
  await markLines(3, 'block', { type: 'heading' })
  expect(quill.root.innerHTML).toBe('<h1>t<strong>e</strong>a</h1>'.repeat(210))
  expect(searches.mock.calls.length).toBeLessThan(5)
})
