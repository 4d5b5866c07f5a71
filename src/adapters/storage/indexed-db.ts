/**
 * A storage in IndexedDB. One tab at a time holds it through a Web Lock, and a waiting tab takes over when the lock is
 * released. Each of its spares (docs/internals/store.md#spares) is a database with a lock of its own.
 *
 * It does not use browser-level, which needs a polyfill for Node's `events` and does not request a sync to disk.
 */
import { explained } from '../../core/base/error'
import {
  type ErasableSession,
  type Lockable,
  type Spares,
  type Storage,
  StorageError,
  type StorageSession,
  type StorageWithSpares,
  type WaitingForLock,
} from '../../runtime/adapter'
import { type LevelLike, type LevelOperation, openLevel, textOf } from './abstract-level'
import { tabId } from './tab-id'

/** The part of the Web Locks API that the storage uses. */
export interface LocksLike {
  request(
    name: string,
    options: { readonly ifAvailable?: boolean; readonly signal?: AbortSignal },
    hold: (lock: unknown) => Promise<void>,
  ): Promise<unknown>
}

/** Options of `indexedDbStorage`. */
export interface IndexedDbOptions {
  /**
   * `strict` requests a sync to disk for each write. Default: `strict`.
   *
   * `relaxed` is several times as fast, but can lose the latest writes in a power failure. Both survive a crash of the
   * tab or browser.
   */
  readonly durability?: 'strict' | 'relaxed'
  /** The lock manager. Default: `navigator.locks`. */
  readonly locks?: LocksLike
  /** Opens a database to use instead of IndexedDB, for tests. */
  readonly openLevel?: (name: string) => LevelLike
}

// Format: one object store, key → checksum of key and value (4 bytes), value. Opening reads everything, and a write is
// one transaction. `Storage.open` without a callback rejects with `locked` while another tab holds the storage.
/**
 * Creates a storage in the IndexedDB database `name`, so that data survives a reload. It creates the database if
 * needed.
 *
 * Opening rejects with the `StorageError` code `failed` without Web Locks or IndexedDB, as in some private windows and
 * in server rendering. Call `navigator.storage.persist()` so that the browser does not evict the data.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { indexedDbStorage } from 'meldkit/storage/indexed-db'
 * import { open } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = () => open(schema, { storage: indexedDbStorage('shop') })
 * ```
 *
 * @remarks
 * A page that returns from the back/forward cache reopens its storage. If that fails, the status is `failing`
 * immediately and `onError` is called once. The store retries until the storage opens, and then saves everything.
 *
 * @see docs/storage.md
 */
export function indexedDbStorage(name: string, options: IndexedDbOptions = {}): Storage {
  const label = `indexed-db ${name}`
  const main = databaseOf(`meldkit ${name}`, label, options)
  const spareWith = (id: string) => databaseOf(`meldkit-spare ${id} ${name}`, `${label} (spare ${id})`, options)
  const factory = options.openLevel ? undefined : factoryHere()

  async function list() {
    const all = (await factory?.databases?.()) ?? []
    return all.flatMap(each => {
      const [, id, of] = /^meldkit-spare (\S+) (.*)/s.exec(each.name) ?? []
      return of === name ? spareWith(id as string) : []
    })
  }

  const spares: Spares = { belongTo: main.open, main, list, add: spareWith, unusable: new Set() }
  const storage: StorageWithSpares = {
    label,
    open: main.open,
    delete: () =>
      main.delete(async () => {
        for (const spare of await list()) await spare.delete()
      }),
    // A spare that cannot be listed would never be found again.
    ...(factory?.databases && { spares }),
  }
  return storage
}

interface LockedDatabase extends Lockable {
  readonly open: Lockable['open'] & Storage['open']
  /** Waits for the lock, awaits `first`, and deletes the database. */
  readonly delete: (first?: () => Promise<void>) => Promise<void>
}

