// Checkers of long histories take steps in proportion to their length.
// @module-tag slow

import {
  casRegisterModel,
  checkLinearizable,
  checkRegister,
  checkTransactions,
  type History,
  keyValueModel,
  type TransactionStep,
  timeStaleness,
} from 'meldkit/check'
import { expect, test } from 'vitest'
import { byProcess } from '../../../src/lab/check/history'
import { growth, stepsOf } from '../../support/steps'
import { diceFrom, seed } from './support/dice'
import { hasHistories, registerRecords, storeRecords } from './support/histories'

const options = { initial: 0 }

/** Returns a history of one register, whose reads may be stale. */
function longHistory(operations: number, staleBy: number): History {
  const dice = diceFrom(7)
  return Array.from({ length: operations }, (_, i) => {
    const call = i * 10 - dice(30)
    const isWrite = i % 4 === 0
    const from = Math.max(0, i - dice(staleBy + 1))
    return {
      process: `p${i}`,
      key: 'x',
      ...(isWrite ? { name: 'write', input: i + 1 } : { name: 'read', output: from - (from % 4) + 1 }),
      outcome: 'ok' as const,
      call,
      return: i * 10 + dice(30),
    }
  })
}

test('registers: four times as many operations take a little more than four times as many steps', () => {
  const [small, large] = [longHistory(2000, 0), longHistory(8000, 0)]
  expect(checkRegister(small, options).kind).toBe('ok')
  const steps = stepsOf(() => checkRegister(small, options))
  // Grouping is one pass over the history.
  expect(steps / stepsOf(() => byProcess(small))).toBeLessThan(20)
  expect(stepsOf(() => checkRegister(large, options)) / steps).toBeLessThan(6)
})

test('measuring staleness scales about linearly', () => {
  expect(growth(size => timeStaleness(longHistory(size, 40), options), 1000)).toBeLessThan(3)
})

/** Transactions that take effect one after the other, eight at a time in progress, on lists of up to 32 values. */
function inTurns(count: number): History {
  const dice = diceFrom(seed)
  const lists = new Map<string, number[]>()
  return Array.from({ length: count }, (_, i) => {
    const steps = Array.from({ length: 4 }, (): TransactionStep => {
      const key = `k${(i >> 6) * 4 + dice(4)}`
      const list = lists.get(key) ?? []
      lists.set(key, list)
      if (dice(2) === 0 || list.length === 32) return ['r', key, list.slice()]
      list.push(list.length)
      return ['append', key, list.length - 1]
    })
    return {
      process: `p${i % 8}`,
      key: '',
      name: 'txn',
      output: steps,
      outcome: 'ok',
      call: i - (i % 8) / 16,
      return: i + 7,
    }
  })
}

test('transactions: twice as many take twice as many steps, also when the last two go wrong', () => {
  const last = { key: '', name: 'txn', outcome: 'ok', call: 1e6, return: 1e6 + 1 } as const
  const skew: History = [
    {
      ...last,
      process: 'a',
      output: [
        ['r', 'x', []],
        ['append', 'y', 1],
      ],
    },
    {
      ...last,
      process: 'b',
      output: [
        ['r', 'y', []],
        ['append', 'x', 1],
      ],
    },
  ]
  const check = (size: number) => {
    const history = inTurns(size)
    expect(checkTransactions(history, 'strict serializable').kind).toBe('ok')
    const verdict = checkTransactions([...history, ...skew], 'strict serializable')
    expect(verdict.kind === 'violation' && verdict.operations).toEqual(skew)
  }
  expect(growth(check, 2000)).toBeLessThan(2.5)
})

test.skipIf(!hasHistories)('recorded etcd and key-value histories take few steps', () => {
  const steps = [
    ...registerRecords().map(({ history }) => checkLinearizable(casRegisterModel(), history).steps),
    ...storeRecords().map(({ history }) => checkLinearizable(keyValueModel(), history).steps),
  ]
  console.log(
    steps.length,
    'histories',
    steps.reduce((sum, count) => sum + count, 0),
  )
  // These are the steps of the search, which a verdict reports and its budget limits. Some 350,000 for all 34.
  expect(steps.reduce((sum, count) => sum + count, 0)).toBeLessThan(1_000_000)
})
