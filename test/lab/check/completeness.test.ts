// No checker passes a history because its data is missing or has another name.

import {
  casRegisterModel,
  causalReport,
  checkAcknowledged,
  checkCausal,
  checkCausalDots,
  checkConvergence,
  checkLinearizable,
  checkRegister,
  checkRegular,
  checkSequential,
  checkSessions,
  checkSessionVersions,
  checkTimeStaleness,
  checkTransactions,
  checkWeak,
  type History,
  historyRecorder,
  historyText,
  illegal,
  keyValueModel,
  listAppendModel,
  type Model,
  type Operation,
  parseHistory,
  queueModel,
  registerModel,
  setModel,
  timeStaleness,
  type Verdict,
  versionStaleness,
} from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { fakeShell } from '../cli/fake-shell'

/** Successful operations of one process, one after another. */
const inTurn = (...operations: readonly object[]): History =>
  operations.map(
    (fields, i) => ({ process: 'p', key: 'x', outcome: 'ok', call: 2 * i, return: 2 * i + 1, ...fields }) as Operation,
  )
const write = (input: unknown) => ({ name: 'write', input })
const lines = (items: readonly object[]): string => items.map(item => JSON.stringify(item)).join('\n')

describe.each<readonly [string, (history: History) => Verdict]>([
  ['checkLinearizable', history => checkLinearizable(registerModel(), history)],
  ['checkSequential', history => checkSequential(casRegisterModel(), history)],
  ['versionStaleness', history => versionStaleness(registerModel(), history, { kMax: 1 })],
  ['checkRegister', history => checkRegister(history)],
  ['checkRegular', history => checkRegular(history, 'weak')],
  ['checkWeak', history => checkWeak(history)],
  ['checkCausal', history => checkCausal(history, 'CC')],
  ['checkTimeStaleness', history => checkTimeStaleness(history, 0)],
])('%s', (name, check) => {
  test.each([
    [{ name: 'read' }, 'has no output'],
    [{ name: 'read', value: 1 }, '"value" but no "output"'],
    [{ name: 'read', output: undefined, result: 1 }, '"result" but no "output"'],
    [{ name: 'read', ouput: 1 }, '"ouput" but no "output"'],
    [{ name: 'read', gelesen: 1 }, 'has no output'],
    [{ name: 'write' }, 'has no input'],
    [{ name: 'write', outcome: 'unknown' }, 'has no input'],
    [{ name: 'write', value: 2 }, '"value" but no "input"'],
    [{ name: 'Read', output: 1 }, 'Read'],
  ])('rejects %j', (operation, message) => {
    expect(() => check(inTurn(write(1), operation))).toThrow(message)
  })

  test('accepts empty results, failures, timeouts and notes', () => {
    const history = inTurn(
      { name: 'read', output: null },
      { name: 'read', output: undefined },
      { ...write(1), result: 'OK' },
      { name: 'write', outcome: 'failed' },
      { name: 'read', outcome: 'failed', result: 'refused' },
      { name: 'read', output: 1, value: 'a note' },
      { name: 'read', outcome: 'unknown' },
    )
    expect([check(history).kind, check(parseHistory(historyText(history))).kind]).toEqual(['ok', 'ok'])
  })

  test('checks a read that returned undefined', () => {
    const recorder = historyRecorder()
    recorder.ok(recorder.invoke('p', write(1)))
    recorder.ok(recorder.invoke('p', { name: 'read' }), { output: undefined })
    expect(check(recorder.history()).kind).toBe(name === 'checkWeak' ? 'ok' : 'violation')
  })

  test('does not pass a history in which nothing succeeded', () => {
    const history = inTurn({ ...write(1), outcome: 'failed' }, { name: 'read', outcome: 'unknown' })
    expect(check(history)).toMatchObject({ kind: 'unknown', isVacuous: true })
  })
})

test('reports reject a read without an output', () => {
  for (const report of [causalReport, timeStaleness])
    expect(() => report(inTurn({ name: 'read' }))).toThrow('no output')
})

test.each<readonly [Model<never>, object, string]>([
  [casRegisterModel(), { name: 'cas', input: [null, 1] }, 'no output'],
  [casRegisterModel(), { name: 'cas', input: [null], output: true }, '[from, to]'],
  [keyValueModel(), { name: 'get' }, 'no output'],
  [keyValueModel(), { name: 'put' }, 'no input'],
  [setModel(), { name: 'read' }, 'no output'],
  [setModel(), { name: 'add' }, 'no input'],
  [queueModel(), { name: 'dequeue' }, 'no output'],
  [queueModel(), { name: 'enqueue' }, 'no input'],
  [listAppendModel(), { name: 'read' }, 'no output'],
  [listAppendModel(), { name: 'append' }, 'no input'],
] as never)('model %# rejects an incomplete operation', (model, operation, message) => {
  expect(() => checkLinearizable(model, inTurn(operation))).toThrow(message)
})

test('a single cas may lack its output, and counts as swapped if its old value matched', () => {
  const swaps = [
    { name: 'cas', input: [null, 1], output: true },
    { name: 'cas', input: [1, 2] },
  ]
  const kindWith = (output: number) =>
    checkLinearizable(casRegisterModel(), inTurn(...swaps, { name: 'read', output })).kind
  expect([kindWith(2), kindWith(1)]).toEqual(['ok', 'violation'])
})

