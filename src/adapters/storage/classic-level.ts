/** A LevelDB storage in a folder, for Node. It uses the package classic-level, which locks the folder. */
import { mkdtemp, readdir, rename, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { isError } from '../../core/base/realms'
import { type Storage, StorageError, type StorageSession, type WaitingForLock } from '../../runtime/adapter'
import { type LevelLike, openLevel, textOf } from './abstract-level'
import { audited, checkTables, databaseFile, markLost } from './classic-level-damage'
import { compacting } from './classic-level-space'

/** Options of `classicLevelStorage`. */
export interface ClassicLevelOptions {
  /**
   * The behavior when another store or process holds the folder. Default: `fail`, which rejects with the code `locked`.
   *
   * `wait` retries until the folder is free. Use it when a new server starts while the old one is still shutting down.
   */
  readonly whenLocked?: 'fail' | 'wait'
  /** The interval between attempts to get the lock, in milliseconds. Default: 500. */
  readonly retryMs?: number
  /**
   * The behavior when LevelDB cannot read its files. Default: `fail`, which rejects with the code `damaged`.
   *
   * `rebuild` moves the files into a subfolder `damaged-…` and starts empty, so that the store gets its data from its
   * peers.
   *
   * @remarks
   * LevelDB silently skips the damaged part of a log. Meldkit detects this with a digest of all records and the file
   * `BATCHES`, and lists `recovery/lost-writes` in `status().damaged`.
   *
   * Some damage to a table would abort the process inside LevelDB. So if a table has a wrong checksum, a child process
   * first reads a temporary copy of the folder.
   */
  readonly whenDamaged?: 'fail' | 'rebuild'
}

/**
 * Creates a storage in a folder, for Node. It creates the folder if needed and syncs every write to disk.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { classicLevelStorage } from 'meldkit/storage/classic-level'
 * import { open } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const openShop = () => open(schema, { storage: classicLevelStorage('data/shop') })
 * ```
 *
 * @see docs/storage.md
 */
export function classicLevelStorage(folder: string, options: ClassicLevelOptions = {}): Storage {
  const label = `classic-level ${folder}`
  const { whenLocked = 'fail', retryMs = 500, whenDamaged = 'fail' } = options

  async function attempt(mayRebuild = whenDamaged === 'rebuild'): Promise<StorageSession | 'locked'> {
    try {
      await checkTables(ClassicLevel, folder)
      const level = new ClassicLevel<string, Uint8Array>(folder, { keyEncoding: 'utf8', valueEncoding: 'view' })
      return await openWatchingFolder(compacting(audited(level, folder), level), folder, label)
    } catch (cause) {
      if (isLocked(cause)) return 'locked'
      if (isDamaged(cause)) {
        if (mayRebuild) return quarantine(folder).then(() => attempt(false))
        throw new StorageError(
          'damaged',
          `The storage ${label} is damaged: ${textOf(cause)}. ` +
            `If other stores have its data, open it with { whenDamaged: 'rebuild' } to get the data from them. ` +
            'Otherwise restore the folder from a copy.',
          cause,
        )
      }
      throw new StorageError(
        'failed',
        `The storage ${label} cannot be opened: ${textOf(cause)}. ` +
          'Check that the path is a folder that this process can write to.',
        cause,
      )
    }
  }

  return {
    label,
    async open(whenFree) {
      const session = await attempt()
      if (session !== 'locked') return session
      if (whenLocked === 'wait' && whenFree !== undefined) return retryUntilFree(attempt, whenFree, retryMs)
      throw new StorageError(
        'locked',
        `The storage ${label} is held by another process, or by another store in this process. ` +
          `Close that store, use another folder, or pass { whenLocked: 'wait' }.`,
      )
    },
  }
}

/**
 * Opens a session whose writes fail once its folder is deleted. The OS would accept them, into unlinked files. After
 * the failure, the store opens a new folder and writes everything into it.
 */
async function openWatchingFolder(level: LevelLike, folder: string, label: string): Promise<StorageSession> {
  // LevelDB creates this file on open, and never replaces it while open.
  const find = () => stat(`${folder}/LOCK`).catch(() => undefined)
  let lock: Awaited<ReturnType<typeof find>>
  const session = await openLevel(level, label, async () => {
    const now = await find()
    if (now?.ino === lock?.ino) return
    // The store does not copy its `strong` data into the new folder, so that folder must record that it lacks writes.
    await markLost(folder).catch(() => {})
    const problem = `The storage ${label} lost a write: its folder was deleted while it was open.`
    throw new StorageError('failed', problem)
  })
  lock = await find()
  return session
}

/** Moves the files of a damaged database into a subfolder. */
async function quarantine(folder: string): Promise<void> {
  // First, so that the empty database is known to lack writes even after a crash.
  await markLost(folder)
  const names = (await readdir(folder)).filter(name => databaseFile.test(name))
  const target = await mkdtemp(join(folder, 'damaged-'))
  for (const name of names) await rename(join(folder, name), join(target, name))
}

/** A damaged `CURRENT` names a missing manifest, and a damaged table names an offset beyond its end. */
const isDamaged = (error: unknown): boolean =>
  /Corruption:|(MANIFEST|\.ldb|\.sst)[^/]*: (No such file|Invalid argument)/.test(textOf(error))

const isLocked = (error: unknown): boolean =>
  isError(error) && (error.cause as { readonly code?: unknown } | undefined)?.code === 'LEVEL_LOCKED'

function retryUntilFree(
  attempt: () => Promise<StorageSession | 'locked'>,
  whenFree: (session: StorageSession) => void,
  retryMs: number,
): WaitingForLock {
  let isCancelled = false
  const later = () => {
    timer = setTimeout(async () => {
      // `whenFree` cannot receive an error, and the next attempt may succeed.
      const session = await attempt().catch(() => 'locked' as const)
      if (session === 'locked') {
        if (!isCancelled) later()
      } else if (isCancelled) await session.close()
      else whenFree(session)
    }, retryMs)
    // A store never keeps the process alive.
    timer.unref()
  }
  let timer: ReturnType<typeof setTimeout>
  later()
  return {
    kind: 'waiting',
    cancel() {
      isCancelled = true
      clearTimeout(timer)
    },
  }
}
