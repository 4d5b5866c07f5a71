/**
 * A storage in memory: as long as this value lives, so that tests can crash a store and open it again.
 *
 * It behaves as a disk does at its worst: a write is safe only when its promise has resolved, what was under way at a crash
 * is lost or torn, and writes can be made to fail or to take their time.
 */
import {
  type RecordChange,
  type Storage,
  StorageError,
  type StorageSession,
  type WaitingForLock,
} from '../../store/adapter'

/** A storage that a test can hold, crash and fill. */
export interface MemoryStorage extends Storage {
  /** What would be found if it were opened now. */
  readonly records: () => ReadonlyMap<string, Uint8Array>
  /** Writes wait from now on, until `release`. */
  readonly hold: () => void
  /** Carries out the writes that wait, and goes on as usual. */
  readonly release: () => void
  /** Lets every write fail with this error, until called with undefined and opened again. */
  readonly failWith: (error: Error | undefined) => void
  /**
   * The holder dies: its session is dead, the lock is free, and writes that wait are lost; with `torn`, the records that the
   * first of them writes are damaged, and those that it deletes are still there.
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
 * Makes an empty storage in memory. One holder at a time; who opens it meanwhile waits, if it can.
 *
 * Cost: a write is O(changes); everything is kept in memory once.
 *
 * @example
 * ```ts
 * import { memoryStorage } from 'meldkit/storage/memory'
 *
 * const storage = memoryStorage()
 * const session = await storage.open()
 * if ('write' in session) await session.write([{ key: 'a', value: new Uint8Array([1]) }])
 * storage.crash()
 * const again = await storage.open()
 * 'records' in again && again.records.get('a') // => new Uint8Array([1])
 * ```
 */
export function memoryStorage(label = 'memory'): MemoryStorage {
  const records = new Map<string, Uint8Array>()
  const damaged = new Set<string>()
  let queue: Waiting[] = []
  let isHeld = false
  let failure: Error | undefined
  /** What a write of this session failed with: no later one succeeds. */
  let broken: Error | undefined
  /** Each holder is a number; 0 is nobody. */
  let holder = 0
  let holdersSoFar = 0
  let waiters: ((session: StorageSession) => void)[] = []

  function apply({ key, value }: RecordChange): void {
    damaged.delete(key)
    if (value === undefined) records.delete(key)
    else records.set(key, value.slice())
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
          // Not at once: nothing is safe in the moment in which it is asked for.
          queueMicrotask(flush)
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
