/**
 * Tracks the rooms with unfinished work: feeds that may be behind, or follow-ups of actions. A room registers before
 * the write that causes the work.
 *
 * Each process scans for abandoned entries, as after a crash or an outage of a feed, and opens those rooms. An entry
 * consists of the room, a process id and a number, separated by spaces. One for follow-ups ends with the time to open
 * the room.
 *
 * A *feed* copies the changed rows of rooms to another system, such as SQL tables. A *follow-up* is a call that a
 * server action has scheduled.
 */

import { randomBytes } from 'node:crypto'
import type { Clock } from '../runtime/platform'
import type { Cluster } from './cluster/cluster'
import { keepingDeleted, type Registration, type Registry } from './registry'
import type { Room } from './room'
import { ignore, type Lanes, signal, sleep } from './scheduling'
import type { NameSet } from './server-stores'

type Work = 'feeds' | 'follow-ups'

export interface DueHost {
  readonly entries: NameSet
  readonly registry: Registry<Room>
  readonly clock: Clock
  readonly lanes: Lanes
  /** The work that this process can do. It leaves other entries alone. */
  readonly does: { readonly [Name in Work]: boolean }
  /** A process that is alive looks after its own entries. */
  readonly processes: Pick<Cluster, 'self' | 'isAlive'> | undefined
  readonly onError: (error: unknown, room?: string) => void
}

export interface DueRooms {
  readonly register: (room: string, work: Work) => Registration
  /** Opens a room until its feeds have caught up or failed. Resolves to true if they have nothing more to deliver. */
  readonly wake: (room: string) => Promise<boolean>
  /** Returns the number of feed entries that the last scan could not finish. */
  readonly waiting: () => number
  readonly start: () => void
  readonly stop: () => void
  /** Ends the retries of registrations. All rooms must be closed, because their writes wait for those. */
  readonly close: () => void
}

const scanMs = 10_000
const retryMs = 1000
/** The maximum number of rooms that are opened concurrently. */
const wakesMax = 8
/** The process id of a scheduled entry, which any process may take. */
const anyProcess = '-'

export function dueRooms({ entries, registry, clock, lanes, does, processes, onError }: DueHost): DueRooms {
  const { self, isAlive } = processes ?? { self: randomBytes(12).toString('hex'), isAlive: async () => false }
  /** The entries of the rooms that are open here. */
  const active = new Set<string>()
  let count = 0
  let waiting = 0
  let isStopped = false
  let added = signal()
  let isClosed = false
  /** The pauses of the registrations that wait for a retry. */
  const pauses = new Set<() => void>()

  /** Opens a room for its unfinished work. Resolves to true if the room's entry in the list is no longer needed. */
  async function wake(room: string, work: Work = 'feeds'): Promise<boolean> {
    const held = await registry.hold(room, keepingDeleted)
    const { feeds, followUps, opened, isDeleted = false } = held.room
    try {
      if (opened === undefined) return isDeleted
      // The room stays open until its follow-ups have run, and has an entry of its own for them.
      if (work === 'follow-ups') return await (followUps?.registered() ?? false)
      await held.room.settle?.()
      return feeds?.isBehind() === false
    } finally {
      if (held.room.isGone()) await held.evict()
      else held.release(true)
    }
  }

  /** Opens the rooms that are due. Resolves to the time of the next scheduled entry. */
  async function scan(): Promise<number> {
    const alive = new Map([self, anyProcess].map(process => [process, Promise.resolve(false)]))
    const nowMs = clock.wallMs()
    const due: { entry: string; room: string; process: string; work: Work }[] = []
    let nextMs = Infinity
    let left = 0
    for (const entry of await entries.all(false)) {
      const [room, process, , at] = entry.split(' ') as [string, string, string, string?]
      const work = at === undefined ? 'feeds' : 'follow-ups'
      if (!does[work]) continue
      if (Number(at) > nowMs) nextMs = Math.min(nextMs, Number(at))
      else due.push({ entry, room, process, work })
    }
    for (const { process } of due)
      if (!alive.has(process))
        alive.set(
          process,
          isAlive(process).catch(() => true),
        )
    const queue = due.values()
    async function wakeAll(): Promise<void> {
      for (const { entry, room, process, work } of queue) {
        if ((await alive.get(process)) || isStopped || active.has(entry)) continue
        const isDone = await wake(room, work).catch(error => void (isStopped || onError(error, room)))
        if (isDone) await entries.remove(entry, false)
        else if (work === 'feeds') left++
      }
    }
    await Promise.all(Array.from({ length: wakesMax }, wakeAll))
    waiting = left
    return nextMs
  }

  return {
    wake,
    waiting: () => waiting,
    register(room, work) {
      const entry = `${room} ${self} ${++count}${work === 'feeds' ? '' : ' 0'}`
      async function add(): Promise<void> {
        for (;;) {
          const isSaved = await entries.add(entry).then(
            () => true,
            // The list closes before the last rooms do.
            error => void ((isStopped && Object(error).code === 'closed') || onError(error, room)),
          )
          if (isSaved || isClosed) return
          const { promise, resolve } = signal()
          pauses.add(resolve)
          await Promise.race([sleep(clock, retryMs), promise])
          pauses.delete(resolve)
        }
      }
      async function leave(isBehind: boolean, atMs: number | undefined): Promise<void> {
        if (atMs !== undefined) await entries.add(`${room} ${anyProcess} 0 ${atMs}`)
        if (atMs !== undefined && atMs < clock.wallMs() + scanMs) added.resolve()
        if (!isBehind) await entries.remove(entry, false)
      }
      active.add(entry)
      const saved = lanes.run(entry, add)
      // An entry that stays by mistake only wakes its room once more.
      const end: Registration['end'] = (isBehind, atMs) =>
        void lanes
          .run(entry, () => leave(isBehind, atMs))
          .catch(ignore)
          .then(() => active.delete(entry))
      return { saved, end }
    },
    async start() {
      while (!isStopped) {
        added = signal()
        const nextMs = await scan().catch(error => void (isStopped || onError(error)))
        const pauseMs = Math.min(scanMs, Math.max(0, (nextMs ?? Infinity) - clock.wallMs()))
        await Promise.race([sleep(clock, pauseMs), added.promise])
      }
    },
    stop() {
      isStopped = true
    },
    close() {
      isClosed = true
      for (const end of pauses) end()
    },
  }
}
