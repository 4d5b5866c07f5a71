/** `npm run bench -- rooms`: thousands of documents with one client each, beside other servers. Called by run.mjs. */
import { parseArgs } from 'node:util'
import { during, restMs } from '../load/processes'
import { random } from '../random'
import { attempt, inRounds } from '../store/attempts'
import { type Child, startChild, withStarted } from '../store/children'
import { chosen } from '../store/chosen'
import { pause } from '../store/clock'
import { median } from '../store/figures'
import { flagsWithRounds } from '../store/flags'
import type { Figures } from '../store/jobs'
import { writeSection } from '../store/section'
import { versionsOf } from '../versions'
import type { clientActions, serverActions } from './actions'
import { roomPeers } from './peer'
import { roomsSection, roomsTable } from './tables'

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: flagsWithRounds })
const [scale, rounds, seed] = [Number(options.scale), Number(options.rounds), Number(options.seed)]

type Server = Child<ReturnType<typeof serverActions>>
type Clients = Child<ReturnType<typeof clientActions>>

async function measure(server: Server, clients: Clients, count: number): Promise<Figures> {
  const url = `ws://127.0.0.1:${await server.call('serve')}`
  const empty = await server.call('heapBytes')
  const heap = async () => ((await server.call('heapBytes')) - empty) / count / 1024
  const unload = async () => {
    await clients.call('close')
    if ((await server.call('untilUnloaded')) !== count) throw new Error('Not all documents were saved.')
  }
  const cold = await clients.call('open', url, count)
  await pause(2 * restMs)
  const open = await heap()
  await pause(restMs)
  const idle = await during(server, () => pause(30_000 * scale))
  await unload()
  await pause(2 * restMs)
  const closed = await heap()
  const reopened: number[] = []
  for (let i = 0; i < 31; i++) {
    reopened.push(await clients.call('open', url, 1))
    await unload()
  }
  const warm = await clients.call('open', url, count)
  return {
    cold,
    warm,
    open,
    closed,
    cpu: (idle.cpuMs / idle.ms) * 100,
    bytes: (idle.bytes / idle.ms / count) * 1000,
    reopen: median(reopened),
  }
}

const counts = ['1000', '5000', '10000']
const offered = { of: 'rooms', jobs: counts, peers: roomPeers, kind: 'servers' }
const { isWanted, peers } = chosen<(typeof roomPeers)[number]>(offered, positionals.slice(1), options)
const order = random(seed)
const started = performance.now()
const measured: ReadonlyMap<string, Figures>[] = []
for (const count of counts.filter(isWanted)) {
  const run = (name: string) =>
    withStarted(
      ['server', 'clients'].map(role =>
        startChild(options.side as string, [name, role], ['--expose-gc', '--max-old-space-size=6000']),
      ),
      (server, clients) => measure(server as never, clients as never, Math.ceil(Number(count) * scale)),
    )
  measured.push(await inRounds(rounds, peers, order, ({ name }) => attempt(`${count} ${name}`, () => run(name))))
}

const table = roomsTable(counts.filter(isWanted).map(Number), peers, measured)
console.log(table)
if (options.write) {
  const versions = versionsOf([...peers.flatMap(({ packages }) => packages), 'ws'])
  const minutes = (performance.now() - started) / 60_000
  writeSection('rooms', roomsSection({ tables: [table], seed, minutes, rounds, versions }), scale)
}
