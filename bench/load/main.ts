/**
 * `npm run bench -- load`: what a server takes for up to a thousand clients, beside other servers. Called by run.mjs,
 * which bundles this and `side.ts`.
 */
import { parseArgs } from 'node:util'
import { compare } from '../shared/against'
import { attempt, idleTogether, inRounds, type Meet, type Run } from '../shared/attempts'
import { chosen } from '../shared/chosen'
import type { Figures } from '../shared/figures'
import { flagsWithCommit } from '../shared/flags'
import { writeChart, writePage } from '../shared/pages'
import { random } from '../shared/random'
import { versionsOf } from '../shared/versions'
import { clientsSvg } from './clients-svg'
import { idle, join, register, relay } from './jobs'
import type { LoadPeer } from './peer'
import { loadPeers } from './peers'
import { loadPage, type Measured, tablesOf } from './tables'
import { longTypist, typing } from './typing'

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: flagsWithCommit })
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]

interface Job {
  readonly run: (run: Run) => Promise<Figures>
  /** Short jobs run several times, and the median is shown. */
  readonly isShort?: true
  /** The servers are prepared in turn, and then wait at the same time. */
  readonly isIdle?: true
  readonly takesPart: (peer: LoadPeer) => boolean
}
const all = () => true
const withDocument = ({ isBare }: LoadPeer) => isBare !== true
const ours = ({ name }: LoadPeer) => name === 'meldkit'
const jobs: Readonly<Record<string, Job>> = {
  'typing-100': { run: typing(100), takesPart: all },
  'typing-300': { run: typing(300), takesPart: all },
  'typing-1000': { run: typing(1000), takesPart: all },
  keystrokes: { run: longTypist(700), takesPart: peer => ours(peer) || peer.name === 'y-websocket' },
  'join-text': { run: join(1000, { letters: 100_000, rows: 0 }), takesPart: withDocument },
  // Fewer, since Yjs needs some 50 ms for each at the client.
  'join-map': { run: join(250, { letters: 0, rows: 10_000 }), takesPart: withDocument },
  'idle-clients': { run: idle(1, 1000), isIdle: true, takesPart: withDocument },
  'idle-documents': { run: idle(5000, 5000), isIdle: true, takesPart: withDocument },
  relay: { run: relay, isShort: true, takesPart: ours },
  register: { run: register, isShort: true, takesPart: ours },
}

const offered = { of: 'under load', jobs: Object.keys(jobs), peers: loadPeers, kind: 'servers' }
const { isWanted, peers } = chosen(offered, positionals.slice(1), options)

const order = random(seed)
const started = performance.now()
console.log(`seed ${seed}${scale === 1 ? '' : `, scale ${scale}: figures are not those of the page`}\n`)
if (options.against !== undefined) {
  await compare(
    Object.entries(jobs).flatMap(([name, { run }]) => (isWanted(name) ? [[name, run] as const] : [])),
    options,
    order,
  )
  process.exit()
}
const measured: Measured = new Map()
for (const [name, { run, isShort, isIdle, takesPart }] of Object.entries(jobs)) {
  if (!isWanted(name)) continue
  const measure = (peer: LoadPeer, meet?: Meet) =>
    attempt(`${name} ${peer.name}`, () => run({ file: options.side as string, peer: peer.name, scale, meet }))
  const some = peers.filter(takesPart)
  measured.set(
    name,
    await (isIdle ? idleTogether(some, order, measure) : inRounds(isShort ? rounds : 1, some, order, measure)),
  )
}

const tables = tablesOf(measured)
console.log(tables)
const minutes = (performance.now() - started) / 60_000
console.log(`\n${minutes.toFixed(1)} minutes; seed ${seed}`)
if ([...measured.keys()].some(name => name.startsWith('typing'))) writeChart(options, 'load', clientsSvg(measured))
if (options.write) {
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  writePage(options, 'load', loadPage({ tables, seed, minutes, rounds, versions }))
}
