// A few random histories against the definitions, and tiny ones for orders and explanations. Slow tests try thousands.

import {
  casRegisterModel,
  checkCausal,
  checkLinearizable,
  checkRegular,
  checkSequential,
  checkTransactions,
  checkWeak,
  type History,
  illegal,
  isolationLevels,
  isolationReport,
  keyValueModel,
  listAppendModel,
  type Model,
  type Operation,
  queueModel,
  registerModel,
  setModel,
  timeStaleness,
  type Verdict,
  versionStaleness,
} from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { errorNaming, naming } from '../../support/naming'
import { registerHistory } from './registers'
import { explains, inProcessOrder, inRealTime, isLinearizable, isSequential } from './support/brute-force'
import { diceFrom } from './support/dice'
import { kindOf } from './support/kind'
import { naiveObjects } from './support/naive-objects'
import { randomHistory } from './support/random-history'
import { randomHistory as randomRegisterHistory } from './support/register-histories'
import { isWeak, isWeaklyRegular, isWriteOrderRegular, leastLag, leastLagOfRead } from './support/register-oracles'
import { transaction } from './support/transactions'

type Check = <State>(model: Model<State>, history: History, options?: { stepsMax: number }) => Verdict

const did = (process: string, name: string, call: number, more: Partial<Operation> = {}): Operation => ({
  process,
  key: 'x',
  name,
  outcome: 'ok',
  call,
  return: call + 1,
  ...more,
})
const write = (process: string, input: unknown, call: number, more?: Partial<Operation>) =>
  did(process, 'write', call, { input, ...more })
const read = (process: string, output: unknown, call: number, more?: Partial<Operation>) =>
  did(process, 'read', call, { output, ...more })
const unanswered = ({ return: _, output: __, ...rest }: Operation): Operation => ({ ...rest, outcome: 'unknown' })
const textOf = (verdict: Verdict) =>
  verdict.kind === 'violation' ? verdict.explanation : verdict.kind === 'unknown' ? verdict.reason : ''

describe('a few random histories', () => {
  test.each<[string, Check, typeof isSequential, typeof inRealTime]>([
    ['linearizability', checkLinearizable, isLinearizable, inRealTime],
    ['sequential consistency', checkSequential, isSequential, inProcessOrder],
  ])('get the verdict of brute force, and a valid order: %s', (_, check, holds, mayFollow) => {
    for (let seed = 0; seed < 42; seed++) {
      const object = naiveObjects[seed % naiveObjects.length]!
      const history = randomHistory(object, diceFrom(seed), { operations: 6, processes: 3, keys: 1 + (seed % 2) })
      const verdict = check(object.model, history)
      const isRight =
        verdict.kind === 'violation'
          ? !holds(object, history) && !holds(object, verdict.operations)
          : kindOf(verdict) === 'ok' && (verdict.kind !== 'ok' || explains(object, history, verdict.order!, mayFollow))
      expect(isRight, `seed ${seed}`).toBe(true)
    }
  })

  test('of registers get the verdicts and the lags of the definitions', () => {
    const dice = diceFrom(1)
    const options = { initial: 0 }
    for (let run = 0; run < 25; run++) {
      const history = randomRegisterHistory(dice)
      const verdicts = [
        checkRegular(history, 'weak', options),
        checkRegular(history, 'write-order', options),
        checkWeak(history, { ...options, expiresAfter: 2 }),
      ]
      const { lag, keys } = timeStaleness(history, options)
      const reads = keys.flatMap(key => key.reads)
      expect([...verdicts.map(verdict => kindOf(verdict) === 'ok'), lag, ...reads.map(each => each.lag)]).toEqual([
        ...[isWeaklyRegular(history), isWriteOrderRegular(history), isWeak(history, 2), leastLag(history)],
        ...reads.map(({ read }) => leastLagOfRead(history, read)),
      ])
    }
  })
})

