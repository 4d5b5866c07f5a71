/** `npm run bench -- rooms`: thousands of documents with one client each, beside other servers. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { attempt, idleTogether, inRounds, type Meet } from '../shared/attempts'
import { chosen } from '../shared/chosen'
import type { Figures } from '../shared/figures'
import { flagsWithRounds } from '../shared/flags'
import { writePage } from '../shared/pages'
import { random } from '../shared/random'
import { versionsOf } from '../shared/versions'
import { idle, opening, reopen } from './jobs'
import { roomPeers } from './peers'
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
  const run = (more: typeof idle, peer: string, meet?: Meet) =>
    attempt(`${count} ${more.name} ${peer}`, () =>
      opening(Number(count), more)({ file: options.side as string, peer, scale, meet }),
    )
  // A larger run already averages over thousands of documents.
  const timed = await inRounds(count === counts[0] ? rounds : 1, peers, order, ({ name }) => run(reopen, name))
  const idling = await idleTogether(peers, order, ({ name }, meet) => run(idle, name, meet))
  measured.push(new Map([...timed].map(([name, figures]) => [name, { ...idling.get(name), ...figures }])))
}

const table = roomsTable(counts.filter(isWanted).map(Number), peers, measured)
console.log(table)
if (options.write) {
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  const minutes = (performance.now() - started) / 60_000
  writePage(options, 'rooms', roomsPage({ tables: [table], seed, minutes, rounds, versions }))
}
