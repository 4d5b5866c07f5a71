// The test histories detect known bugs of transaction checkers.
// @module-tag slow

import { type History, type IsolationLevel, isolationLevels } from 'meldkit/check'
import { expect, test } from 'vitest'
import { type Mistake, mistakes, plainIsolation } from './mutants/plain-transactions'
import { diceFrom, seed } from './support/dice'
import { mustEqual } from './support/register-histories'
import { smallHistory } from './support/transaction-database'
import { hasLevel } from './support/transaction-oracles'

/** The number of histories for the correct checker, and the limit for finding a bug. Some bugs appear rarely. */
const [count, countMax] = [1_500, 20_000]

interface Sample {
  readonly history: History
  readonly has: ReadonlyMap<IsolationLevel, boolean>
}

const dice = diceFrom(seed)
const known: Sample[] = []

/** The same histories for all, made when they are first needed. */
function sampleAt(at: number): Sample {
  while (known.length <= at) {
    const history = smallHistory(dice)
    known.push({ history, has: new Map(isolationLevels.map(level => [level, hasLevel(history, level)])) })
  }
  return known[at] as Sample
}

/**
 * True if the buggy checker is wrong at some level. For snapshot isolation only false alarms count, because even a
 * correct checker misses violations among unread appends.
 */
function isWrong({ history, has }: Sample, mistake: Mistake | undefined): boolean {
  return isolationLevels.some(level => {
    const isRight = has.get(level)
    const accepts = plainIsolation(history, level, mistake)
    return level === 'snapshot isolation' ? isRight && !accepts : isRight !== accepts
  })
}

test('the reference checker is correct without a bug', () => {
  for (let at = 0; at < count; at++) mustEqual(isWrong(sampleAt(at), undefined), false, sampleAt(at).history)
})

test.each(Object.keys(mistakes) as Mistake[])('detects the bug: %s', mistake => {
  let at = 0
  while (at < countMax && !isWrong(sampleAt(at), mistake)) at++
  expect(at).toBeLessThan(countMax)
})
