// Skips the tests that wait for their turn (scripts/turns.mjs).

import { basename } from 'node:path'
import type { RunnerTask, RunnerTestCase, TestContext } from 'vitest'
import { hasTurn, offsetOf, turn, turns } from '../../scripts/turns.mjs'

const isSearch = ({ tags }: RunnerTestCase) => tags?.includes('search') === true

const testsIn = (task: RunnerTask): RunnerTestCase[] => (task.type === 'test' ? [task] : task.tasks.flatMap(testsIn))

/** Returns the position by which a test takes turns, or undefined if it always runs. */
export function positionOf(test: RunnerTestCase, isOnDist: boolean): number | undefined {
  const offset = offsetOf(basename(test.file.filepath))
  if (isSearch(test)) return offset + testsIn(test.file).filter(isSearch).indexOf(test)
  // These have run on src/ already. Those of one file stay together, since they may add to one tally.
  return isOnDist && test.tags?.includes('slow') ? offset : undefined
}

export function skipUntilTurn(test: RunnerTestCase, skip: TestContext['skip']): void {
  const position = positionOf(test, process.env.MELDKIT_TESTS === 'built')
  if (position !== undefined && !hasTurn(position)) skip(`It runs in turn ${(position % turns) + 1}, not ${turn}.`)
}
