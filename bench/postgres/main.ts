/** `npm run bench -- postgres [JOB…]`: rooms on PostgreSQL, beside an earlier commit. Called by run.mjs. */
import { execFileSync } from 'node:child_process'
import { loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { program } from '../../scripts/servers/programs'
import { chosen } from '../shared/chosen'
import { flagsWithCommit } from '../shared/flags'
import { writePage } from '../shared/pages'
import { jobs, measure, type Row } from './jobs'
import { pageOf, tableOf } from './tables'

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: flagsWithCommit })
const offered = { of: 'of postgres', jobs: Object.keys(jobs), peers: [], kind: 'builds' }
const { isWanted } = chosen(offered, positionals.slice(1), options)
const files = { earlier: options['earlier-side'] as string, now: options.side as string }
const settings = { files, rounds: Number(options.rounds), scale: Number(options.scale) }
const [loadBefore] = loadavg()
const startMs = performance.now()

const rows: Row[] = []
for (const [name, job] of Object.entries(jobs)) {
  if (!isWanted(name)) continue
  process.stderr.write(`${name}\n`)
  rows.push(...(await measure(job, settings)))
}

const versionOf = (name: string): string =>
  /\d+(\.\d+)+/.exec(execFileSync(program(name), ['--version'], { encoding: 'utf8' }))?.[0] ?? ''

const table = tableOf(rows)
console.log(table)
if (options.write) {
  const versions = new Map(['postgres', 'pgbouncer'].map(name => [name, versionOf(name)]))
  const minutes = (performance.now() - startMs) / 60_000
  writePage(options, 'postgres', pageOf(table, settings.rounds, { minutes, loadBefore, versions }))
}
