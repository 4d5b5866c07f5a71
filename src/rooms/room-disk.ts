/**
 * Wraps the storage of a room, so that the server can read its records while it is open, and feeds can add theirs to
 * each write.
 *
 * A *feed* copies the changed rows of rooms to another system, such as SQL tables.
 */

import { type RecordChange, type Storage, StorageError, type StorageSession } from '../runtime/adapter'
import { trialKey } from '../runtime/persistence/disk'
import { storageFailure } from './errors'
import { identityIn } from './records'
import type { Loaded, RoomSession } from './saved-storage'
import { ignore, type Signal, signal } from './scheduling'
import { openSession, recordsIn } from './storages'

/** The room that a disk belongs to. */
export interface DiskOwner {
  readonly identity: string
  /** Receives each write of the store, and passes it to `RoomDisk.write`. */
  readonly write: (changes: readonly RecordChange[]) => Promise<void>
  /** Called when the storage was opened again after a failure, before the store reads it. */
  readonly reopened: (session: RoomSession) => Promise<void>
  readonly evict: () => void
}

export class RoomDisk implements Storage {
  readonly label: string
  #isFirst = true
  /** The tail of the queued steps. Undefined if there are none, so that a write starts at once. */
  #tail: Promise<void> | undefined
  #held: Signal | undefined
  #failure: unknown
  readonly #storage: Storage
  readonly #owner: DiskOwner

  /** @param session is open already, and is the one that the store gets first. */
  constructor(
    storage: Storage,
    public session: RoomSession,
    owner: DiskOwner,
  ) {
    this.#storage = storage
    this.#owner = owner
    this.label = storage.label
  }

  async open(): Promise<StorageSession> {
    if (!this.#isFirst) await this.#reopen()
    this.#isFirst = false
    const { records, damaged } = this.session
    return {
      records,
      damaged,
      write: changes => this.#owner.write(changes),
      hurry: () => void this.#whenIdle(() => this.session.hurry?.()),
      close: () => this.close(),
    }
  }

  write(changes: readonly RecordChange[]): Promise<void> {
    const start = (): Promise<void> => this.session.write(changes).catch(error => this.#rethrow(error))
    // The next step does not wait for the write to end, since `save` joins the writes of two seconds.
    return this.#tail ? this.#enqueue(() => [start()]).then(([written]) => written) : start()
  }

  queueMs(): number | undefined {
    return this.session.queueMs?.()
  }

  /** Delays the next writes until `ready` resolves, or the storage closes. */
  hold(ready: Promise<void>): void {
    this.#held ??= signal()
    const held = this.#held
    void this.#enqueue(() => Promise.race([ready, held.promise]))
  }

  /** Resolves to a copy of the records. A storage that reads them only when it opens is reopened between two writes. */
  async read(): Promise<Loaded> {
    return this.#enqueue(async () => {
      if (this.session.isLive !== true) {
        // This trial write fails after a failed write, or if another connection has written. The store must then read
        // the storage itself.
        await this.session.write([{ key: trialKey, value: undefined }]).catch(error => this.#rethrow(error))
        await this.session.close()
        this.session = await openSession(this.#storage)
      }
      return recordsIn(this.session, this.label)
    })
  }

  /** Closes the session, and runs `work` before the storage can be opened again. */
  async closeFor(work: () => Promise<void>): Promise<void> {
    const closed = this.close()
    await this.#enqueue(() => closed.then(work))
  }

  close(): Promise<void> {
    this.#held?.resolve()
    this.#held = undefined
    return this.#whenIdle(() => this.session.close())
  }

  /** A feed can write after a failure has closed the session. Its error then names that failure. */
  #rethrow(error: unknown): never {
    const isClosed = error instanceof StorageError && error.code === 'closed'
    this.#failure = isClosed ? (this.#failure ?? error) : error
    throw this.#failure
  }

  async #reopen(): Promise<void> {
    const owner = this.#owner
    const session = await this.#whenIdle(() => openSession(this.#storage))
    try {
      if ((identityIn(session.records) ?? owner.identity) !== owner.identity) {
        owner.evict()
        throw storageFailure(`rooms: another process has deleted the room ${owner.identity}.`)
      }
      // A feed may write as soon as it has restarted.
      this.session = session
      await owner.reopened(session)
    } catch (error) {
      await session.close()
      throw error
    }
  }

  /** Runs a step after the queued ones, or synchronously if there are none. */
  #whenIdle<T>(step: () => T): T | Promise<Awaited<T>> {
    return this.#tail ? (this.#enqueue(step) as Promise<Awaited<T>>) : step()
  }

  #enqueue<T>(step: () => T | Promise<T>): Promise<T> {
    const result = Promise.resolve(this.#tail).then(step)
    const tail: Promise<void> = result.then(ignore, ignore).then(() => {
      if (this.#tail === tail) this.#tail = undefined
    })
    this.#tail = tail
    return result
  }
}
