// @vitest-environment dom

// Merged formats and repaired lines together with undo and programs.

import { richDocument } from 'meldkit'
import { editing, undoOf } from 'meldkit/edit'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import type { Edit } from './intent-laws'
import { users } from './intent-run'

const lines = '<p>one</p><p>milk</p><p>end</p>'
const table = '<table><tr><td>10</td><td>20</td></tr><tr><td>30</td><td>40</td></tr></table><p>end</p>'

describe('undo', () => {
  test('takes back a format after another user added a line', slow, async () => {
    const { ann, bob, exchange } = await users(lines)
    ann.heading('milk')
    await exchange()
    bob.enter('milk', 4, 'bread')
    await exchange()
    ann.undo()
    expect(await exchange()).toBe('one / milk / bread / end')
  })

  test.each(['ab', 'ba'])('takes back one attribute, and keeps a later or concurrent one (%s)', slow, async names => {
    for (const isConcurrent of [true, false]) {
      const { ann, bob, exchange } = await users(lines, 'tiptap', names)
      ann.heading('milk')
      if (!isConcurrent) await exchange()
      bob.align('milk')
      await exchange()
      ann.undo()
      expect(await exchange()).toBe('one / center milk / end')
      bob.undo()
      expect(await exchange()).toBe('one / milk / end')
    }
  })

  test.each([{}, { mark: { overlaps: true } }])('takes back one comment, with the rules %j', slow, async rules => {
    const { ann, bob, exchange } = await users('<p>red fox runs</p>', 'tiptap', 'ab', richDocument(rules))
    ann.comment('red fox runs', 'A')
    await exchange()
    bob.comment('fox', 'B')
    await exchange()
    bob.uncomment('ed', 'A')
    expect(await exchange()).toBe('r{A}ed {A}fox{A B} runs{A}')
    bob.undo()
    await exchange()
    ann.undo()
    expect(await exchange()).toBe('red fox{B} runs')
  })

  test.each([false, true])('restores a row around the text typed in it; edited since: %s', slow, async isEdited => {
    const { ann, bob, exchange } = await users(table)
    ann.deleteRow('10')
    bob.type('10', 1, '5')
    await exchange()
    if (isEdited) bob.type('end', 0, '~')
    await exchange()
    ann.undo()
    expect((await exchange()).replace('~', '')).toBe('150 | 20 / 30 | 40 / end')
  })
})

describe.each(['tiptap', 'lexical', 'quill'] as const)('undo in %s', slow, editor => {
  const cases: [string, string, Edit, string][] = [
    ['a line', lines, e => e.enter('milk', 4), 'one / milk / 5 / end'],
    ['a row', table, e => e.addRow('30'), '10 | 20 / 5 | / 30 | 40 / end'],
    ['a column', table, e => e.addColumn('10'), '10 | 5 | 20 / 30 | | 40 / end'],
  ]
  test.each(cases.slice(0, editor === 'quill' ? 1 : 3))(
    'keeps %s that another user has typed in',
    async (_, html, add, result) => {
      for (const isConcurrent of [false, true]) {
        const { ann, fill, exchange } = await users(html, editor)
        add(ann)
        await exchange()
        fill('5')
        if (!isConcurrent) await exchange()
        ann.undo()
        expect(await exchange()).toBe(result)
      }
    },
  )

  test('of a split keeps the format that another user gave to the first half', async () => {
    const { ann, bob, exchange } = await users(lines, editor)
    ann.enter('milk', 2)
    await exchange()
    bob.heading('mi')
    await exchange()
    ann.undo()
    expect(await exchange()).toBe('one / # milk / end')
  })
})

type Step = (all: Awaited<ReturnType<typeof users>>) => unknown

const undo: Step = ({ ann }) => ann.undo()
const redo: Step = ({ a }) => undoOf(a, ['page']).redo()
const newLine: Step = ({ ann }) => ann.enter('milk', 4)
const split: Step = ({ ann }) => ann.enter('milk', 2)
const filled: Step = ({ fill }) => fill('X')
const typedOn: Step = ({ bob }) => bob.type('X', 1, 'Y')

