// The conversions between steps and the ranges that code editors use.

import { expect, test } from 'vitest'
import { fromReplacements, replacementsBetween, toReplacements } from '../../../src/edit/bindings/replacements'
import { applied } from '../../../src/edit/changes'

test('steps that touch become one range', () => {
  const ranges = toReplacements([{ retain: 1 }, { insert: 'x' }, { delete: 2 }, { retain: 1 }, { insert: 'y' }])
  expect(ranges).toEqual([
    { from: 1, to: 3, insert: 'x' },
    { from: 4, to: 4, insert: 'y' },
  ])
  expect(applied('abcde', fromReplacements(ranges))).toBe('axdye')
})

test('indenting thousands of lines deletes no text', () => {
  const before = Array.from({ length: 3000 }, (_, i) => `line${i}`).join('\n')
  const after = before.replace(/^/gm, '\t')
  const ranges = replacementsBetween(before, after)
  expect(applied(before, fromReplacements(ranges))).toBe(after)
  expect(ranges.filter(({ from, to }) => from < to)).toEqual([])
})
