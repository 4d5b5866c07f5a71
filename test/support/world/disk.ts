// A disk in virtual time: it has a lock, its writes take time, and a crash loses the unfinished writes.

import { type RecordChange, type Storage, StorageError, type StorageSession } from 'meldkit/store'
import type { ErasableSession, Lockable, Spares } from '../../../src/runtime/adapter'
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
  /** True if its storages and those beside it have spares, as those of a browser do. */
  hasSpares: boolean
  /** Returns a spare. Its writes count as those of this disk. */
  readonly spare: (name: string) => Disk
  /** The spares that have records. */
  readonly spares: () => readonly Disk[]
  /** The process that holds the lock. */
  holder: Process | undefined
  /** A process that is suspended inside a write. Reads without the lock wait until it wakes or ends. */
  blocker: Process | undefined
  /** The records that are durable now. */
  readonly records: ReadonlyMap<string, Uint8Array>
  /** Returns a backup of what is durable now. */
  readonly copy: () => Disk
}

export const noSpace = 'No space left on the disk'

const isSpare = (name: string, { records }: Disk): boolean => name.includes('/') && records.size > 0

export function disk(
  time: Time,
  delayMs = 2,
  records = new Map<string, Uint8Array>(),
  others = new Map<string, Disk>(),
  label = 'disk',
): Disk {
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

  function session(process: Process, uncopiedId: string | undefined, isLocking = true): ErasableSession {
    const { evictions } = self
    let isOpen = true
    let last: Promise<void> = Promise.resolve()
    function release(): void {
      if (!isOpen) return
      isOpen = false
      if (!isLocking) return
      self.holder = undefined
      // The next holder gets the lock a moment later.
      time.after(1, () => self.holder || waiters.shift()?.())
    }
    if (isLocking) self.holder = process
    process.onCrash(release)
    return {
      records: new Map(records),
      damaged: [],
      ...(uncopiedId !== undefined && { uncopiedId }),
      write(changes) {
        if (!isOpen && process.isAlive()) return Promise.reject(new StorageError('closed', 'The disk is closed.'))
        const written = last.then(async () => {
          await process.io(self.delayMs)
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
      async erase() {
        await last.then(() => process.io(self.delayMs))
        if (!isOpen) throw new StorageError('closed', 'The disk is closed.')
        records.clear()
      },
    }
  }

  function storage(process: Process, uncopiedId?: string): Storage {
    const open: Storage['open'] = async whenFree => {
      if (!process.isAlive()) return new Promise<never>(() => {})
      if (!self.holder) return session(process, uncopiedId)
      if (whenFree === undefined) throw new StorageError('locked', 'Another store holds the disk.')
      const take = (): void => {
        const taken = session(process, uncopiedId)
        process.deliver(() => whenFree(taken))
      }
      const cancel = (): void => {
        waiters = waiters.filter(waiter => waiter !== take)
      }
      waiters.push(take)
      process.onCrash(cancel)
      return { kind: 'waiting', cancel }
    }
    return { label, open, ...(self.hasSpares && { spares: sparesFor(process, open) }) }
  }

  function sparesFor(process: Process, open: Storage['open']): Spares {
    const lockable = (name: string) => Object(self.spare(name).storage(process)).spares.main as Lockable
    async function openUnlocked(): Promise<StorageSession> {
      do await process.io(self.blocker ? 500 : 1)
      while (self.blocker?.isAlive())
      return session(process, undefined, false)
    }
    return {
      belongTo: open,
      main: { label, open: open as Lockable['open'], openUnlocked },
      list: async () => [...others].flatMap(([name, other]) => (isSpare(name, other) ? lockable(name) : [])),
      add: id => lockable(`${id}/`),
      unusable: new Set(),
    }
  }

  const add = (name: string, other: Disk): Disk =>
    others.set(name, Object.assign(other, { isFull, hasSpares: self.hasSpares })).get(name)!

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
    hasSpares: false,
    holder: undefined,
    blocker: undefined,
    storage,
    bucket: process => ({
      load: room => records.get(room),
      async save(room, bytes) {
        await new Promise<void>(resolve => process.clock.after(self.delayMs, resolve, true))
        apply([{ key: room, value: bytes }])
      },
    }),
    beside: name => others.get(name) ?? add(name, disk(time)),
    spare: name =>
      others.get(name) ??
      add(
        name,
        Object.assign(disk(time, self.delayMs, undefined, undefined, `spare ${name}`), {
          onWrite(bytes: Uint8Array) {
            self.writtenBytes += bytes.length
            self.onWrite(bytes)
          },
        }),
      ),
    spares: () => [...others].flatMap(([name, other]) => (isSpare(name, other) ? other : [])),
    copy() {
      const copies = new Map([...others].map(([name, other]) => [name, other.copy()]))
      return Object.assign(disk(time, self.delayMs, new Map(records), copies, label), { hasSpares: self.hasSpares })
    },
  }
  return self
}
