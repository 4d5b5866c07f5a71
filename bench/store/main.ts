/**
 * `npm run bench -- store`: compares Meldkit's store with other stores, as two processes on one machine. Called by
 * run.mjs, which bundles this and `side.ts`.
 */
import { parseArgs } from 'node:util'
import { compare } from '../shared/against'
import { attempt, inRounds, type Run } from '../shared/attempts'
import type { Figures } from '../shared/figures'
import { flagsWithCommit } from '../shared/flags'
import { writeChart, writePage } from '../shared/pages'
import { random, shuffled } from '../shared/random'
import { versionsOf } from '../shared/versions'
import { convergence, firstSync, load, local, reconnect, replicate, restart } from './jobs'
import { loadSvg } from './load-svg'
import type { StorePeer } from './peer'
import { storePeers } from './peers'
import { type LoadCurves, loadTable, type Measured, storePage, tableOf } from './tables'

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: flagsWithCommit })

/** The offered loads in changes per second. A store that cannot sustain one skips the higher ones. */
const offers = [1_000, 5_000, 20_000, 50_000, 100_000, 200_000]
/** A load counts as sustained if this share of its changes arrives during the measurement. */
const carriedLeast = 0.95
const jobs = { local, replicate, 'first-sync': firstSync, reconnect, restart }
/** These run once. The first takes many samples itself, and the rest count bytes and round trips, which hardly vary. */
const once: readonly string[] = ['replicate', 'reconnect', 'restart']
const names = [...Object.keys(jobs), 'load']
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]
const wanted = positionals.slice(1)
const unknown = wanted.find(name => !names.includes(name))
if (unknown !== undefined) throw new Error(`No job of the store is called ${unknown}. There are: ${names.join(', ')}.`)
const isWanted = (name: string): boolean => wanted.length === 0 || wanted.includes(name)
const peers = storePeers.filter(({ name }) => options.peer === undefined || options.peer.includes(name))
if (options.write && (wanted.length > 0 || peers.length < storePeers.length))
  throw new Error('--write takes all jobs and stores: leave out names and --peer.')

const order = random(seed)
const started = performance.now()
const tried = (name: string, peer: StorePeer, job: (run: Run) => Promise<Figures>) =>
  attempt(`${name} ${peer.name}`, () => job({ file: options.side as string, peer: peer.name, scale }))

console.log(`seed ${seed}${scale === 1 ? '' : `, scale ${scale}: figures are not those of the page`}\n`)
if (options.against !== undefined) {
  const points = offers.map(offered => [`load ${offered}`, (run: Run) => load(run, offered)] as const)
  const all = [...Object.entries(jobs).filter(([name]) => isWanted(name)), ...(isWanted('load') ? points : [])]
  await compare(all, options, order)
  process.exit()
}
const converging: StorePeer[] = []
for (const peer of peers) if ((await tried('convergence', peer, convergence)) !== undefined) converging.push(peer)

const measured: Measured = new Map()
for (const [name, job] of Object.entries(jobs)) {
  if (!isWanted(name)) continue
  const times = once.includes(name) ? 1 : rounds
  measured.set(name, await inRounds(times, converging, order, peer => tried(name, peer, job)))
}
const curves = isWanted('load') ? await loadCurves() : new Map<string, Figures[]>()

const tables = [...measured.keys()].map(name => tableOf(name, measured))
if (curves.size > 0) tables.push(loadTable(curves))
console.log(tables.join('\n\n'))
const minutes = (performance.now() - started) / 60_000
console.log(`\n${minutes.toFixed(1)} minutes; seed ${seed}`)
write()

/** One after the other, in a new order for each load. */
async function loadCurves(): Promise<LoadCurves> {
  const curves = new Map<string, Figures[]>(converging.map(({ name }) => [name, []]))
  let left = converging
  for (const offered of offers) {
    const next: StorePeer[] = []
    for (const peer of shuffled(left, order)) {
      const figures = await tried(`load ${offered}`, peer, run => load(run, offered))
      if (figures === undefined) continue
      curves.get(peer.name)?.push(figures)
      if ((figures.carried ?? 0) >= carriedLeast) next.push(peer)
    }
    left = next
  }
  return curves
}

function write(): void {
  if (curves.size > 0) writeChart(options, 'store', loadSvg(curves))
  if (!options.write) return
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  writePage(options, 'store', storePage({ tables, seed, minutes, rounds, versions }))
}