/** @param name the name of the database, and of its lock. */
function databaseOf(name: string, label: string, options: IndexedDbOptions): LockedDatabase {
  const { durability = 'strict', openLevel: make = database => indexedDbLevel(database, durability, true) } = options
  const remove = () => resultOf(indexedDB.deleteDatabase(name)) as Promise<void>

  async function session(release: () => void): Promise<ErasableSession> {
    let isHeld = true
    function unlock(): void {
      isHeld = false
      release()
    }
    try {
      const opened = await openLevel(make(name), label)
      const uncopiedId = durability === 'strict' ? tabId() : undefined
      return {
        ...opened,
        ...(uncopiedId && { uncopiedId }),
        close: () => opened.close().finally(unlock),
        closeNow(changes) {
          // The write is requested before the lock is free. IndexedDB runs it before a read that another tab requests
          // later.
          opened.closeNow(changes)
          unlock()
        },
        async erase() {
          await opened.close()
          if (!isHeld) throw new StorageError('closed', `The storage ${label} is closed.`)
          await remove()
        },
      }
    } catch (cause) {
      release()
      throw new StorageError('failed', `The storage ${label} cannot be opened: ${textOf(cause)}.`, cause)
    }
  }

  async function open(whenFree?: (session: StorageSession) => void): Promise<ErasableSession | WaitingForLock> {
    if (options.openLevel === undefined && factoryHere() === undefined)
      throw new StorageError(
        'failed',
        explained(
          'no-indexeddb',
          `The storage ${label} needs IndexedDB, which only browsers have. ` +
            'With server rendering, open the store in an effect. See docs/frameworks/next.md.',
        ),
      )
    const locks = locksOf(options, label)
    const release = await takeLock(locks, name)
    if (release !== undefined) return session(release)
    if (whenFree !== undefined) return waitForLock(locks, name, session, whenFree)
    throw new StorageError(
      'locked',
      `The storage ${label} is held by another tab. Close that tab, or wait until it releases the storage.`,
    )
  }

  return {
    label,
    open: open as LockedDatabase['open'],
    openUnlocked: () =>
      openLevel(indexedDbLevel(name, durability, false), label).catch(error =>
        error === missing ? undefined : Promise.reject(error),
      ),
    async delete(first) {
      await locksOf(options, label).request(name, {}, async () => {
        await first?.()
        await remove()
      })
    },
  }
}

function locksOf({ locks }: IndexedDbOptions, label: string): LocksLike {
  const found = locks ?? (globalThis as { navigator?: { locks?: LocksLike } }).navigator?.locks
  if (found === undefined)
    throw new StorageError(
      'failed',
      explained(
        'no-web-locks',
        `The storage ${label} needs Web Locks (navigator.locks), ` +
          'which browsers offer on https pages and localhost only.',
      ),
    )
  return found
}

/** Takes the lock if it is free, and resolves to a function that releases it. */
function takeLock(locks: LocksLike, name: string): Promise<(() => void) | undefined> {
  return new Promise((resolve, reject) => {
    const held = locks.request(name, { ifAvailable: true }, lock => {
      if (lock !== null) return new Promise<void>(free => resolve(free))
      resolve(undefined)
      return Promise.resolve()
    })
    held.catch(reject)
  })
}

const nothing = (): void => {}

/** The delay before a retry when the lock was granted but the database failed to open. */
const retryMs = 500

function waitForLock(
  locks: LocksLike,
  name: string,
  session: (release: () => void) => Promise<StorageSession>,
  whenFree: (session: StorageSession) => void,
): WaitingForLock {
  const request = new AbortController()
  const { signal } = request
  /** Frees the lock while the database is being opened. */
  let release = nothing
  let timer: ReturnType<typeof setTimeout> | undefined
  const requestLock = () => {
    locks.request(name, { signal }, hold).catch(() => {})
  }
  const hold = () =>
    new Promise<void>(free => {
      release = free
      if (signal.aborted) return free()
      session(free).then(
        opened => {
          release = nothing
          return signal.aborted ? opened.close() : whenFree(opened)
        },
        // `whenFree` cannot receive an error. The lock is released, and the next attempt may succeed.
        () => {
          if (!signal.aborted) timer = setTimeout(requestLock, retryMs)
        },
      )
    })
  requestLock()
  return {
    kind: 'waiting',
    cancel() {
      clearTimeout(timer)
      // Abort now: a frozen page would stay in the queue, and then hold the lock.
      request.abort()
      release()
    },
  }
}

