/**
 * The rooms that a process has open: each is opened for its first user, and closed when it has had none for a while.
 *
 * A room is never open twice: a user who comes while it closes waits, and gets it opened again.
 */

import { InvariantError } from '../core/base/error'
import type { Clock } from '../store/platform'

/** What the registry needs of a room. */
export interface Closable {
  /** Saves it. Resolves to false if that fails: it then stays open, so that nothing is lost. */
  readonly save: () => Promise<boolean>
  /** Never rejects. */
  readonly close: () => Promise<void>
}

/** A room and its users. */
export interface Held<Room> {
  readonly room: Room
  /** Call it once for each `hold`. */
  readonly release: () => void
  /** Closes it although it has users. */
  readonly evict: () => Promise<void>
}

export interface Registry<Room> {
  /** Opens a room if it is not open, and keeps it open until `release`. */
  readonly hold: (name: string) => Promise<Held<Room>>
  /** The rooms that are open. */
  readonly all: () => readonly (readonly [name: string, held: Held<Room>])[]
  /** Returns a room once its opening has ended; undefined if it is not open. */
  readonly find: (name: string) => Promise<Held<Room> | undefined>
  readonly isClosed: () => boolean
  readonly close: () => Promise<void>
}

/** How rooms are opened and closed. */
export interface RegistryOptions<Room> {
  readonly open: (name: string, evict: () => void) => Promise<Room>
  readonly idleMs: number
  readonly clock: Clock
}

/** How long a room that could not be saved waits at least before the next attempt. */
const retryMs = 1000

export function registry<Room extends Closable>(options: RegistryOptions<Room>): Registry<Room> {
  const entries = new Map<string, Entry<Room>>()
  let isClosed = false
  return {
    async hold(name) {
      for (;;) {
        if (isClosed) throw new InvariantError('closed', 'This room server is closed.')
        const entry = entries.get(name) ?? new Entry(name, entries, options)
        if (entry.closing !== undefined) await entry.closing
        else if (await entry.hold()) return entry
      }
    },
    all: () => [...entries].filter(([, entry]) => entry.room !== undefined),
    async find(name) {
      const entry = entries.get(name)
      await entry?.opening?.catch(() => {})
      return entry?.room === undefined ? undefined : entry
    },
    isClosed: () => isClosed,
    async close() {
      isClosed = true
      await Promise.all(Array.from(entries.values(), entry => entry.evict()))
    },
  }
}

class Entry<Room extends Closable> implements Held<Room> {
  /** Undefined until it is open. */
  room = undefined as unknown as Room
  opening: Promise<void> | undefined
  closing: Promise<void> | undefined = undefined
  private users = 0
  /** Identifies the current time without users, and ends its timer. */
  private cancelIdle: (() => void) | undefined = undefined

  constructor(
    private readonly name: string,
    private readonly entries: Map<string, Entry<Room>>,
    private readonly options: RegistryOptions<Room>,
  ) {
    entries.set(name, this)
    this.opening = this.open()
  }

  /** Resolves to false if the room was evicted while it opened. */
  async hold(): Promise<boolean> {
    this.users++
    this.stopIdling()
    await this.opening
    return this.closing === undefined
  }

  release(): void {
    if (--this.users === 0 && this.closing === undefined) this.idle(this.options.idleMs)
  }

  evict(): Promise<void> {
    this.stopIdling()
    this.closing ??= this.close()
    return this.closing
  }

  private async open(): Promise<void> {
    try {
      this.room = await this.options.open(this.name, () => void this.evict())
      this.opening = undefined
    } catch (error) {
      this.entries.delete(this.name)
      throw error
    }
  }

  private async close(): Promise<void> {
    await this.opening?.catch(() => {})
    await this.room?.close()
    if (this.entries.get(this.name) === this) this.entries.delete(this.name)
  }

  private idle(ms: number): void {
    const closeIfUnused = async (): Promise<void> => {
      const isSaved = await this.room.save()
      if (this.cancelIdle !== cancel) return
      if (isSaved) await this.evict()
      else this.idle(Math.max(ms, retryMs))
    }
    const cancel = this.options.clock.after(ms, () => void closeIfUnused(), false)
    this.cancelIdle = cancel
  }

  private stopIdling(): void {
    this.cancelIdle?.()
    this.cancelIdle = undefined
  }
}
