/** `npm run bench -- costs`: the costs of an edit, beside an earlier commit and their limits. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { attempt, inRounds } from '../shared/attempts'
import { chosen } from '../shared/chosen'
import { flagsWithCommit } from '../shared/flags'
import { machineLoad } from '../shared/machine-load'
import { writePage } from '../shared/pages'
import { random } from '../shared/random'
import { type JobName, jobs } from './jobs'
import { costsPage, costsTable } from './page'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { ...flagsWithCommit, rounds: { type: 'string', default: '1' } },
})
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]
const commit = options.against as string

const names = Object.keys(jobs) as JobName[]
const { isWanted } = chosen({ of: 'of costs', jobs: names, peers: [], kind: 'versions' }, positionals.slice(1), options)
const versions = [
  { name: 'baseline', file: options['earlier-side'] as string },
  { name: 'now', file: options.side as string },
]

const order = random(seed)
const startMs = performance.now()
const measured = new Map<JobName, object>()
for (const job of names.filter(isWanted)) {
  const both = await inRounds(rounds, versions, order, ({ name, file }) =>
    attempt(`${job} ${name}`, () => jobs[job]({ file, peer: 'meldkit', scale })),
  )
  measured.set(job, Object.fromEntries(both))
}

const minutes = (performance.now() - startMs) / 60_000
console.log(`\n${costsTable(measured, commit)}\n`)
if (scale !== 1) console.log(`Scale ${scale}: the limits apply to the full size.`)
console.log(`${minutes.toFixed(1)} minutes; seed ${seed}. ${machineLoad()}`)
if (options.write) {
  if (process.exitCode) throw new Error('A measurement failed, so the page was not written.')
  writePage(options, 'costs', costsPage(measured, { seed, minutes, rounds, commit }))
}
