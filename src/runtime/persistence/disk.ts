/**
 * Batches the writes of a node instance. One write is in flight at a time, and later records wait for the next.
 *
 * A failed write ends the storage session, so nothing is written or reported as saved after it. `store/supervisor.ts`
 * then reopens the storage.
 */

import { decodeUtf8, encodeUtf8 } from '../../codec/utf8'
import { messageOf } from '../../core/base/error'
import { isReliedOn } from '../../protocol/base/members'
import type { RecordChange, StorageSession } from '../adapter'

/** Lets undo histories keep records beside the node's, in the same atomic writes. */
export interface UndoRecords {
  /** The records at the time of opening. */
  readonly found: Pick<StorageSession, 'records' | 'damaged'>
  /** Adds records to the next write. `token` is the sequence number of the node's last record in that write. */
  collect?: (changes: Map<string, Uint8Array | undefined>, token: number) => void
  /** Starts a write even if the node has nothing to save. */
  readonly write: () => void
}

/** The undo records of a further database. */
export interface UndoCopy {
  readonly found: UndoRecords['found']
  /** True for the storage itself, whose steps precede those of its spares. */
  readonly isOlder: boolean
}

/** Receives the failure of a disk. */
export interface DiskHost {
  /** Called when a write has failed, or with the exception of the library that has prevented one. */
  readonly failed: (exception?: unknown) => void
}

type Changes = Map<string, Uint8Array | undefined>

/** Writes to an open storage. Without a storage, every write succeeds immediately. */
export class Disk {
  declare collect?: NonNullable<UndoRecords['collect']>
  /** Why nothing is saved any more. */
  failure: string | undefined
  /** Resolves when the write in flight has succeeded or failed. */
  writing: Promise<void> | undefined
  /** True once the storage is released, or is about to be. */
  isReleased = false
  #changes: Changes | undefined
  #token: number | undefined
  /** The records of the write in flight, and its highest token. */
  #inFlight: { readonly changes: Changes; readonly upTo: number } | undefined
  /** The records of the final write, while `closeNow` collects them. */
  #last: Changes | undefined
  #latest = 0
  /** True after a failure and after the last write. */
  #isOver = false
  readonly #node: { readonly saved: (token: number) => void }
  readonly #host: DiskHost

  /** @param node receives the token up to which all that was put will survive a crash. */
  constructor(
    readonly found: StorageSession | undefined,
    node: { readonly saved: (token: number) => void },
    host: DiskHost,
  ) {
    this.#node = node
    this.#host = host
  }

  /** Undefined without a storage. */
  get undo(): UndoRecords | undefined {
    return this.found && (this as UndoRecords)
  }

