// Our synchronous runner agrees with that of fast-check 4, so that recorded seeds and paths replay.

import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { findFailure } from '../../../src/lab/laws/find-failure'
import { randomSources } from '../../../src/lab/laws/random-sources'
import { slow } from '../../support/depth'

const lists = fc.nat(50).chain(max => fc.array(fc.integer({ min: -max, max: 1000 }), { minLength: 1 }))
const isLarge = (list: readonly number[]) => list.length > 2 && list.some(item => item > 500)

test.each([1, 0, -7, 2 ** 32 + 5, 1.5])('seed %d gives the values of fc.sample', slow, seed => {
  const values: unknown[] = []
  findFailure(lists, { seed, runs: 1100, shrink: false }, list => values.push(list) < 0)
  expect(values).toEqual(fc.sample(lists, { seed, numRuns: 1100 }))
})

test.each([1, 2, 3, 4, 5])('seed %i shrinks along the path of fc.check, and each part of it replays', slow, seed => {
  const property = fc.property(lists, list => !isLarge(list))
  const whole = fc.check(property, { seed }).counterexamplePath?.split(':') ?? []
  expect(whole.length).toBeGreaterThan(1)
  for (const path of ['', ...whole.map((_, at) => whole.slice(0, at + 1).join(':'))])
    for (const shrink of [true, false]) {
      const expected = fc.check(property, { seed, path, endOnFailure: !shrink })
      const found = findFailure(lists, { seed, path, runs: 100, shrink }, isLarge)
      expect([found?.value, found?.path]).toEqual([expected.counterexample?.[0], expected.counterexamplePath])
    }
})

test('a clone of a source does not advance the source', () => {
  const random = randomSources(1).next().value
  expect(random.clone().nextInt(0, 1e9)).toBe(random.nextInt(0, 1e9))
})

test('a value that fc.pre skips is no run, and skipping all of them is an error', () => {
  let runs = 0
  const runWhere = (isValid: (value: number) => boolean) =>
    findFailure(fc.nat(), { seed: 1, runs: 20, shrink: true }, value => {
      fc.pre(isValid(value))
      return ++runs < 0
    })
  expect(runWhere(value => value % 2 === 0)).toBeUndefined()
  expect(runs).toBe(20)
  expect(() => runWhere(() => false)).toThrow('fc.pre rejected almost all runs')
})

test.each(['one', '0:999:0'])('the path %s is refused', path => {
  expect(() => findFailure(fc.nat(9), { seed: 1, path, runs: 1, shrink: true }, () => true)).toThrow('Cannot replay')
})

test('each run has the bias that fast-check gives it', slow, () => {
  const biases: fc.Arbitrary<unknown> = Object.create(fc.nat(), {
    generate: { value: (_: fc.Random, bias: number) => new fc.Value(bias, undefined) },
  })
  const found: unknown[] = []
  findFailure(biases, { seed: 1, runs: 10_001, shrink: false }, bias => found.push(bias) < 0)
  expect(found).toEqual(fc.sample(biases, 10_001))
})

test('global hooks and settings of fast-check 4 apply', () => {
  const options = { seed: 1, runs: 100, shrink: true }
  const plain = findFailure(lists, options, isLarge)
  const before = fc.readConfigureGlobal()
  onTestFinished(() => fc.configureGlobal(before))
  let [hooks, runs] = [0, 0]
  fc.configureGlobal({ ...before, beforeEach: () => void hooks++ })
  const found = findFailure(lists, options, list => ++runs > 0 && isLarge(list))
  expect([found?.value, found?.path, hooks]).toEqual([plain?.value, plain?.path, runs])
  expect(findFailure(lists, options, () => false)).toBeUndefined()
  expect(() => findFailure(lists, options, () => JSON.parse('{'))).toThrow(SyntaxError)
})