describe('a search', () => {
  const register = registerModel(0)
  const writes = [1, 2, 3].map(value => write('ann', value, 2 * value))

  test.each<Check>([checkLinearizable, checkSequential, versionStaleness])('gives up at its step limit: %o', check => {
    const verdict = check(register, writes, { stepsMax: 2 })
    expect([verdict.kind, verdict.steps, textOf(verdict)]).toEqual([
      'unknown',
      2,
      expect.stringContaining('Allow more steps'),
    ])
    expect(check(register, [...writes, read('ann', 3, 8)])).toMatchObject({
      kind: 'ok',
      steps: expect.toSatisfy(steps => steps >= 4),
    })
  })

  test.each<Check>([checkLinearizable, checkSequential])(
    'prefers the order of calls, and leaves out unknown operations that it does not need: %o',
    check => {
      const updates = ['a', 'b', 'c'].map((process, at) => did(process, 'put', at + 1, { input: process, return: 9 }))
      expect(check(keyValueModel(), [unanswered(did('z', 'put', 0, { input: 'z' })), ...updates])).toMatchObject({
        order: updates,
      })
    },
  )

  test('merges the orders of several keys by time', () => {
    const history = [
      write('ann', 1, 0),
      write('ann', 1, 2, { key: 'y' }),
      write('ann', 2, 4),
      write('ann', 2, 6, { key: 'y' }),
    ]
    expect(checkLinearizable(register, history)).toMatchObject({ order: history })
  })

  test('lists each state that was possible before a violation', () => {
    const { about: _, ...model } = register
    const statesOf = (...values: number[]) => {
      const history = [...values.map((value, at) => write(`p${at}`, value, 0)), read('bob', -1, 5)]
      return /could only be (.*)\./.exec(textOf(checkLinearizable(model, history)))![1]!
    }
    expect(statesOf(1, 1)).toBe('1')
    expect(statesOf(1, 2, 1)).toMatch(/^one of (1, 2|2, 1)$/)
  })

  test('names the next operation of each stuck process, with the state of its key', () => {
    expect(textOf(checkSequential(registerModel(), registerHistory('wx1 ry0 | wy2 rx0')))).toMatch(
      naming('3 of 4', 'bob: read x', 'state is 1.'),
    )
  })

  test('reports a lag beyond kMax under that guarantee', () => {
    const stale = [...writes, read('bob', 1, 8)]
    expect([1, 2, 3].map(kMax => versionStaleness(register, stale, { kMax }))).toMatchObject([
      { kind: 'violation', guarantee: 'linearizability' },
      { kind: 'violation', guarantee: expect.stringContaining('2 newest') },
      { kind: 'ok', k: 3, guarantee: expect.stringContaining('3 newest') },
    ])
    expect(versionStaleness(register, [...writes, read('bob', 0, 8)])).toMatchObject({ k: 4 })
    expect(() => versionStaleness(register, [], { kMax: 1.5 })).toThrow(errorNaming('argument', 'kMax'))
  })
})

describe('a model', () => {
  const call = (name: string, input?: unknown, output?: unknown) => did('ann', name, 0, { input, output })
  const [cas, store, set] = [casRegisterModel(), keyValueModel() as Model<unknown>, setModel() as Model<unknown>]
  const [queue, list] = [queueModel() as Model<unknown>, listAppendModel() as Model<unknown>]

  test.each<[Model<unknown>, unknown, Operation, next: unknown, isRead: boolean, about?: string[]]>([
    [cas, 1, call('cas', [1, 2], true), 2, false],
    [cas, 0, call('cas', [1, 2], false), 0, true],
    [cas, 0, unanswered(call('cas', [1, 2])), 0, false],
    [cas, 0, call('write', 3, false), 3, false],
    [store, 'a', call('append', 'b'), 'ab', false],
    [store, '', call('get', undefined, null), '', true],
    [store, 'a', unanswered(call('get')), 'a', true],
    [set, [2], call('add', 1, true), [1, 2], false, ['1']],
    [set, [1], call('add', 1, false), [1], true, ['1']],
    [set, [1], call('add', 1), [1], false, ['1']],
    [set, [1], call('remove', 2, true), illegal, false, ['2']],
    [set, [1, 2], call('read', undefined, [2, 1]), [1, 2], true, ['2', '1']],
    [set, [], call('read', undefined, 5), illegal, true, []],
    [queue, [], call('dequeue', undefined, null), [], true, []],
    [queue, [1, 2], unanswered(call('dequeue')), [2], false, []],
    [queue, [], call('enqueue', 1, null), [1], false, ['1']],
    [list, [1], unanswered(call('read')), [1], true, []],
  ])('takes a step: %#', (model, state, operation, next, isRead, about) => {
    expect([model.step(state, operation), model.isRead(operation), model.about?.(operation)]).toEqual([
      next,
      isRead,
      about,
    ])
  })

  test.each([call('swap', [1, 2]), call('cas', 'ab'), call('cas', [1])])('of compare-and-set refuses %j', operation => {
    expect(() => cas.step(null, operation)).toThrow(errorNaming('argument', '[from, to]'))
  })
})

