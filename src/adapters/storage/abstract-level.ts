/**
 * A storage on any `abstract-level` database that the application passes in.
 *
 * Each record has a checksum, so a torn or corrupt one is reported as damaged. A write is one batch with `sync: true`.
 * Locking is up to the database or the caller: see `classic-level.ts` and `indexed-db.ts`.
 */
import { checksum } from '../../codec/checksum'
import { messageOf } from '../../core/base/error'
import { isError } from '../../core/base/realms'
import { type RecordChange, type Storage, StorageError, type StorageSession } from '../../runtime/adapter'
import type { LevelEncodings, LevelLike, LevelOperation } from './level'
import { withSharedBatches } from './shared-batches'

export type { LevelEncodings, LevelLike, LevelOperation }

// Format: key → checksum of key and value (4 bytes), value. Opening reads everything, and a write is one batch.
/**
 * Creates a storage on any `abstract-level` database. The storage opens and closes the database.
 *
 * It owns all keys, so pass a sublevel or a dedicated database. The sublevels of one database share their syncs.
 *
 * @example
 * ```ts
 * import { eventual, gCounter } from 'meldkit'
 * import { levelStorage } from 'meldkit/storage/abstract-level'
 * import { open } from 'meldkit/store'
 * import { MemoryLevel } from 'memory-level'
 *
 * const shop = await open({ visits: eventual(gCounter()) }, { storage: levelStorage(new MemoryLevel()) })
 * await shop.close()
 * ```
 *
 * @see docs/storage.md#custom-storage-adapters
 */
export function levelStorage(level: LevelLike, label = 'level'): Storage {
  return { label, open: () => openLevel(withSharedBatches(level), label) }
}

/**
 * Opens and reads a database, for storage adapters. Its errors are not wrapped, so the caller can recognize a held
 * lock.
 *
 * @param check Awaited after each write. The write fails if it throws.
 *
 * @example
 * ```ts
 * import { openLevel } from 'meldkit/storage/abstract-level'
 * import { MemoryLevel } from 'memory-level'
 *
 * const session = await openLevel(new MemoryLevel(), 'memory')
 * session.records.size // => 0
 * await session.close()
 * ```
 */
export async function openLevel(
  level: LevelLike,
  label: string,
  check: () => Promise<void> = async () => {},
): Promise<Required<Omit<StorageSession, 'uncopiedId' | 'hurry'>>> {
  const { records, damaged } = await openAndRead(level)
  /** Writes are chained, so that they apply in the order of the calls. */
  let last: Promise<void> = Promise.resolve()
  let isClosed = false
  return {
    records,
    damaged,
    write(changes) {
      if (isClosed) return Promise.reject(new StorageError('closed', `The storage ${label} is closed.`))
      const operations = changes.map(operationOf)
      // After a failed write, all later ones fail with the same error.
      last = last.then(() => writeBatch(level, label, operations)).then(check)
      return last
    },
    async close() {
      if (isClosed) return
      isClosed = true
      // The caller of `write` has already received any error.
      await last.catch(() => {})
      await level.close()
    },
    closeNow(changes) {
      if (isClosed) return
      isClosed = true
      // Both must start synchronously, and no caller is left to receive an error.
      for (const done of [writeBatch(level, label, changes.map(operationOf)), level.close()]) done.catch(() => {})
    },
  }
}

async function writeBatch(level: LevelLike, label: string, operations: LevelOperation[]): Promise<void> {
  if (operations.length === 0) return
  try {
    await level.batch(operations, { ...encodings, sync: true })
  } catch (cause) {
    throw new StorageError('failed', `The storage ${label} failed to write: ${textOf(cause)}.`, cause)
  }
}

const encodings: LevelEncodings = { keyEncoding: 'utf8', valueEncoding: 'view' }

/** Closes the database if reading fails. Otherwise its folder would stay locked. */
async function openAndRead(level: LevelLike) {
  try {
    await level.open()
    return await readAll(level)
  } catch (cause) {
    await level.close().catch(() => {})
    throw cause
  }
}

async function readAll(level: LevelLike) {
  const records = new Map<string, Uint8Array>()
  const damaged: string[] = []
  for (const [key, bytes] of await level.iterator(encodings).all()) {
    const value = valueIn(key, bytes)
    if (value === undefined) damaged.push(key)
    else records.set(key, value)
  }
  return { records, damaged }
}

const sumBytes = 4

/**
 * Converts a record change into a batch operation, and prefixes the value with its checksum.
 *
 * @example
 * ```ts
 * import { operationOf } from 'meldkit/storage/abstract-level'
 *
 * operationOf({ key: 'a', value: undefined }) // => { type: 'del', key: 'a' }
 * ```
 */
export function operationOf({ key, value }: RecordChange): LevelOperation {
  if (value === undefined) return { type: 'del', key }
  const bytes = new Uint8Array(sumBytes + value.length)
  bytes.set(value, sumBytes)
  new DataView(bytes.buffer).setUint32(0, sumOf(key, bytes))
  return { type: 'put', key, value: bytes }
}

// It copies because the database may reuse its buffers.
/**
 * Returns a copy of a stored record's value, or `undefined` if its checksum does not match.
 *
 * @example
 * ```ts
 * import { operationOf, valueIn } from 'meldkit/storage/abstract-level'
 *
 * const operation = operationOf({ key: 'a', value: Uint8Array.of(1) })
 * const value = operation.type === 'put' ? operation.value : new Uint8Array()
 * valueIn('a', value) // => Uint8Array.of(1)
 * valueIn('b', value) // => undefined
 * ```
 */
export function valueIn(key: string, bytes: Uint8Array): Uint8Array | undefined {
  if (bytes.length < sumBytes) return undefined
  const sum = new DataView(bytes.buffer, bytes.byteOffset, sumBytes).getUint32(0)
  return sum === sumOf(key, bytes) ? new Uint8Array(bytes.subarray(sumBytes)) : undefined
}

/** The checksum covers the key, to detect a value stored under the wrong one. */
function sumOf(key: string, bytes: Uint8Array): number {
  return checksum(bytes, sumBytes, bytes.length, keySeed(key))
}

/**
 * Returns the seed of a record's checksum, which is a hash of its key.
 *
 * @example
 * ```ts
 * import { keySeed } from 'meldkit/storage/abstract-level'
 *
 * keySeed('a') === keySeed('b') // => false
 * ```
 */
export function keySeed(key: string): number {
  let seed = key.length
  for (let i = 0; i < key.length; i++) seed = Math.imul(seed ^ key.charCodeAt(i), 0x01000193)
  return seed
}

/**
 * Returns the message of an error, including that of its cause.
 *
 * @example
 * ```ts
 * import { textOf } from 'meldkit/storage/abstract-level'
 *
 * textOf(new Error('disk full')) // => 'disk full'
 * ```
 */
export function textOf(error: unknown): string {
  return isError(error) && isError(error.cause) ? `${messageOf(error)}: ${messageOf(error.cause)}` : messageOf(error)
}