test('a custom model needs outputs only if it checks them', () => {
  const seat: Model<boolean> = {
    name: 'seat',
    initial: false,
    isRead: ({ output }) => output === false,
    step: (isSold, { outcome, output }) => (outcome === 'ok' && output === isSold ? illegal : true),
  }
  const twice = inTurn({ name: 'buy', sold: true }, { name: 'buy', sold: true })
  expect(() => checkLinearizable(seat, twice)).toThrow('has no output')
  expect(versionStaleness({ ...seat, isOutputOptional: () => true }, twice).kind).toBe('ok')
  const lock: Model<boolean> = {
    ...seat,
    step: (isHeld, { name }) => (isHeld === (name === 'lock') ? illegal : !isHeld),
  }
  expect(checkLinearizable(lock, inTurn({ name: 'lock' }, { name: 'unlock' })).kind).toBe('ok')
})

test('white-box checkers reject a history without their metadata', () => {
  const [read, dot, version] = [{ name: 'read', output: null }, ['a', 1], [1, 'a']]
  const final = [{ replica: 'a', seen: {} }]
  const inReads = (history: History) => checkAcknowledged(history, final, { inReads: true })
  for (const check of [checkSessions, checkCausalDots, inReads]) {
    expect(() => check(inTurn(write(1), read))).toThrow('has no "dot"')
    expect(() => check(inTurn(write(1), { ...read, seen: {} }))).toThrow('has no "dot"')
    expect(() => check(inTurn({ ...write(1), dot }, { ...read, vector: {} }))).toThrow('has no "seen"')
  }
  expect(() => checkCausalDots(inTurn({ name: 'read', seen: {} }), () => null)).toThrow('has no output')
  expect(() => checkAcknowledged(inTurn(write(1)), final)).toThrow('has no "dot"')
  expect(checkAcknowledged(inTurn({ ...write(1), dot }), []).kind).toBe('unknown')
  expect(() => checkSessionVersions(inTurn(write(1), read))).toThrow('has no version')
  expect(() => checkSessionVersions(inTurn({ ...read, output: 1 }, read))).toThrow('has no version')
  expect(() => checkSessionVersions(inTurn({ name: 'put', input: 1, version }, read))).toThrow('neither a read')
  expect(() => checkConvergence([{ replica: 'a', seen: {}, value: 'x', at: 1 } as never])).toThrow('"bytes"')
})

test('a transaction needs the lists that it read and the values that it appended', () => {
  const check = (step: unknown) => checkTransactions(inTurn({ name: 'txn', input: [step] }), 'serializable')
  expect(() => check(['r', 'x', null])).toThrow('has no output')
  expect(() => check(['append', 'x'])).toThrow('a step must be')
  expect(check(['append', 'x', 1]).kind).toBe('ok')
})

describe('meldkit check', () => {
  async function check(text: string) {
    const shell = fakeShell({ files: { 'calls.txt': text } })
    return { code: await command(['check', 'calls.txt'], shell, () => '1.2.3'), ...shell.output }
  }
  type Call = readonly [name: string, input: unknown, output: unknown]
  const ednOf = (value: unknown): string => (value === null ? 'nil' : (JSON.stringify(value) ?? ''))
  const format = (event: (type: string, f: string, value: unknown) => string) => (calls: readonly Call[]) =>
    calls.map(([f, input, output]) => `${event('invoke', f, input)}\n${event('ok', f, output)}\n`).join('')

  describe.each([
    ['JSON events', format((type, f, value) => JSON.stringify({ process: 0, type, f, value }))],
    ['a Jepsen log', format((type, f, value) => `INFO jepsen.util - 0 :${type} :${f} ${ednOf(value)}`)],
    [
      'EDN',
      format(
        (type, f, value) =>
          `{:process "ann" :type :${type} :f :${f} ${value === undefined ? '' : ':value'} ${ednOf(value)}}`,
      ),
    ],
  ])('of %s', (_, textOf) => {
    test.each<readonly [string, number, readonly Call[]]>([
      [
        'a write of null',
        0,
        [
          ['write', 1, 1],
          ['write', null, null],
          ['read', null, null],
        ],
      ],
      [
        'a stale read whose call has the result',
        1,
        [
          ['write', 1, 1],
          ['write', 2, 2],
          ['read', 1, 1],
        ],
      ],
      [
        'a wrong dequeue',
        1,
        [
          ['enqueue', 1, 1],
          ['dequeue', null, 2],
        ],
      ],
      [
        'an impossible cas',
        1,
        [
          ['write', 1, 1],
          ['cas', [2, 3], [2, 3]],
        ],
      ],
      [
        'a read without a value',
        2,
        [
          ['write', 1, 1],
          ['read', null, undefined],
        ],
      ],
      [
        'a write without a value',
        2,
        [
          ['write', undefined, undefined],
          ['read', null, null],
        ],
      ],
      ['only writes', 3, [['write', 1, 1]]],
    ])('%s exits with %i', async (_, code, calls) => {
      expect((await check(textOf(calls))).code).toBe(code)
    })
  })

  test('names the line and the property that holds a result', async () => {
    const text = lines(inTurn(write(1), write(2), { name: 'read', value: 1 }))
    const { code, err } = await check(text)
    expect([code, err]).toEqual([2, expect.stringContaining('line 3: expected the field output, got "value"')])
    const events = [{ type: 'invoke' }, { type: 'ok', result: 1 }].map(event => ({ ...event, process: 0, f: 'buy' }))
    expect(() => parseHistory(lines(events))).toThrow('line 2: expected the field output, got "result"')
  })
})
