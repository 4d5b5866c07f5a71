/**
 * A storage in a folder, on Node, by LevelDB: the package classic-level, which has its own lock.
 */
import { mkdtemp, readdir, rename, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { type Storage, StorageError, type StorageSession, type WaitingForLock } from '../../store/adapter'
import { type LevelLike, openLevel, textOf } from './abstract-level'
import { audited, markLost } from './classic-level-audit'

/** What to do when another process holds the folder, or when its files are damaged. */
export interface ClassicLevelOptions {
  /**
   * `fail` rejects at once, since two processes on one folder are mostly a mistake. `wait` tries again until it is free, as when
   * a new version of a server starts while the old one ends. Default `fail`.
   */
  readonly whenLocked?: 'fail' | 'wait'
  /** The time between two attempts. Default 500. */
  readonly retryMs?: number
  /**
   * `fail` rejects with code `damaged` if LevelDB cannot read its files. `rebuild` moves them into a subfolder `damaged-…` and starts
   * empty, so that the store gets its data from its peers. Default `fail`.
   */
  readonly whenDamaged?: 'fail' | 'rebuild'
}

/**
 * A storage in the folder, which is made when it is missing.
 *
 * What `write` has resolved for has been synced to the disk, and survives the death of the process and of the machine, as far as the
 * disk keeps its word.
 *
 * @example
 * ```ts
 * import { classicLevelStorage } from 'meldkit/storage/classic-level'
 *
 * classicLevelStorage('data/shop').label // => 'classic-level data/shop'
 * ```
 */
export function classicLevelStorage(folder: string, options: ClassicLevelOptions = {}): Storage {
  const label = `classic-level ${folder}`
  const { whenLocked = 'fail', retryMs = 500, whenDamaged = 'fail' } = options

  async function attempt(mayRebuild = whenDamaged === 'rebuild'): Promise<StorageSession | 'locked'> {
    const level = new ClassicLevel<string, Uint8Array>(folder, { keyEncoding: 'utf8', valueEncoding: 'view' })
    try {
      return await openWhileThere(audited(level, folder), folder, label)
    } catch (cause) {
      if (isLocked(cause)) return 'locked'
      if (isDamaged(cause)) {
        if (mayRebuild) return setAside(folder).then(() => attempt(false))
        throw new StorageError(
          'damaged',
          `The storage ${label} is damaged: ${textOf(cause)}. If other stores have its data, open it with { whenDamaged: 'rebuild' } to get the data from them. Otherwise restore the folder from a copy.`,
          cause,
        )
      }
      throw new StorageError(
        'failed',
        `The storage ${label} cannot be opened: ${textOf(cause)}. Check that the path is a folder that this process can write to.`,
        cause,
      )
    }
  }

  return {
    label,
    async open(whenFree) {
      const session = await attempt()
      if (session !== 'locked') return session
      if (whenLocked === 'wait' && whenFree !== undefined) return tryAgain(attempt, whenFree, retryMs)
      throw new StorageError(
        'locked',
        `The storage ${label} is held by another process, or by another store in this process. Close that store, use another folder, or pass { whenLocked: 'wait' }.`,
      )
    },
  }
}

/**
 * Opens a session whose writes fail once its folder was deleted: the system still takes them then, into files that nobody can open
 * again. The store then opens a new folder and writes everything into it.
 */
async function openWhileThere(level: LevelLike, folder: string, label: string): Promise<StorageSession> {
  // Made when the folder is opened, and never replaced while it is.
  const find = () => stat(`${folder}/LOCK`).catch(() => undefined)
  let lock: Awaited<ReturnType<typeof find>>
  const session = await openLevel(level, label, async () => {
    const now = await find()
    if (now?.ino === lock?.ino) return
    // Strong data is not written again, so the new folder must say that it lacks writes.
    await markLost(folder).catch(() => {})
    const problem = `The storage ${label} lost a write: its folder was deleted while it was open.`
    throw new StorageError('failed', problem)
  })
  lock = await find()
  return session
}

/** Moves the files of a damaged database into a subfolder. */
async function setAside(folder: string): Promise<void> {
  // First, so that the empty database is known to lack writes even after a crash.
  await markLost(folder)
  const names = (await readdir(folder)).filter(name => /^(CURRENT|LOG(\.old)?|MANIFEST-\d+|\d+\.\w+)$/.test(name))
  const aside = await mkdtemp(join(folder, 'damaged-'))
  for (const name of names) await rename(join(folder, name), join(aside, name))
}

/** A damaged `CURRENT` names a manifest that does not exist. */
const isDamaged = (error: unknown): boolean =>
  /Corruption:|(MANIFEST|\.ldb|\.sst)[^/]*: No such file/.test(textOf(error))

const isLocked = (error: unknown): boolean =>
  error instanceof Error && (error.cause as { readonly code?: unknown } | undefined)?.code === 'LEVEL_LOCKED'

function tryAgain(
  attempt: () => Promise<StorageSession | 'locked'>,
  whenFree: (session: StorageSession) => void,
  retryMs: number,
): WaitingForLock {
  let isCancelled = false
  const later = () => {
    timer = setTimeout(async () => {
      // Who waits cannot be told of an error; the next attempt may fare better.
      const session = await attempt().catch(() => 'locked' as const)
      if (session === 'locked') {
        if (!isCancelled) later()
      } else if (isCancelled) await session.close()
      else whenFree(session)
    }, retryMs)
    // No store keeps a process alive, waiting or not.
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
