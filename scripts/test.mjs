// `npm test`: installs when needed, runs vitest with a known seed, and ends with the line
// `N passed, N failed, N skipped`. `--random` takes a random seed and prints it; MELDKIT_SEED repeats such a run.
// `--all` searches deeper, and `--long` for hours (test/support/depth.ts); `--searches` leaves out the files that do
// the same at every depth. `--slow` runs only the files with tests that `npm test` skips. `--servers` runs test/servers
// instead, against real servers; it skips those that are not installed, unless REQUIRE_SERVERS=1; with `--write` it
// keeps what engines have shown for the table of docs/engines.md. `--processes` runs test/processes, which starts and
// kills processes; `--browser` runs test/browser in Chromium and Firefox, and skips a missing one, unless
// REQUIRE_BROWSER=1. `--editors` does the same for test/editors. Other arguments go to vitest.

import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { chromium } from './chromium.mjs'
import { writeConformance } from './conformance.mjs'
import { countsLine, ownReportFile, readCounts, reportFile } from './counts.mjs'
import { ensureInstall, root } from './ensure-install.mjs'
import { firefox } from './firefox.mjs'

ensureInstall()

const env = { ...process.env }
const given = process.argv.slice(2)
const own = ['servers', 'processes', 'browser', 'editors'].find(name => given.includes(`--${name}`))
const writes = own === 'servers' && given.includes('--write')
const args = given.filter(
  arg =>
    !['--random', '--all', '--long', '--searches', '--slow', `--${own}`, ...(writes ? ['--write'] : [])].includes(arg),
)
if (given.includes('--all')) env.MELDKIT_ALL = '1'
if (given.includes('--long')) env.MELDKIT_LONG = '1'
if (given.includes('--searches')) env.MELDKIT_SEARCHES = '1'
if (given.includes('--slow')) env.MELDKIT_SLOW = '1'
if (own !== undefined) env.MELDKIT_TESTS = own
if (given.includes('--random')) env.MELDKIT_SEED ??= String(randomInt(2 ** 31))
if (env.MELDKIT_SEED)
  console.log(`meldkit: seed ${env.MELDKIT_SEED} (repeat with MELDKIT_SEED=${env.MELDKIT_SEED} npm test)`)

if ((own === 'browser' || own === 'editors') && chromium === undefined) {
  console.log('No Chromium was found; install one, or set CHROMIUM_PATH.')
  if (env.REQUIRE_BROWSER !== '1') {
    console.log('The tests in a browser are skipped. REQUIRE_BROWSER=1 makes that a failure.')
    process.exit(0)
  }
  process.exit(1)
}

if ((own === 'browser' || own === 'editors') && firefox === undefined) {
  console.log('No Firefox was found; install one, or set FIREFOX_PATH.')
  if (env.REQUIRE_BROWSER === '1') process.exit(1)
  console.log('The tests in Firefox are skipped. REQUIRE_BROWSER=1 makes that a failure.')
}

// An old report must not speak for a run that wrote none.
const kind = own ?? ['searches', 'slow'].find(name => given.includes(`--${name}`))
const report = kind === undefined ? reportFile : ownReportFile(kind)
rmSync(report, { force: true })
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs')
if (own === 'browser') args.push('--config', 'vitest.browser.config.ts')
const argv = [vitest, 'run', '--reporter=default', '--reporter=json', `--outputFile.json=${report}`, ...args]
const { status } = spawnSync(process.execPath, argv, { cwd: root, env, stdio: 'inherit' })

if (writes) await writeConformance(root, report)
const counts = readCounts(report)
// .ci/run prints the line itself, after all its stages.
if (env.MELDKIT_COUNTS !== 'off') console.log(`\n${countsLine(counts)}`)
process.exitCode = status === 0 && counts.failed > 0 ? 1 : (status ?? 1)
