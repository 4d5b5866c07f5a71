/** A node's state for the followers to which it sends rows. The invariants hold after each step. */

import type { CausalContext } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import type { NodeEffect } from '../kernel/node-event'
import type { RestartSync } from '../kernel/row-hooks'
import type { Filters } from '../selection/filter'
import type { Selection } from '../selection/selection'
import type { Job } from '../selection/slices'
import type { IdleWindows } from '../selection/stand-ins'
import type { ClassMessage } from '../wire/node-message'
import type { PatchEnd, Resume, RowHashes, RowsBody, Want } from '../wire/row-messages'
import type { RowMap } from './fields'
import type { Holding } from './updates'

/**
 * A peer that follows this store, or is about to. It ends with the connection.
 *
 * If this store stops serving, for example to reset, the sink stays. Its streams then get no patches, and are exempt
 * from the invariants of `Sink` and `Stream`. The next `follow` replaces them.
 */
export interface Sink {
  /** Its last `want`, without the filters. Undefined if it has sent none, and so gets all rows that it may read. */
  readonly want: Want | undefined
  /** Its filters: those of `want`, with the changes since. */
  readonly wanted: Filters
  /** The ids of its filters that this store cannot load. */
  readonly refused: readonly string[]
  /** Its windows without a subscriber, and the ids of those that it knows to be uncounted (`idle-windows.ts`). */
  readonly idle: IdleWindows
  readonly uncounted: readonly string[]
  /** Undefined until it follows. A class in which neither store has a partly loaded map has no stream. */
  readonly streams: Readonly<Record<DataClass, Stream | undefined>> | undefined
  /** The portions that wait for a slow connection or for their job, and the messages that must not overtake them. */
  readonly queue: readonly (Unsent | PatchJob | NodeEffect)[]
  /**
   * True while its sync machines are stopped, because it is behind.
   *
   * Invariant: A sink with a queue or a due stream is in `due`, and one with a queue is held. Otherwise no step would
   * send the rest, and other fields could overtake its rows. A due stream holds its sink too, except in a step that
   * adds this part at its very end. The follower's sync handshake then causes the step that makes the first patch.
   */
  readonly isHeld: boolean
  /** Its sync handshakes, while this store still loads the rows of its first patch. */
  readonly hellos: readonly ClassMessage[]
  /** Set if this store is the authority, which answers without a sync handshake (`late-start.ts`). */
  readonly restartSync?: RestartSync | undefined
  /** Its requests to continue a series. They arrive before its `follow`, which uses them up. */
  readonly resumes: Readonly<Partial<Record<DataClass, Resume>>>
}

/** The recent patches of a stream, from which a follower can continue after a break. */
export interface Series {
  readonly id: number
  /**
   * The session of this store's sync machine, and the follower's hidden fields with the hash of its user. A follower
   * can continue only while these are the same.
   */
  readonly terms: string
  /**
   * The latest patches, oldest first. There is at least one.
   *
   * Invariant: The portions of a series are numbered without a gap. A portion does not carry its number. The follower
   * only counts what arrives, and that count must lead to the next portion here.
   */
  readonly patches: readonly PinnedPatch[]
  /** The last time at which it was in use. */
  readonly usedMs: number
}

/** A patch of a series, with the state of its stream afterwards. */
export interface PinnedPatch extends Pick<Stream, 'served' | 'holdings'> {
  /** The number of earlier portions in its series. */
  readonly first: number
  readonly portions: readonly Unsent[]
  /** The version and the dots of the other fields that it leads to. */
  readonly needed: CausalContext
  readonly version: Delta<AnyCrdt>
}

/** The sequence of patches that a follower gets for its eventual or its causal maps. */
export interface Stream {
  /** The number of the follower's handshake. It ignores the patches of any other. */
  readonly round: number
  readonly maps: readonly RowMap[]
  /**
   * The mode of the next patch. `first` replaces the rows whose hashes differ, and `next` builds on the last patch.
   * `offer` has the whole cache, for a neighbor.
   */
  readonly mode: PatchEnd['mode']
  /** False until the first patch of this handshake is made. A resumed stream has the mode `next` without one. */
  readonly hasPatch: boolean
  /**
   * The filters whose rows the follower has after the last patch, with their cuts.
   *
   * Invariant: Unless its sink is held, a stream in the mode `next` serves only filters that the sink wants. The
   * reverse does not hold: a wanted filter may exceed the budget, or wait for its turn or for this store's upstream.
   */
  readonly served: Filters
  /**
   * The follower's selection of each map. The next patch tests the old and the new rows with it.
   *
   * Invariant: Each window that this store counts has the right cut for `base`, or else for the current version. A
   * selection is not made again for a change that does not affect it. So a row past the cut affects it too, since the
   * total changes. A store that lacks those rows does not count, and passes on the cut of its upstream.
   */
  readonly holdings: ReadonlyMap<RowMap, Holding>
  /** The version that the follower's rows have. Set only while a patch is postponed, or after a series has resumed. */
  readonly base: Delta<AnyCrdt> | undefined
  /** True if it needs a patch even if no row changes. */
  readonly isDue: boolean
  /** The dots of anti-entropy that its last patch has waited for. */
  readonly needed: CausalContext
  /** The dots that it must learn even if it may read none of their rows: those still to send, and those sent. */
  readonly unsent: CausalContext
  readonly sent: CausalContext
  /** The dots among which its patches have looked for the changes of its neighbors (`neighbor-dots.ts`). */
  readonly searched: CausalContext
  readonly series: Series | undefined
  readonly comparison: Comparison
}

/** The comparison of single rows (`compare.ts`). It happens at most once, before a stream's first patch. */
export type Comparison =
  | { readonly state: 'none' }
  /** The first patch waits for the follower's hashes. */
  | { readonly state: 'requested' }
  | { readonly state: 'answered'; readonly maps: readonly RowHashes[] }

/** A portion of a patch, before it is encoded. */
export interface Unsent {
  readonly kind: 'portion'
  readonly of: DataClass
  readonly round: number
  readonly rows: Delta<AnyCrdt>
  /** The delta that `end` has in encoded form. */
  readonly edits: Delta<AnyCrdt> | undefined
  /** The estimated size of its rows, and of those in the later portions. A patch of one portion has no `bytesAfter`. */
  readonly bytes: number
  readonly bytesAfter: number | undefined
  readonly end: PatchEnd | undefined
}

export type NextPatch =
  /** Without portions, only the stream has changed. */
  | { readonly kind: 'patch'; readonly portions: readonly Unsent[]; readonly stream: Stream }
  /** The first patch needs finer hashes, or the keys of uncounted windows. */
  | { readonly kind: 'compare'; readonly requests: readonly RowsBody[] }
  /** The step does not affect the follower. */
  | { readonly kind: 'nothing' }

/** A patch that is being made in turns (`turns.ts`). A stream has at most one. */
export interface PatchJob extends Job<NextPatch> {
  readonly kind: 'job'
  /** The version of the step that began it, and the stream at that time. */
  readonly step: { readonly of: DataClass; readonly now: Delta<AnyCrdt> }
  readonly stream: Stream
  readonly hasLongFields: boolean
}

/** A follower's selection of one map. A change tests all of these, so each is one flat object. */
export interface Holder {
  readonly peer: string
  readonly map: RowMap
  /** Undefined stands for all rows. */
  readonly selection: Selection | undefined
}
