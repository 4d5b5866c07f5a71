/** The result of `explain`, as plain data. */
import type { Guarantee } from '../../schema/catalog'
import type { QuantilesMs } from './trials'

/** The predicted behavior and cost of one field in a topology. */
export interface Explained {
  readonly guarantee: Guarantee
  /** The tag of the data type. */
  readonly type: string
  // Gilbert & Lynch, "Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web
  // Services" (2002).
  /**
   * The CAP class. `AP`: available on every side of a partitioned network. `CP`: linearizable, but not always
   * available. `neither`: not always available, and not linearizable.
   */
  readonly cap: 'AP' | 'CP' | 'neither'
  // Abadi, "Consistency Tradeoffs in Modern Distributed Database System Design" (IEEE Computer, 2012).
  /**
   * The PACELC class: availability or consistency during a partition (`PA`, `PC`), and low latency or consistency
   * otherwise (`EL`, `EC`).
   */
  readonly pacelc: `${'PA' | 'PC'}/${'EL' | 'EC'}`
  readonly read: OperationCost
  readonly write: OperationCost
  readonly staleness: Staleness
  readonly crash: CrashLosses
  readonly split: Split
  /** The trade-off, in one sentence. */
  readonly givesUp: string
}

export type ExplainedFacts = Omit<Explained, 'guarantee' | 'type' | 'givesUp'>

/** The cost of one read or write. */
export interface OperationCost {
  /** The average number of round trips. */
  readonly roundTrips: number
  /** The average number of requests and responses. Later replication of a change is not included. */
  readonly messages: number
  readonly latencyMs: QuantilesMs
  /** The probability that enough members are up, given that the caller is. */
  readonly availability: number
}

/** The time until a write is visible on other replicas. */
export interface Staleness {
  /** The probability that a read sees a write, if it starts `afterMs` after the write was acknowledged. */
  readonly fresh: readonly { readonly afterMs: number; readonly probability: number }[]
  /** The times after which 50 %, 99 % and 99.9 % of reads see the write. */
  readonly freshAfterMs: QuantilesMs
  /** The proven maximum age of a read. Only for bounded fields. */
  readonly provenMs?: QuantilesMs
}

/** The acknowledged writes that a failure destroys. */
export type Loss =
  | { readonly kind: 'nothing' }
  /** The writes of the last `withinMs` (99th percentile). `writes` is their average number. */
  | { readonly kind: 'newest'; readonly withinMs: number; readonly writes: number }
  | { readonly kind: 'everything' }

/** The data lost in each kind of failure at a writer. */
export interface CrashLosses {
  /** The process is killed and restarts. */
  readonly process: Loss
  /** The process restarts with an empty disk. */
  readonly disk: Loss
  /** The machine is lost permanently. */
  readonly machine: Loss
}

/**
 * The behavior of a read or write during a partition.
 *
 * `old` means that a read succeeds but is eventually marked `tooStale`. With `fails`, the outcome of a write may also
 * be `unknown`.
 */
export type InSplit = 'works' | 'old' | 'waits' | 'fails'

/** A partition that divides the members as evenly as possible. */
export interface Split {
  readonly larger: SplitSide
  readonly smaller: SplitSide
}

/** One side of a partitioned network. */
export interface SplitSide {
  readonly members: number
  readonly read: InSplit
  readonly write: InSplit
}
