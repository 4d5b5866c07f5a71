/** Transfers over real sockets, through a throttling proxy. */
import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ThrottlingProxy, throttlingProxy } from '../../test/system/processes/support/throttling-proxy'
import type { LineLibrary, Replica, Rows } from './peer'

export interface Job {
  readonly title: string
  /** A client uploads offline work, has its first sync, or receives new rows while it is connected. */
  readonly kind: 'upload' | 'first sync' | 'download'
  readonly bytesPerSecond: number
  readonly isOneValue?: true
  readonly breaks?: true
}

export interface Result extends Readonly<ThrottlingProxy['counts']> {
  /** Undefined if it did not finish. */
  readonly seconds: number | undefined
  /** The time of each sale during a download. That of a failed one is infinite. */
  readonly salesMs: readonly number[]
}

export const jobs: readonly Job[] = [
  { title: 'Upload', kind: 'upload', bytesPerSecond: 50_000 },
  { title: 'Upload', kind: 'upload', bytesPerSecond: 4000 },
  { title: 'Upload with breaks', kind: 'upload', bytesPerSecond: 50_000, breaks: true },
  { title: 'Upload of one value with breaks', kind: 'upload', bytesPerSecond: 50_000, breaks: true, isOneValue: true },
  { title: 'First sync', kind: 'first sync', bytesPerSecond: 200_000 },
  { title: 'First sync', kind: 'first sync', bytesPerSecond: 4000 },
  { title: 'First sync with breaks', kind: 'first sync', bytesPerSecond: 200_000, breaks: true },
  { title: 'Download of new rows', kind: 'download', bytesPerSecond: 100_000 },
]

/** A job is given up after this multiple of the line's time. */
export const patience = 3
/** A connection that breaks carries this share of the data. */
export const breakShare = 0.4
const rowBytes = 1000
const rowsPerChange = 10

function fill(replica: Replica, rows: Rows): void {
  for (let from = 0; from < rows.length; from += rowsPerChange) replica.write(rows.slice(from, from + rowsPerChange))
}

/** Transfers as many random bytes as the line carries in `lineSeconds`. */
export async function measure(library: LineLibrary, job: Job, lineSeconds: number): Promise<Result> {
  const { kind, bytesPerSecond } = job
  const bytes = Math.ceil(bytesPerSecond * lineSeconds)
  const size = job.isOneValue ? bytes : rowBytes
  const rows: Rows = Array.from({ length: bytes / size }, (_, at) => [`k${at}`, new Uint8Array(randomBytes(size))])
  const room = randomUUID()
  const http = createServer()
  await once(http.listen(0, '127.0.0.1'), 'listening')
  const server = await library.serve(http, room)
  const line = { bytesPerSecond, ...(job.breaks && { breakBytes: Math.ceil(breakShare * bytes) }) }
  const proxy = await throttlingProxy((http.address() as AddressInfo).port, line)
  if (kind === 'first sync') fill(server, rows)
  const client = await library.connect(proxy.url, room)
  while (kind === 'download' && !client.isSettled()) await sleep(10)
  if (kind !== 'first sync') fill(kind === 'upload' ? client : server, rows)

  const startMs = performance.now()
  const passed = (): number => (performance.now() - startMs) / 1000
  const isDone = (): boolean => client.isSettled() && [client, server].every(each => each.size() === rows.length)
  const isRunning = (): boolean => !isDone() && passed() < patience * lineSeconds
  const sales = kind === 'download' && client.buy ? buyWhile(isRunning, client.buy) : []
  while (isRunning()) await sleep(20)
  const result = { seconds: isDone() ? passed() : undefined, ...proxy.counts, salesMs: await sales }

  const receiver = kind === 'upload' ? server : client
  if (isDone() && rows.some(([key, value]) => Buffer.compare(value, receiver.get(key) as Uint8Array) !== 0))
    throw new Error(`${job.title}: the rows that have arrived differ from those that were written.`)
  await client.close()
  await proxy.close()
  await server.close()
  http.close()
  return result
}

async function buyWhile(isRunning: () => boolean, buy: () => Promise<boolean>): Promise<number[]> {
  const times: number[] = []
  for (await sleep(1000); isRunning(); await sleep(1000)) {
    const startMs = performance.now()
    times.push((await buy()) ? performance.now() - startMs : Infinity)
  }
  return times
}
