// The turns of CI leave nothing out, and its last lines name the tests that needed their retry.

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, type RunnerTestCase, test } from 'vitest'
import { retriedLines } from '../../scripts/counts.mjs'
import { hasTurn, turns } from '../../scripts/turns.mjs'
import { slow } from '../support/depth'
import { root } from '../support/source'
import { positionOf } from '../support/turns'

const allTurns = Array.from({ length: turns }, (_, at) => at + 1)

test('each position has exactly one turn, and all turns get as many', () => {
  const positions = Array.from({ length: 3 * turns }, (_, at) => at)
  const shares = allTurns.map(turn => positions.filter(at => hasTurn(at, turn)))
  expect(shares.flat().sort((a, b) => a - b)).toEqual(positions)
  expect(new Set(shares.map(({ length }) => length))).toEqual(new Set([3]))
})

test('searches follow each other, slow tests on dist/ stay together, and the rest always run', () => {
  const file = { type: 'suite', filepath: 'a.test.ts', tasks: [] as object[] }
  const tests = [['search'], [], ['slow'], ['slow', 'search'], ['slow']].map(tags => ({ type: 'test', file, tags }))
  file.tasks.push(tests[0]!, { type: 'suite', tasks: tests.slice(1) })
  const positions = (isOnDist: boolean) => tests.map(each => positionOf(each as unknown as RunnerTestCase, isOnDist))
  const first = positions(false)[0]!
  expect(positions(false)).toEqual([first, undefined, undefined, first + 1, undefined])
  expect(positions(true)).toEqual([first, undefined, first, first + 1, first])
})

test('a turn that does not exist is refused', slow, () => {
  const env = { ...process.env, MELDKIT_TURN: `${turns + 1}` }
  const { status, stderr } = spawnSync(process.execPath, ['scripts/turns.mjs'], { cwd: root, env, encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringContaining(`from 1 to ${turns}`)])
})

test('a test is named if it has failed and then passed', () => {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-report-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const assertionResults = [
    { fullName: 'steady', status: 'passed', failureMessages: [] },
    { fullName: 'flaky', status: 'passed', failureMessages: ['timeout'] },
    { fullName: 'broken', status: 'failed', failureMessages: ['wrong', 'wrong'] },
  ]
  const report = join(folder, 'report.json')
  writeFileSync(report, JSON.stringify({ testResults: [{ name: join(root, 'a.test.ts'), assertionResults }] }))
  expect(retriedLines(report)).toEqual([expect.stringContaining('a.test.ts > flaky')])
})
