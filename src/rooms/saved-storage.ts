/**
 * The storage of a room whose records are in memory, and that the application saves as one piece.
 *
 * A write resolves only when `save` has, so receipts and strong data promise nothing that a crash could take back.
 */

import { isBytes } from '../codec/byte-values'
import { show } from '../core/base/error'
import type { Turn } from '../guarantees/actions/state'
import { parseRecord, votePrefix } from '../guarantees/strong/consensus/vote-records'
import { decodeAcceptor } from '../guarantees/strong/register/codec'
import { isSameState } from '../guarantees/strong/register/state-diff'
import { emptyCasState } from '../quorum/protocols/cas-state'
import type { RecordChange, Storage, StorageError, StorageSession } from '../runtime/adapter'
import { isUrgent, trialKey } from '../runtime/persistence/disk'
import type { Clock } from '../runtime/platform'
import { checkArgument, storageFailure } from './errors'
import type { RoomServerOptions } from './options'
import {
  applyChanges,
  decodeRoom,
  encodeRoom,
  identityIn,
  isExport,
  type Records,
  revisionIn,
  revisionRecord,
} from './records'
import { ignore, retryPauseMs, signal, sleep } from './scheduling'

/** The session of a room's storage, with what its server needs besides. */
export interface RoomSession extends StorageSession {
  /** True if `records` follows the writes. */
  readonly isLive?: boolean
  /** The export that the room starts with, until `imported` is called. */
  readonly exported?: Uint8Array | undefined
  readonly imported?: () => void
  /** Saves without the batching delay while `work` runs. */
  readonly rush?: (work: () => Promise<void>) => Promise<void>
  /** Drops the earlier writes that the storage still keeps. */
  readonly purge?: () => Promise<void>
  /** Set if batches of actions take turns with those of other rooms. */
  readonly batchTurn?: Turn
  /** Returns how long an operation would wait for the writes of other rooms. */
  readonly queueMs?: () => number
}

/** Where and when rooms are saved. */
export interface Saving extends Required<Pick<RoomServerOptions, 'save' | 'onError'>> {
  readonly afterMs: number
  readonly clock: Clock
  /** Resolves to the records that are stored now. */
  readonly reload?: (room: string) => Promise<ReadonlyMap<string, Uint8Array>>
}

/** Returns a storage whose records last as long as the map. */
export const keptStorage = (records: Records): Storage & RoomSession => new KeptRecords(records)

class KeptRecords implements Storage, RoomSession {
  readonly label = 'memory'
  readonly damaged = none
  readonly isLive = true

  constructor(readonly records: Records) {}

  async open(): Promise<StorageSession> {
    return this
  }

  async write(changes: readonly RecordChange[]): Promise<void> {
    applyChanges(this.records, changes)
  }

  async close(): Promise<void> {}
}

const none: readonly string[] = []

/** The decoded result of `load`: the records of a room, or an export to start from. */
export interface Loaded {
  readonly records: Records
  readonly exported?: Uint8Array | undefined
}

/** Throws for other bytes: an empty room would overwrite them. */
export function decodeLoaded(bytes: unknown): Loaded {
  if (bytes === undefined || bytes === null) return { records: new Map() }
  checkArgument(isBytes(bytes), () => `load must return a Uint8Array, or undefined for a new room, got ${show(bytes)}.`)
  return isExport(bytes) ? { records: new Map(), exported: bytes } : { records: decodeRoom(bytes) }
}

/** Returns a session that passes all records to `save`. */
export const savedStorage = (room: string, loaded: Loaded | undefined, saving: Saving): RoomSession =>
  new SavedRecords(loaded?.records ?? new Map(), room, saving, loaded?.exported)

/** Calls `save` once. Rejects if that fails, or refuses the revision. */
export async function saveOnce(save: Saving['save'], room: string, records: Records, revision: number): Promise<void> {
  const result = await save(room, encodeRoom(applyChanges(records, [revisionRecord(revision)])), revision)
  // A hook that does not take the revision may return anything.
  if (result === false && save.length > 2)
    throw storageFailure(`rooms: save has refused revision ${revision} of the room ${show(room)}.`)
}

