/**
 * The writes of an instance: gathered while one is under way, one at a time, until one fails.
 *
 * A failed write ends the session of a storage, so after it nothing more is written and nothing is said to be saved. Left out:
 * the bytes, which are the node's; the disk, an adapter; and what comes after a failure (`supervisor.ts`).
 */
import { isReliedOn } from '../node/members'
import type { RecordChange, StorageSession } from './adapter'

/** What is written, and what is known about it. */
export interface Disk {
  /** Writes a record; undefined deletes it. `token` comes back with `saved`. */
  readonly put: (key: string, value: Uint8Array | undefined, token: number) => void
  /** Writes a record that is not the node's, no later than anything that is put after it. */
  readonly keep: (record: RecordChange) => void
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
  return new StorageDisk(session, host)
}

type Changes = Map<string, Uint8Array | undefined>

class StorageDisk implements Disk, UndoRecords {
  declare collect?: NonNullable<UndoRecords['collect']>
  private changes: Changes | undefined = undefined
  private token: number | undefined = undefined
  private writing: Promise<void> | undefined = undefined
  /** What is in the write under way, and up to which token. */
  private under: { readonly changes: Changes; readonly upTo: number } | undefined = undefined
  /** What the last write will have, once it is being prepared. */
  private last: Changes | undefined = undefined
  private isClosed = false
  private failure: string | undefined = undefined
  private latest = 0
  private isReleased = false

  constructor(
    readonly found: StorageSession,
    private readonly host: DiskHost,
  ) {}

  get undo(): UndoRecords {
    return this
  }

  put(key: string, value: Uint8Array | undefined, token: number): void {
    if (this.failure !== undefined || this.isClosed) return
    this.gathered().set(key, value)
    this.token = this.latest = token
    if (isUrgent(key)) this.found.hurry?.()
  }

  keep({ key, value }: RecordChange): void {
    this.put(key, value, this.latest)
    this.flush()
  }

  write(): void {
    if (this.failure !== undefined || this.isClosed || this.isReleased) return
    this.collect?.(this.gathered(), this.latest)
    if (this.gathered().size > 0) this.token = this.latest
    this.flush()
  }

  flush(): void {
    const { token, last } = this
    if (token === undefined) return
    this.collect?.(this.gathered(), token)
    if (last === undefined) {
      this.writing ??= this.writeUpTo(token)
      return
    }
    // It is left to the last write, which counts as done: a page that returns writes all that is not on the disk.
    for (const [key, value] of this.take()) last.set(key, value)
    this.host.saved(token)
  }

  problem(): string | undefined {
    return this.failure
  }

  isIdle(): boolean {
    return this.writing === undefined && this.token === undefined
  }

  async written(): Promise<void> {
    return this.writing
  }

  close(): Promise<void> {
    this.isReleased = true
    return this.found.close()
  }

  closeNow(gather: () => void): void {
    const { found: session, under } = this
    if (this.failure !== undefined || this.isClosed) return
    if (session.closeNow === undefined) {
      gather()
      return
    }
    // Also what is under way: so this write is whole, whatever becomes of that one.
    this.last = new Map(under?.changes)
    if (under !== undefined) this.host.saved(under.upTo)
    this.flush()
    // The node starts a class's next write only when the previous one is saved.
    for (let done: number | undefined; done !== this.latest; ) {
      done = this.latest
      gather()
      this.flush()
    }
    this.isClosed = true
    session.closeNow(changesOf(this.last))
    this.last = undefined
  }

  private gathered(): Changes {
    this.changes ??= new Map()
    return this.changes
  }

  private take(): Changes {
    const changes = this.gathered()
    this.changes = this.token = undefined
    return changes
  }

  private async writeUpTo(upTo: number): Promise<void> {
    this.under = { changes: this.take(), upTo }
    try {
      await this.found.write(changesOf(this.under.changes))
    } catch (error) {
      this.failure = error instanceof Error ? error.message : String(error)
    }
    this.writing = this.under = undefined
    if (this.failure === undefined) {
      this.host.saved(upTo)
      this.flush()
    } else {
      this.take()
      this.host.failed()
    }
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

  keep(): void {}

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

/** Returns true for the records that a peer waits for: votes, and the ledger with a new rejection. */
export const isUrgent = (key: string): boolean => isVote(key) || /^(eventual|causal)\/ledger$/.test(key)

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
  const lost = session.damaged.filter(key => !records.has(key) && isReliedOn(key))
  for (const key of lost) records.set(key, new Uint8Array())
  const { damaged, uncopiedId } = session
  return { records, damaged: damaged.filter(key => !lost.includes(key)), ...(uncopiedId && { uncopiedId }) }
}
