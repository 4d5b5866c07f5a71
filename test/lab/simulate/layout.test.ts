// Both sides of the limits in timelines: cropping, idle markers, late messages and abbreviated texts.

import { runText, type TraceEntry } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { durationText } from '../../../src/lab/check/report-text'
import { messagesOf, stretchesOf } from '../../../src/lab/simulate/timeline-items'
import { layoutOf } from '../../../src/lab/simulate/timeline-layout'
import { momentText, traceText } from '../../../src/lab/simulate/trace-text'
import { slow } from '../../support/depth'
import { runOf, traceOf } from './support/runs'

const note = { kind: 'note', node: 'n1', note: 'x' } as const
const notes = (length: number) => Array.from({ length }, (_, step): TraceEntry => ({ step, atUs: step, ...note }))
const layout = (trace: readonly TraceEntry[]) => layoutOf(runOf('test', trace, []))

test('a long trace is cropped to 12,000 entries, of which 1,200 follow the problem', slow, () => {
  const trace = notes(14_000)
  const kept = [trace, trace.with(11_000, { kind: 'problem', step: 11_000, atUs: 11_000, text: '' })].map(layout)
  expect(kept.map(({ rows }) => [rows[0]?.atUs, rows.length])).toEqual([
    [2000, 12_000],
    [200, 12_000],
  ])
})

test('a problem without a trace entry is shown at its step', () => {
  expect(layoutOf(runOf('test', notes(3), [], { problem: { kind: 'check', text: '', step: 1 } })).problem?.index).toBe(
    1,
  )
})

test('an idle marker needs a gap of at least a millisecond', () => {
  const marker = (us: number) => layout([...notes(20), { ...note, step: 20, atUs: 19 + us }]).rows.at(-1)?.silenceUs
  expect([999, 1000].map(marker)).toEqual([undefined, 1000])
})

test('a copy is late after twice the maximum latency, and nodes that only send or receive get lanes', () => {
  const copy = { kind: 'deliver', node: 'n1', from: 'n10', message: 1, text: '' } as const
  const drawn = layout(
    traceOf([
      [1, { kind: 'send', node: 'n2', to: 'n4', message: 1, text: '' }],
      [2, copy],
      [6, copy],
      [6.001, copy],
    ]),
  )
  expect(messagesOf(drawn)[0]?.copies.map(({ fate }) => fate)).toEqual(['plain', 'copy', 'late'])
  expect(drawn.lanes.flatMap(({ names }) => names)).toEqual(['n1', 'n2', 'n3', 'n4', 'n10'])
})

test('partitions are drawn side by side only if they overlap', () => {
  const cut = (untilUs: number) => ({ kind: 'fault', fault: 'partition', nodes: ['n1'], text: '', untilUs }) as const
  const walls = stretchesOf(
    layout(
      traceOf([
        [1, cut(2000)],
        [2, cut(2999)],
        [3, cut(4000)],
      ]),
    ),
  )
  expect(walls.map(({ wall }) => wall)).toEqual([0, 1, 0])
})

test('the text timeline never omits a single line', () => {
  expect(runText(runOf('test', notes(201), []))).not.toContain('omitted')
  expect(runText(runOf('test', notes(202), []))).toContain(' 2 lines omitted')
})

test('times change their unit and precision at the limits', () => {
  expect([9_999_990, 1e7, 1e9].map(momentText)).toEqual(['9999.99 ms', '10000.0 ms', '1,000 s'])
  expect([999, 1000, 1e6, 864e8].map(durationText)).toEqual(['999 µs', '1 ms', '1 s', '1 day'])
})

test('a trace shows any value, and truncates it after 400 characters', () => {
  const cyclic: unknown[] = []
  cyclic.push(cyclic)
  expect([undefined, new Set([1n]), new Map([[1, 2]]), cyclic].map(traceText)).toEqual([
    '',
    '["1n"]',
    '[[1,2]]',
    'not serializable as JSON',
  ])
  expect(traceText('x'.repeat(398))).toHaveLength(400)
  expect(traceText('x'.repeat(399))).toContain('… (401, ')
})
