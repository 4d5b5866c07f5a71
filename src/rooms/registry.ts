/**
 * The rooms that a process has open: each is opened for its first user, and closed when it has had none for a while.
 *
 * A room is never open twice: a user who comes while it closes waits, and gets it opened again.
 */

import { InvariantError } from '../core/base/error'
import type { Clock } from '../runtime/platform'
import { ignore, setTail } from './scheduling'

/** An entry in the list of rooms with unfinished work (`due.ts`). */
export interface Registration {
  /** Resolves once it is saved. */
  readonly saved: Promise<void>
  /**
   * Call it when the room has closed. The entry stays if the room is behind. With `atMs`, the room is opened again at
   * that time.
   */
  readonly end: (isBehind: boolean, atMs?: number) => void
}

export interface Closable {
  /** Compacts it if that is due. */
  readonly compact?: () => void
  /** Saves it. Resolves to false if that fails: it then stays open, so that nothing is lost. */
  readonly save: () => Promise<boolean>
  /**
   * Resolves once its hooks and feeds (copies in other systems) have nothing more to do. They can still hold the room
   * meanwhile.
   */
  readonly settle?: () => Promise<unknown>
  /** Returns true while a client may continue a transfer. The room then stays open, unless memory is short. */
  readonly awaitsClient?: () => boolean
  /** Stops the input of its clients, and then saves and settles it within a deadline. */
  readonly drain?: () => Promise<void>
  /** Never rejects. */
  readonly close: () => Promise<void>
}

/** A room and its users. */
export interface Held<Room> {
  readonly room: Room
  /** Call it once for each `hold`. With `isDone`, a room without other users does not stay open for the idle time. */
  readonly release: (isDone?: boolean) => void
  /** Closes it at once, although it has users. */
  readonly evict: () => Promise<void>
}

/** Describes the caller that opens a room. */
export interface Opener {
  readonly isClient?: boolean
  /** True if the room must be in this process. Its owner then hands it over. */
  readonly isForced?: boolean
  /**
   * The room and generation (a suffix that changes with each deletion) that the caller's data belongs to. If it
   * differs, a deleted room is not created again.
   */
  readonly identity?: string | undefined
}

/** The empty identity matches no room, so a deleted one is not created again. */
export const keepingDeleted: Opener = { identity: '' }

export interface Registry<Room> {
  /** Opens a room if it is not open, and keeps it open until `release`. */
  readonly hold: (name: string, opener?: Opener) => Promise<Held<Room>>
  /** The rooms that are open. */
  readonly all: () => readonly (readonly [name: string, held: Held<Room>])[]
  /** Drains and closes a room, if it is open. */
  readonly retire: (name: string) => Promise<void>
  /** Runs `work` while the room cannot be opened or closed. It receives the room if that is open. */
  readonly reading: <T>(name: string, work: (room: Room | undefined) => Promise<T>) => Promise<T>
  /** Closes a room, and runs `work` before it can be opened again. */
  readonly alone: <T>(name: string, work: () => Promise<T>) => Promise<T>
  /** Closes the rooms without users now. */
  readonly closeUnused: () => void
  readonly close: () => Promise<void>
}

/** How rooms are opened and closed. */
export interface RegistryOptions<Room> {
  readonly open: (name: string, evict: () => void, opener: Opener) => Promise<Room>
  readonly idleMs: number
  readonly clock: Clock
}

/** How long a room that could not be closed waits at least before the next attempt. */
const retryMs = 1000

