/**
 * An in-memory storage that outlasts its store, so that tests can crash a store and reopen it.
 *
 * It behaves like a disk at its worst: a write is safe only after its promise resolves, and a crash loses or tears
 * pending writes.
 */
import {
  type RecordChange,
  type Storage,
  StorageError,
  type StorageSession,
  type WaitingForLock,
} from '../../runtime/adapter'

/** A storage for tests, which can delay, fail and damage writes. */
export interface MemoryStorage extends Storage {
  /** Returns the records that a store would find if it opened now. */
  readonly records: () => ReadonlyMap<string, Uint8Array>
  /** Delays all writes until `release` is called. */
  readonly hold: () => void
  /** Completes the delayed writes and ends the delay. */
  readonly release: () => void
  /**
   * Makes every write fail with this error. To recover, call it with `undefined` and reopen the storage.
   *
   * @example
   * ```ts
   * import { memoryStorage } from 'meldkit/storage/memory'
   *
   * const disk = memoryStorage()
   * disk.failWith(new Error('no space left'))
   * disk.failWith(undefined)
   * ```
   */
  readonly failWith: (error: Error | undefined) => void
  /**
   * Simulates a crash of the store that holds the storage: the lock is released and delayed writes are lost.
   *
   * With `torn`, the first delayed write damages the records that it writes, and deletes nothing.
   *
   * @example
   * ```ts
   * import { memoryStorage } from 'meldkit/storage/memory'
   *
   * const disk = memoryStorage()
   * disk.hold() // writes from here on are lost in the crash
   * disk.crash()
   * disk.release()
   * ```
   */
  readonly crash: (torn?: boolean) => void
  /** Damages a record, as a failing disk does. */
  readonly damage: (key: string) => void
}

interface Waiting {
  readonly changes: readonly RecordChange[]
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Creates an empty in-memory storage for tests. One store at a time holds it, and a second one waits.
 *
 * @example
 * ```ts
 * import { eventual, register } from 'meldkit'
 * import { memoryStorage } from 'meldkit/storage/memory'
 * import { open } from 'meldkit/store'
 *
 * const [schema, storage] = [{ title: eventual(register('')) }, memoryStorage()]
 * const before = await open(schema, { storage })
 * before.title.change(title => title.set('Plan'))
 * await before.close()
 * const after = await open(schema, { storage })
 * after.title.value // => 'Plan'
 * await after.close()
 * ```
 *
 * @see docs/storage.md#in-tests
 */
export function memoryStorage(label = 'memory'): MemoryStorage {
  const records = new Map<string, Uint8Array>()
  const damaged = new Set<string>()
  let queue: Waiting[] = []
  let isHeld = false
  let failure: Error | undefined
  /** The first write error of this session. All later writes fail with it. */
  let broken: Error | undefined
  /** The number of the session that holds the lock, or 0. */
  let holder = 0
  let holdersSoFar = 0
  let waiters: ((session: StorageSession) => void)[] = []

  function apply({ key, value }: RecordChange): void {
    damaged.delete(key)
    if (value === undefined) records.delete(key)
    else records.set(key, new Uint8Array(value))
  }

  function flush(): void {
    if (isHeld) return
    const ready = queue
    queue = []
    for (const { changes, resolve, reject } of ready) {
      broken ??= failure
      if (broken !== undefined && changes.length > 0) reject(broken)
      else {
        changes.forEach(apply)
        resolve()
      }
    }
  }

  function session(): StorageSession {
    const self = ++holdersSoFar
    holder = self
    broken = undefined
    return {
      records: new Map(records),
      damaged: [...damaged],
      write(changes) {
        if (holder !== self) return Promise.reject(new StorageError('closed', `The storage ${label} is closed.`))
        return new Promise((resolve, reject) => {
          queue.push({ changes, resolve, reject })
          // As on a disk, a write is never durable synchronously.
          void Promise.resolve().then(flush)
        })
      },
      async close() {
        if (holder !== self) return
        if (queue.length > 0) await new Promise<void>((resolve, reject) => queue.push({ changes: [], resolve, reject }))
        if (holder === self) free()
      },
    }
  }

  function free(): void {
    holder = 0
    waiters.shift()?.(session())
  }

  return {
    label,
    async open(whenFree) {
      if (holder === 0) return session()
      if (whenFree === undefined)
        throw new StorageError('locked', `The storage ${label} is held by another store. Close that store first.`)
      return waiting(whenFree)
    },
    records: () => new Map(records),
    hold() {
      isHeld = true
    },
    release() {
      isHeld = false
      flush()
    },
    failWith(error) {
      failure = error
    },
    crash(torn = false) {
      if (torn) for (const { key, value } of queue[0]?.changes ?? []) if (value !== undefined) damage(key)
      queue = []
      free()
    },
    damage,
  }

  function waiting(whenFree: (session: StorageSession) => void): WaitingForLock {
    waiters.push(whenFree)
    return {
      kind: 'waiting',
      cancel() {
        waiters = waiters.filter(waiter => waiter !== whenFree)
      },
    }
  }

  function damage(key: string): void {
    records.delete(key)
    damaged.add(key)
  }
}
