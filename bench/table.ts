/**
 * Compares Meldkit's data types with other libraries, and prints the tables. Each peer and job runs in its own process,
 * one at a time, in a seeded order. Called by run.mjs, which bundles this and worker.ts.
 */
import { cpus } from 'node:os'
import { parseArgs } from 'node:util'
import { asker } from './ask'
import { jobs } from './jobs'
import type { Job, Measured } from './jobs/job'
import { traceWarning } from './jobs/traces'
import { pagesOf } from './page'
import { type Peer, peers, shapes } from './peers'
import { lawTable, type Results, report } from './report'
import { writePage } from './shared/pages'
import { random, shuffled } from './shared/random'
import { versionsOf } from './shared/versions'
import type { About } from './worker'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    worker: { type: 'string' },
    write: { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    peer: { type: 'string', multiple: true },
    kept: { type: 'string' },
  },
})
const scale = Number(options.scale)
const seed = Number(options.seed)
const isCalled = ({ name, group }: Job, wanted: string): boolean => name === wanted || group === wanted
const wantedJobs = jobs.filter(job => positionals.length === 0 || positionals.some(name => isCalled(job, name)))
const wantedPeers = peers.filter(({ name }) => options.peer === undefined || options.peer.includes(name))
if (options.write && (wantedJobs.length < jobs.length || wantedPeers.length < peers.length)) {
  throw new Error('--write needs a full run. Remove the job names and --peer.')
}

const unknown = positionals.find(name => name !== 'laws' && !jobs.some(job => isCalled(job, name)))
if (unknown !== undefined) {
  const names = [...new Set(jobs.flatMap(({ name, group }) => [group ?? name, name]))]
  throw new Error(
    `No benchmark is called ${unknown}. There are: laws, ${names.join(', ')}, summary, store, load, rooms, ` +
      'growth, engines, buckets, tickets, views, all.',
  )
}

const started = performance.now()
console.log(`seed ${seed}${scale === 1 ? '' : `, scale ${scale}: figures are not those of the table`}\n`)
const warning = wantedJobs.some(({ group }) => group === 'text') ? traceWarning() : undefined
if (warning !== undefined) console.log(`${warning}\n`)
const lawShapes = shapes.filter(
  shape =>
    positionals.length === 0 ||
    positionals.includes('laws') ||
    // A list has the laws of the texts and maps of its library.
    wantedJobs.some(job => job.shape === shape || (job.shape === 'list' && (shape === 'text' || shape === 'map'))),
)
const ask = asker(options.worker as string, options.kept)
const abouts = new Map<string, About>()
// Nothing is timed here, so the cores share the work. The slowest libraries come last in the list, and start first.
const waiting = wantedPeers.toReversed()
await Promise.all(
  cpus().map(async () => {
    for (let peer = waiting.shift(); peer !== undefined; peer = waiting.shift()) {
      const about = await ask<About>('about', peer, isChecked(peer) ? lawShapes.join(',') : '')
      if (about !== null) abouts.set(peer.name, about)
    }
  }),
)
const laws = new Map(
  wantedPeers.filter(isChecked).flatMap(({ name }) => {
    const verdicts = abouts.get(name)?.laws
    return verdicts === undefined ? [] : [[name, verdicts] as const]
  }),
)
console.log(`${lawTable(laws)}\n`)

const results: Results = new Map(wantedJobs.map(({ name }) => [name, new Map<string, Measured>()]))
const runs = wantedJobs.flatMap(job => wantedPeers.filter(takesPart(job)).map(peer => ({ job, peer })))
for (const [i, { job, peer }] of shuffled(runs, random(seed)).entries()) {
  process.stderr.write(`[${i + 1}/${runs.length}] ${job.name} ${peer.name}`)
  const begunMs = performance.now()
  const measured = await ask<Measured>(job.name, peer, String(scale))
  const seconds = ((performance.now() - begunMs) / 1000).toFixed(1)
  // Print progress, which also survives an interrupted run.
  process.stderr.write(` ${measured === null ? '–' : JSON.stringify(measured.values)} ${seconds} s\n`)
  if (measured) results.get(job.name)?.set(peer.name, measured)
}
const tables = wantedJobs.map(job => report(job, results, laws)).join('\n\n')
console.log(tables)
const minutes = Math.round((performance.now() - started) / 60_000)
console.log(`\n${minutes} minutes; seed ${seed}`)
if (options.write) {
  const versions = versionsOf(peers.flatMap(peer => peer.package ?? []))
  for (const [name, text] of Object.entries(pagesOf({ laws, results, versions, seed, minutes })))
    writePage(options, name, text)
}

function isChecked({ kind, name, internal }: Peer): boolean {
  return kind !== 'scale' && name !== 'meldkit-apart' && !internal
}

function takesPart(job: Job): (peer: Peer) => boolean {
  return peer =>
    (peer.jobs === undefined || peer.jobs.includes(job.name)) &&
    abouts.get(peer.name)?.shapes.includes(job.shape) === true
}
