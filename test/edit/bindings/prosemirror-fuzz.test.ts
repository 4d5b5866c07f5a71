// @vitest-environment dom
// @module-tag slow
// @module-tag search

import StarterKit from '@tiptap/starter-kit'
import { Schema } from 'prosemirror-model'
import { type EditorState, Selection } from 'prosemirror-state'
import { fixTables } from 'prosemirror-tables'
import { expect, test } from 'vitest'
import type { Json } from '../../../src/codec/value'
import { byDepth } from '../../support/depth'
import { seededDice } from '../../system/editors/support/dice'
import { fuzzProseMirror, fuzzTiptap, kit } from './prosemirror-editors'
import { client, exchange, tick } from './prosemirror-support'

const first = Number(process.env.MELDKIT_SEED ?? 1)
const seeds = Array.from({ length: Number(process.env.PMN ?? byDepth(2, 4, 100)) }, (_, i) => first + i)

function expectEqual({ state: a }: { state: EditorState }, { state: b }: { state: EditorState }): void {
  a.doc.check()
  expect(`${a.doc}`).toBe(`${b.doc}`)
  expect(a.doc.toJSON()).toEqual(b.doc.toJSON())
}

test.each(seeds)('other users see exactly the result of a command, seed %i', async seed => {
  const dice = seededDice(seed)
  const [a, b] = [await client('a'), await client('b')]
  const extensions = [StarterKit.configure({ trailingNode: false }), ...kit.slice(1)]
  const [editor, reader] = [a.tiptap(extensions), a.tiptap(extensions)]
  const [view, other] = [await b.proseMirror(), await b.proseMirror()]
  for (let i = 0; i < 60; i++) {
    fuzzTiptap(editor, dice)
    fuzzProseMirror(view, dice, [])
    const [made, madeInView] = [{ state: editor.state }, { state: view.state }]
    await tick()
    expectEqual(reader, editor)
    expectEqual(other, view)
    if (isStorable(made.state)) expectEqual(reader, made)
    if (isStorable(madeInView.state)) expectEqual(other, madeInView)
  }
})

/** Commands can leave a ragged table, or a line feed in a paragraph. */
function isStorable(state: EditorState): boolean {
  let hasLineFeed = false
  state.doc.descendants((node, _, parent) => {
    hasLineFeed ||= !parent?.type.spec.code && !!node.text?.includes('\n')
  })
  return !hasLineFeed && !fixTables(state)
}

test.each(seeds)('concurrent commands in different schemas converge, seed %i', async seed => {
  const dice = seededDice(seed)
  const [a, b, c] = [await client('a'), await client('b'), await client('c')]
  const [one, two, view] = [a.tiptap(), b.tiptap(), await c.proseMirror()]
  if (seed % 2) one.commands.insertTable()
  for (let round = 0; round < 12; round++) {
    await exchange(a, b, c)
    expect([a.value(), b.value()], 'showing writes nothing').toEqual([c.value(), c.value()])
    expectEqual(one, two)
    expect(fixTables(one.state)).toBeUndefined()
    for (let i = 0; i < 3; i++) {
      for (const editor of [one, two]) fuzzTiptap(editor, dice)
      fuzzProseMirror(view, dice, [view.binding.undo, view.binding.redo])
      if (dice.below(2)) await tick()
    }
  }
  await tick()
  expectEqual(one, a.tiptap())
  expectEqual(view, await c.proseMirror())
})

const strict = new Schema({
  nodes: {
    doc: { content: 'heading (line | blockquote){1,9} horizontalRule' },
    line: { content: 'text*', toDOM: () => ['p', 0] },
    heading: { content: 'text*', attrs: { level: { default: 1 } }, toDOM: node => [`h${node.attrs.level}`, 0] },
    blockquote: { content: 'line{2}', toDOM: () => ['blockquote', 0] },
    horizontalRule: { toDOM: () => ['hr'] },
    text: {},
  },
})

test.each(seeds)('malformed content looks the same however it arrived, seed %i', async seed => {
  const dice = seededDice(seed)
  const a = await client('a')
  const [editor, view] = [a.tiptap(), await a.proseMirror(strict)]
  const junk = (): Json => dice.pick<Json>([2, 3, -1, 0.5, true, 'x y', [], [null], { toString: 1 }, 'javascript:1'])
  const shape = () => ({
    type: dice.pick([...Object.keys(editor.schema.nodes), 'table', 'constructor', junk()]),
    attrs: { [dice.pick(['level', 'colspan', 'rowspan', 'colwidth', 'src', '$content', '$marks'])]: junk() },
    id: dice.pick(['a', 'b', 1]),
  })
  const parents = () =>
    dice.below(3)
      ? Array.from({ length: dice.below(3) }, shape)
      : ['table', 'tableRow', 'tableCell'].map(type => ({ ...shape(), type }))
  for (let i = 1; i <= 40; i++) {
    a.store.page.change(edit => {
      const at = dice.below(edit.length + 1)
      const block = dice.below(5) ? { ...shape(), parents: parents(), opens: junk() } : junk()
      if (dice.below(5) === 0) edit.delete(at, Math.min(3, edit.length - at))
      else
        edit.insert(at, dice.pick(['x', '\n', '\n', 'y\n\n', '\ufffc']), {
          block,
          [dice.pick(['embed', 'link', 'bold'])]: dice.pick([shape(), junk()]),
        })
    })
    await tick()
    expect(editor.state.doc.textContent.replace(/[^xy]/g, '')).toBe(a.store.page.value.text.replace(/[^xy]/g, ''))
    expect(editor.view.dom.querySelector('[href^=javascript],[src^=javascript]')).toBeNull()
    if (i % 3 === 0) fuzzTiptap(editor, { ...dice, word: () => 'x' })
    if (i % 3 === 1)
      view.dispatch(
        view.state.tr.insertText(
          'y',
          Selection.near(view.state.doc.resolve(dice.below(view.state.doc.content.size - 1)), -1).from,
        ),
      )
    if (i % 20 > 0) continue
    await tick()
    expectEqual(editor, a.tiptap())
    expectEqual(view, await a.proseMirror(strict))
  }
})
