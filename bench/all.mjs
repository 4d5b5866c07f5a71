// `npm run bench -- all --write`: runs all parts behind docs/benchmarks.md in sequence. A failing part does not stop
// the rest. The same command resumes an interrupted run, if commit, day and options are unchanged.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { root } from '../scripts/ensure-install.mjs'

const folder = join(root, '.reports', 'bench-all')
const record = join(folder, 'run.json')
// The tables take longest, so they save each figure for resuming.
const parts = {
  summary: ['summary'],
  tables: ['--kept', join(folder, 'tables.jsonl')],
  store: ['store'],
  engines: ['engines'],
  buckets: ['buckets'],
  load: ['load'],
  rooms: ['rooms'],
  costs: ['costs'],
  mixed: ['mixed'],
  postgres: ['postgres'],
  tickets: ['tickets'],
  scale: ['scale'],
  lines: ['lines'],
  stalls: ['stalls'],
  growth: ['growth'],
  aged: ['aged'],
}
/** These have a fixed order, and take no `--seed`. */
const unshuffled = ['summary', 'engines', 'buckets', 'postgres', 'tickets', 'scale', 'lines', 'stalls', 'aged']
const flags = { write: { type: 'boolean' }, scale: { type: 'string' }, seed: { type: 'string' } }

/** Runs all parts with these options, and returns an exit code. */
export function runAll(options) {
  const { write, scale, seed } = parseArgs({ args: options, options: flags }).values
  const optionsOf = part =>
    [write && '--write', scale && `--scale=${scale}`, seed && !unshuffled.includes(part) && `--seed=${seed}`].filter(
      Boolean,
    )
  const run = [readCommit(), new Date().toISOString().slice(0, 10), ...options].join(' ')
  const before = existsSync(record) ? JSON.parse(readFileSync(record, 'utf8')) : undefined
  if (before?.run !== run) rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  const done = before?.run === run ? before.done : {}
  const save = () => writeFileSync(record, JSON.stringify({ run, done }))
  save()
  const failed = []
  for (const [part, args] of Object.entries(parts)) {
    if (done[part] !== undefined) continue
    console.log(`\n=== ${part}, ${new Date().toLocaleTimeString('en-GB')}\n`)
    const startMs = performance.now()
    const file = fileURLToPath(new URL('run.mjs', import.meta.url))
    const { status } = spawnSync(process.execPath, [file, ...args, ...optionsOf(part)], { cwd: root, stdio: 'inherit' })
    if (status !== 0) failed.push(part)
    else done[part] = (performance.now() - startMs) / 60_000
    save()
  }
  for (const [part, minutes] of Object.entries(done)) console.log(`${part}: ${minutes.toFixed(1)} minutes`)
  console.log(
    `all: ${Object.values(done)
      .reduce((sum, minutes) => sum + minutes, 0)
      .toFixed(1)} minutes`,
  )
  if (failed.length === 0) rmSync(folder, { recursive: true, force: true })
  else console.log(`Failed: ${failed.join(', ')}, see above. The same command runs only these again.`)
  return failed.length === 0 ? 0 : 1
}

const readCommit = () => execFileSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' }).trim()
