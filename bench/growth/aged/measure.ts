/** Measures one stored room, with a new server process and a new client process. */
import type { Child } from '../../shared/children'
import { pause } from '../../shared/clock'
import { type Figures, medians } from '../../shared/figures'
import { withProcesses } from '../processes'
import type { AgedActions } from './actions'
import type { Stored } from './peer'

export type Process = Child<AgedActions>

export interface AgedRun {
  readonly file: string
  readonly peer: string
  /** The timeout of a step. */
  readonly limitMs: number
}

interface Pair {
  readonly server: Process
  readonly client: Process
}

async function usageOf({ server, client }: Pair) {
  const [ofServer, ofClient, { received, sent }] = await Promise.all([
    server.call('usage'),
    client.call('usage'),
    server.call('traffic'),
  ])
  return { up: received, down: sent, cpu: ofServer.cpuMs + ofClient.cpuMs }
}

/** A reconnect that takes more processor time is measured only once. */
const longMs = 3000

const quiet = { ms: 200, cpuMs: 10 }

/** Returns the traffic and the processor time of both processes, until they have become quiet after `work`. */
async function costOf(pair: Pair, work: () => Promise<unknown>) {
  const before = await usageOf(pair)
  await work()
  for (let last = await usageOf(pair); ; ) {
    await pause(quiet.ms)
    const now = await usageOf(pair)
    if (now.up + now.down === last.up + last.down && now.cpu - last.cpu < quiet.cpuMs)
      return { up: last.up - before.up, down: last.down - before.down, cpu: last.cpu - before.cpu }
    last = now
  }
}

async function heapOf(process: Process, work: () => Promise<unknown>): Promise<number> {
  const before = await process.call('heapBytes')
  await work()
  return (await process.call('heapBytes')) - before
}

/** Returns the cost of one write by the latest client. The default pause outlasts any batching delay. */
async function writeCost(pair: Pair, room: string, most: number, everyMs = 20) {
  let writes = 0
  const { up, down, cpu } = await costOf(pair, async () => {
    const { count, title } = await pair.client.call('write', most, everyMs)
    await pair.server.call('untilWritten', room, title)
    writes = count
  })
  return { bytes: (up + down) / writes, cpu: cpu / writes }
}

/** All rows, on one client. A small room comes first, so that no figure includes loading the code. */
export const wholeRoom = (run: AgedRun, stored: Stored, young: Stored): Promise<Figures> =>
  withProcesses(run, 2, async (server: Process, client: Process) => {
    const pair = { server, client }
    const url = await server.call('serve', false)
    await server.call('open', 'young', young)
    await client.call('connect', url, 'young', false, false)
    await client.call('reconnect')
    await writeCost(pair, 'young', 500, 1)

    const serverHeap = await heapOf(server, () => server.call('open', 'team', stored))
    let load = { up: 0, down: 0, cpu: 0 }
    const clientHeap = await heapOf(client, async () => {
      load = await costOf(pair, () => client.call('connect', url, 'team', false, false))
    })
    const reconnects: Figures[] = []
    while (reconnects.length < 3 && !reconnects.some(({ cpu = 0 }) => cpu > longMs))
      reconnects.push(await costOf(pair, () => client.call('reconnect')))
    const reconnect = medians(reconnects)
    const firstWrite = await writeCost(pair, 'team', 1)
    const write = await writeCost(pair, 'team', 40)
    return {
      stored: [...stored].reduce((sum, [key, { length }]) => sum + key.length + length, 0),
      serverHeap,
      clientHeap,
      loadBytes: load.up + load.down,
      loadCpu: load.cpu,
      reconnectUp: reconnect.up,
      reconnectDown: reconnect.down,
      firstReconnectCpu: reconnects[0]?.cpu,
      reconnectCpu: reconnect.cpu,
      firstWriteCpu: firstWrite.cpu,
      writeBytes: write.bytes,
      writeCpu: write.cpu,
    }
  })

/** The traffic of a client that loads the newest rows on demand: for its first load, and for a reconnect. */
export const newestRows = (run: AgedRun, stored: Stored, hasName: boolean) =>
  withProcesses(run, 2, async (server: Process, client: Process) => {
    const pair = { server, client }
    const url = await server.call('serve', hasName)
    await server.call('open', 'team', stored)
    const load = await costOf(pair, () => client.call('connect', url, 'team', hasName, true))
    const reconnect = await costOf(pair, () => client.call('reconnect'))
    return { load: load.up + load.down, reconnect: reconnect.up + reconnect.down }
  })
