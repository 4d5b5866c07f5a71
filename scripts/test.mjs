// `npm test` installs when needed, runs vitest, and ends with the line `N passed, N failed, N skipped`.
// docs/internals/testing.md describes the flags. Other arguments go to vitest.

import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { ensureBuilt } from './build/build.mjs'
import { chromium } from './chromium.mjs'
import { writeConformance } from './conformance.mjs'
import { countsLine, readCounts, reportOf, retriedLines } from './counts.mjs'
import { ensureInstall, root } from './ensure-install.mjs'
import { firefox } from './firefox.mjs'
import { installApart } from './install-apart.mjs'
import { inOwnNetwork, whyNoOwnNetwork } from './own-network.mjs'
import { shareOf, turn, turns } from './turns.mjs'

ensureInstall()

const env = { ...process.env }
const args = process.argv.slice(2)

/** Removes a flag from the arguments, and returns true if it was there. */
const takeFlag = name => args.includes(`--${name}`) && args.splice(args.indexOf(`--${name}`), 1).length > 0

function exit(code, message) {
  console.log(message)
  process.exit(code)
}

const suite = ['servers', 'processes', 'browser', 'editors', 'react18', 'built', 'starter', 'webrtc'].find(takeFlag)
const writesConformance = suite === 'servers' && takeFlag('write')
if (takeFlag('random')) env.MELDKIT_SEED ??= String(randomInt(2 ** 31))
if (env.MELDKIT_SEED)
  console.log(`meldkit: seed ${env.MELDKIT_SEED} (repeat with MELDKIT_SEED=${env.MELDKIT_SEED} npm test)`)

// A run that names files or tests includes their slow tests.
const isWhole = suite === undefined && args.every(arg => arg.startsWith('-'))
const depth = ['slow', 'all', 'long'].find(takeFlag) ?? (isWhole ? 'quick' : undefined)
env.MELDKIT_DEPTH = depth
if (depth === 'quick') args.push('--tags-filter=!slow')
if (depth === 'slow') args.push('--tags-filter=slow || deep')

if (turn !== undefined) console.log(`Turn ${turn} of ${turns}: the searches of other turns are skipped.`)

if (suite === 'react18') {
  if (shareOf('old versions of React', ['18']).length === 0) process.exit(0)
  env.MELDKIT_REACT = installApart('react', ['react@18.3.1', 'react-dom@18.3.1'])
  if (env.MELDKIT_REACT === undefined) exit(1, 'React 18 could not be installed. Is the package registry reachable?')
  args.unshift('test/frameworks/react')
} else if (suite !== undefined) env.MELDKIT_TESTS = suite

if (suite === 'built') {
  await ensureBuilt()
  args.push('--tags-filter=!internal')
}
if (suite === 'browser') args.push('--config', 'vitest.browser.config.ts')
if (['browser', 'editors', 'starter', 'webrtc'].includes(suite)) {
  if (chromium === undefined) exit(0, missingBrowser('Chromium', 'a browser'))
  if (firefox === undefined && ['browser', 'editors'].includes(suite)) console.log(missingBrowser('Firefox', 'Firefox'))
}
if (suite === 'webrtc' && whyNoOwnNetwork()) exit(1, whyNoOwnNetwork())

/** Returns the notice about skipped tests, or exits if browsers are required. */
function missingBrowser(name, skipped) {
  const advice = `No ${name} was found; install one, or set ${name.toUpperCase()}_PATH.`
  if (env.REQUIRE_BROWSER === '1') exit(1, advice)
  return `${advice}\nThe tests in ${skipped} are skipped. REQUIRE_BROWSER=1 makes that a failure.`
}

const report = reportOf(suite ?? depth ?? 'named')
// A run that crashes writes no report, and must not be counted by an old one.
rmSync(report, { force: true })
const reporter = isWhole ? 'minimal' : 'default'
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs')
const argv = [vitest, 'run', `--reporter=${reporter}`, '--reporter=json', `--outputFile.json=${report}`, ...args]
const command = suite === 'webrtc' ? inOwnNetwork([process.execPath, ...argv]) : [process.execPath, argv]
const { status } = spawnSync(...command, { cwd: root, env, stdio: 'inherit' })

if (writesConformance) await writeConformance(root, report)
for (const line of retriedLines(report)) console.log(line)
if (depth === 'quick') console.log('`npm test -- --slow` runs the long searches, mutants, cost tests and examples.')
const counts = readCounts([report])
// .ci/run prints the line itself, after all its stages.
if (env.MELDKIT_COUNTS !== 'off') console.log(`\n${countsLine(counts)}`)
process.exitCode = status === 0 && counts.failed > 0 ? 1 : (status ?? 1)
