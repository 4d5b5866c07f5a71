// The checks in the public functions do not change their complexity on clocks that the library made.
// @module-tag slow

import * as clocks from 'meldkit/clocks'
import { expect, test } from 'vitest'
import { growth, stepsOf } from '../support/steps'

const countersOf = (size: number) => new Map(Array.from({ length: size }, (_, i) => [`r${i}`, 2]))

/** Each case builds a clock of some size, and returns the work to count. */
const cases: Record<string, (size: number) => () => unknown> = {
  'a lookup in a new vector': size => {
    const vector = clocks.versionVector(countersOf(size))
    return () => clocks.counterOf(vector, 'r7')
  },
  'a tick, a comparison and a join': size => {
    const clock = clocks.vectorClock(countersOf(size))
    return () => {
      const next = clocks.vectorClockTick(clock, 'r7')
      return [clocks.compareVectorClocks(clock, next), clocks.joinVersions(clock, next)]
    }
  },
  'adding a range and looking it up': size => {
    const context = clocks.contextOf(countersOf(size))
    return () => clocks.hasSeen(clocks.addRange(context, 'r7', 5, 6), 'r7', 5)
  },
  'a lookup among many gaps': size => {
    const context = clocks.causalContextFromJson({ a: Array.from({ length: size }, (_, i) => [2 * i + 1, 2 * i + 1]) })
    return () => clocks.hasSeen(context, 'a', 7)
  },
  'updating a row of a matrix': size => {
    const rows = new Map([...countersOf(size).keys()].map(id => [id, { a: 1 }]))
    const matrix = clocks.matrixClockFromJson({ epoch: 1, rows })
    return () => clocks.joinMatrices(matrix, clocks.matrixUpdate(matrix, 1, 'r7', { a: 2 }))
  },
  'forking a stamp with many events': size => {
    const eventOf = (leaves: number): unknown =>
      leaves < 2 ? { base: 0, left: 0, right: 1 } : { base: 0, left: eventOf(leaves / 2), right: eventOf(leaves / 2) }
    const stamp = clocks.itcStampFromJson({ id: 1, event: eventOf(size) })
    return () => clocks.itcFork(stamp).map(clocks.itcPeek)
  },
}

test.each(Object.entries(cases))('%s takes at most twice the steps at ten times the size', (_, prepare) => {
  const [small, large] = [prepare(1000), prepare(10_000)]
  expect(stepsOf(large) / stepsOf(small)).toBeLessThan(2)
})

test('reading a plain object grows evenly', () => {
  expect(growth(size => clocks.vectorClockFromJson(Object.fromEntries(countersOf(size))), 2000)).toBeLessThan(2.3)
})
