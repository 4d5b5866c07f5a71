// The folders that the table does not mark impure are pure; the rules themselves are tried on bad sources first.

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { rowOf } from '../support/architecture'
import { slow } from '../support/depth'
import { purityProblems } from '../support/purity'
import { filesIn, root, source, sources } from '../support/source'
import { folders } from './architecture-table'

test('src/ is pure outside the folders that the table marks impure', slow, () => {
  const pure = sources().filter(({ path }) => !folders[rowOf(path, folders)]?.impure)
  expect(pure.flatMap(purityProblems)).toEqual([])
})

describe('no test measures time', () => {
  /** Time that has passed, or a clock that is read for nothing else. */
  const elapsed = /\bnow\(\) - |- (performance|Date)\.now\(\)|\bcpuUsage\b|\bhrtime\b|console\.time\b/

  test('count steps (test/support/steps.ts), or move it to bench/', slow, () => {
    // Programs that print how fast they are, and faults that happen at a time.
    const mayMeasure = /^system\/(processes\/support\/|nodes\/support\/jobs|purity\.test)|^quorum\/check-protocols/
    const files = [...filesIn('test', '.ts'), ...filesIn('test', '.tsx')].filter(path => !mayMeasure.test(path))
    const lines = files.flatMap(path =>
      readFileSync(`${root}test/${path}`, 'utf8')
        .split('\n')
        .flatMap((line, i) => (elapsed.test(line) ? [`test/${path}:${i + 1}: ${line.trim()}`] : [])),
    )
    expect(files.length).toBeGreaterThan(200)
    expect(lines).toEqual([])
  })

  test.each(['expect(performance.now() - start).toBeLessThan(9)', 'start - Date.now()', 'process.cpuUsage()'])(
    'found: %s',
    text => expect(text).toMatch(elapsed),
  )

  test.each(['while (performance.now() < endMs)', 'const endMs = performance.now() + 30_000'])('allowed: %s', text =>
    expect(text).not.toMatch(elapsed),
  )
})

describe('the rules can fail', () => {
  const problems = (text: string) => purityProblems(source('base/a.ts', text)).length

  test.each([
    'f(Date.now())',
    'new Date()',
    'new Date(text)',
    'new Date(+year, +month)',
    'new Date(+Date.now())',
    'const now = Date',
    'crypto.getRandomValues(b)',
    'globalThis.crypto',
    'setTimeout(f, 1)',
    'const g = { setTimeout }',
    'queueMicrotask(f)',
    'process.env.A',
    'console.log(1)',
    'new Intl.Collator()',
    'new WeakRef(a)',
    'Math.random()',
    'Math.log(2)',
    "Math['log'](2)",
    'const { log } = Math',
    'Math.sin(1)',
    'f(2 ** n)',
    'f(() => { a **= 2 })',
    'a.localeCompare(b)',
    'a.normalize()',
    'a.toLocaleLowerCase()',
    'let count = 0',
    'var count = 0',
    'export let count = 0',
    'const cache = new Map()',
    'const seen = new Set<string>()',
    'const list: string[] = []',
    'const record = {}',
    'const record: Record<string, number> = {}',
    'const nested = { list: [1] }',
    'const frozen = Object.freeze(new Map())',
  ])('%s', text => {
    expect(problems(text)).toBe(1)
  })

  test.each([
    'f(a.Date, { Date: 1 })',
    'type A = Date',
    'new Date(+time)',
    'Math.floor(Math.sqrt(2)) + Math.PI',
    'f(2n ** 64n)',
    'const f = () => { let n = 0; const m = new Map(); return [n, m] }',
    'const memo = new WeakMap()',
    'const list = Object.freeze([1])',
    'const list = [1] as const',
    'const list: readonly number[] = [1]',
    'const none: DotFun<never> = []',
    'const names: ReadonlySet<string> = new Set()',
    'const type = define({ bottom: 0 })',
    '// Date in a comment',
  ])('allowed: %s', text => {
    expect(problems(text)).toBe(0)
  })
})