/** The parts of the IndexedDB API that this file uses. */
interface Request<Result> {
  readonly result: Result
  readonly error: unknown
  onsuccess: (() => void) | null
  onerror: (() => void) | null
}
interface Database {
  readonly version: number
  readonly objectStoreNames: { contains(name: string): boolean }
  onversionchange: (() => void) | null
  createObjectStore(name: string): unknown
  transaction(name: string, mode: string, options?: object): Transaction
  close(): void
}
interface Transaction {
  objectStore(name: string): {
    put(value: Uint8Array, key: string): unknown
    delete(key: string): unknown
    getAll(): Request<Uint8Array[]>
    getAllKeys(): Request<string[]>
  }
  commit?(): void
  readonly error: unknown
  oncomplete: (() => void) | null
  onabort: (() => void) | null
}
interface OpenRequest extends Request<Database> {
  readonly transaction: { abort(): void }
  onupgradeneeded: (() => void) | null
  onblocked: (() => void) | null
}
interface Factory {
  open(name: string, version?: number): OpenRequest
  deleteDatabase(name: string): Request<unknown>
  databases?(): Promise<readonly { readonly name: string }[]>
}
declare const indexedDB: Factory

const factoryHere = () => (globalThis as { indexedDB?: Factory }).indexedDB

/** Opening rejects with this if the database does not exist, and must not be created. */
const missing = {}

const storeName = 'records'

/** Adapts a database with one object store to `LevelLike`. */
function indexedDbLevel(name: string, durability: string, mayCreate: boolean): LevelLike {
  let database: Database
  return {
    async open() {
      database = await connect(name, mayCreate)
      if (database.objectStoreNames.contains(storeName)) return
      // Other code has created the database by opening it. Only an upgrade can add an object store.
      database.close()
      database = await connect(name, mayCreate, database.version + 1)
    },
    async close() {
      database?.close()
    },
    batch(operations: readonly LevelOperation[]) {
      const transaction = database.transaction(storeName, 'readwrite', { durability })
      const store = transaction.objectStore(storeName)
      for (const operation of operations) {
        if (operation.type === 'put') store.put(operation.value, operation.key)
        else store.delete(operation.key)
      }
      transaction.commit?.()
      return new Promise((resolve, reject) => {
        transaction.oncomplete = resolve as () => void
        // A failed request also aborts the transaction.
        transaction.onabort = () => reject(transaction.error ?? new Error('the transaction was aborted'))
      })
    },
    iterator: () => ({
      async all() {
        const transaction = database.transaction(storeName, 'readonly')
        const store = transaction.objectStore(storeName)
        const reading = Promise.all([resultOf(store.getAllKeys()), resultOf(store.getAll())])
        // Otherwise it would block all writers while this page is suspended.
        transaction.commit?.()
        const [keys, values] = await reading
        return keys.map((key, i) => [key, values[i] as Uint8Array])
      },
    }),
  }
}

/** Opens the database in its current version, or upgrades it to `version`. */
function connect(name: string, mayCreate: boolean, version?: number): Promise<Database> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open(name, version)
    let isBlocked = false
    request.onupgradeneeded = () => {
      if (mayCreate) return void request.result.createObjectStore(storeName)
      reject(missing)
      request.transaction.abort()
    }
    request.onblocked = () => {
      isBlocked = true
      reject(new Error(`other code keeps the database "${name}" open. Close that connection or its tab`))
    }
    resultOf(request).then(database => {
      // A deletion or an upgrade waits until every connection is closed.
      database.onversionchange = () => database.close()
      if (isBlocked) database.close()
      resolve(database)
    }, reject)
  })
}

function resultOf<Result>(request: Request<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })
}
