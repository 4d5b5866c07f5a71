// `npm run bench -- views [JOB…]`: the cost of one changed row in a lazy view, beside db-ivm. Prints the table of
// docs/benchmarks/views.md, and `--write` puts it there.

import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { gzipSync } from 'node:zlib'
import { buildSync } from 'esbuild'
import { medians } from '../shared/figures'
import { jobs } from './peer'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    side: { type: 'string', default: '' },
    write: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '3' },
    sizes: { type: 'string', default: '50000,500000' },
  },
})
const chosen = Object.entries(jobs).filter(([job]) => positionals.length < 2 || positionals.includes(job))
const libraries = ['meldkit', 'db-ivm']
const columns = { warm: 'change, µs', cold: 'cold change, µs', first: 'first result, ms', heap: 'memory, MB' }

const limitMs = 60_000
const timedOut = new Set<string>()

/** Returns no figures if the run takes too long, and then skips its other rounds. */
function measure(library: string, job: string, rows: string): Record<string, number> {
  const words = ['--expose-gc', '--max-old-space-size=8192', values.side, library, job, rows]
  if (timedOut.has(words.join())) return {}
  const { status, stdout, stderr, error } = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: limitMs })
  if (status === 0) return JSON.parse(stdout)
  if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ETIMEDOUT')
    throw new Error(`${library}, ${job}: ${stderr}`)
  timedOut.add(words.join())
  return {}
}

function gzippedBytes(contents: string): number {
  const stdin = { contents, resolveDir: 'bench' }
  const { outputFiles } = buildSync({ stdin, bundle: true, minify: true, format: 'esm', write: false })
  return gzipSync(outputFiles[0]?.contents ?? '', { level: 9 }).length
}

const figure = (value?: number): string => value?.toLocaleString('en', { maximumSignificantDigits: 2 }) ?? '–'

const table: string[] = []
function print(line: string): void {
  table.push(line)
  console.log(line)
}

console.log(`Each cell is Meldkit / db-ivm. A dash marks a run that took over ${limitMs / 1000} s.\n`)
print(`| view | rows | ${Object.values(columns).join(' | ')} |\n|---|--:|--:|--:|--:|--:|`)
for (const [job, title] of chosen)
  for (const rows of values.sizes.split(',')) {
    const rounds = Array.from({ length: Number(values.rounds) }, () => libraries.map(name => measure(name, job, rows)))
    const figures = libraries.map((_, i) => medians(rounds.map(round => round[i] ?? {})))
    const cells = Object.keys(columns).map(column => figures.map(all => figure(all[column])).join(' / '))
    print(`| ${title} | ${Number(rows).toLocaleString('en')} | ${cells.join(' | ')} |`)
  }

const ours = gzippedBytes("export { filter, groupBy, join, mapValues, sortBy, sum } from '../src/index.ts'")
const theirs = gzippedBytes(
  'export { D2, MultiSet, consolidate, filter, join, map, orderByWithFractionalIndex, output, reduce } from ' +
    "'@tanstack/db-ivm'",
)
print(`\nThese views, minified and gzipped: ${figure(ours / 1000)} / ${figure(theirs / 1000)} KB.`)

const page = 'docs/benchmarks/views.md'
if (values.write)
  writeFileSync(page, readFileSync(page, 'utf8').replace(/^\| view \| rows [\s\S]*? KB\.$/m, table.join('\n')))
