// Stores with quorum maps in virtual time, whose bytes on the network and on disk are counted.

import { lwwMap, type Outcome, quorum, type Schema } from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import type { Storage, Store, StoreOptions, Transport } from 'meldkit/store'
import { expect } from 'vitest'
import { strongCode } from '../../../src/guarantees/runtimes'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

export const Hall = {
  seats: quorum(lwwMap<{ by: string }>()),
  exact: quorum(lwwMap<{ by: string }>(), { repair: 'awaited' }),
}
export type HallStore = Store<typeof Hall>
export type Seats = HallStore['seats']
export const members = ['a', 'b', 'c']

export interface Traffic {
  sent: number
  received: number
  saved: number
  /** The frames that it has received, as text. */
  text: string
}

const counted = ({ label, start }: Transport, traffic: Traffic): Transport => ({
  label,
  start: host =>
    start({
      ...host,
      connected(connection) {
        const handlers = host.connected({
          ...connection,
          send(frame) {
            traffic.sent += frame.length
            connection.send(frame)
          },
        })
        return {
          ...handlers,
          frame(frame) {
            traffic.received += frame.length
            traffic.text += Buffer.from(frame).toString('latin1')
            handlers.frame(frame)
          },
        }
      },
    }),
})

const weighed = (disk: MemoryStorage, traffic: Traffic): Storage => ({
  label: disk.label,
  async open() {
    const session = await disk.open()
    if (!('write' in session)) return session
    return {
      records: session.records,
      damaged: session.damaged,
      close: () => session.close(),
      write(changes) {
        for (const { key, value } of changes) traffic.saved += key.length + (value?.length ?? 0)
        return session.write(changes)
      },
    }
  },
})

function hallIn(time: VirtualTime) {
  const group = virtualGroup(time)
  const { hub } = group
  const [disks, traffics] = [new Map<string, MemoryStorage>(), new Map<string, Traffic>()]
  const disk = (name: string) => disks.get(name) ?? disks.set(name, memoryStorage()).get(name)!
  const traffic = (name: string) =>
    traffics.get(name) ?? traffics.set(name, { sent: 0, received: 0, saved: 0, text: '' }).get(name)!

  async function openWith<S extends Schema>(schema: S, replica: string, options: StoreOptions = {}) {
    const peers = [counted(hub.transport(replica), traffic(replica))]
    const storage = weighed(disk(replica), traffic(replica))
    const store = await group.openStore(schema, { replica, members, peers, storage, ...options })
    await time.pass(50)
    return store
  }
  const openAs = (replica: string, options?: StoreOptions) => openWith(Hall, replica, options)

  async function ok<T>(asked: Promise<Outcome<T>>): Promise<T> {
    const outcome = await time.wait(asked)
    expect(outcome.kind === 'ok' || outcome).toBe(true)
    return (outcome as Extract<Outcome<T>, { kind: 'ok' }>).value
  }

  return {
    ...group,
    disk,
    ok,
    open: openAs,
    openWith,
    openMembers: async (options?: StoreOptions) =>
      [await openAs('a', options), await openAs('b', options), await openAs('c', options)] as const,
    /** Replaces a disk by one with these records. */
    async restore(name: string, records: ReadonlyMap<string, Uint8Array>) {
      disks.delete(name)
      const session = await disk(name).open()
      if (!('write' in session)) throw new Error('A new storage is held.')
      await session.write([...records].map(([key, value]) => ({ key, value })))
      await session.close()
    },
    fill: (seats: Seats, size: number) =>
      ok(seats.change(edit => Array.from({ length: size }, (_, i) => edit.set(`old ${i}`, { by: `buyer ${i}` })))),
    sell: (seats: Seats, id: string) => ok(seats.change((edit, now) => now.has(id) || edit.set(id, { by: 'ann' }))),
    /** Cuts or heals the connections between one store and some peers. */
    async part(how: 'cut' | 'heal', name: string, others: readonly string[]) {
      for (const other of others) hub[how](name, other)
      await time.pass(100)
    },
    /** Returns the traffic of each store during some work. */
    async trafficOf(work: () => Promise<unknown>): Promise<(name: string) => Traffic> {
      await time.pass(100)
      for (const each of traffics.values()) Object.assign(each, { sent: 0, received: 0, saved: 0, text: '' })
      await work()
      await time.pass(100)
      const counts = structuredClone(traffics)
      return name => counts.get(name)!
    },
  }
}

export type World = ReturnType<typeof hallIn>

/** Wraps the body of a test, and closes its stores afterwards. */
export const inHall = <Args extends unknown[]>(body: (world: World, ...args: Args) => Promise<void>) =>
  inVirtualTime<Args>(async (time, ...args) => {
    await preload(strongCode)
    const world = hallIn(time)
    await body(world, ...args)
    await world.closeAll()
  })
