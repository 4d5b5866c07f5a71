// The table in docs/internals/engine.md covers all engines and all their laws.

import { readFileSync } from 'node:fs'
import { memoryEngine } from 'meldkit/engine/memory'
import { engineLaws } from 'meldkit/laws'
import { expect, test } from 'vitest'
import {
  conformanceRows,
  properties,
  readConformance,
  triedEngines,
  withReport,
} from '../../../scripts/conformance.mjs'
import { root } from '../../support/source'

const { cache, relay, strong, ...faults } = memoryEngine()
const lawsOf = (subject: Parameters<typeof engineLaws>[0]) => engineLaws(subject).map(({ name }) => name)
const all = lawsOf({ cache, relay, strong, faults })
type Conformance = Record<string, { version: string; results: Record<string, 'passed' | 'failed'> }>

const again = 'npm test -- --servers --write'

test('the table has every engine except the in-memory one', () => {
  const { exports } = JSON.parse(readFileSync(`${root}package.json`, 'utf8')) as { readonly exports: object }
  const entries = Object.keys(exports).flatMap(path => /^\.\/engine\/(.+)/.exec(path)?.[1] ?? [])
  expect(Object.keys(triedEngines).sort()).toEqual(entries.filter(name => name !== 'memory'))
})

test('its properties cover all laws, and name tests that exist', () => {
  expect([...new Set(properties.flatMap(({ laws }) => laws))].sort()).toEqual([...all].sort())
  const code = Object.values(triedEngines).flatMap(({ files }) =>
    files.map(file => readFileSync(`${root}test/system/servers/${file}.test.ts`, 'utf8')),
  )
  const missing = properties
    .flatMap(({ tests = [] }) => tests)
    .filter(title => !code.some(text => text.includes(`test('${title}'`)))
  expect(missing).toEqual([])
})

test(`every engine was tried by all laws of what it can do (${again})`, () => {
  const data = readConformance(root)
  for (const engine of Object.keys(triedEngines)) {
    const tried = Object.keys(data[engine]?.results ?? {})
    const can = ['cache', 'relay', 'strong'].filter(kind => tried.some(name => name.startsWith(`${kind}: `)))
    expect(can, engine).not.toEqual([])
    const required = all.filter(name => can.some(kind => name.startsWith(`${kind}: `)))
    expect(tried.filter(name => all.includes(name)).sort(), engine).toEqual(required.sort())
    // Each engine also has a test that kills its servers.
    expect(tried.length, engine).toBeGreaterThan(required.length)
  }
})

test('one broken law shows as "no", and a later run replaces an earlier one', () => {
  const run = (status: string): unknown => ({
    testResults: [
      {
        name: '/x/test/system/servers/etcd.test.ts',
        assertionResults: [
          { title: 'strong: one wins', status },
          { title: 'strong: linearizable', status: 'passed' },
          { title: 'something else', status: 'failed' },
        ],
      },
    ],
  })
  const cell = (data: Conformance) => conformanceRows(data).find(([name]) => name?.includes('linearizable'))?.[2]
  const broken = withReport({}, run('failed'), () => '1.0')
  expect(cell(broken)).toBe('**no**')
  expect(cell(withReport(broken, run('passed'), () => '1.1'))).toBe('yes')
  expect(cell(withReport(broken, run('skipped'), () => '1.1'))).toBe('**no**')
  expect(cell({})).toBe('')
})
