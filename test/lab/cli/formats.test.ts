// Edge cases of the command's input and output formats.

import { expect, test } from 'vitest'
import { parseCommand, positiveNumber, wholeNumber } from '../../../src/lab/cli/arguments'
import { readHistory } from '../../../src/lab/cli/read-history'
import { addRun, emptySearch, parseScheduleText, search } from '../../../src/lab/cli/search'
import {
  clockText,
  fileName,
  perSecond,
  progressBar,
  progressLine,
  table,
  wrapped,
} from '../../../src/lab/cli/terminal'
import { slow } from '../../support/depth'
import { lostUpdate, schedule } from '../simulate/support/runs'
import { fakeShell } from './fake-shell'

const inputOf = (edn: string) =>
  readHistory('h', `{:process 0 :type :invoke :f :write :value ${edn}}`, 'auto')[0]?.input

test.each([
  ['[nil true false :a b]', [null, true, false, ':a', 'b']],
  ['(1N, -2.5M +1e2)', [1, -2.5, 100]],
  ['#{1 ; a comment\n 2}', [1, 2]],
  ['{:a 1 [2] {}}', { ':a': 1, '[2]': {} }],
  ['"a\\n\\"]\\\\"', 'a\n"]\\'],
  ['"nil"', 'nil'],
  ['#{10 2 1}', [1, 2, 10]],
  ['[1;one\n#_2 #_ #_ [3] 4 5 #_6]', [1, 5]],
  [
    '[#inst "2030" #my.Record{:a 1} #:ns{:b 2} #object[Foo 0x1f "]"]]',
    ['2030', { ':a': 1 }, { ':b': 2 }, ['Foo', '0x1f', ']']],
  ],
  ['[\\] \\" \\newline 1/2 ##Inf #"a]"]', ['\\]', '\\"', '\\newline', '1/2', '##Inf', '#"a]"']],
  ['"\\u00e9\\\\u00e9"', 'é\\u00e9'],
  ['[9007199254740993 9007199254740992N]', ['9007199254740993N', '9007199254740992N']],
])('parses the EDN value %j', (edn, value) => {
  expect(inputOf(edn)).toEqual(value)
})

test.each(['{:a}', '[1)', '"open', '#{1'])('rejects the EDN value %s with its line', edn => {
  expect(() => inputOf(edn)).toThrow('h:1:')
})

test.each(['[', '#_', '[#_', '{:a #tag '])('rejects %s nested 100,000 times', slow, open => {
  expect(() => inputOf(open.repeat(100_000))).toThrow('h:1:')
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

test.each(['see', 'sseeds', 'seds', 'seedz'])('suggests --seeds for --%s', name => {
  expect(() => parseCommand('x', [`--${name}`], ['out', 'seeds'])).toThrow('did you mean --seeds?')
})

test('suggests no option that is two edits away', () => {
  expect(() => parseCommand('x', ['--saads'], ['seeds'])).toThrow('no option --saads.')
})

test('numeric options accept their minimum, and reject other text', () => {
  expect([wholeNumber('n', '1_000', 1000), positiveNumber('n', '0.5')]).toEqual([1000, 0.5])
  for (const [text, min] of [
    [' ', 0],
    ['1.5', 0],
    ['1', 2],
  ] as const)
    expect(() => wholeNumber('n', text, min)).toThrow('--n needs')
  expect(() => positiveNumber('n', 'Infinity')).toThrow('--n needs')
})

test.each([
  { schedule: 1 },
  { seed: -1 },
  { nodes: 1.5 },
  { durationUs: '1' },
  { actions: {} },
  { actions: [null] },
  { actions: [{ atUs: 1 }] },
  { actions: [{ kind: 'crash' }] },
  { rates: [] },
])('rejects a schedule with %j', part => {
  expect(() => parseScheduleText('s', JSON.stringify({ ...schedule, ...part }))).toThrow(
    `\`${Object.keys(part)}\` must`,
  )
})

test('the progress line shows the finished part, and leaves the last column free', () => {
  const progress = { before: 'a', after: 'bcd' }
  expect(progressLine({ ...progress, part: 0.25 }, 80)).toBe(`a  ${'█'.repeat(6)}${'░'.repeat(18)}  bcd`)
  expect([7, 6].map(columns => progressLine(progress, columns))).toEqual(['a  bcd', 'a  b…'])
})

test.each([
  [{ columns: 80, tickMs: 50 }, '\r1  \u001b[K\r3  \u001b[K\r\u001b[K'],
  [{ tickMs: 2500 }, '2  \n4  \n'],
])('progress is throttled, and cleared at most once: %j', (machine, expected) => {
  const shell = fakeShell(machine)
  const bar = progressBar(shell)
  for (const before of '1234') bar.show({ before, after: '' })
  bar.clear()
  bar.clear()
  expect(shell.output.err).toBe(expected)
})

test('a search sums its runs, and remembers the first undecided one', () => {
  const result = emptySearch(1)
  const run = { ...lostUpdate, steps: 5, messages: 3, faults: { loss: 2 }, notes: { fork: 4 } }
  for (const text of ['first', 'second']) addRun(result, { ...run, problem: { kind: 'unknown', text, step: 1 } })
  expect(result).toMatchObject({
    schedules: 2,
    steps: 10,
    messages: 6,
    operations: 2 * run.history.length,
    faults: { loss: { times: 4, schedules: 2 } },
    notes: { fork: { times: 8, schedules: 2 } },
    undecided: 2,
    firstUndecided: { text: 'first' },
  })
})

test('a search reports its progress every 40 ms, and stops at its time limit', async () => {
  const protocol = () => ({ initial: 0, step: () => ({ state: 0, effects: [] }) })
  const shown: unknown[] = []
  const bar = { show: (progress: unknown) => void shown.push(progress), clear: () => void shown.push('cleared') }
  const plan = { from: 1, seeds: 10, ms: 80 }
  const result = await search({ name: 'idle', protocol, faults: [] }, plan, fakeShell({ tickMs: 20 }), bar, () => false)
  expect(result).toMatchObject({ schedules: 3, ms: 100 })
  expect(shown).toEqual([{ part: 0.5, before: 'idle', after: '2/10 schedules  50/s  0 faults  0:01 left' }, 'cleared'])
})

test.each([
  ['{:type :invoke :f :read}', 'h:1: an event needs :process'],
  ['{:process nil :type :invoke :f :read}', 'h:1: an event needs :process'],
  ['{:process 0 :type :begin :f :read}', 'h:1: an event needs :process'],
  ['{:process 0 :type :invoke}', 'h:1: an event needs :f'],
  ['{:process 0 :type :invoke :f :read}\n'.repeat(2), 'h:2:'],
  ['{:process 0 :type :info :f :read}', 'h:1:'],
  ['INFO jepsen.util - 0 :invoke :write [1', 'h:1: cannot read the value'],
])('rejects the events %j', (text, cause) => {
  expect(() => readHistory('h', text, 'auto')).toThrow(cause)
})

test('skips the events of a named fault injector', () => {
  expect(
    readHistory('h', '{:process "chaos" :type :info :f :kill} {:process 0 :type :invoke :f :read}', 'auto'),
  ).toMatchObject([{ name: 'read' }])
})
