/** `npm run bench -- rooms`: thousands of documents with one client each, beside other servers. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { random } from '../random'
import { attempt, inRounds } from '../store/attempts'
import { chosen } from '../store/chosen'
import { flagsWithRounds } from '../store/flags'
import type { Figures } from '../store/jobs'
import { writePage } from '../store/pages'
import { versionsOf } from '../versions'
import { idleAndReopen, opening } from './jobs'
import { roomPeers } from './peer'
import { roomsPage, roomsTable } from './tables'

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: flagsWithRounds })
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]

const counts = ['1000', '5000', '10000']
const offered = { of: 'rooms', jobs: counts, peers: roomPeers, kind: 'servers' }
const { isWanted, peers } = chosen<(typeof roomPeers)[number]>(offered, positionals.slice(1), options)
const order = random(seed)
const started = performance.now()
const measured: ReadonlyMap<string, Figures>[] = []
for (const count of counts.filter(isWanted)) {
  const run = (peer: string) => opening(Number(count), idleAndReopen)({ file: options.side as string, peer, scale })
  measured.push(await inRounds(rounds, peers, order, ({ name }) => attempt(`${count} ${name}`, () => run(name))))
}

const table = roomsTable(counts.filter(isWanted).map(Number), peers, measured)
console.log(table)
if (options.write) {
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  const minutes = (performance.now() - started) / 60_000
  writePage(options, 'rooms', roomsPage({ tables: [table], seed, minutes, rounds, versions }))
}
