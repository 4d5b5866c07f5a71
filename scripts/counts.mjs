// Counts the results in vitest's JSON reports. `node scripts/counts.mjs PASSED FAILED` ends a run of .ci/run with that
// many stages: it names the tests that passed only on their retry, and counts the quick and slow tests.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { root } from './ensure-install.mjs'

/** Returns the path of the report of a depth or a suite, such as `quick` or `servers`. */
export const reportOf = name => join(root, '.reports', `vitest-${name}.json`)

const filesIn = report => (existsSync(report) ? JSON.parse(readFileSync(report, 'utf8')).testResults : [])

/** Returns a line for each flaky test, which the minimal reporter does not show. */
export const retriedLines = report =>
  filesIn(report).flatMap(({ name, assertionResults }) =>
    assertionResults
      .filter(test => test.status === 'passed' && test.failureMessages.length > 0)
      .map(test => `Passed only on its retry: ${relative(root, name)} > ${test.fullName}`),
  )

/** A test in several reports counts once. A missing report, or a file that fails outside its tests, is one failure. */
export function readCounts(reports) {
  const statuses = new Map(reports.filter(path => !existsSync(path)).map(path => [path, 'failed']))
  for (const path of reports) {
    const repeats = new Map()
    for (const { name, status, assertionResults: tests } of filesIn(path)) {
      if (status === 'failed' && tests.every(test => test.status !== 'failed')) statuses.set(name, status)
      for (const test of tests) {
        const title = `${name} ${test.fullName}`
        repeats.set(title, (repeats.get(title) ?? 0) + 1)
        const id = `${title} ${repeats.get(title)}`
        if (test.status === 'failed' || !['passed', 'failed'].includes(statuses.get(id))) statuses.set(id, test.status)
      }
    }
  }
  const [passed, failed] = ['passed', 'failed'].map(status => [...statuses.values()].filter(s => s === status).length)
  return { passed, failed, skipped: statuses.size - passed - failed }
}

export const countsLine = ({ passed, failed, skipped }) => `${passed} passed, ${failed} failed, ${skipped} skipped`

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [passed = 0, failed = 0] = process.argv.slice(2).map(Number)
  const names = readdirSync(join(root, '.reports')).flatMap(file => /^vitest-(.+)\.json$/.exec(file)?.[1] ?? [])
  const retried = names.map(reportOf).flatMap(retriedLines)
  console.log(retried.join('\n') || 'No test needed its retry.')
  const counts = readCounts(['quick', 'slow', 'all'].filter(name => names.includes(name)).map(reportOf))
  // A failing test also fails its stage.
  console.log(countsLine({ ...counts, passed: counts.passed + passed, failed: Math.max(counts.failed, failed) }))
}
