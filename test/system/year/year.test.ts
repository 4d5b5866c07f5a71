// @module-tag long
// A room costs in month 12 what it did in month 2. Each year runs in a process of its own, which it can measure.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../support/depth'
import { allowances, exceeded, type Figure, type Month, type Report, tableOf } from './figures'

const cwd = fileURLToPath(new URL('../../../', import.meta.url))
const timeout = byDepth(1, 1, 4) * 1_800_000

/** Also resolves if a figure exceeds its bound. Rejects if a value is wrong. */
const simulate = (...args: string[]): Promise<Report> =>
  new Promise((resolve, reject) =>
    execFile(process.execPath, ['scripts/simulate.mjs', 'year', '--json', ...args], { cwd }, (error, output) =>
      output === '' ? reject(error) : resolve(JSON.parse(output)),
    ),
  )

test('a figure may grow by a quarter, and by its allowance for each new writer', () => {
  const monthOf = (number: number, writers: number, peakOf: (allowance: number) => number): Month => {
    const peaks = Object.fromEntries(Object.entries(allowances).map(([figure, each]) => [figure, peakOf(each)]))
    return { number, writers, peaks }
  }
  const early = monthOf(2, 300, () => 1000)
  const exceededBy = (bytes: number) => exceeded({ early, late: monthOf(12, 310, each => 1250 + 10 * each + bytes) })
  expect(exceededBy(0)).toEqual([])
  expect(exceededBy(1)).toEqual(Object.keys(allowances))
  expect(exceededBy(Number.NaN)).toEqual(Object.keys(allowances))
  expect(exceeded({ early, late: monthOf(12, 310, () => 100) })).toEqual(Object.keys(allowances))
})

describe('in the simulated year', slow, () => {
  test.each([
    ['never closes', 'open', '30'],
    // Each of its visits opens the room, so 30 a day take more than 90 minutes.
    ['is only visited briefly', 'brief', '10'],
  ])('a room that %s stays within its bounds', { timeout }, async (_, setting, visitsMax) => {
    const report = await simulate('--only', setting, '--visits', byDepth('1', '4', visitsMax))
    expect(exceeded(report), tableOf(report, true)).toEqual([])
    // Both classes have passed the threshold of 256 writers, and then kept gaining them.
    expect(report.early.writers).toBeGreaterThan(2 * 256)
    expect(report.late.writers - report.early.writers).toBeGreaterThan(500)
  })

  test('lost offline edits are noticed', { timeout }, async () => {
    await expect(simulate('--only', 'brief', '--without', 'edits')).rejects.toThrow('ERR_ASSERTION')
  })

  const symptoms: [without: string, figures: Figure[]][] = [
    ['snapshots', ['stored bytes, server', 'stored bytes, backup', 'stored bytes, whole device']],
    ['compaction', ['first load, whole']],
    ['writers', ['first load, newest 50', 'reconnect bytes, whole', 'reconnect steps, whole']],
  ]

  test.runIf(byDepth(false, true, true)).each(symptoms)(
    'a room without %s fails',
    { timeout },
    async (without, figures) => {
      expect(exceeded(await simulate('--only', 'brief', '--without', without))).toEqual(expect.arrayContaining(figures))
    },
  )
})
