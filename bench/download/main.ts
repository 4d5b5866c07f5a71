// `npm run bench -- download`: the scripts that the starter's page downloads. `--against COMMIT` also measures that
// commit.

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import playwright from 'playwright'
import { version as viteVersion } from 'vite'
import { launchOptions } from '../../scripts/chromium.mjs'
import { markdown } from '../shared/figures'
import { flagsWithCommit } from '../shared/flags'
import { writePage } from '../shared/pages'
import { paragraphs, runLine } from '../shared/run-line'
import { buildStarter, checkOut, withServer } from './project'
import { type Visit, visit } from './visit'

const { values: options } = parseArgs({ options: flagsWithCommit, allowPositionals: true })
const { against } = options
const startMs = performance.now()

// Below this project, so that the starter finds its packages.
mkdirSync('.generated', { recursive: true })
const work = mkdtempSync(resolve('.generated', 'download-'))
const browser = await playwright.chromium.launch(launchOptions())
const visits = new Map<string, Visit>()
try {
  for (const name of against === undefined ? ['now'] : [against, 'now']) {
    const folder = join(work, `starter-${visits.size}`)
    await buildStarter(name === against ? checkOut(against, join(work, 'earlier')) : resolve(), folder)
    const measured = await withServer(folder, origin => visit(browser, origin, folder))
    visits.set(name, measured)
    for (const [at, round] of measured.rounds.entries()) console.log(`${name}, round trip ${at + 1}: ${round}`)
  }
} finally {
  await browser.close()
  rmSync(work, { recursive: true, force: true })
}

const row = (title: string, cell: (visit: Visit) => string): string[] => [title, ...[...visits.values()].map(cell)]
const table = markdown(
  ['', ...visits.keys()],
  [
    row('before the first screen, KB', ({ firstScreen }) => firstScreen.toFixed(1)),
    row('round trips before the first screen', ({ roundTrips }) => String(roundTrips)),
    row('the first rejection, KB', ({ firstRejection }) => firstRejection.toFixed(1)),
    row('all chunks, KB', ({ allChunks }) => allChunks.toFixed(1)),
  ],
)
console.log(`\n${table}`)

if (options.write) {
  const part = against === undefined ? 'download' : `download --against ${against}`
  const versions = new Map([
    ['vite', viteVersion],
    ['chromium', browser.version()],
  ])
  const page = paragraphs(
    '# What a page downloads',
    'A signed-in buyer opens an event of the [starter](../starter.md) for the first time. The first screen ' +
      'shows the seats of a strong map and a window of orders. Then the server rejects a change.',
    table,
    'The sizes are those of the scripts that Chromium requests from a production build, minified and gzipped. They ' +
      "include the starter's own code, but not React. A round trip is a set of scripts that the page can request " +
      'only after the set before it has run. The starter has a text, so its first rejection also loads the rules for ' +
      'sequences. An offline application caches all chunks.',
    '[Loading code](../internals/store.md#loading-code) lists what loads when.',
    runLine({ part, minutes: (performance.now() - startMs) / 60_000, versions }),
  )
  writePage(options, 'download', page)
}
