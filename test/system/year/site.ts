// The server, devices and tabs of the simulated year, with meters on their connections and storages.

import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type Storage, type Transport } from 'meldkit/store'
import { type TestRooms, testRooms } from 'meldkit/testing'
import { type InProcessHub, inProcessHub } from 'meldkit/transport/in-process'
import { randomBits } from '../../../src/lab/simulate/keyed-random'
import { type Board, onDemand, schema, serverOptions } from './application'

/** A storage that counts the bytes written to it, and remembers its largest size. */
export interface Disk extends MemoryStorage {
  writtenBytes: number
  peakBytes: number
}

/** A guest's device is under read rules. */
export type Kind = 'whole' | 'on demand' | 'guest'

export interface Device {
  readonly kind: Kind
  readonly user: string
  readonly disk: Disk
  /** The connection of its first tab, and that of its second. */
  readonly lines: readonly [Line, Line]
  readonly channel: InProcessHub
}

export interface Line {
  /** For `app.offline` and `app.online`. */
  readonly transport: Transport
  readonly metered: Transport
  /** The bytes in both directions. */
  bytes: number
}

export interface Site {
  readonly app: TestRooms<typeof schema>
  readonly disks: ReadonlyMap<string, Disk>
  /** Returns seeded random bits for the stores. */
  readonly random: () => number
  /** The same for the users. Each step of a store draws a number, which must not change what they do. */
  readonly choice: () => number
  /** The rejections that clients have reported. */
  rejections: number
  /** True while nobody visits. */
  isQuiet: boolean
}

export const room = 'board'

export const bytesIn = (disk: MemoryStorage): number =>
  [...disk.records()].reduce((sum, [key, value]) => sum + key.length + value.length, 0)

export function newDisk(label: string): Disk {
  const plain = memoryStorage(label)
  type Session = Parameters<NonNullable<Parameters<Storage['open']>[0]>>[0]
  const metered = (session: Session): Session => ({
    ...session,
    async write(changes) {
      for (const { key, value } of changes) disk.writtenBytes += key.length + (value?.length ?? 0)
      await session.write(changes)
      disk.peakBytes = Math.max(disk.peakBytes, bytesIn(plain))
    },
  })
  const disk: Disk = {
    ...plain,
    writtenBytes: 0,
    peakBytes: 0,
    async open(whenFree) {
      const opened = await plain.open(whenFree && (session => whenFree(metered(session))))
      return 'write' in opened ? metered(opened) : opened
    },
  }
  return disk
}

export async function newSite(seed: number): Promise<Site> {
  const disks = new Map<string, Disk>()
  const streamOf = (key: number): (() => number) => {
    let draws = 0
    return () => randomBits(seed, key, draws++)
  }
  const random = streamOf(0)
  const storage = (name: string): Disk => disks.set(name, disks.get(name) ?? newDisk(name)).get(name)!
  const app = await testRooms(schema, { ...serverOptions, storage, random })
  const site = { app, disks, random, choice: streamOf(1), rejections: 0, isQuiet: false }
  const { after } = app.clock
  // A server with actions looks for due follow-ups every 10 s. Three million such polls would take a minute.
  const stretched: typeof after = (ms, ...rest) => after(site.isQuiet && ms === 10_000 ? 3_600_000 : ms, ...rest)
  Object.assign(app.clock, { after: stretched })
  return site
}

/** Passes a long time without visits. */
export async function pause(site: Site, ms: number): Promise<void> {
  await site.app.advance('1m')
  site.isQuiet = true
  await site.app.advance(ms - 60_000)
  site.isQuiet = false
}

function newLine({ app }: Site, name: string): Line {
  const transport = app.transport(name)
  const line: Line = {
    transport,
    bytes: 0,
    metered: {
      ...transport,
      start: host =>
        transport.start({
          ...host,
          connected(connection) {
            const send = (frame: Uint8Array): void => {
              line.bytes += frame.length
              connection.send(frame)
            }
            const handlers = host.connected({ ...connection, send })
            const frame = (bytes: Uint8Array): void => {
              line.bytes += bytes.length
              handlers.frame(bytes)
            }
            return { frame, closed: (...args) => handlers.closed(...args) }
          },
        }),
    },
  }
  return line
}

export const newDevice = (site: Site, kind: Kind, user: string, name = room): Device => ({
  kind,
  user,
  disk: newDisk(name),
  lines: [newLine(site, name), newLine(site, name)],
  channel: inProcessHub(),
})

/** No connection dies unnoticed here, and a year of pings would take minutes. */
const connections = { keepAliveMs: 86_400_000, turnBytesMax: Number.MAX_SAFE_INTEGER }

/** Opens the first or the second tab of a device. Unlike `app.client`, it keeps no reference to the store. */
export async function openTab(site: Site, device: Device, tab: 0 | 1 = 0): Promise<Board> {
  const { app, random } = site
  const store = open(schema, {
    peers: [device.lines[tab].metered, device.channel.transport(`tab ${tab}`)],
    storage: device.disk,
    user: device.user,
    credentials: device.user,
    // Stores with the same clock share an object, through which each would seem to hold all stores.
    clock: { ...app.clock },
    random,
    connections,
    onRejected: () => void site.rejections++,
    onError: error => void Promise.reject(error),
    ...(device.kind === 'on demand' && { onDemand, keepRows: '1d' }),
  })
  return finished(site, store)
}

/** Passes virtual time until a promise has settled. */
export async function finished<Result>({ app }: Site, promise: Promise<Result>): Promise<Result> {
  let isDone = false
  void Promise.allSettled([promise]).then(() => (isDone = true))
  await app.settle()
  for (let waits = 0; !isDone; waits++) {
    if (waits === 300) throw new Error('An operation has not ended within a virtual minute.')
    await app.advance(200)
  }
  return promise
}
