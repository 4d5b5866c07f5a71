/**
 * The writes of an instance: gathered while one is under way, one at a time, until one fails.
 *
 * A failed write ends the session of a storage, so after it nothing more is written and nothing is said to be saved. Left out:
 * the bytes, which are the node's; the disk, an adapter; and what comes after a failure (`supervisor.ts`).
 */
import type { RecordChange, StorageSession } from './adapter'

/** What is written, and what is known about it. */
export interface Disk {
  /** Writes a record; undefined deletes it. `token` comes back with `saved`. */
  readonly put: (key: string, value: Uint8Array | undefined, token: number) => void
  /** Begins to write what was put since the last write; does nothing while one is under way. */
  readonly flush: () => void
  /** Why nothing is saved any more. */
  readonly problem: () => string | undefined
  /** Whether nothing waits to be written. */
  readonly isIdle: () => boolean
  /** Resolves when the write that is under way has ended, well or not. */
  readonly written: () => Promise<void>
  /** Gives the storage back. */
  readonly close: () => Promise<void>
  /** The same before it returns, if the storage can do that. `write` puts what has gathered; all of it is in one last write then. */
  readonly closeNow: (write: () => void) => void
  /** Missing without a storage. */
  readonly undo?: UndoRecords
}

/** Lets undo histories keep records beside the node's, in the same atomic writes. */
export interface UndoRecords {
  /** What the storage held when it was opened. */
  readonly found: Pick<StorageSession, 'records' | 'damaged'>
  /** Adds to the next write, after which all that was put up to `token` is saved. */
  collect?: (changes: Map<string, Uint8Array | undefined>, token: number) => void
  /** Starts a write even if the node has nothing to save. */
  readonly write: () => void
}

/** What the disk tells. */
export interface DiskHost {
  /** All that was put up to this token will survive a crash. */
  readonly saved: (token: number) => void
  /** A write failed. Called once. */
  readonly failed: () => void
}

/** Writes to an open storage. */
export function openDisk(session: StorageSession, host: DiskHost): Disk {
  let changes = new Map<string, Uint8Array | undefined>()
  let token: number | undefined
  let writing: Promise<void> | undefined
  /** What is in the write under way, and up to which token. */
  let under: { readonly changes: typeof changes; readonly upTo: number } | undefined
  /** What the last write will have, once it is being prepared. */
  let last: typeof changes | undefined
  let isClosed = false
  let problem: string | undefined
  let latest = 0
  let isReleased = false
  const undo: UndoRecords = {
    found: session,
    write() {
      if (problem !== undefined || isClosed || isReleased) return
      undo.collect?.(changes, latest)
      if (changes.size > 0) token = latest
      flush()
    },
  }

  async function write(upTo: number): Promise<void> {
    under = { changes, upTo }
    const writes = changesOf(changes)
    changes = new Map()
    token = undefined
    try {
      await session.write(writes)
    } catch (error) {
      problem = error instanceof Error ? error.message : String(error)
    }
    writing = undefined
    under = undefined
    if (problem === undefined) {
      host.saved(upTo)
      flush()
    } else {
      changes = new Map()
      token = undefined
      host.failed()
    }
  }

  function flush(): void {
    if (token === undefined) return
    undo.collect?.(changes, token)
    if (last !== undefined) take(last, token)
    else if (writing === undefined) writing = write(token)
  }

  /** Leaves it to the last write, and goes on as if that were done: who returns writes all that is not on the disk. */
  function take(into: typeof changes, upTo: number): void {
    for (const [key, value] of changes) into.set(key, value)
    changes = new Map()
    token = undefined
    host.saved(upTo)
  }

  return {
    put(key, value, of) {
      if (problem !== undefined || isClosed) return
      changes.set(key, value)
      token = latest = of
      if (isVote(key)) session.hurry?.()
    },
    undo,
    flush,
    problem: () => problem,
    isIdle: () => writing === undefined && token === undefined,
    written: async () => writing,
    close() {
      isReleased = true
      return session.close()
    },
    closeNow(gather) {
      if (problem !== undefined || isClosed) return
      if (session.closeNow === undefined) {
        gather()
        return
      }
      // Also what is under way: so this write is whole, whatever becomes of that one.
      last = new Map(under?.changes)
      if (under !== undefined) host.saved(under.upTo)
      gather()
      flush()
      isClosed = true
      session.closeNow(changesOf(last))
      last = undefined
    },
  }
}

const changesOf = (changes: ReadonlyMap<string, Uint8Array | undefined>): readonly RecordChange[] =>
  Array.from(changes, ([key, value]) => ({ key, value }))

/** Memory in place of a disk: what is put is as safe as the process is. */
export function memoryDisk(host: DiskHost): Disk {
  return new MemoryDisk(host)
}

class MemoryDisk implements Disk {
  private token: number | undefined = undefined

  constructor(private readonly host: DiskHost) {}

  put(_key: string, _value: Uint8Array | undefined, of: number): void {
    this.token = of
  }

  flush(): void {
    if (this.token === undefined) return
    const upTo = this.token
    this.token = undefined
    this.host.saved(upTo)
  }

  problem(): undefined {}

  isIdle(): boolean {
    return this.token === undefined
  }

  async written(): Promise<void> {}

  async close(): Promise<void> {}

  closeNow(write: () => void): void {
    write()
  }
}

/** Returns true for the records that answers about strong and quorum data wait for. */
export const isVote = (key: string): boolean => /^(strong|quorum)\//.test(key)

const nothing: Pick<StorageSession, 'records' | 'damaged'> = { records: /* @__PURE__ */ new Map(), damaged: [] }

/**
 * What a node starts with. What members keep for each other is unreadable when it is damaged, never absent: a storage tells of no write that
 * was not done, so it was acknowledged, and who has forgotten that must not answer as if there had been nothing.
 */
export function recordsOf(
  session: StorageSession | undefined,
): Pick<StorageSession, 'records' | 'damaged' | 'uncopiedId'> {
  if (session === undefined) return nothing
  const records = new Map(session.records)
  const lost = session.damaged.filter(key => !records.has(key) && (isVote(key) || key === 'members'))
  for (const key of lost) records.set(key, new Uint8Array())
  const { damaged, uncopiedId } = session
  return { records, damaged: damaged.filter(key => !lost.includes(key)), ...(uncopiedId && { uncopiedId }) }
}
