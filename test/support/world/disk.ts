// A disk in virtual time: it has a lock, its writes take time, and a crash loses the unfinished writes.

import { type RecordChange, type Storage, StorageError, type StorageSession } from 'meldkit/store'
import type { Process, Time } from './time'

export interface Disk {
  /** The time that a write takes. */
  delayMs: number
  /** While it is true, each write that adds a record fails, also in the storages beside this one. */
  isFull: boolean
  /** Deletes all records, also those beside this storage, as a browser may. Open sessions then fail to write. */
  readonly evict: () => void
  evictions: number
  /** The bytes of all records that were written so far. */
  writtenBytes: number
  /** The time of the last write, or of the disk's creation. */
  writtenAtMs: number
  /** Called with each record that is written. */
  onWrite: (bytes: Uint8Array) => void
  /**
   * The disk as a storage of one process. With `uncopiedId`, a reloaded store may keep its writer, as in a browser tab.
   */
  readonly storage: (process: Process, uncopiedId?: string) => Storage
  /** The disk as the `load` and `save` options of a room server, with one record per room. */
  readonly bucket: (process: Process) => {
    readonly load: (room: string) => Uint8Array | undefined
    readonly save: (room: string, bytes: Uint8Array) => Promise<void>
  }
  /** Returns another storage on the same disk, such as that of the room `~due`. */
  readonly beside: (name: string) => Disk
  /** The records that are durable now. */
  readonly records: ReadonlyMap<string, Uint8Array>
  /** Returns a backup of what is durable now. */
  readonly copy: () => Disk
}

export const noSpace = 'No space left on the disk'

export function disk(
  time: Time,
  delayMs = 2,
  records = new Map<string, Uint8Array>(),
  others = new Map<string, Disk>(),
): Disk {
  let isLocked = false
  let isFull = false
  let waiters: (() => void)[] = []

  const fits = (changes: readonly RecordChange[]): boolean => !isFull || changes.every(({ value }) => !value)

  function apply(changes: readonly RecordChange[]): void {
    if (!fits(changes)) throw new Error(noSpace)
    self.writtenAtMs = time.now()
    for (const { key, value } of changes) {
      if (value === undefined) records.delete(key)
      else records.set(key, value.slice())
      if (value !== undefined) self.onWrite(value)
      self.writtenBytes += value?.length ?? 0
    }
  }

  function session(process: Process, uncopiedId: string | undefined): StorageSession {
    const { evictions } = self
    let isOpen = true
    let last: Promise<void> = Promise.resolve()
    function release(): void {
      if (!isOpen) return
      isOpen = false
      isLocked = false
      // The next holder gets the lock a moment later.
      time.after(1, () => isLocked || waiters.shift()?.())
    }
    isLocked = true
    process.onCrash(release)
    return {
      records: new Map(records),
      damaged: [],
      ...(uncopiedId !== undefined && { uncopiedId }),
      write(changes) {
        if (!isOpen && process.isAlive()) return Promise.reject(new StorageError('closed', 'The disk is closed.'))
        const written = last.then(async () => {
          await new Promise<void>(resolve => process.clock.after(self.delayMs, resolve, true))
          if (evictions < self.evictions) throw new Error('The storage was evicted')
          if (isOpen) apply(changes)
        })
        last = written.catch(() => {})
        return written
      },
      close: () => last.then(release),
      closeNow(changes) {
        if (isOpen && fits(changes) && evictions === self.evictions) apply(changes)
        release()
      },
    }
  }

  const self: Disk = {
    delayMs,
    get isFull() {
      return isFull
    },
    set isFull(value) {
      isFull = value
      for (const other of others.values()) other.isFull = value
    },
    evictions: 0,
    evict() {
      self.evictions++
      records.clear()
      for (const other of others.values()) other.evict()
    },
    writtenBytes: 0,
    writtenAtMs: time.now(),
    onWrite() {},
    records,
    storage: (process, uncopiedId) => ({
      label: 'disk',
      async open(whenFree) {
        if (!process.isAlive()) return new Promise<never>(() => {})
        if (!isLocked) return session(process, uncopiedId)
        if (whenFree === undefined) throw new StorageError('locked', 'Another store holds the disk.')
        const take = (): void => whenFree(session(process, uncopiedId))
        const cancel = (): void => {
          waiters = waiters.filter(waiter => waiter !== take)
        }
        waiters.push(take)
        process.onCrash(cancel)
        return { kind: 'waiting', cancel }
      },
    }),
    bucket: process => ({
      load: room => records.get(room),
      async save(room, bytes) {
        await new Promise<void>(resolve => process.clock.after(self.delayMs, resolve, true))
        apply([{ key: room, value: bytes }])
      },
    }),
    beside: name => others.get(name) ?? others.set(name, Object.assign(disk(time), { isFull })).get(name)!,
    copy: () =>
      disk(time, self.delayMs, new Map(records), new Map([...others].map(([name, other]) => [name, other.copy()]))),
  }
  return self
}
