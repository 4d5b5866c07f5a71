/**
 * What a declaration means in a topology, as plain data.
 */
import type { Guarantee } from '../guarantees/catalog'
import type { QuantilesMs } from './trials'

/** What a guarantee gives and costs for one datum. Every number follows from the topology. */
export interface Explained {
  readonly guarantee: Guarantee
  /** The tag of the data type. */
  readonly type: string
  /**
   * `AP`: reads and writes are answered on every side of a split. `CP`: linearizable, and not answered where that cannot be.
   * `neither`: some are not answered, and it is not linearizable either.
   *
   * @see Gilbert & Lynch, "Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services" (2002).
   */
  readonly cap: 'AP' | 'CP' | 'neither'
  /**
   * What is kept: in a split, availability or consistency (`PA`, `PC`); else, low latency or consistency (`EL`, `EC`).
   *
   * @see Abadi, "Consistency Tradeoffs in Modern Distributed Database System Design" (IEEE Computer, 2012).
   */
  readonly pacelc: `${'PA' | 'PC'}/${'EL' | 'EC'}`
  readonly read: OperationCost
  readonly write: OperationCost
  readonly staleness: Staleness
  readonly crash: CrashLosses
  readonly split: Split
  /** What the user gives up, in one sentence. */
  readonly givesUp: string
}

/** All but the names and the last sentence. */
export type ExplainedFacts = Omit<Explained, 'guarantee' | 'type' | 'givesUp'>

/** What one read or write costs. */
export interface OperationCost {
  /** How many times messages go out and answers are awaited, on average. */
  readonly roundTrips: number
  /** How many messages that needs, asks and answers, on average. What a change costs later, on its way to others, is not in it. */
  readonly messages: number
  readonly latencyMs: QuantilesMs
  /** How likely enough others are up for it, when whoever asks is. */
  readonly availability: number
}

/** How long after a write readers elsewhere see it. */
export interface Staleness {
  /** How likely a read that begins so long after the write was answered sees it. */
  readonly fresh: readonly { readonly afterMs: number; readonly probability: number }[]
  /** After how long half, 99 of 100, 999 of 1000 of the reads see it. */
  readonly freshAfterMs: QuantilesMs
  /** For bounded data: how old what is read can be proven to be at most. */
  readonly provenMs?: QuantilesMs
}

/** What is lost for good of the writes that were answered. */
export type Loss =
  | { readonly kind: 'nothing' }
  /** What is not older than `withinMs` (99 of 100 times): so many writes on average. */
  | { readonly kind: 'newest'; readonly withinMs: number; readonly writes: number }
  | { readonly kind: 'everything' }

/** What is lost when one thing breaks at a writer. */
export interface CrashLosses {
  /** A process that is killed and started again. */
  readonly process: Loss
  /** A disk that is empty when the process starts again. */
  readonly disk: Loss
  /** A machine that does not come back. */
  readonly machine: Loss
}

/**
 * What becomes of a read or write while others are out of reach. `works`: it is answered. `old`: it is answered, and said to be too
 * old after a while. `waits`, and `fails`, which may be `unknown` for a write.
 */
export type InSplit = 'works' | 'old' | 'waits' | 'fails'

/** The members split into halves, as even as they can be. */
export interface Split {
  readonly larger: SplitSide
  readonly smaller: SplitSide
}

/** One side of a split. */
export interface SplitSide {
  readonly members: number
  readonly read: InSplit
  readonly write: InSplit
}