export function registry<Room extends Closable>(options: RegistryOptions<Room>): Registry<Room> {
  const entries = new Map<string, Entry<Room>>()
  /** The queues of exclusive work, by room. */
  const locks = new Map<string, Promise<void>>()
  let isClosed = false

  function checkOpen(): void {
    if (isClosed) throw new InvariantError('closed', 'This room server is closed.')
  }

  async function locked<T>(name: string, work: () => Promise<T>): Promise<T> {
    checkOpen()
    return setTail(locks, name, Promise.resolve(locks.get(name)).then(work))
  }

  return {
    async hold(name, opener = {}) {
      for (;;) {
        checkOpen()
        const found = entries.get(name)
        const busy = found === undefined ? locks.get(name) : found.closing
        const entry = busy ? undefined : (found ?? new Entry(name, entries, options, opener))
        if (entry === undefined) await busy
        else if (await entry.hold()) return entry
      }
    },
    all: () => [...entries].filter(([, entry]) => entry.room !== undefined),
    retire: async name => entries.get(name)?.retire(),
    reading: (name, work) =>
      locked(name, async () => {
        const entry = entries.get(name)
        const isOpen = entry !== undefined && entry.closing === undefined && (await entry.hold().catch(() => false))
        if (isOpen) return work(entry.room).finally(() => entry.release())
        await entry?.closing
        return work(undefined)
      }),
    alone: (name, work) =>
      locked(name, async () => {
        await entries.get(name)?.evict()
        return work()
      }),
    closeUnused() {
      for (const entry of entries.values()) entry.hurry()
    },
    async close() {
      isClosed = true
      await Promise.all([...locks.values(), ...Array.from(entries.values(), entry => entry.retire())])
    },
  }
}

class Entry<Room extends Closable> implements Held<Room> {
  /** Undefined until it is open. */
  room = undefined as unknown as Room
  closing: Promise<void> | undefined = undefined
  #opening: Promise<void> | undefined
  #users = 0
  /** Cancels the idle timer. Its identity also distinguishes one idle period from the next. */
  #cancelIdle: (() => void) | undefined
  #isHurried = false
  readonly #name: string
  readonly #entries: Map<string, Entry<Room>>
  readonly #options: RegistryOptions<Room>

  constructor(name: string, entries: Map<string, Entry<Room>>, options: RegistryOptions<Room>, opener: Opener) {
    this.#name = name
    this.#entries = entries
    this.#options = options
    entries.set(name, this)
    this.#opening = this.#open(opener)
  }

  /** Resolves to false if the room was evicted while it opened. */
  async hold(): Promise<boolean> {
    this.#users++
    this.#stopIdling()
    await this.#opening
    return this.closing === undefined
  }

  release(isDone = false): void {
    if (--this.#users === 0 && this.closing === undefined) this.#idle(isDone ? 0 : this.#options.idleMs)
  }

  hurry(): void {
    if (this.#cancelIdle === undefined || this.#isHurried) return
    this.#stopIdling()
    this.#isHurried = true
    this.#idle(0)
  }

  async retire(): Promise<void> {
    await this.#opening?.catch(ignore)
    if (this.closing === undefined) await this.room?.drain?.()
    await this.evict()
  }

  evict(): Promise<void> {
    this.#stopIdling()
    this.closing ??= this.#close()
    return this.closing
  }

  async #open(opener: Opener): Promise<void> {
    try {
      this.room = await this.#options.open(this.#name, () => void this.evict(), opener)
      this.#opening = undefined
    } catch (error) {
      this.#entries.delete(this.#name)
      throw error
    }
  }

  async #close(): Promise<void> {
    await this.#opening?.catch(ignore)
    await this.room?.close()
    if (this.#entries.get(this.#name) === this) this.#entries.delete(this.#name)
  }

  #idle(ms: number): void {
    const closeIfUnused = async (): Promise<void> => {
      this.room.compact?.()
      const isSaved = await this.room.save()
      if (isSaved) await this.room.settle?.()
      if (this.#cancelIdle !== cancel) return
      if (isSaved && (this.#isHurried || !this.room.awaitsClient?.())) await this.evict()
      else this.#idle(Math.max(ms, retryMs))
    }
    const cancel = this.#options.clock.after(ms, () => void closeIfUnused(), false)
    this.#cancelIdle = cancel
  }

  #stopIdling(): void {
    this.#cancelIdle?.()
    this.#cancelIdle = undefined
    this.#isHurried = false
  }
}