  /** Adds a record to the next write; undefined deletes it. `token` is a sequence number, later passed to `saved`. */
  put(key: string, value: Uint8Array | undefined, token: number): void {
    if (this.#isOver) return
    this.#token = this.#latest = token
    if (this.found === undefined) return
    this.#gathered().set(key, value)
    if (isUrgent(key)) this.found.hurry?.()
  }

  /** Writes a record from outside the node. It is saved no later than any subsequent record. */
  keep({ key, value }: RecordChange): void {
    if (this.found === undefined) return
    this.put(key, value, this.#latest)
    this.flush()
  }

  write(): void {
    if (this.#isOver || this.isReleased) return
    this.collect?.(this.#gathered(), this.#latest)
    if (this.#gathered().size > 0) this.#token = this.#latest
    this.flush()
  }

  /** Starts writing the pending records, unless a write is in flight. */
  flush(): void {
    try {
      this.#flush()
    } catch (error) {
      this.abort(error)
    }
  }

  /** Ends the session after an exception that may have lost a record, as a failed write does. */
  abort(error: unknown): void {
    this.#fail(error)
    this.#host.failed(error)
  }

  #fail(error: unknown): void {
    this.failure = messageOf(error)
    this.stop()
  }

  /** Starts no further write, and keeps the lock. */
  stop(): void {
    this.#isOver = true
    this.#changes = this.#token = undefined
  }

  #flush(): void {
    const { found } = this
    const token = this.#token
    const last = this.#last
    if (token === undefined) return
    this.collect?.(this.#gathered(), token)
    if (found !== undefined && last === undefined) {
      this.writing ??= this.#writeUpTo(found, token, changesOf(this.#gathered()))
      return
    }
    // The final write is assumed to succeed. A restored page rewrites whatever the disk lacks.
    if (last !== undefined) for (const [key, value] of this.#gathered()) last.set(key, value)
    this.#changes = this.#token = undefined
    this.#node.saved(token)
  }

  /** Returns true if nothing waits to be written. */
  isIdle(): boolean {
    return this.writing === undefined && this.#token === undefined
  }

  /** Releases the storage. */
  async close(): Promise<void> {
    this.isReleased = true
    await this.found?.close()
  }

  /**
   * Releases the storage synchronously, if it supports that. All records that `gather` adds go into one final write.
   */
  closeNow(gather: () => void): void {
    const { found } = this
    const inFlight = this.#inFlight
    if (this.#isOver) return
    if (found?.closeNow === undefined) {
      gather()
      return
    }
    // Includes the write in flight, so the final write is complete even if that one fails.
    this.#last = new Map(inFlight?.changes)
    if (inFlight !== undefined) this.#node.saved(inFlight.upTo)
    this.flush()
    // The node starts its next write of eventual or causal data only when the previous one is saved.
    for (let done: number | undefined; done !== this.#latest; ) {
      done = this.#latest
      gather()
      this.flush()
    }
    this.#isOver = this.isReleased = true
    found.closeNow(changesOf(this.#last))
    this.#last = undefined
  }

  #gathered(): Changes {
    this.#changes ??= new Map()
    return this.#changes
  }

  async #writeUpTo(session: StorageSession, upTo: number, changes: readonly RecordChange[]): Promise<void> {
    this.#inFlight = { changes: this.#gathered(), upTo }
    this.#changes = this.#token = undefined
    try {
      await rejecting(() => session.write(changes))
    } catch (error) {
      this.#fail(error)
    }
    this.writing = this.#inFlight = undefined
    if (this.failure !== undefined) {
      this.#host.failed()
      return
    }
    this.#node.saved(upTo)
    this.flush()
  }
}

/** A write that throws at once must still end after `writing` is set, or that would stay set forever. */
function rejecting(write: () => Promise<void>): Promise<void> {
  try {
    return write()
  } catch (error) {
    return Promise.reject(error)
  }
}

const changesOf = (changes: Changes): readonly RecordChange[] => Array.from(changes, ([key, value]) => ({ key, value }))

/** The record that a store writes and deletes to see whether a storage works again. */
export const trialKey = 'trial'

/** Rejects if the storage accepts no writes. */
export async function tryWriting(session: StorageSession): Promise<void> {
  await session.write([{ key: trialKey, value: new Uint8Array(1) }])
  await session.write([{ key: trialKey, value: undefined }])
}

/** Returns true for the records that answers about strong and quorum data wait for. */
export const isVote = (key: string): boolean => /^(strong|quorum)\//.test(key)

/**
 * Returns true for the records that a peer waits for: votes, results of actions, a member's report of data loss, and
 * rejections of changes.
 */
export const isUrgent = (key: string): boolean =>
  isVote(key) || /^(eventual|causal)\/ledger$|^recovery\/report|^actions\//.test(key)

const nothing: Pick<StorageSession, 'records' | 'damaged'> = { records: /* @__PURE__ */ new Map(), damaged: [] }

/**
 * Returns the records for starting a node. A damaged record that other members rely on is passed as unreadable instead
 * of absent. Its write was acknowledged, so the member must not answer as if it had never happened.
 */
export function recordsOf(
  session: StorageSession | undefined,
): Pick<StorageSession, 'records' | 'damaged' | 'uncopiedId'> {
  if (session === undefined) return nothing
  const { damaged, uncopiedId } = session
  const records = new Map(session.records)
  const lost = damaged.filter(key => !records.has(key) && isReliedOn(key))
  for (const key of lost) records.set(key, new Uint8Array())
  return { records, damaged: damaged.filter(key => !lost.includes(key)), ...(uncopiedId && { uncopiedId }) }
}

/** Returns a record that holds a text as UTF-8. */
export const textRecord = (key: string, text: string): RecordChange => ({ key, value: encodeUtf8(text) })

/** Reads such a record. Returns undefined if there is none. */
export function textIn({ records }: StorageSession, key: string): string | undefined {
  const bytes = records.get(key)
  return bytes && decodeUtf8(bytes)
}
