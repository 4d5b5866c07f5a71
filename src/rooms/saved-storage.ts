/**
 * The storage of a room whose records are in memory, and that the application saves as one piece.
 *
 * A write resolves only when `save` has, so receipts and strong data promise nothing that a crash could take back.
 */

import { InvariantError, show } from '../core/base/error'
import { isBytes } from '../core/codec/byte-values'
import { decodeAcceptor } from '../guarantees/strong/codec'
import { isSameState } from '../guarantees/strong/round'
import { emptyCasState } from '../quorum/cas-state'
import { type RecordChange, type Storage, StorageError, type StorageSession } from '../store/adapter'
import { isUrgent } from '../store/disk'
import type { Clock } from '../store/platform'
import type { StoreVerbs } from '../store/store'
import type { RoomsOptions } from './options'
import { applyChanges, decodeRoom, encodeRoom, isExport, type Records } from './records'

/** The storage of a room, with what its server needs besides. */
export interface RoomStorage extends Storage {
  /** Imports the export that the room starts with, if it has one. */
  readonly importInto?: (store: Pick<StoreVerbs<unknown>, 'import'>) => void
  /** Does not delay writes until `work` has ended. */
  readonly rush?: (work: () => Promise<void>) => Promise<void>
}

/** Where and when rooms are saved. */
export interface Saving extends Required<Pick<RoomsOptions, 'save' | 'onError'>> {
  readonly afterMs: number
  readonly clock: Clock
}

const retryMsMin = 250
const retryMsMax = 10_000

/** Returns a storage whose records last as long as the map. */
export const keptStorage = (records: Records): RoomStorage => new KeptRecords(records)

class KeptRecords implements RoomStorage, StorageSession {
  readonly label: string = 'memory'
  readonly damaged = none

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

/** Returns the storage for what `load` returned. Throws for other bytes: an empty room would overwrite them. */
export function savedStorage(room: string, loaded: unknown, saving: Saving): RoomStorage {
  if (loaded === undefined || loaded === null) return new SavedRecords(new Map(), room, saving, undefined)
  if (!isBytes(loaded))
    throw new InvariantError(
      'argument',
      `rooms: load must return a Uint8Array, or undefined for a new room, got ${show(loaded)}.`,
    )
  if (isExport(loaded)) return new SavedRecords(new Map(), room, saving, loaded)
  return new SavedRecords(decodeRoom(loaded), room, saving, undefined)
}

/**
 * Returns true if a write only renews the ballots of a strong register, as each read does. Ballots order competing proposers. A room has
 * one, whose proposals end with it, so they need not survive a crash.
 */
function isOnlyBallot(records: Records, { key, value }: RecordChange): boolean {
  if (!key.startsWith('strong/') || value === undefined) return false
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
  override readonly label = 'save'
  private next: Batch | undefined = undefined
  private last: Promise<void> | undefined = undefined
  private rushing = 0
  private isClosed = false

  constructor(
    records: Records,
    private readonly room: string,
    private readonly saving: Saving,
    private exported: Uint8Array | undefined,
  ) {
    super(records)
  }

  override write(changes: readonly RecordChange[]): Promise<void> {
    const isNeeded = !changes.every(change => isOnlyBallot(this.records, change))
    applyChanges(this.records, changes)
    // A save before the import would replace the export by an empty room.
    if (!isNeeded || this.exported !== undefined) return this.last ?? Promise.resolve()
    this.next ??= this.newBatch()
    if (this.rushing > 0 || changes.some(({ key }) => isUrgent(key))) this.hurry()
    return this.next.saved
  }

  importInto(store: Pick<StoreVerbs<unknown>, 'import'>): void {
    if (this.exported !== undefined) store.import(this.exported)
    this.exported = undefined
  }

  hurry(): void {
    this.next?.start()
  }

  async rush(work: () => Promise<void>): Promise<void> {
    this.rushing++
    this.hurry()
    await work().finally(() => this.rushing--)
  }

  /** The store has waited for its writes. A save that is still under way must not overtake those of the next opening. */
  override async close(): Promise<void> {
    this.isClosed = true
    this.hurry()
    await this.last
  }

  private newBatch(): Batch {
    let start = (): void => {}
    const due = new Promise<void>(resolve => {
      const cancel = this.saving.clock.after(this.saving.afterMs, resolve, true)
      start = () => {
        cancel()
        resolve()
      }
    })
    const saved = Promise.all([due, this.last]).then(() => this.save())
    this.last = saved.catch(() => {})
    return { saved, start }
  }

  private async save(): Promise<void> {
    const { save, clock, onError } = this.saving
    this.next = undefined
    for (let retryMs = retryMsMin; !this.isClosed; retryMs = Math.min(2 * retryMs, retryMsMax)) {
      try {
        await save(this.room, encodeRoom(this.records))
        return
      } catch (error) {
        onError(error, this.room)
      }
      await new Promise<void>(resolve => clock.after(retryMs, resolve, false))
    }
    throw new StorageError('failed', `The room ${show(this.room)} was closed before save succeeded.`)
  }
}
