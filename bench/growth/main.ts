/**
 * `npm run bench -- growth`: what an application costs after many page views, beside y-websocket. Called by run.mjs,
 * which bundles this and `side.ts`.
 */
import { parseArgs } from 'node:util'
import { attempt, waitingTogether } from '../shared/attempts'
import { chosen } from '../shared/chosen'
import type { Figures } from '../shared/figures'
import { flags } from '../shared/flags'
import { writeChart, writePage } from '../shared/pages'
import { random, shuffled } from '../shared/random'
import { versionsOf } from '../shared/versions'
import { growthSvg } from './growth-svg'
import { map, readers } from './large'
import { pageViews } from './page-views'
import { growthPeers } from './peers'
import type { GrowthRun } from './processes'
import { over } from './steps'
import { growthPage, type Measured, tablesOf } from './tables'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    ...flags,
    sizes: { type: 'string', default: '200,2000,20000,200000' },
    limit: { type: 'string', default: '60' },
    real: { type: 'boolean', default: false },
  },
})
const [scale, seed, limitMs] = [Number(options.scale), Number(options.seed), 1000 * Number(options.limit)]
const sizes = options.sizes.split(',').map(Number)
if (!sizes.every(size => Number.isSafeInteger(size) && size > 1))
  throw new Error(`--sizes takes numbers of page views, such as 200,2000, got ${options.sizes}.`)

const ofSize = (size: number) => [
  [`views-${size}`, pageViews(size, false)] as const,
  [`text-${size}`, pageViews(size, true)] as const,
]
const jobs: Readonly<Record<string, (run: GrowthRun) => Promise<Figures>>> = {
  ...Object.fromEntries(sizes.flatMap(ofSize)),
  readers,
  map,
}
const offered = { of: 'of growth', jobs: Object.keys(jobs), peers: growthPeers, kind: 'libraries' }
const { isWanted, peers } = chosen(offered, positionals.slice(1), options)

const order = random(seed)
const started = performance.now()
console.log(`seed ${seed}${scale === 1 ? '' : `, scale ${scale}: figures are not those of the page`}\n`)
const wanted = Object.entries(jobs).filter(([name]) => isWanted(name))
const measured = new Map(wanted.map(([name]) => [name, new Map<string, Figures>()]))
const runs = wanted.flatMap(([name, job]) => shuffled(peers, order).map(peer => ({ name, job, peer: peer.name })))
// A job takes its samples by itself.
await waitingTogether(runs, async ({ name, job, peer }, meet) => {
  const run = { file: options.side as string, peer, scale, limitMs, isReal: options.real, meet }
  const isHopeless = [...measured].some(([other, byPeer]) => byPeer.get(peer)?.made === over && includes(name, other))
  const figures = isHopeless ? { made: over } : await attempt(`${name} ${peer}`, () => job(run))
  if (figures !== undefined) measured.get(name)?.set(peer, figures)
})
write(measured)

/** True if generating the data of `job` is all the work of `other`, or more. A visitor who types also counts a view. */
function includes(job: string, other: string): boolean {
  const [[kind, size], [otherKind, otherSize]] = [job.split('-'), other.split('-')]
  return Number(size) >= Number(otherSize) && (kind === otherKind || kind === 'text')
}

function write(measured: Measured): void {
  const tables = tablesOf(measured, limitMs)
  console.log(tables)
  const minutes = (performance.now() - started) / 60_000
  console.log(`\n${minutes.toFixed(1)} minutes; seed ${seed}`)
  writeChart(options, 'growth', growthSvg(measured))
  if (!options.write) return
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  writePage(options, 'growth', growthPage({ tables, seed, minutes, versions }))
}
