// The guarantee matrix in the docs matches this code, and has no empty cell.

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { root } from '../../support/source'
import { cellsWrong, effectsMin, type Matrix, namesWrong } from './matrix'

const matrix = JSON.parse(readFileSync(`${root}test/system/nodes/matrix.json`, 'utf8')) as Matrix

test('it has exactly the guarantees, faults and checkers of the code (npm run simulate -- nodes --write)', () => {
  expect(namesWrong(matrix)).toEqual([])
})

test('each cell has enough schedules with its fault, or a reason why the fault is out of scope', () => {
  expect(cellsWrong(matrix)).toEqual([])
})

test('no read exceeded its staleness limit, and some came close', () => {
  for (const { scenario, oldestMs, boundMs, allowedMs } of matrix.ages) {
    expect(oldestMs, scenario).toBeLessThanOrEqual(allowedMs)
    expect(oldestMs, scenario).toBeGreaterThan(boundMs / 2)
  }
})

describe('the rules can fail', () => {
  const [first, ...others] = matrix.rows as [Matrix['rows'][number], ...Matrix['rows']]

  test('a guarantee that is missing, or that does not exist', () => {
    expect(namesWrong({ ...matrix, rows: others })).toContain('guarantee: the data have no weak')
    const lasting = { ...first, guarantee: 'everlasting' as never }
    expect(namesWrong({ ...matrix, rows: [lasting, ...others] })).toContain('guarantee: the code has no everlasting')
  })

  test('a checker that does not exist, and a reason that the code does not give', () => {
    const checked = { ...first, checker: 'checkNothing' }
    expect(namesWrong({ ...matrix, rows: [checked, ...others] })).toContain(
      'checker: the code has no weak checkNothing',
    )
    expect(namesWrong({ ...matrix, outside: [] })).not.toEqual([])
  })

  test('a cell that is not full', () => {
    const rows = [{ ...first, faults: { ...first.faults, loss: effectsMin - 1 } }, ...others]
    expect(cellsWrong({ ...matrix, rows })).toEqual(['weak, loss, checkWeak: took effect in 199 schedules, not 200'])
  })
})
