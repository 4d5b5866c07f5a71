// The test histories detect known checker bugs: each makes a checker disagree with brute force, or much slower.
// @module-tag slow

import { checkLinearizable, illegal, type Model, queueModel, registerModel } from 'meldkit/check'
import { expect, test } from 'vitest'
import { type Mistake, mistakes, plainSearch } from './mutants/plain-search'
import { isLinearizable } from './support/brute-force'
import { diceFrom, seed } from './support/dice'
import { kindOf } from './support/kind'
import { type NaiveObject, naiveObjects, queue } from './support/naive-objects'
import { randomHistory } from './support/random-history'

const count = 600

function wrongVerdicts(mistake: Mistake | undefined): number {
  let wrong = 0
  for (let i = 0; i < count; i++) {
    const object = naiveObjects[i % naiveObjects.length] as NaiveObject
    const dice = diceFrom(seed + i)
    const history = randomHistory(object, dice, { operations: 1 + dice(7), processes: 3, keys: 2 })
    if (plainSearch(object.model, history, mistake) !== isLinearizable(object, history)) wrong++
  }
  return wrong
}

test('the reference search is correct without a bug', () => {
  expect(wrongVerdicts(undefined)).toBe(0)
})

test.each(Object.keys(mistakes) as Mistake[])('detects the bug: %s', mistake => {
  expect(wrongVerdicts(mistake)).toBeGreaterThan(0)
})

/** Counts the wrong verdicts on queue histories. */
function wrongWith(model: Model<readonly unknown[]>): number {
  let wrong = 0
  for (let i = 0; i < count; i++) {
    const dice = diceFrom(seed + i)
    const history = randomHistory(queue, dice, { operations: 1 + dice(7), processes: 3, keys: 2 })
    if ((kindOf(checkLinearizable(model, history)) === 'ok') !== isLinearizable(queue, history)) wrong++
  }
  return wrong
}

test('detects a model that mutates its state', () => {
  const model = queueModel()
  expect(wrongWith(model)).toBe(0)
  const step: typeof model.step = (values, operation) => {
    const next = model.step(values, operation)
    if (next !== illegal) (values as unknown[]).splice(0, values.length, ...next)
    return next === illegal ? illegal : values
  }
  expect(wrongWith({ ...model, initial: [], step })).toBeGreaterThan(0)
})

test('detects a model with one key for all states', () => {
  expect(wrongWith({ ...queueModel(), stateKey: () => 0 })).toBeGreaterThan(0)
})

test('detects a model that mistakes updates for reads', () => {
  const isRead = ({ name }: { readonly name: string }) => name === 'dequeue'
  expect(wrongWith({ ...queueModel(), isRead })).toBeGreaterThan(0)
})

test('comparing states by reference defeats the cache', () => {
  // Eight writes of two values at once, and a read of a third: every order is tried, or every set of writes.
  const writes = Array.from({ length: 8 }, (_, i) => ({
    ...{ process: `p${i}`, key: 'x', name: 'write', outcome: 'ok', call: 0, return: 9 },
    input: [i],
  }))
  const read = { process: 'r', key: 'x', name: 'read', output: [9], outcome: 'ok', call: 10, return: 11 }
  const history = [...writes, read] as const
  let states = 0
  const byReference: Model<unknown> = { ...registerModel(), stateKey: () => states++ }
  const steps = (model: Model<unknown>) => checkLinearizable(model, history as never, { stepsMax: 100_000 }).steps
  expect(steps(byReference)).toBeGreaterThan(10 * steps(registerModel()))
})
