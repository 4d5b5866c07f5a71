// The models of Jepsen's workloads, one operation at a time.

import { illegal, type Model, type Operation, splitKeys } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { bankModel, counterModel, mutexModel, unorderedQueueModel } from '../../../src/lab/cli/jepsen-models'
import { UsageError } from '../../../src/lab/cli/shell'
import { errorNaming } from '../../support/naming'

const unknown = (name: string, input?: unknown): Operation => ({
  process: 'p',
  key: '',
  name,
  input,
  outcome: 'unknown',
  call: 0,
})
const ok = (name: string, input?: unknown, output?: unknown): Operation => ({
  ...unknown(name, input),
  output,
  outcome: 'ok',
  return: 1,
})

function allows<State>(model: Model<State>, ...operations: readonly Operation[]): boolean {
  let state: State | typeof illegal = model.initial
  for (const operation of operations) if (state !== illegal) state = model.step(state as State, operation)
  return state !== illegal
}

test('a counter reads its sum, and takes only whole numbers', () => {
  const reads = [ok('read', null, 7), ok('read', null, 5), unknown('read')]
  expect(reads.map(read => allows(counterModel(5), ok('add', 2), read))).toEqual([true, false, true])
  expect(() => counterModel(0.5)).toThrow(UsageError)
  for (const operation of [ok('add', 0.5), ok('take', 1)])
    expect(() => allows(counterModel(), operation)).toThrow(errorNaming('argument', 'counter', operation.name))
})

test('a mutex alternates, except for calls that return false or have no outcome', () => {
  const [acquire, release, refused] = [ok('acquire'), ok('release'), ok('acquire', null, false)]
  const mutex = mutexModel()
  expect(allows(mutex, refused, acquire, refused, unknown('acquire'), release, ok('acquire', null, true))).toBe(true)
  expect([allows(mutex, release), allows(mutex, acquire, acquire)]).toEqual([false, false])
  expect([refused, acquire].map(mutex.isRead)).toEqual([true, false])
  expect(() => allows(mutex, ok('lock'))).toThrow(errorNaming('argument', 'mutex', 'lock'))
})

test.each<[answers: (number | null | undefined)[], boolean]>([
  [[2, 1, null], true],
  [[1, 2, undefined, null], true],
  [[undefined, 2, null], true],
  [[undefined, 2, 1], false],
  [[1, 1], false],
  [[1, null], false],
  [[3], false],
])('an unordered queue of 1 and 2 can dequeue %o: %s', (answers, expected) => {
  const dequeues = answers.map(answer => (answer === undefined ? unknown('dequeue') : ok('dequeue', null, answer)))
  expect(allows(unorderedQueueModel(), ok('enqueue', 1), ok('enqueue', 2), ...dequeues)).toBe(expected)
  expect(() => allows(unorderedQueueModel(), ok('peek'))).toThrow(errorNaming('argument', 'peek'))
})

describe('a bank', () => {
  const bank = bankModel([10, 0])
  const transfer = { from: 0, to: 1, amount: 3 }

  test('moves an amount, unless the transfer returns false', () => {
    const after = (output: unknown) => bank.step(bank.initial, ok('transfer', transfer, output))
    expect([true, false].map(after)).toEqual([
      { 0: 7, 1: 3 },
      { 0: 10, 1: 0 },
    ])
  })

  test('needs a whole first balance for each account', () => {
    for (const initial of [undefined, {}, [1, 0.5]]) expect(() => bankModel(initial)).toThrow(UsageError)
    expect(() => allows(bank, ok('transfer', { ...transfer, to: 2 }))).toThrow('account 2')
  })

  test('rejects other operations, and incomplete transfers', () => {
    const parts = [{ from: undefined }, { to: undefined }, { amount: 0.5 }]
    for (const operation of [ok('pay', transfer), ...parts.map(part => ok('transfer', { ...transfer, ...part }))])
      expect(() => allows(bank, operation)).toThrow(errorNaming('argument', 'bank', operation.name))
  })
})

describe('independent keys', () => {
  const split = (...history: Operation[]) => splitKeys(history).map(({ key, input, output }) => [key, input, output])

  test('move out of inputs and outputs', () => {
    const history = [ok('write', ['x', 1]), ok('read', ['x', null], ['x', 1]), ok('read', null, ['y', 2])]
    expect(split(...history, ok('swap', ['y', 3], ['z', 2]), unknown('read', ['z', null]))).toEqual([
      ['x', 1, undefined],
      ['x', undefined, 1],
      ['y', undefined, 2],
      ['y', 3, ['z', 2]],
      ['z', undefined, undefined],
    ])
  })

  test('keep a number apart from its string', () => {
    expect(split(ok('write', [1, 0]), ok('write', ['1', 0])).map(([key]) => key)).toEqual(['1', '"1"'])
  })

  test('are not needed by an operation without effect or result', () => {
    const idle = [unknown('read'), unknown('get'), { ...ok('write', 1), outcome: 'failed' as const }]
    expect(splitKeys([...idle, ok('write', ['x', 1])])).toMatchObject([...idle, { key: 'x' }])
  })

  test.each([
    ['already has a key', { ...ok('write', ['x', 1]), key: 'k' }],
    [
      'in its steps',
      ok('txn', [
        ['r', 1],
        ['r', 2],
      ]),
    ],
    ['no [key, value] pair', unknown('write', 1)],
    ['no [key, value] pair', ok('read', null, 1)],
    ['does not return its key', ok('read', ['x', null], ['y', 1])],
  ])('are refused with "%s"', (cause, operation) => {
    expect(() => split(operation)).toThrow(errorNaming('argument', cause))
  })
})
