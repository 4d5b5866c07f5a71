/**
 * The rooms whose feeds may be behind. A room registers before its first write, and leaves when it closes with nothing to deliver.
 *
 * Each process looks for entries that nobody works on, as after a crash or an outage of the feed, and opens those rooms.
 * An entry is the room, the id of a process and a number, separated by spaces.
 */

import { randomBytes } from 'node:crypto'
import type { Clock } from '../../store/platform'
import type { Cluster } from '../cluster/cluster'
import type { Lanes } from '../hooks'
import type { NameSet } from '../name-set'
import type { Registry } from '../registry'
import type { Room } from '../room'
import { sleep } from '../waiting'
import type { Registration } from './room-feeds'

export interface DueHost {
  readonly entries: NameSet
  readonly registry: Registry<Room>
  readonly clock: Clock
  readonly lanes: Lanes
  /** A process that is alive looks after its own entries. */
  readonly processes: Pick<Cluster, 'self' | 'isAlive'> | undefined
  readonly onError: (error: unknown, room?: string) => void
}

export interface DueRooms {
  readonly register: (room: string) => Registration
  /** Opens a room until its feeds have caught up or failed. Resolves to true if they have nothing more to deliver. */
  readonly wake: (room: string) => Promise<boolean>
  /** Returns the number of entries that the last look has left behind. */
  readonly waiting: () => number
  readonly start: () => void
  readonly stop: () => void
}

const lookMs = 10_000
const retryMs = 1000

export function dueRooms({ entries, registry, clock, lanes, processes, onError }: DueHost): DueRooms {
  const { self, isAlive } = processes ?? { self: randomBytes(12).toString('hex'), isAlive: async () => false }
  /** The entries of the rooms that are open here. */
  const active = new Set<string>()
  let [count, waiting, isStopped] = [0, 0, false]

  async function wake(room: string): Promise<boolean> {
    // No generation is empty, so a deleted room stays deleted.
    const held = await registry.hold(room, { identity: '' })
    const { feeds, opened, identity } = held.room
    try {
      await held.room.settle?.()
      return opened === undefined ? identity !== undefined : feeds?.isBehind() === false
    } finally {
      if (held.room.isGone()) await held.evict()
      else held.release(true)
    }
  }

  async function look(): Promise<void> {
    const alive = new Map<string, Promise<boolean>>([[self, Promise.resolve(false)]])
    const all = (await entries.all(false)).map(entry => [entry, ...entry.split(' ')] as [string, string, string])
    for (const [, , process] of all)
      if (!alive.has(process))
        alive.set(
          process,
          isAlive(process).catch(() => true),
        )
    let left = 0
    for (const [entry, room, process] of all) {
      if ((await alive.get(process)) || isStopped || active.has(entry)) continue
      const isDone = await wake(room).catch(error => void (isStopped || onError(error, room)))
      if (isDone) await entries.remove(entry, false)
      else left++
    }
    waiting = left
  }

  return {
    wake,
    waiting: () => waiting,
    register(room) {
      const entry = `${room} ${self} ${++count}`
      async function add(): Promise<void> {
        for (;;) {
          const isSaved = await entries.add(entry).then(
            () => true,
            error => void onError(error, room),
          )
          if (isSaved || lanes.isOver) return
          await sleep(clock, retryMs)
        }
      }
      active.add(entry)
      const saved = lanes.run(entry, add)
      // An entry that stays by mistake only wakes its room once more.
      const end = (isBehind: boolean): void =>
        void lanes
          .run(entry, async () => isBehind || entries.remove(entry, false))
          .catch(() => {})
          .then(() => active.delete(entry))
      return { saved, end }
    },
    async start() {
      while (!isStopped) {
        await look().catch(error => void (isStopped || onError(error)))
        await sleep(clock, lookMs)
      }
    },
    stop() {
      isStopped = true
    },
  }
}