describe('transactions', () => {
  const check = (level: (typeof isolationLevels)[number], texts: string[], order?: 'process' | 'realtime') =>
    checkTransactions(texts.map(transaction), level, order && { order })
  /** Returns the anomaly, the processes involved, and the explanation without times. */
  const summaryOf = (verdict: Verdict) =>
    verdict.kind === 'violation'
      ? `${verdict.anomaly}; ${verdict.operations
          .map(({ process }) => process)
          .sort()
          .join('')}; ${verdict.explanation.replace(/ \(\d[^)]*\)/g, '')}`
      : verdict.kind

  test.each<[string[], start: string, ...facts: string[]]>([
    [['a: x+1 y[2]', 'b: y+2 x[1]'], 'G1c; ab', 'a comes before b', 'read its 1 in "x"', 'read its 2 in "y"'],
    [
      ['c: x+5', 'a: x+1 y+2', 'b: x[5 1] y[]', 'd: y[2]'],
      'G-single; ab',
      'b comes before a',
      '2 in "y" it did not see',
      'its 1 in "x"',
    ],
    [
      ['a: x+1 y+3', 'b: x+2 y+4', 'c: x[1 2] y[4]'],
      'G0; abc',
      '2 to "x" after its 1',
      'read them',
      '3 to "y" after its 4',
      'only the first',
    ],
    [
      ['e: x+7', 'f: x+8', 'a: x+1 y[3]', 'b: x+2 y+3 x[7 8 1 2]', 'c: x[7 8 1 2 9]', 'd: x+9'],
      'G1c; ab',
      '2 to "x" after its 1, as b',
    ],
    [
      ['c: x+5', 'a: x[5] x[5 1]', 'b: x+1'],
      'internal inconsistency; ab',
      'a read "x" twice',
      'without 1',
      'b appended',
    ],
    [['a: x[1] x[]', 'b: x+1'], 'internal inconsistency; ab', 'without 1'],
    [['b: x+1', 'a: x[] x+2 x[1 2]'], 'internal inconsistency; ab', 'without 1'],
    [['a: x[] x+1', 'b: x[] x+2'], 'lost update; ab', 'a and b', 'still empty'],
    [['c: x+5', 'a: x[5] x+1', 'b: x[5] x+2'], 'lost update; ab', 'up to 5'],
    [['a: x+1 x[]'], 'internal inconsistency; a', 'did not read 1 in "x"', 'appended before'],
    [['a: x[1] x+1'], 'internal inconsistency; a', 'a read 1 in "x"', 'not appended yet'],
    [
      ['e: x+5', 'a: x+1', 'b: x+2', 'c: x[5 1 2]', 'd: x[5 2]'],
      'incompatible order; abcd',
      'd read 2 as value 2',
      'c read 1',
    ],
    [['a: x+1', 'c: x[1]', 'd: x[7]'], 'value out of thin air; d', 'd read 7 in "x"'],
    [['c: x+5', '!a: x+1', 'b: x[5 1]'], 'G1a; ab', 'b read 1 in "x"', 'by a'],
    [['!a: x+1', 'b: x+2', 'c: x[1 2]'], 'dirty update; abc', 'b appended 2 after 1', 'by a', 'c read'],
    [['a: x+1 x+2', 'b: x[1]'], 'G1b; ab', 'b read 1 in "x"', 'a appended more'],
    [
      ['a 1-2: x+1', 'c 3-4: y+1', 'b 5-6: x[]'],
      'G-single-realtime; ab',
      'a comes before b',
      'called after it had ended',
    ],
  ])('%j are explained as %s', (texts, start, ...facts) => {
    expect(summaryOf(check('strict serializable', texts))).toMatch(naming(`${start}; `, ...facts))
  })

  test.each<[string, string[], string]>([
    ['the shortest cycle', ['a: p+1 r[1]', 'b: q+1 p[1]', 'c: r+1 q[1]', 'd: x+1 y[1]', 'e: y+1 x[1]'], 'G1c; de'],
    [
      'the first of two equal cycles',
      ['a: p+1 r[1]', 'b: q+1 p[1]', 'c: r+1 q[1]', 'd: x+1 z[1]', 'e: y+1 x[1]', 'f: z+1 y[1]'],
      'G1c; abc',
    ],
    [
      'the shortest cycle with one missed append',
      ['a: p+1 r+1', 'b: q+1 p[1]', 'c: r[] q[1]', 'd: x+1 y+1', 'e: x[1] y[]'],
      'G-single; de',
    ],
    [
      'one missed append rather than two',
      ['a: p[] q+1', 'b: q[] p+1', 'c: x+1 z+1', 'd: x[1] y+1', 'e: y[1] z[]'],
      'G-single; cde',
    ],
    [
      'a long cycle with one missed append rather than a short one with two',
      [
        'a: p+1',
        'b: q+1',
        'c: p[1] q[]',
        'd: p[] q[1]',
        'e: v+1 z+1',
        'f: v[1] w+1',
        'g: w[1] x+1',
        'h: x[1] y+1',
        'i: y[1] z[]',
      ],
      'G-single; efghi',
    ],
    ['a cycle of values rather than a lost update', ['a: x[] x+1 p+1 q[1]', 'b: x[] x+2 q+1 p[1]'], 'G1c; ab'],
    ['a cycle of data rather than of time', ['a 1-2: p+1', 'b 3-4: p[]', 'c: x[] y+1', 'd: y[] x+1'], 'G2; cd'],
    ['a missed append among several', ['a: x+1', 'b: x+2 y+1', 'c: x+3', 'd: y[1] x[]'], 'G-single; bd'],
    ['a missed append by an earlier appender', ['a: x[] x+1 y[1]', 'b: x+2', 'c: x+3 y+1'], 'G-single; ac'],
    ['a missed append by a later appender', ['a: x+1 y+1', 'b: x+2', 'c: x[] x+3 y[1]'], 'G-single; ac'],
  ])('report %s', (_, texts, start) => {
    expect(summaryOf(check('strict serializable', texts)).slice(0, start.length + 1)).toBe(`${start};`)
  })

  test('keep the order of a process across other transactions, and only if it is asked for', () => {
    const texts = ['a 1-2: x+1', 'a 3-4: y+1', 'a 5-6: x[]']
    const verdict = check('serializable', texts, 'process')
    expect([verdict.guarantee, summaryOf(verdict)]).toEqual([
      'serializable in process order',
      expect.stringMatching(naming('G-single-process; aa;', 'same process')),
    ])
    expect(check('serializable', ['a 1-2: x+1', 'b 3-4: x[]'], 'process').kind).toBe('ok')
    expect(check('strict serializable', [], 'process').guarantee).toBe('strict serializable')
  })

  test('get a serial order if they are serializable', () => {
    const history = ['a: x[1 2]', 'b: x+1', 'c: x[]', 'd: x+2'].map(transaction)
    expect(checkTransactions(history, 'serializable')).toMatchObject({ order: [2, 1, 3, 0].map(at => history[at]) })
  })

  test('may read their own appends, and read again after one', () => {
    const texts = ['b: x+5', 'a: x[5] x+1 x[5 1] x+2 x[5 1 2]', '?c: x[] y+1']
    expect(isolationReport(texts.map(transaction))).toEqual({ holds: isolationLevels, anomalies: [] })
    expect(isolationReport(['a: x[] y+1', 'b: y[] x+1'].map(transaction))).toEqual({
      holds: isolationLevels.slice(0, 2),
      anomalies: ['G2'],
    })
    expect(check('snapshot isolation', texts)).not.toHaveProperty('order')
  })

  test.each<[string, Partial<Operation>]>([
    ['must repeat', { output: [] }],
    ['must repeat', { output: [['append', 'y', 1]] }],
    ['must repeat', { input: [['r', 'x', null]] }],
    ['must be a list', { input: 'x' }],
    ['a step must be', { input: [['append', 'x']] }],
    ['a step must be', { input: [7] }],
    ['output', { input: [['r', 'x']], output: undefined }],
  ])('are refused with "%s" for %j', (cause, part) => {
    const history: History = [{ ...transaction('a: x+1'), ...part }]
    expect(() => checkTransactions(history, 'serializable')).toThrow(errorNaming('argument', cause))
  })
})

test('a violation of causal memory explains each forced order once, before it is used', () => {
  const text = textOf(checkCausal(registerHistory('wz1 wx1 wy1 | wx2 rz0 ry1 rx2'), 'CM')).replace(/ \(\d[^)]*\)/g, '')
  expect(text).toMatch(
    naming(
      'write x 1 comes before bob: write x 2',
      'read z → null returned the initial value',
      'write z 1',
      'hence before',
    ),
  )
  expect(text.match(/, since /g)).toHaveLength(1)
})
