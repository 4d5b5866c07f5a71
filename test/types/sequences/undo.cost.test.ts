// The cost of an undo grows with the number of ranges that the change touched.
// @module-tag slow

import {
  type AnyCrdt,
  change,
  merge,
  record,
  redo,
  replica,
  richText,
  type TextEdit,
  text,
  undo,
  undoHistory,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { stepsOf } from '../../support/steps'

type Recipe = (edit: TextEdit, size: number) => void

const paste: Recipe = (edit, size) => edit.insert(0, 'x'.repeat(size))
const clear: Recipe = edit => edit.clear()
const scatter: Recipe = (edit, size) => {
  for (let i = 0; i < size; i++) edit.replace(i, Math.min(i, 1), 'xy')
}

describe.each<[string, AnyCrdt]>([
  ['text', text()],
  ['richText', richText()],
])('%s', (_, type) => {
  /** The steps to undo and redo a change, and to receive both. */
  function steps(prepare: Recipe, recipe: Recipe, size: number): number {
    const [before] = change(type, replica(type, 'ann'), edit => prepare(edit, size))
    const [after] = change(type, before, edit => recipe(edit, size))
    const history = record(type, undoHistory(type), before, after)
    const reader = merge(type, replica(type, 'bob'), after)
    const cross = () => {
      const undone = undo(type, after, history)
      merge(type, merge(type, reader, undone.delta), redo(type, undone.replica, undone.history).delta)
    }
    cross()
    return stepsOf(cross)
  }

  test.each([
    ['a paste', paste],
    ['clearing', clear],
  ])('%s costs a letter no more than hashing it', (_, recipe) => {
    const hashing = stepsOf(() => change(type, replica(type, 'ann'), edit => paste(edit, 100_000)))
    expect(steps(paste, recipe, 100_000) - steps(paste, recipe, 10)).toBeLessThan(1.5 * hashing)
  })

  test('clearing twice as many ranges costs twice as much', () => {
    expect(steps(scatter, clear, 600) / steps(scatter, clear, 300)).toBeLessThan(2.6)
  })

  test('one deletion costs about the same after a history four times as long', () => {
    const one: Recipe = edit => edit.delete(5, 1)
    expect(steps(scatter, one, 2100) / steps(scatter, one, 564)).toBeLessThan(1.5)
  })
})
