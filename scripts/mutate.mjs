// `npm run mutate -- [--count 40] [--seed N] [--only 3,7] [--slow] [PATH…]` draws random one-line mistakes in src/, and
// reports which of them `npm test` catches. `--slow` adds the slow tests. It changes no source file.
//
// 1. One run without a mistake records the test files that reach each mutant.
// 2. Each mutant then runs against only those files, until a test fails.
// 3. The failing file runs again without the mutant, since it may fail for another reason.

import { spawn } from 'node:child_process'
import { createHash, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { root } from './ensure-install.mjs'
import { describeChange, mutantsIn } from './mutations.mjs'

const text = { type: 'string' }
const options = { count: text, seed: text, only: text, slow: { type: 'boolean' } }
const { values, positionals: prefixes } = parseArgs({ options, allowPositionals: true })
const { count = 40, seed = randomInt(1e6), only, slow } = values

/** Gives each mutant of a file its random rank in the order of the draw. */
const rankedIn = path =>
  mutantsIn(path).map((mutant, at) => ({
    ...mutant,
    rank: createHash('sha1').update(`${seed} ${path} ${at}`).digest().readUInt32BE(),
  }))

function drawMutants() {
  const all = readdirSync('src', { recursive: true })
    .map(path => `src/${path}`)
    .filter(path => path.endsWith('.ts') && (prefixes.length === 0 || prefixes.some(each => path.startsWith(each))))
    .flatMap(rankedIn)
  const drawn = []
  for (const next of all.sort((a, b) => a.rank - b.rank)) {
    const overlaps = drawn.some(({ path, start, end }) => path === next.path && start < next.end && next.start < end)
    if (drawn.length < Number(count) && !overlaps) drawn.push({ ...next, id: drawn.length + 1 })
  }
  console.log(`Seed ${seed}: ${drawn.length} of ${all.length} possible mutants.`)
  return drawn.filter(({ id }) => only?.split(',').includes(String(id)) ?? true)
}

/** The functions that stop the running tests. Each run is a process group, since a worker may loop forever. */
const stops = new Set()
process.on('SIGINT', () => {
  for (const stop of stops) stop()
  process.exit(130)
})

/** Runs vitest with one mutant or none. Resolves to the results by file, and to the first failure if there is one. */
async function runTests(id, args, timeoutMs) {
  const report = join(folder, `report-${id ?? 'none'}.json`)
  const env = { ...process.env, MELDKIT_MUTANTS: folder, MELDKIT_MUTANT: id, MELDKIT_CACHE: join(folder, 'modules') }
  const argv = ['node_modules/vitest/vitest.mjs', 'run', ...args, '--project=usual', '--retry=0', '--reporter=json']
  if (!slow) {
    env.MELDKIT_DEPTH = 'quick'
    argv.push('--tags-filter=!slow')
  }
  if (id !== undefined) env.VITEST_MAX_WORKERS = '1'
  const child = spawn(process.execPath, [...argv, `--outputFile=${report}`], { env, stdio: 'ignore', detached: true })
  const stop = () => process.kill(-child.pid, 'SIGKILL')
  const timer = setTimeout(stop, timeoutMs)
  stops.add(stop)
  const [status] = await once(child, 'exit')
  stops.delete(stop)
  clearTimeout(timer)
  if (status === null) return { failure: 'a timeout' }
  const files = JSON.parse(readFileSync(report, 'utf8')).testResults
  const failed = files.find(file => file.status === 'failed')
  if (failed !== undefined) return { files, failure: relative(root, failed.name) }
  return { files, failure: status === 0 ? undefined : 'an unhandled error' }
}

async function verdictOf({ id, path }) {
  const words = path.split(/\W/).slice(1, -1)
  const costOf = file => (durations.get(file) + 100) / 10 ** words.filter(word => file.includes(word)).length
  const files = reached.flatMap(([file, ids]) => (ids.includes(id) ? file : [])).sort((a, b) => costOf(a) - costOf(b))
  if (files.length === 0) return 'NOT REACHED'
  const timeoutMs = files.reduce((sum, file) => sum + 3 * (durations.get(file) + 200), 90_000)
  const { failure } = await runTests(id, [...files, '--bail=1'], timeoutMs)
  if (failure === undefined) return 'SURVIVED'
  // A negative id turns no mutant on.
  const control = failure.startsWith('test/') ? await runTests(-id, [failure], timeoutMs) : {}
  return control.failure === undefined ? `caught by ${failure}` : `UNCLEAR: ${failure} also fails without it`
}

process.chdir(root)
const folder = join(root, '.generated', 'mutants')
const mutants = drawMutants()
if (mutants.length === 0) throw new Error('No mutant was drawn. Check --count, --only and the paths.')
rmSync(folder, { recursive: true, force: true })
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, 'mutants.json'), JSON.stringify(mutants))

const clean = await runTests(undefined, [], 3_600_000)
if (clean.failure !== undefined) throw new Error(`The tests fail without a mutant: ${clean.failure}.`)
const durations = new Map(clean.files.map(({ name, startTime, endTime }) => [name, endTime - startTime]))
const lines = readFileSync(join(folder, 'reached.jsonl'), 'utf8').trim().split('\n')
const reached = lines.map(line => JSON.parse(line))

let caught = 0
const queue = mutants.values()
async function work() {
  for (const mutant of queue) {
    const verdict = await verdictOf(mutant)
    console.log(`${mutant.id} ${mutant.path}:${mutant.line} ${verdict}`)
    if (verdict.startsWith('caught')) caught++
    else console.log(`  ${describeChange(mutant)}`)
  }
}
await Promise.all(Array.from({ length: availableParallelism() }, work))
console.log(`${caught} of ${mutants.length} caught.`)
