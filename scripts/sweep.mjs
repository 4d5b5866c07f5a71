// `npm run sweep -- [--seconds 1] [--fresh] SOURCE… TEST…` tries all mutants of the sources on the quick tests in the
// other files, and lists the survivors. It remembers the caught ones until the source changes, or until `--fresh`.
// `--seconds` limits the time for one test. Raise it for asynchronous tests, where many mutants hang.
//
// It shows where tests are missing. All mutants share a process, so verdicts can be wrong: `npm run mutate` measures.

import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { root } from './ensure-install.mjs'
import { describeChange, mutantsIn } from './mutations.mjs'

const options = { seconds: { type: 'string', default: '1' }, fresh: { type: 'boolean' } }
const { values, positionals } = parseArgs({ options, allowPositionals: true })
/** The process counts as hanging if it logs nothing for so long, or if a run with mutants is overdue by `graceMs`. */
const silentMsMax = 300_000
const graceMs = 4000

process.chdir(root)
const paths = positionals.map(path => relative(root, path))
const sources = paths.filter(path => path.startsWith('src/'))
const tests = paths.filter(path => path.startsWith('test/')).map(path => resolve(path))
if (sources.length === 0 || tests.length === 0 || !paths.every(existsSync))
  throw new Error('Name at least one existing file of src/, and one of test/.')

const home = join(root, '.generated', 'sweep')
mkdirSync(home, { recursive: true })
const folder = mkdtempSync(join(home, 'run-'))
const logPath = join(folder, 'log.jsonl')
const log = line => appendFileSync(logPath, `${JSON.stringify(line)}\n`)
const readLog = () => (readFileSync(logPath, 'utf8').match(/.+/g) ?? []).map(line => JSON.parse(line))
const memoryOf = path => join(home, `${createHash('sha1').update(readFileSync(path)).digest('hex')}.json`)

/** Returns the mutants of a file. Those that an earlier sweep has tried have its `verdict`. */
function rememberedIn(path) {
  const isKnown = !values.fresh && existsSync(memoryOf(path))
  const verdicts = isKnown ? JSON.parse(readFileSync(memoryOf(path), 'utf8')) : []
  return mutantsIn(path).map((mutant, at) => ({ ...mutant, verdict: verdicts[at] ?? 'not reached' }))
}

/** Runs the tests that the log does not have yet. Resolves to false if the process has hung or crashed. */
async function runTests() {
  const env = {
    ...process.env,
    MELDKIT_SWEEP: String(1000 * Number(values.seconds)),
    MELDKIT_MUTANTS: folder,
    MELDKIT_CACHE: join(home, 'modules'),
    MELDKIT_DEPTH: 'quick',
    VITEST_MAX_WORKERS: '1',
  }
  const flags = ['--project=usual', '--tags-filter=!slow', '--reporter=json', '--silent']
  const report = join(folder, 'report.json')
  const argv = ['node_modules/vitest/vitest.mjs', 'run', ...tests, ...flags, `--outputFile=${report}`]
  const child = spawn(process.execPath, argv, { env, stdio: 'ignore', detached: true })
  const stop = () => process.kill(-child.pid, 'SIGKILL')
  const interrupt = () => stop() && process.exit(130)
  const watchdog = setInterval(() => {
    const silentMs = Date.now() - statSync(logPath).mtimeMs
    const { trying = [], msMax } = silentMs > graceMs ? readLog().at(-1) : {}
    if (silentMs > (trying.length > 0 ? msMax + graceMs : silentMsMax)) stop()
  }, 1000)
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  const [status] = await once(child, 'exit')
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
  clearInterval(watchdog)
  if (status !== null && existsSync(report))
    for (const { name, message } of JSON.parse(readFileSync(report, 'utf8')).testResults)
      if (message) console.log(`${relative(root, name)} fails outside its tests: ${message}`)
  const { trying = [] } = readLog().at(-1)
  if (status === null && trying.length === 0) console.log('The process hung without a mutant. Later tests did not run.')
  if (trying.length > 0) log(trying.length === 1 ? { caught: trying } : { suspects: trying })
  return trying.length === 0
}

const mutants = sources.flatMap(rememberedIn).map((mutant, id) => ({ ...mutant, id }))
writeFileSync(join(folder, 'mutants.json'), JSON.stringify(mutants.map(({ verdict, ...mutant }) => mutant)))
const known = mutants.filter(({ verdict }) => verdict === 'caught').map(({ id }) => id)
log({ caught: known })
while (!(await runTests())) console.log('A mutant has stopped the process. The sweep continues with the next test.')

const lines = readLog()
rmSync(folder, { recursive: true })
for (const { test, isBroken } of lines) if (isBroken) console.log(`Fails without a mutant: ${test}`)
for (const id of lines.flatMap(line => line.reached ?? [])) mutants[id].verdict = 'survived'
for (const id of lines.flatMap(line => line.caught ?? [])) mutants[id].verdict = 'caught'
for (const path of sources) {
  const own = mutants.filter(mutant => mutant.path === path)
  const missed = own.filter(({ verdict }) => verdict !== 'caught')
  writeFileSync(memoryOf(path), JSON.stringify(own.map(({ verdict }) => verdict)))
  console.log(`${path}: ${own.length - missed.length} of ${own.length} caught`)
  for (const mutant of missed) console.log(`  ${mutant.line} ${mutant.verdict}: ${describeChange(mutant)}`)
}
