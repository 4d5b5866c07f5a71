/**
 * One class of data on a node: its synchronization, and what of it is on disk.
 */
import type { CausalContext } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { SyncView } from '../sync/sync'

/** The state of a class of data. */
export interface ClassState<T extends AnyCrdt> {
  /** The state of its sync machine; `sync.replica` is the newest version. */
  readonly sync: SyncView<T>
  readonly disk: ClassDisk<T>
  /** How many dots were stable when it was compacted last in this life. */
  readonly compactedDots: number
  readonly aside: readonly Aside[]
}

/** A version that cannot be merged yet, and the fields that it lacks. See `old-storage/aside.ts`. */
export interface Aside {
  readonly number: number
  readonly version: Delta<AnyCrdt>
  readonly lacks: readonly string[]
}

/** What of a class is on disk, and what is on its way there. */
export interface ClassDisk<T extends AnyCrdt> {
  /** What was made and joined since the last write, newest first. */
  readonly gathered: Gathered<T> | undefined
  readonly writing: Writing<T> | undefined
  /** What is on disk, ascending by number. */
  readonly records: readonly DiskRecord<T>[]
  /** The number of the next record. */
  readonly next: number
  /** What would survive a crash. */
  readonly saved: CausalContext
  /** Whether the next record takes the place of all that were written before. */
  readonly isReplaced: boolean
}

/** A chain of deltas that wait for the next write. */
export interface Gathered<T extends AnyCrdt> {
  readonly delta: Delta<T>
  readonly bytes: Uint8Array | undefined
  readonly older: Gathered<T> | undefined
}

/** A record on disk: the join of some changes. */
export interface DiskRecord<T extends AnyCrdt> {
  readonly number: number
  readonly size: number
  /** What it holds, while it is small enough to be merged with its neighbours. */
  readonly delta: Delta<T> | undefined
  /** Whether what was written before it does not count. */
  readonly isWhole: boolean
}

/** A write that is under way. */
export interface Writing<T extends AnyCrdt> {
  readonly token: number
  readonly record: DiskRecord<T>
  /** Records whose content the new one holds as well; they go when it is on disk. */
  readonly replaced: readonly DiskRecord<T>[]
  /** What the disk has afterwards. */
  readonly seen: CausalContext
  /** The state with these dots, for the feeds of a room. */
  readonly state: unknown
}