/**
 * Returns true if a write only renews the ballots of a strong register, as each read does. Ballots order competing
 * proposers. A room has one, whose proposals end with it, so they need not survive a crash.
 */
function isOnlyBallot(records: Records, { key, value }: RecordChange): boolean {
  if (!key.startsWith(votePrefix) || value === undefined) return false
  const { number } = parseRecord(votePrefix, key)
  if (number !== undefined) return number === 0
  const stateIn = (bytes: Uint8Array | undefined) => (bytes && decodeAcceptor(bytes).value) ?? emptyCasState<never>()
  return isSameState(stateIn(records.get(key)), stateIn(value))
}

/** The writes that the next call of `save` will hold. */
interface Batch {
  readonly saved: Promise<void>
  /** Ends its delay. */
  readonly start: () => void
}

class SavedRecords extends KeptRecords {
  #next: Batch | undefined
  #last: Promise<void> | undefined
  #rushing = 0
  #isClosed = false
  /** Set once another process has saved the room. The store then opens its storage again, and merges the two. */
  #conflict: StorageError | undefined
  readonly #room: string
  readonly #saving: Saving

  constructor(
    records: Records,
    room: string,
    saving: Saving,
    public exported: Uint8Array | undefined,
  ) {
    super(records)
    this.#room = room
    this.#saving = saving
  }

  override write(changes: readonly RecordChange[]): Promise<void> {
    if (this.#conflict !== undefined) return Promise.reject(this.#conflict)
    const isNeeded = !changes.every(change => change.key === trialKey || isOnlyBallot(this.records, change))
    applyChanges(this.records, changes)
    // A save before the import would replace the export by an empty room.
    if (!isNeeded || this.exported !== undefined) return this.#last ?? Promise.resolve()
    this.#next ??= this.#newBatch()
    if (this.#rushing > 0 || changes.some(({ key }) => isUrgent(key))) this.hurry()
    // A write of only the schema resolves at once, because every later save includes it. Otherwise a new room's first
    // changes would wait behind a separate save.
    return changes.every(({ key }) => key.startsWith('schema/')) ? Promise.resolve() : this.#next.saved
  }

  imported(): void {
    this.exported = undefined
  }

  hurry(): void {
    this.#next?.start()
  }

  async rush(work: () => Promise<void>): Promise<void> {
    this.#rushing++
    this.hurry()
    await work().finally(() => this.#rushing--)
  }

  /** Waits for a running save, which could otherwise overwrite those of the reopened room. */
  override async close(): Promise<void> {
    this.#isClosed = true
    this.hurry()
    await this.#last
  }

  #newBatch(): Batch {
    const due = signal()
    const cancel = this.#saving.clock.after(this.#saving.afterMs, due.resolve, true)
    const start = (): void => {
      cancel()
      due.resolve()
    }
    const saved = Promise.all([due.promise, this.#last]).then(() => this.#save())
    this.#last = saved.catch(ignore)
    return { saved, start }
  }

  async #save(): Promise<void> {
    const { save, clock, onError } = this.#saving
    const revision = revisionIn(this.records) + 1
    const identity = identityIn(this.records)
    this.#next = undefined
    for (let failures = 0; !this.#isClosed && !this.#conflict; failures++) {
      try {
        return await saveOnce(save, this.#room, this.records, revision)
      } catch (error) {
        const stored = await this.#saving.reload?.(this.#room).catch(ignore)
        if (stored && (revisionIn(stored) >= revision || (identityIn(stored) ?? identity) !== identity))
          this.#conflict = storageFailure(`rooms: another process has saved the room ${show(this.#room)}.`)
        else onError(error, this.#room)
      }
      if (!this.#conflict) await sleep(clock, retryPauseMs(failures))
    }
    throw this.#conflict ?? storageFailure(`The room ${show(this.#room)} was closed before save succeeded.`)
  }
}
