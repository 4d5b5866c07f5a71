// Edge cases of the command's input and output formats.

import { expect, test } from 'vitest'
import { readHistory } from '../../src/lab/cli/read-history'
import { clockText, fileName, perSecond, table, wrapped } from '../../src/lab/cli/terminal'

const inputOf = (edn: string) =>
  readHistory('h', `{:process 0 :type :invoke :f :write :value ${edn}}`, 'auto')[0]?.input

test.each([
  ['[nil true false :a b]', [null, true, false, ':a', 'b']],
  ['(1N, -2.5M +1e2)', [1, -2.5, 100]],
  ['#{1 ; a comment\n 2}', [1, 2]],
  ['{:a 1 [2] {}}', { ':a': 1, '[2]': {} }],
  ['"a\\n\\"]\\\\"', 'a\n"]\\'],
  ['"nil"', 'nil'],
])('parses the EDN value %j', (edn, value) => {
  expect(inputOf(edn)).toEqual(value)
})

test.each(['{:a}', '[1)', '"open', '#{1'])('rejects the EDN value %s with its line', edn => {
  expect(() => inputOf(edn)).toThrow('h:1:')
})

test('durations round up, and show hours only when needed', () => {
  expect([8001, 3_599_000, 3_600_000, 3_723_000].map(clockText)).toEqual(['0:09', '59:59', '1:00:00', '1:02:03'])
})

test('rates below ten have one decimal', () => {
  expect([perSecond(19, 2000), perSecond(20, 2000), perSecond(2, 0)]).toEqual(['9.5', '10', '2,000'])
})

test('a table right-aligns its inner columns', () => {
  expect(
    table([
      ['a', '1', 'x'],
      ['bb', '22', 'yy'],
    ]),
  ).toBe('a    1  x\nbb  22  yy\n')
})

test('wrapped lines fill the width, including their indent', () => {
  expect(wrapped('aa bb cc ddd', 6, ' ')).toBe(' aa bb\n cc\n ddd')
})

test('the name of a report cannot leave its folder', () => {
  expect(['../a b/ü.json', '..'].map(fileName)).toEqual(['a-b-ü.json', 'unnamed'])
})