// biome-ignore format: a table of cases
test.each<[string, string, Step[], string]>([
  ['a split and a join restore both blocks', '<h2>milk</h2><p>end</p>',
    [({ ann }) => ann.join('end'), split, undo, undo], '# milk / end'],
  ['a format and a split are redone', lines, [({ ann }) => ann.heading('milk'), split, undo, undo, redo, redo],
    'one / # mi / # lk / end'],
  ['a new line in a cell stays for its text', table, [({ ann }) => ann.enter('10', 2), filled, undo],
    '10, X | 20 / 30 | 40 / end'],
  ['a merged line stays for its text', table, [({ ann }) => ann.mergeCells('10', '30'),
    ({ bob }) => bob.type('30', 2, 'X'), undo], '10, X | 20 / 30 | 40 / end'],
  ['a restored line takes all later typing', lines,
    [({ ann, bob }) => [ann.deleteLine('milk'), bob.type('milk', 4, 'X')], typedOn, undo], 'one / milkXY / end'],
  ['a redone line takes all later typing', lines, [newLine, filled, undo, typedOn, redo], 'one / milk / XY / end'],
  ['a line between two halves keeps them apart', lines, [split, ({ bob }) => bob.enter('mi', 2, 'X'), undo],
    'one / mi / X / lk / end'],
  ["another user's join stays", lines, [newLine, filled, ({ bob }) => bob.join('end'), undo], 'one / milk / Xend'],
  ['an empty item keeps the type of its list', '<ul><li>milk</li><li><p></p></li></ul><p>end</p>',
    [({ ann }) => ann.number('milk'), ({ view }) => view.chain().setTextSelection(11).setTextAlign('center').run(),
    ({ view }) => view.commands.undo()], '1. milk / 1. / end'],
])('undo and redo: %s', slow, async (_, html, steps, result) => {
  const all = await users(html)
  for (const step of steps) {
    step(all)
    await all.exchange()
  }
  expect(await all.exchange()).toBe(result)
})

test('the undo of a replacement does not split the line that it restores', slow, async () => {
  const { a, ann, exchange } = await users(lines)
  a.page.change(page => page.replace(4, 2, 'X\n'))
  expect(await exchange()).toBe('one / X / lk / end')
  ann.undo()
  expect(await exchange()).toBe('one / milk / end')
})

test('a header row and a merge of its cells keep the width of a table', slow, async () => {
  const { ann, view, exchange } = await users(table)
  ann.mergeCells('10', '20')
  view.chain().setTextSelection(4).toggleHeaderRow().run()
  await exchange()
  const rows = view.state.doc.firstChild?.children ?? []
  expect(rows.map(row => row.children.map(cell => cell.attrs.colspan))).toEqual([[2], [1, 1]])
})

describe('programs', () => {
  test('restore a version, and a newer row stays for the user who types in it', slow, async () => {
    const { a, ann, fill, exchange } = await users(table)
    const { version } = editing(a.page)
    ann.addRow('30')
    await exchange()
    fill('5')
    editing(a.page).reconcile(version.value)
    expect(await exchange()).toBe('10 | 20 / 5 | / 30 | 40 / end')
  })

  const blocks = ({ a }: Awaited<ReturnType<typeof users>>) =>
    a.page.value.spans.flatMap(({ marks }) => marks.block ?? [])

  test('read merged blocks as ordinary marks, and overwrite them', slow, async () => {
    const all = await users(lines)
    const { a, ann, bob, exchange } = all
    ann.heading('milk')
    bob.align('milk')
    await exchange()
    expect(a.page.value.spans).toEqual([
      { text: 'one\nmilk', marks: {} },
      { text: '\n', marks: { block: { type: 'heading', attrs: { level: 2, textAlign: 'center' } } } },
      { text: 'end\n', marks: {} },
    ])
    expect(Object.isFrozen(Object(blocks(all)[0]).attrs)).toBe(true)
    for (const block of [
      { type: 'paragraph', attrs: { textAlign: 'center' } },
      { type: 'heading', attrs: { level: 2 } },
    ]) {
      a.page.change(page => page.mark(8, 9, 'block', block))
      expect(blocks(all)).toEqual([block])
    }
    await exchange()
    ann.quote('milk')
    expect(await exchange()).toBe('one / > # milk / end')
  })

  test('restore a version, and undo brings the merged formats back', slow, async () => {
    const { a, ann, bob, exchange } = await users(lines)
    const version = editing(a.page).version
    ann.heading('milk')
    ann.comment('one', 'A')
    bob.align('milk')
    bob.comment('one', 'B')
    const merged = await exchange()
    editing(a.page).reconcile(version.value)
    expect(await exchange()).toBe('one / milk / end')
    ann.undo()
    expect(await exchange()).toBe(merged)
  })

  test('append to a cell whose new line was undone', async () => {
    const { a, ann, exchange } = await users(table)
    ann.enter('10', 2, 'new')
    await exchange()
    ann.undo()
    a.page.change(page => page.insert(2, '5'))
    expect(await exchange()).toBe('105 | 20 / 30 | 40 / end')
  })

  test('join a line that an editor added where another was deleted', slow, async () => {
    const { a, ann, exchange } = await users(lines)
    ann.deleteLine('milk')
    ann.enter('one', 3, 'new')
    await exchange()
    a.page.change(page => page.delete(7))
    expect(await exchange()).toBe('one / newend')
  })
})

test('a user can join and delete a restored line', slow, async () => {
  for (const [command, word, result] of [
    ['join', 'end', 'one / Xend'],
    ['deleteLine', 'X', 'one / end'],
  ] as const) {
    const { ann, bob, exchange } = await users(lines)
    ann.deleteLine('milk')
    bob.type('milk', 2, 'X')
    await exchange()
    bob[command](word)
    expect(await exchange()).toBe(result)
  }
})
