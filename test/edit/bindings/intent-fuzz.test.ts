// @vitest-environment dom
// @module-tag slow
// @module-tag search

// Random commands in one editor, against typing in another and against undo.

import { editing, undoOf } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { seededDice } from '../../system/editors/support/dice'
import { users } from './intent-run'

const seeds = Array.from({ length: byDepth(6, 30, 1000) }, (_, i) => i + Number(process.env.MELDKIT_SEED ?? 1))
const letters = [...'abcdefghijkl']
const word = (letter: string) => letter.repeat(3)
const cells = (from: number) =>
  `<tr>${letters
    .slice(from, from + 3)
    .map(letter => `<td>${word(letter)}</td>`)
    .join('')}</tr>`
const table = `<table>${cells(5)}${cells(8)}</table>`
const html = `<p>aaa</p><p>bbb</p><ul><li>ccc</li><li>ddd</li></ul><p>eee</p>${table}<p>lll</p>`

test.each(seeds)('typing stays with the characters of its own line, seed %i', async seed => {
  const dice = seededDice(seed)
  const { ann, bob, view, exchange } = await users(html, seed % 3 ? 'tiptap' : 'lexical', seed % 2 ? 'ab' : 'ba')
  for (const letter of letters) bob.type(word(letter), dice.below(4), letter.toUpperCase())
  for (let step = 0; step < 5; step++) {
    const at = dice.pick(ann.lines().filter(line => /^(.)\1\1$/.test(line)))
    const inTable = [ann.deleteRow, ann.deleteColumn, ann.addRow, ann.addColumn]
    const enter = (line: string) => ann.enter(line, dice.pick([0, 3]))
    dice.pick(/[f-k]/.test(at) ? inTable : [ann.deleteLine, ann.deleteLine, ann.align, enter])(at)
  }
  const result = await exchange()
  const lines = view.state.doc.textBetween(0, view.state.doc.content.size, '\n').split('\n')
  expect(
    lines.filter(line => !/^(.)\1*$|^$/i.test(line)),
    result,
  ).toEqual([])
  expect(result.replace(/[^A-L]/g, '')).toBe('ABCDEFGHIJKL')
  for (const cell of view.$nodes('tableCell') ?? [])
    expect(new Set(cell.textContent.toLowerCase()).size, result).toBeLessThan(2)
  expect([ann.lines(), bob.lines()]).toEqual([lines.filter(Boolean), lines.filter(Boolean)])
})

test.each(seeds)('an undo leaves remote typing in its own lines, seed %i', async seed => {
  const dice = seededDice(seed)
  const { ann, view, fill, exchange } = await users(html, seed % 3 ? 'tiptap' : 'lexical', seed % 2 ? 'ab' : 'ba')
  for (let step = 0; step < 4; step++) {
    const at = dice.pick(ann.lines())
    const enter = (line: string) => ann.enter(line, dice.pick([0, 3]))
    dice.pick(/[f-k]/.test(at) ? [ann.addRow, ann.addColumn, ann.deleteRow] : [enter, enter, ann.deleteLine])(at)
    await exchange()
  }
  const typed = [...'MNOPQRSTUV'].filter(letter => fill(letter))
  if (seed % 4 < 2) await exchange()
  for (let step = 0; step < 4; step++) ann.undo()
  const result = await exchange()
  const lines = view.state.doc.textBetween(0, view.state.doc.content.size, '\n').split('\n').filter(Boolean)
  expect(lines.toSorted(), result).toEqual([...typed, ...letters.map(word)])
  expect(ann.lines()).toEqual(lines)
})

test.each(seeds)('undo and redo walk through the documents of one user, seed %i', async seed => {
  const dice = seededDice(seed)
  const start = '<h1>abc</h1><p>def</p><h2>ghi</h2><blockquote>jkl</blockquote><p>mno</p><p>pqr</p>'
  const { a, ann, exchange } = await users(start, (['tiptap', 'lexical', 'quill'] as const)[seed % 3])
  const history = undoOf(a, ['page'])
  const past = [{ value: a.page.value, shown: await exchange() }]
  for (let step = 0; step < 8; step++) {
    const [first, ...later] = ann.lines() as [string, ...string[]]
    const line = dice.pick([first, ...later])
    const enter = () => ann.enter(line, dice.below(line.length + 1))
    const restore = () => editing(a.page).reconcile(dice.pick(past).value)
    const joins = later.length > 0 ? [() => ann.join(dice.pick(later)), () => ann.deleteLine(dice.pick(later))] : []
    const before = a.page.value
    dice.pick([enter, enter, restore, () => ann.heading(line), () => ann.quote(line), ...joins, ...joins])()
    const shown = await exchange()
    if (shown !== past.at(-1)?.shown) past.push({ value: a.page.value, shown })
    // The outline hides some changes, which are steps for undo all the same.
    else if (JSON.stringify(a.page.value) !== JSON.stringify(before)) history.undo()
  }
  for (const direction of ['undo', 'redo', 'undo'] as const)
    for (const { shown } of (direction === 'undo' ? past.toReversed() : past).slice(1)) {
      history[direction]()
      expect(await exchange(), direction).toBe(shown)
    }
})
