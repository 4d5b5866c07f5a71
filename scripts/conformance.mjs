// Records which properties each engine has. `npm test -- --servers --write` saves the test results in
// test/adapters/engine/conformance.json, and scripts/tables.mjs turns them into a table in docs/internals/engine.md.

import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { importTs } from './run-ts.mjs'

export const conformanceFile = 'test/adapters/engine/conformance.json'

/** The engines in the order of the table, by entry point; `files` are the tests that try them on real servers. */
export const triedEngines = {
  postgres: { title: 'PostgreSQL', files: ['postgres', 'postgres-killed'], program: 'postgres' },
  etcd: { title: 'etcd', files: ['etcd'], program: 'etcd' },
  nats: { title: 'NATS JetStream', files: ['nats'], program: 'nats-server' },
  redis: { title: 'Redis', files: ['redis-engine', 'redis-strong'], program: 'redis-server' },
  memcached: { title: 'memcached', files: ['memcached'], program: 'memcached' },
}

/**
 * Each property with the engine laws that check it. `tests` are the titles of further tests. An engine has a property
 * if all of these that ran have passed.
 */
export const properties = [
  {
    name: 'correct outcome by the deadline',
    laws: [
      'strong: deadlines hold',
      'relay: deadlines hold',
      'relay: each publish has its own deadline',
      'cache: never in the way',
    ],
  },
  {
    name: 'linearizable',
    laws: ['strong: one wins', 'strong: linearizable', 'strong: reads see writes', 'strong: old revisions are refused'],
  },
  { name: 'linearizable under faults', laws: ['strong: linearizable under faults'] },
  {
    name: 'retries apply once',
    laws: ['strong: stores count right', 'strong: stores count right under faults'],
  },
  { name: 'transactions are atomic or rejected', laws: ['strong: all or none'] },
  { name: 'watches reach the latest value', laws: ['strong: a watch misses no end'] },
  {
    name: 'subscriptions survive reconnects',
    laws: ['strong: a watch goes on after a cut', 'relay: goes on after a cut'],
  },
  {
    name: 'ordered stream without gaps',
    laws: ['relay: one order', 'relay: one at a time', 'relay: next is next', 'relay: ends are watched'],
  },
  { name: 'new stores load snapshots', laws: ['relay: snapshots', 'relay: stores converge'] },
  { name: 'stores converge under faults', laws: ['relay: stores converge under faults'] },
  {
    name: 'any key and allowed size',
    laws: [
      'strong: any key',
      'strong: any size that is promised',
      'relay: any message, any stream',
      'cache: others see updates',
    ],
  },
  { name: 'concurrent cache updates merge', laws: ['cache: updates at once are merged'] },
  { name: 'cached values expire', laws: ['cache: what is not said again goes'] },
  { name: 'cache notifications, if supported', laws: ['cache: who listens is told'] },
  {
    name: 'no calls after `close`',
    laws: ['strong: closed is closed', 'relay: closed is closed', 'cache: closed is closed'],
  },
  {
    name: 'guarantees hold when servers are killed',
    laws: [],
    tests: [
      'loses no acknowledged write when it is killed and restarted',
      'stay linearizable while the leader is killed, links are cut and slow, and a server hangs',
      'stay linearizable and lose no message while leaders are killed and links are cut or slow',
      'converge, even if they join late or are closed while Redis loses everything',
      'the register stays linearizable while servers are killed and one is replaced',
      'causes misses only for its own keys, and is used again after a restart',
    ],
  },
]

const known = new Set(properties.flatMap(({ laws, tests = [] }) => [...laws, ...tests]))

export const readConformance = root => JSON.parse(readFileSync(join(root, conformanceFile), 'utf8'))

/** Returns the saved results, updated from a vitest report. */
export function withReport(before, report, versionOf) {
  const after = {}
  for (const [engine, { files, program }] of Object.entries(triedEngines)) {
    const ran = report.testResults
      .filter(({ name }) => files.some(file => name.endsWith(`/test/system/servers/${file}.test.ts`)))
      .flatMap(({ assertionResults }) => assertionResults)
      .filter(({ title, status }) => known.has(title) && (status === 'passed' || status === 'failed'))
    const old = before[engine]
    if (ran.length === 0) {
      if (old !== undefined) after[engine] = old
      continue
    }
    const results = { ...old?.results, ...Object.fromEntries(ran.map(({ title, status }) => [title, status])) }
    const sorted = [...known].filter(title => Object.hasOwn(results, title)).map(title => [title, results[title]])
    after[engine] = { version: versionOf(program), results: Object.fromEntries(sorted) }
  }
  return after
}

/** Keeps the results of the run that wrote this report. */
export async function writeConformance(root, reportFile) {
  const { program } = await importTs('scripts/servers/programs.ts')
  const versionOf = name => {
    const text = execFileSync(program(name), ['--version'], { encoding: 'utf8' })
    return /\d+(\.\d+)+/.exec(text)?.[0] ?? ''
  }
  const after = withReport(readConformance(root), JSON.parse(readFileSync(reportFile, 'utf8')), versionOf)
  writeFileSync(join(root, conformanceFile), `${JSON.stringify(after, null, 2)}\n`)
}

/** The rows of the table: yes, **no**, or nothing where an engine does not promise it. */
export function conformanceRows(data) {
  const engines = Object.keys(triedEngines)
  const cellOf = (engine, { laws, tests = [] }) => {
    const results = [...laws, ...tests].flatMap(title => data[engine]?.results[title] ?? [])
    if (results.length === 0) return ''
    return results.every(result => result === 'passed') ? 'yes' : '**no**'
  }
  return [
    ['', ...engines.map(engine => triedEngines[engine].title)],
    ...properties.map(property => [property.name, ...engines.map(engine => cellOf(engine, property))]),
    ['tested version', ...engines.map(engine => data[engine]?.version ?? '')],
  ]
}
