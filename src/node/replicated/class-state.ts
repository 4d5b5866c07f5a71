/** The sync state and the storage state of one class of data (eventual or causal). */
import type { CausalContext } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { SyncView } from '../sync/sync'

export interface ClassState<T extends AnyCrdt> {
  /** The state of its sync machine; `sync.replica` is the newest version. */
  readonly sync: SyncView<T>
  readonly disk: ClassDisk<T>
  /** The number of dots that all members had saved at this instance's last compaction. */
  readonly compactedDots: number
  readonly aside: readonly Aside[]
}

/** A version that cannot be merged yet, and the fields that it lacks. See `old-storage/old-storage.ts`. */
export interface Aside {
  readonly number: number
  readonly version: Delta<AnyCrdt>
  readonly lacks: readonly string[]
}

/** The stored records, the running write and the queued deltas. */
export interface ClassDisk<T extends AnyCrdt> {
  /** The deltas since the last write, newest first. */
  readonly gathered: Gathered<T> | undefined
  readonly writing: Writing<T> | undefined
  /** The stored records, ascending by number. */
  readonly records: readonly DiskRecord<T>[]
  /** The number of the next record. */
  readonly next: number
  /** The changes that would survive a crash. */
  readonly saved: CausalContext
  /** True if the next record supersedes all earlier ones. */
  readonly isReplaced: boolean
}

/** A linked list of deltas that wait for the next write. */
export interface Gathered<T extends AnyCrdt> {
  readonly delta: Delta<T>
  readonly bytes: Uint8Array | undefined
  readonly older: Gathered<T> | undefined
}

/** A record on disk: the join of some changes. */
export interface DiskRecord<T extends AnyCrdt> {
  readonly number: number
  readonly size: number
  /** Its content, kept only while it is small enough to be merged with adjacent records. */
  readonly delta: Delta<T> | undefined
  /** True if it supersedes all earlier records. */
  readonly isWhole: boolean
}

/** A running write. */
export interface Writing<T extends AnyCrdt> {
  readonly token: number
  readonly record: DiskRecord<T>
  /** The records merged into the new one. They are deleted once it is on disk. */
  readonly replaced: readonly DiskRecord<T>[]
  /** The changes that are on disk after this write. */
  readonly seen: CausalContext
  /** The state with these dots, for the feeds of a room. */
  readonly state: unknown
}
